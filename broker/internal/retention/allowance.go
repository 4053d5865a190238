package retention

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/state/compacted"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// allowance is the free space that sends must leave besides that for copies of the front (front.go), in bytes. All
// parts are worst cases, so none causes the removal of an unread message while there is another way.
type allowance struct {
	// consuming is for the leases and acknowledgements of the unread messages in the front, if those must be read.
	consuming int64
	// carrying is for a pass that carries all kept messages, which loses room as that of compaction does.
	carrying int64
	// releasing is for delivering the pending messages that were carried, if those behind them are not to follow.
	releasing int64
	// pass is for a pass of compaction over the log. Copies are larger than their originals, and each new key enlarges
	// all later snapshots. So the pass loses room in intervals of distinct keys before it reaches log that it can free.
	pass int64
	// unwrittenIndex is the part of pass for the key index that is still in memory. compactAhead cannot lower it, and any
	// of its copies may cause all of it to be written.
	unwrittenIndex int64
	// passIsFinal says that compactAhead cannot lower pass, so that log must be removed for it.
	passIsFinal bool
	// successor is what a follower with a fuller disk would set aside as the leader, while this one need not.
	successor int64

	nextCount     time.Time
	snapshotBytes map[offset.Index]int64
}

// headroomBytes returns the part of the allowance for which old log is removed.
func (a *allowance) headroomBytes() int64 {
	if a.passIsFinal {
		return a.consuming + a.carrying + a.releasing + a.pass
	}
	return a.consuming + a.carrying + a.releasing + a.unwrittenIndex
}

// countAllowance updates t.allowance if that is due. room is the free space above the reserve on the disk, and logs is
// the number of logs that share it.
func (t *Cleaner) countAllowance(l Limits, v *LogView, space commitlog.Space, room, logs int64) {
	a, began := &t.allowance, time.Now()
	if began.Before(a.nextCount) {
		return
	}
	var err error
	var consuming, carrying, pass, successor int64
	frontBytes := int64(min(t.front.End, v.next) - v.first)
	if l.keepUnread && v.archive == nil && room < l.free+2*frontBytes*logs {
		consuming, err = t.backlog.BytesToConsume(t.front.End)
	}
	if err == nil && l.carries(t.state) && room < l.free+int64(v.next-v.first) {
		carrying, err = t.carryGrowth(l, v)
	}
	if err == nil && t.state.Survivors().InUse() && room < l.free+4*int64(v.next-v.first) {
		pass, err = a.bytesForPass(t.node, t.compactor, l, v, space)
	}
	isFuller := func(d disk) bool { return !d.needed && d.free < l.free+2*frontBytes }
	if err == nil && t.count.at.IsZero() && slices.ContainsFunc(v.disks, isFuller) {
		successor, _, err = t.bytesToCopy(l, v, min(t.front.End, v.next))
	}
	if a.nextCount = time.Now().Add(recountPauseFactor * time.Since(began)); err != nil {
		t.logger.Warn("disk space for consumers and compaction not counted", "error", err)
		return
	}
	a.consuming = max(min(consuming, frontBytes)-space.ReserveBytes/4/logs, 0) // diskspace.Unblocking has that quarter to itself
	a.carrying, a.pass = carrying, max(pass-t.front.PendingBytes, 0)
	a.unwrittenIndex = min(t.compactor.IndexGrowth(0), a.pass)
	if pass == 0 && t.front.PendingBytes > 0 { // copies of any other kind can have the key index written too
		a.carrying += t.compactor.IndexGrowth(0)
	}
	if a.releasing = 0; v.archive == nil && !t.carriesPending(l) {
		for _, q := range t.state.PendingQueues() {
			q.Copies(v.next, func(c compacted.Survivor) bool { a.releasing += int64(c.Size) + ingest.MessageOverhead; return true })
		}
	}
	a.successor = 2 * successor // the copies, and as much for the allowance
}

// carryGrowth estimates by how much the use of the disk grows if the unread, delay-level and half messages are carried
// for the first time.
func (t *Cleaner) carryGrowth(l Limits, v *LogView) (int64, error) {
	kept, err := t.backlog.Holders()
	messages := min(kept.Messages, carriedMax) - t.state.Carried().Len()
	if pending, _ := t.pending.count(); err == nil && pending > 0 && t.carriesPending(l) {
		var size int64
		size, err = t.pending.bytesBefore(v.next, false)
		messages, kept.Messages, kept.Bytes = messages+pending, kept.Messages+pending, kept.Bytes+size
	}
	if messages <= 0 {
		return 0, err
	}
	intervals := kept.Bytes / kept.Messages * messages / l.interval(v)
	return t.compactor.CarryGrowth(messages, intervals/2), err // the average copy precedes half of their snapshots
}

// bytesForPass returns the most by which the use of the disk grows while the intervals are compacted and removed in
// turn.
func (a *allowance) bytesForPass(node *raftlog.Node, compactor Compactor, l Limits, v *LogView, space commitlog.Space) (needed int64, err error) {
	copyBytes, growth, err := compactor.PassCosts(v.Boundaries)
	if len(copyBytes) == 0 {
		return 0, err
	}
	sizes := a.snapshotBytes
	maps.DeleteFunc(sizes, func(i offset.Index, _ int64) bool { return i < v.Boundaries[0].Index })
	snapshot, interval, begin, used := node.SnapshotBytes(), float64(l.interval(v)), v.first, int64(0)
	var copied int64
	for i, size := range copyBytes {
		copied += size
		snapshot += growth[i]
		used += size + int64(float64(size)/interval*float64(snapshot)) + 2*growth[i] // the pages of state.db may be half empty
		needed = max(needed, used-max(int64(begin-space.Oldest)-space.SegmentBytes, 0))
		if begin = v.Boundaries[i].Position; i > 0 {
			removed := v.Boundaries[i-1].Index
			if sizes[removed] == 0 {
				sizes[removed] = node.SnapshotBytesAt(removed)
			}
			used -= sizes[removed]
		}
	}
	if copied > 0 {
		needed += compactor.IndexGrowth(copied)
	}
	return needed, nil
}

// compactAhead compacts the oldest uncompacted interval, without removing it, if the room for a pass is about to run
// out. That replaces its worst case by its real cost, which is small if keys repeat.
func (t *Cleaner) compactAhead(ctx context.Context, l Limits, v *LogView) {
	a, survivors := &t.allowance, t.state.Survivors()
	a.passIsFinal = false
	if a.pass == 0 || len(v.disks) == 0 {
		return
	}
	d := v.disks[0]
	if d.free-t.front.PendingBytes-a.consuming-a.pass*5/4 >= max(l.freeMin(d, int64(v.next-v.first)), d.reserve) {
		return
	}
	for _, b := range v.Boundaries {
		backlog := survivors.Backlog(b.End)
		for k, end := range backlog {
			if _, horizon, ok := survivors.Bounds(k); ok && horizon < end {
				a.passIsFinal = errors.Is(t.compactor.CompactQueues(ctx, backlog), raftlog.ErrDiskFull) // compact logs other errors when it meets them
				a.nextCount = time.Time{}
				return
			}
		}
	}
	a.passIsFinal = true
}
