package retention

import (
	"cmp"
	"math"
	"slices"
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

// frontCount is the last count of the pending and compacted messages in the front.
type frontCount struct {
	bytes  int64
	end    offset.Physical // the end of the log that was counted
	logEnd offset.Physical
	at     time.Time
	took   time.Duration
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
func (l Limits) frontEnd(v *LogView, space commitlog.Space) offset.Physical {
	return space.Oldest + offset.Physical(space.SegmentBytes) + l.longestInterval(v)
}

// largestSegment returns the size of the largest segment of any voter.
func largestSegment(space commitlog.Space, disks diskspace.Group) int64 {
	size := cmp.Or(disks.Leader.LargestSegment, space.SegmentBytes)
	for _, v := range disks.Followers {
		size = max(size, cmp.Or(v.LargestSegment, space.SegmentBytes))
	}
	return size
}

// fixedFront returns the size of a front if intervals and segments have their usual size, or 0 unless the disk keeps
// unread messages. A reset or a new consumer group can make any message unread, so the room for those is not counted.
// Twice this size is always set aside: for the copies of a whole front, and as much for their index entries and
// snapshots, or for the leases with which it is consumed.
func (l Limits) fixedFront(v *LogView, segmentBytes int64) int64 {
	if !l.hasFixedRoom(v) {
		return 0
	}
	return l.interval(v) + min(l.smallestShare(v)/commitlog.SegmentsPerLog, segmentBytes)
}

// countFront updates t.count for the log up to end. Messages do not become pending or compacted long after they were
// stored, so the count grows only with sends, and with the front.
func (t *Cleaner) countFront(l Limits, v *LogView, end offset.Physical) error {
	began, interval := time.Now(), l.interval(v)
	l.keepUnread = false
	size, _, err := t.bytesToCopy(l, v, end)
	if err == nil {
		size += (size + interval - 1) / interval * t.node.SnapshotBytes()
		t.count = frontCount{bytes: size, end: end, logEnd: v.next, at: time.Now(), took: time.Since(began)}
	}
	return err
}

// measureFront sets aside the room for freeing log, and notes it in v. fullRemark is raftlog.Status.SendsRefused.
func (t *Cleaner) measureFront(l Limits, v *LogView, disks diskspace.Group, fullRemark string) error {
	aboveReserve := func(r diskspace.Report) int64 { return r.Free - r.Promised - r.Reserve }
	tightest := disks.Tightest(aboveReserve)
	space := t.node.CommitSpace()
	room := aboveReserve(tightest.Report)
	known := len(v.disks) > 0
	diskFull := fullRemark != ""
	fixed := l.fixedFront(v, space.SegmentBytes)
	t.long.shortFrom = cmp.Or(t.long.shortFrom, v.next)
	if fixed == 0 {
		t.long = longCopies{}
	}
	space.SegmentBytes = largestSegment(space, disks)
	v.segmentEnd = space.Oldest + offset.Physical(cmp.Or(tightest.LargestSegment, space.SegmentBytes))
	t.front = ingest.LogFront{Begin: space.Oldest, End: l.frontEnd(v, space)}

	end := min(t.front.End, v.next)
	worst := max(int64(end-v.first), fixed) * tightest.Logs()
	isTight := diskFull || slices.ContainsFunc(v.disks, func(d disk) bool { return d.free-2*worst < max(l.free, d.reserve) })
	switch {
	case !isTight:
		t.count = frontCount{}
	case t.count.isDue(end, v.next):
		if err := t.countFront(l, v, end); err != nil {
			return err
		}
	}
	hasPending, err := t.hasPending(l, v)
	if err != nil {
		return err
	}
	if known {
		t.countAllowance(l, v, space, room, fixed)
	}
	copies := max(fixed, t.count.bytes)
	t.needs = diskspace.Needs{
		Copies:      copies,
		Consumers:   max(2*fixed-copies, 0),
		Compaction:  t.allowance.total(),
		Redundancy:  l.keepUnread,
		LongCopy:    t.long.claim,
		KeepsUnread: l.keepUnread,
	}
	t.node.SetAside(t.needs)
	if isTight {
		t.front.PendingBytes = copies
	}

	// New messages get half of the room, because they may lengthen the front and need a copy themselves.
	uncounted := max(int64(end-max(t.count.end, v.first))+t.count.bytes-copies, 0)
	spare := (tightest.Preallocated + (room-copies)/tightest.Logs() - uncounted) / 2
	if claim := max(t.long.claim, tightest.LongCopy); claim > 0 {
		spare = min(spare, (tightest.Free+tightest.Freeing-tightest.Reserve/2-claim)/tightest.Logs())
	}
	recheck := spare / 2
	if fixed > 0 { // ingest.Writer ends intervals only for the other kinds of messages
		recheck = min(recheck, l.interval(v)-v.since%l.interval(v))
	}
	t.headroom.Update(ingest.DiskCheck{
		Front:         t.front,
		Low:           diskFull || (known && room < copies),
		FullRemark:    fullRemark,
		FreeKnown:     known,
		HasPending:    hasPending,
		SpareBytes:    spare,
		RecheckBytes:  recheck,
		IntervalBytes: l.interval(v),
		PromisedBytes: tightest.Promised + t.needs.Consumers + t.allowance.carrying,
	})
	// Removal begins one front and one pass of each log ahead of the refusal. That is for the sends that arrive while the
	// messages are copied or read again.
	v.headroomBytes = copies + t.needs.Consumers + t.allowance.headroomBytes()
	v.leadBytes = (max(fixed, t.allowance.longFront) + t.allowance.carrying) * tightest.Logs()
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
