package retention

import (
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

// recountPauseFactor limits the cost of counting the pending messages in the front of the log: the pause after a count
// is at least this many times as long as the count took. The previous result is used in the meantime.
const recountPauseFactor = 10

// frontEnd returns the end of the front of the log (see ingest.Headroom). The front extends to the first boundary after
// the oldest segment, and covers at least one segment plus one interval, so that the next front needs no more space
// than removing this one frees. A later interval may be longer, but ingest.Writer keeps its pending messages within its
// first intervalBytes.
func frontEnd(space commitlog.Space, boundaries []state.Boundary, intervalBytes int64) offset.Physical {
	segmentEnd := space.Oldest + offset.Physical(space.SegmentBytes)
	end := segmentEnd + offset.Physical(intervalBytes)
	if i := slices.IndexFunc(boundaries, func(b state.Boundary) bool { return b.Position >= segmentEnd }); i >= 0 {
		end = max(end, boundaries[i].End)
	}
	return end
}

// stretch is a part of the log, from its start up to end, whose messages must all have been copied before more than
// freedBytes of it can be freed.
type stretch struct {
	end        offset.Physical
	freedBytes int64
}

// stretches returns the front, followed by one stretch for each later interval that is too long for the argument of
// frontEnd. Such an interval was written in a burst, with a larger store.boundary_size, or with a tier.
func stretches(space commitlog.Space, v *LogView, intervalBytes int64) []stretch {
	all := []stretch{{end: frontEnd(space, v.Boundaries, intervalBytes)}}
	begin := v.first
	for _, b := range append(slices.Clip(v.Boundaries), state.Boundary{End: v.next}) {
		if b.End > all[0].end && int64(b.End-begin) > intervalBytes+space.ReserveBytes/4 {
			all = append(all, stretch{b.End, max(int64(begin-space.Oldest)-space.SegmentBytes, 0)})
		}
		begin = b.End
	}
	return all
}

// measureFront updates the headroom with the current front and whether disk space is low. It returns how many bytes of
// the free space are set aside for freeing log. fullRemark is raftlog.Status.SendsRefused.
func (t *Cleaner) measureFront(l Limits, v *LogView, disks diskspace.Group, fullRemark string) (headroomBytes int64, err error) {
	aboveReserve := func(r diskspace.Report) int64 { return r.Free - r.Promised - r.Reserve }
	tightest := disks.Tightest(aboveReserve)
	space, room, known, diskFull := t.node.CommitSpace(), aboveReserve(tightest.Report), len(v.disks) > 0, fullRemark != ""
	all := stretches(space, v, l.between)
	front := ingest.LogFront{Begin: space.Oldest, End: all[0].end}
	var uncounted int64 // the room that sends must leave for the copies while their size is not counted
	for _, s := range all {
		if oldest := t.oldestToCopy(v, s.end); oldest > 0 {
			uncounted = max(uncounted, int64(s.end-oldest)-s.freedBytes)
		}
	}
	switch worst := uncounted * tightest.Logs(); {
	case uncounted == 0:
		t.front = front
	case !diskFull && (!known || room-worst >= max(l.free-tightest.Reserve, worst)): // there is room even if every message is pending
		t.front = front
	case !time.Now().Before(t.nextRecount):
		began := time.Now()
		if front.PendingBytes, err = t.bytesToSetAside(l, v, all); err != nil {
			return 0, err
		}
		t.front, t.nextRecount = front, time.Now().Add(recountPauseFactor*time.Since(began))
		uncounted = 0
	case t.front.PendingBytes > 0: // the previous count applies
		uncounted = 0
	}
	low := diskFull || (known && room < t.front.PendingBytes)
	if low && !diskFull && t.front.PendingBytes > 0 && !t.headroom.IsLow() {
		t.logger.Warn("messages are refused: the free disk space is needed to deliver delayed, scheduled or half messages, or to compact topics",
			"node", tightest.Node, "diskFree", tightest.Free, "waitingBytes", t.front.PendingBytes)
	}
	hasPending, err := t.hasPending(v)
	if err != nil {
		return 0, err
	}
	hasPending = hasPending || (v.archive != nil && t.front.PendingBytes+uncounted > 0)
	if known {
		t.countAllowance(l, v, space, room, tightest.Logs())
	}
	t.node.SetAside(diskspace.Needs{Copies: t.front.PendingBytes, Compaction: t.allowance.pass, Consumers: t.allowance.consuming, Redundancy: l.keepUnread})
	t.headroom.Update(ingest.DiskCheck{
		Front: t.front, Low: low, FullRemark: fullRemark, FreeKnown: known, HasPending: hasPending,
		SpareBytes:    spareBytes((room-t.front.PendingBytes)/tightest.Logs()-uncounted, max(int64(front.End-v.next), 0)),
		PromisedBytes: tightest.Promised + t.allowance.consuming,
	})
	return t.front.PendingBytes + t.allowance.headroomBytes(), nil
}

// oldestPending returns a position before which no pending message holds the log, or 0 if none does. They count with a
// tier too, because the operator may have to turn that off on a full disk.
func (v *LogView) oldestPending() offset.Physical {
	if v.archive != nil {
		return max(v.first, 1)
	}
	return v.waiting
}

// oldestToCopy is oldestPending for all messages that have to be copied before the log up to end can be removed.
func (t *Cleaner) oldestToCopy(v *LogView, end offset.Physical) offset.Physical {
	if t.state.Survivors().Needs(end) {
		return max(v.first, 1)
	}
	return v.oldestPending()
}

// bytesToSetAside returns the free space with which all stretches can be emptied, one after the other.
func (t *Cleaner) bytesToSetAside(l Limits, v *LogView, all []stretch) (needed int64, err error) {
	total, err := t.bytesToCopy(l, v, all[len(all)-1].end)
	needed = max(total-all[len(all)-1].freedBytes, 0)
	for _, s := range all[:len(all)-1] {
		if err != nil || total-s.freedBytes <= needed {
			break
		}
		var size int64
		size, err = t.bytesToCopy(l, v, s.end)
		needed = max(needed, size-s.freedBytes)
	}
	return needed, err
}

// spareBytes returns how much of room new messages may take. The log still lacks unwritten bytes to the end of the
// front. Messages that land there count twice, because they need room for their copies too.
func spareBytes(room, unwritten int64) int64 {
	return max(room/2, room-unwritten)
}

// IntervalRoom returns how many bytes may be appended until a message that may need a copy must be followed by a
// snapshot point. See ingest.NewWriter.
func IntervalRoom(s *settings.Settings, st *state.State) int64 {
	if st.Archive() != nil && !st.Survivors().InUse() {
		return math.MaxInt64 // pending messages are read from the archive, so nothing is copied before log is removed
	}
	return s.Config().BoundaryBytes - st.BytesSinceBoundary()
}

// hasPending reports whether the log has messages that may have to be copied before it can be removed.
func (t *Cleaner) hasPending(v *LogView) (bool, error) {
	if inUse := t.state.Survivors().InUse(); inUse || v.waiting == 0 {
		return inUse, nil
	}
	oldest, err := oldestHeld(t.pending) // v.waiting may be a popped message
	return oldest > 0, err
}

// bytesToCopy returns the disk space that copies take before the log up to end can be removed. That includes the
// snapshots that follow them.
func (t *Cleaner) bytesToCopy(l Limits, v *LogView, end offset.Physical) (total int64, err error) {
	if oldest := v.oldestPending(); oldest > 0 && oldest < end {
		total, err = pendingBytesBefore(t.pending, end)
	}
	if err == nil && t.state.Survivors().Needs(end) {
		var survivors int64
		survivors, err = t.compactor.BytesBefore(end)
		total += survivors
	}
	interval := l.interval(v)
	return total + (total+interval-1)/interval*t.node.SnapshotBytes(), err
}
