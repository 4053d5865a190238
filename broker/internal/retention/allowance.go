package retention

import (
	"context"
	"errors"
	"time"

	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/state/compacted"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// allowance is the free space, in bytes, that sends must leave for the messages behind the front of the log (front.go).
// It does not depend on what consumers have read.
type allowance struct {
	// carrying is for the growth of a pass (see passGrowth) over any messages of the log that fill half of the disk.
	carrying int64
	// releasing is for delivering the pending messages that were carried, while no further pending messages can be
	// carried.
	releasing int64
	// pass is for a pass of compaction over the log. Copies are larger than their originals, and each new key enlarges
	// all later snapshots. So the pass loses room in intervals of distinct keys before it reaches log that it can free.
	// It is a worst case, and causes no removal of log while compactAhead can lower it.
	pass int64
	// unwrittenIndex is for the key index that is still in memory. Any copy may cause all of it to be written.
	unwrittenIndex int64
	// passIsFinal says that compactAhead cannot lower pass, so that log must be removed for it.
	passIsFinal bool
	// longFront is the size of the copies that empty a front of long intervals, written by an earlier release or with
	// other settings. Consumed log is removed for them, but no send is refused.
	longFront int64

	nextCount time.Time
}

func (a *allowance) total() int64 { return a.carrying + a.releasing + max(a.pass, a.unwrittenIndex) }

// headroomBytes returns the part of the allowance for which old log is removed.
func (a *allowance) headroomBytes() int64 {
	if a.passIsFinal {
		return a.total()
	}
	return a.carrying + a.releasing + a.unwrittenIndex
}

// countAllowance updates t.allowance if that is due. room is the free space above the reserve on the disk, and fixed
// is the result of fixedFront.
func (t *Cleaner) countAllowance(l Limits, v *LogView, space commitlog.Space, room, fixed int64) {
	a, began := &t.allowance, time.Now()
	if began.Before(a.nextCount) {
		return
	}

	var err error
	var pass int64
	logBytes := int64(v.next - v.first)
	isNear := room < l.free+4*logBytes
	a.carrying, a.longFront = 0, 0
	if isNear && fixed > 0 {
		originals := t.state.OriginalCount()
		messages := min(originals, carriedMax)
		size := min(logBytes/max(originals, 1)*messages, l.smallestShare(v)/copyFactor)
		a.carrying = max(t.passGrowth(l, v, messages, size)-fixed, 0)
		if int64(t.front.End-t.front.Begin) > 2*fixed {
			a.longFront, _, err = t.bytesToCopy(l, v, min(t.front.End, v.next))
		}
	}
	if err == nil && isNear && t.state.Survivors().InUse() {
		pass, err = t.bytesForPass(l, v, space)
	}
	a.nextCount = time.Now().Add(recountPauseFactor * time.Since(began))
	if err != nil {
		t.logger.Warn("disk space for copies not counted", "error", err)
		return
	}

	a.pass, a.unwrittenIndex = max(pass-t.count.bytes, 0), 0
	if a.pass > 0 || t.count.bytes > 0 || fixed > 0 {
		a.unwrittenIndex = t.compactor.IndexGrowth(0)
	}

	a.releasing = 0
	if v.archive == nil && !t.carriesPending(l) {
		for _, q := range t.state.PendingQueues() {
			q.Copies(v.next, func(c compacted.Survivor) bool { a.releasing += int64(c.Size) + ingest.MessageOverhead; return true })
		}
	}
}

// bytesForPass returns the most by which the use of the disk grows while the intervals are compacted and removed in
// turn.
func (t *Cleaner) bytesForPass(l Limits, v *LogView, space commitlog.Space) (needed int64, err error) {
	copyBytes, growth, err := t.compactor.PassCosts(v.Boundaries)
	if len(copyBytes) == 0 {
		return 0, err
	}
	snapshot := t.node.SnapshotBytes()
	interval := float64(l.interval(v))
	begin := v.first
	used := int64(0)
	var copied int64
	for i, size := range copyBytes {
		copied += size
		snapshot += growth[i]
		used += size + int64(float64(size)/interval*float64(snapshot)) + 2*growth[i] // the pages of state.db may be half empty
		needed = max(needed, used-max(int64(begin-space.Oldest)-space.SegmentBytes, 0))
		begin = v.Boundaries[i].Position
		if i > 0 {
			used -= t.snapshotBytesAt(v.Boundaries[i-1].Index)
		}
	}
	if copied > 0 {
		needed += t.compactor.IndexGrowth(copied)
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
	if d.free-t.needs.Copies-t.needs.Consumers-a.pass*5/4 >= max(l.freeMin(d, int64(v.next-v.first)), d.reserve) {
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
