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
)

// recountPauseFactor limits the cost of counting the pending messages in the front of the log: the pause after a count is at least this many times as
// long as the count took. The previous result is used in the meantime.
const recountPauseFactor = 10

// frontEnd returns the end of the front of the log (see ingest.Headroom). The front extends to the first boundary after the oldest segment, and covers
// at least one segment plus one interval, so that the next front needs no more space than removing this one frees. A later interval may be longer, but
// ingest.Writer keeps its pending messages within its first intervalBytes.
func frontEnd(space commitlog.Space, boundaries []state.Boundary, intervalBytes int64) offset.Physical {
	segmentEnd := space.Oldest + offset.Physical(space.SegmentBytes)
	end := segmentEnd + offset.Physical(intervalBytes)
	if i := slices.IndexFunc(boundaries, func(b state.Boundary) bool { return b.Position >= segmentEnd }); i >= 0 {
		end = max(end, boundaries[i].End)
	}
	return end
}

// measureFront updates the headroom with the current front and whether disk space is low. It returns how many bytes of the free space are set aside for
// copies of the pending messages in the front. fullRemark is raftlog.Status.DiskFull.
func (t *Cleaner) measureFront(l Limits, v *LogView, fullRemark string) (headroomBytes int64, err error) {
	space, free, diskFull := t.node.Space(), t.free(), fullRemark != ""
	end := frontEnd(space, v.Boundaries, l.between)
	oldest, compacts := v.waiting, t.state.Survivors().Needs(end)
	if compacts {
		oldest = max(v.first, 1)
	}
	var uncounted int64 // the room that sends must leave for the copies while their size is not counted
	if oldest > 0 {
		uncounted = max(int64(end-oldest), 0)
	}
	switch {
	case uncounted == 0:
		t.front = ingest.LogFront{Begin: space.Oldest, End: end}
	case !diskFull && (free < 0 || free-uncounted >= max(l.free, l.reserve+uncounted)): // there is room even if every message is pending
		t.front = ingest.LogFront{Begin: space.Oldest, End: end}
	case !time.Now().Before(t.nextRecount):
		began := time.Now()
		pendingBytes, err := t.bytesToCopy(v, end, compacts)
		if err != nil {
			return 0, err
		}
		t.front, t.nextRecount = ingest.LogFront{Begin: space.Oldest, End: end, PendingBytes: pendingBytes}, time.Now().Add(recountPauseFactor*time.Since(began))
		uncounted = 0
	case t.front.PendingBytes > 0: // the previous count applies
		uncounted = 0
	}
	low := diskFull || free >= 0 && free < l.reserve+t.front.PendingBytes
	if low && !diskFull && t.front.PendingBytes > 0 && !t.headroom.IsLow() {
		t.logger.Warn("messages are refused: the free disk space is needed to deliver delayed, scheduled or half messages, or to compact topics", "diskFree", free, "waitingBytes", t.front.PendingBytes)
	}
	hasPending, err := t.hasPending(v)
	if err != nil {
		return 0, err
	}
	t.headroom.Update(ingest.DiskCheck{
		Front: t.front, Low: low, FullRemark: fullRemark, FreeKnown: free >= 0, HasPending: hasPending,
		SpareBytes: spareBytes(free-l.reserve-t.front.PendingBytes-uncounted, max(int64(end-v.next), 0)),
	})
	return t.front.PendingBytes, nil
}

// spareBytes returns how much of room new messages may take. The log still lacks unwritten bytes to the end of the front. Messages that land there count
// twice, because they need room for their copies too.
func spareBytes(room, unwritten int64) int64 {
	return max(room/2, room-unwritten)
}

// IntervalRoom returns how many bytes may be appended until a message that may need a copy must be followed by a snapshot point. See ingest.NewWriter.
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

// bytesToCopy returns the size of the copies that must be appended before the log up to end can be removed.
func (t *Cleaner) bytesToCopy(v *LogView, end offset.Physical, compacts bool) (total int64, err error) {
	if v.waiting > 0 && v.waiting < end {
		total, err = pendingBytesBefore(t.pending, end)
	}
	if err != nil || !compacts {
		return total, err
	}
	survivors, err := t.compactor.BytesBefore(end)
	return total + survivors, err
}
