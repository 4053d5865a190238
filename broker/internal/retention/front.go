package retention

import (
	"cmp"
	"math"
	"time"

	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

// recountPauseFactor limits the cost of counting the messages that must be copied: the pause after a count is at least
// this many times as long as the count took. The previous result is used in the meantime.
const recountPauseFactor = 10

// frontCount is the last count of the copies that empty the front.
type frontCount struct {
	bytes   int64
	isFinal bool            // all of that log had been applied
	end     offset.Physical // of the log that was counted
	logEnd  offset.Physical
	at      time.Time
	took    time.Duration
}

// isDue reports whether to count again, now that the front ends at end and the log at logEnd.
func (c frontCount) isDue(end, logEnd offset.Physical) bool {
	if isIdle := end == c.end && logEnd == c.logEnd; isIdle && time.Since(c.at) < holderInterval {
		return false
	}
	return time.Since(c.at) >= recountPauseFactor*c.took
}

// frontEnd returns the end of the front of the log (see ingest.Headroom), which is as long as the largest segment plus
// the longest interval. So it always includes a boundary at which a segment is freed, and it advances by no more than
// that frees: room for the copies of one front is room for those of all later ones.
func (l Limits) frontEnd(v *LogView) offset.Physical {
	longest, begin := offset.Physical(l.interval(v)), v.first
	for _, b := range v.Boundaries {
		longest, begin = max(longest, b.End-begin), b.Position
	}
	return v.segmentEnd + max(longest, v.next-begin)
}

// largestSegment returns the size of the largest segment of any voter.
func largestSegment(space commitlog.Space, disks diskspace.Group) int64 {
	size := cmp.Or(disks.Leader.LargestSegment, space.SegmentBytes)
	for _, v := range disks.Followers {
		size = max(size, cmp.Or(v.LargestSegment, space.SegmentBytes))
	}
	return size
}

// countFront updates t.count for the log up to end. room is the free space above the reserve.
//
// Messages become unread again when a consumer group is added or reset. No room was set aside for them, and refusing
// sends would not make any. So they get at most half of the room until the front advances.
func (t *Cleaner) countFront(l Limits, v *LogView, end offset.Physical, room int64) error {
	began, applied := time.Now(), offset.Physical(v.since)
	if n := len(v.Boundaries); n > 0 {
		applied += v.Boundaries[n-1].End
	}
	size, _, err := t.bytesToCopy(l, v, end)
	if err != nil {
		return err
	}
	withSnapshots := func(size int64) int64 { return size + (size+l.interval(v)-1)/l.interval(v)*t.node.SnapshotBytes() }
	size = withSnapshots(size)
	wasCounted := t.count.isFinal && end <= t.count.end
	if most := max(t.count.bytes, room/2); wasCounted && size > most && l.carries(t.state) {
		l.keepUnread = false
		others, _, err := t.bytesToCopy(l, v, end)
		if err != nil {
			return err
		}
		size = max(most, withSnapshots(others))
	}
	t.count = frontCount{bytes: size, isFinal: end <= applied, end: end, logEnd: v.next, at: time.Now(), took: time.Since(began)}
	return nil
}

// measureFront sets aside the room for freeing log, and notes it in v. fullRemark is raftlog.Status.SendsRefused.
func (t *Cleaner) measureFront(l Limits, v *LogView, disks diskspace.Group, fullRemark string) error {
	aboveReserve := func(r diskspace.Report) int64 { return r.Free - r.Promised - r.Reserve }
	tightest := disks.Tightest(aboveReserve)
	space, room, known, diskFull := t.node.CommitSpace(), aboveReserve(tightest.Report), len(v.disks) > 0, fullRemark != ""
	space.SegmentBytes = largestSegment(space, disks)
	v.segmentEnd = space.Oldest + offset.Physical(space.SegmentBytes)
	front := ingest.LogFront{Begin: space.Oldest, End: l.frontEnd(v)}

	end := min(front.End, v.next)
	worst := int64(end-v.first) * tightest.Logs()
	switch hasRoomForAll := !known || room-2*worst >= max(l.free-tightest.Reserve, 0); {
	case hasRoomForAll && !diskFull:
		t.count = frontCount{}
	case t.count.isDue(end, v.next):
		if err := t.countFront(l, v, end, room); err != nil {
			return err
		}
	}
	front.PendingBytes = t.count.bytes
	uncounted := max(int64(end-max(t.count.end, v.first)), 0)
	hasPending, err := t.hasPending(l, v)
	if err != nil {
		return err
	}
	if t.front = front; known {
		t.countAllowance(l, v, space, room, tightest.Logs())
	}
	a := &t.allowance
	t.node.SetAside(diskspace.Needs{
		Copies: front.PendingBytes, Compaction: a.pass + a.carrying + a.releasing, Consumers: a.consuming, Successor: a.successor, Redundancy: l.keepUnread,
	})

	// New messages get half of the room, because they may lengthen the front and need a copy themselves.
	spare := (tightest.Preallocated + (room-front.PendingBytes)/tightest.Logs() - uncounted) / 2
	recheck := spare / 2
	if l.carries(t.state) { // ingest.Writer ends intervals only for the other kinds of messages
		recheck = min(recheck, l.interval(v)-v.since%l.interval(v))
	}
	t.headroom.Update(ingest.DiskCheck{
		Front: front, Low: diskFull || (known && room < front.PendingBytes), FullRemark: fullRemark, FreeKnown: known, HasPending: hasPending,
		SpareBytes: spare, RecheckBytes: recheck, IntervalBytes: l.interval(v), PromisedBytes: tightest.Promised + a.consuming + a.carrying,
	})
	if v.headroomBytes = front.PendingBytes + a.headroomBytes(); l.keepUnread {
		v.headroomBytes += front.PendingBytes // for the sends that arrive while the copies are made
	}
	return nil
}

// IntervalRoom returns how many bytes may be appended until a message that may need a copy must be followed by a
// snapshot point. See ingest.NewWriter.
func IntervalRoom(s *settings.Settings, st *state.State, h *ingest.Headroom) int64 {
	if st.Archive() != nil && !st.Survivors().InUse() {
		return math.MaxInt64 // pending messages are read from the archive, so nothing is copied before log is removed
	}
	return cmp.Or(h.IntervalBytes(), s.Config().BoundaryBytes) - st.BytesSinceBoundary()
}

// hasPending reports whether the log may have messages that must be copied before it can be removed.
func (t *Cleaner) hasPending(l Limits, v *LogView) (bool, error) {
	switch {
	case l.carries(t.state), t.state.Survivors().InUse():
		return true, nil
	case v.archive != nil:
		return t.count.bytes > 0 || t.count.at.IsZero(), nil
	case v.waiting == 0:
		return false, nil
	}
	oldest, err := t.pending.Oldest() // v.waiting may be a popped message
	return oldest > 0, err
}
