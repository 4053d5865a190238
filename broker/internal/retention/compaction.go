package retention

import (
	"context"
	"errors"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/remedy"
	"github.com/raftmq/raftmq/raftlog"
)

// Compactor copies the last message of each key of the compacted topics to the end of the log. Until it has, Apply
// refuses to remove the originals.
type Compactor interface {
	// BytesBefore returns the disk space that CompactLog may need.
	BytesBefore(end offset.Physical) (int64, error)
	// PassCosts returns, for the intervals that end at the first of boundaries, the most that their copies add to the log
	// and to each later snapshot.
	PassCosts(boundaries []state.Boundary) (copyBytes, snapshotGrowth []int64, err error)
	// IndexGrowth returns by how much the key index may grow on disk during a pass that writes copyBytes of log.
	IndexGrowth(copyBytes int64) int64
	// CompactLog copies what is needed of the log before end, the end of a snapshot point.
	CompactLog(ctx context.Context, end offset.Physical) error
	// CompactQueues copies what is needed of the messages of each queue below an ordinal. It ignores queues that are not
	// compacted.
	CompactQueues(ctx context.Context, below map[consumequeue.Key]offset.Queue) error
	// Carry copies messages that lie before end: those of each queue in from, starting at the given ordinal, and the
	// pending ones.
	Carry(ctx context.Context, from map[consumequeue.Key]offset.Queue, pending []state.PendingQueue, end offset.Physical) error
	// CarryCost returns the size of Carry's copies of the queues in from. ok is false if more than firstCopiesMax
	// messages would be copied for the first time.
	CarryCost(from map[consumequeue.Key]offset.Queue, end offset.Physical, firstCopiesMax int64) (bytes int64, ok bool, err error)
	// CarryGrowth returns how much more disk space messages take after their first copy, and in each later snapshot.
	CarryGrowth(messages int64) (copies, perSnapshot int64)
}

// compact copies what compacted topics need of the oldest interval, if that is due. It reports whether it is due and
// can now be removed.
func (t *Cleaner) compact(ctx context.Context, limits Limits, v LogView, due bool) bool {
	survivors := t.state.Survivors()
	if !survivors.InUse() {
		return due
	}

	// What lies before the start of the log is needed only by a topic that had messages before it was compacted, or after
	// a recovery from a member that was catching up. The old offsets cannot be read until this is done.
	end := state.Boundary{}
	for i := 0; i < len(v.Boundaries) && v.Boundaries[i].Position <= v.first; i++ {
		end = v.Boundaries[i]
	}
	if due {
		end, _ = v.OldestInterval()
	}
	if !survivors.Needs(end.End) {
		return due
	}

	kept := survivors.Bytes()
	if due && !limits.isTooOld(v) && !t.worthCopying(limits, &v) {
		if _, diskShort := limits.IgnoringHolds(v); diskShort {
			t.warnOfSurvivors(&v, kept)
		}
		return false
	}

	t.copied = true
	switch err := t.compactor.CompactLog(ctx, end.End); {
	case err == nil:
		t.warnedSurvivors = false
		return due
	case errors.Is(err, raftlog.ErrDiskFull):
		t.warnOfSurvivors(&v, kept)
	case !rpc.IsTransient(err):
		t.logger.Warn("old log not removed: compaction has failed", "error", err)
	}
	return false
}

// warnOfSurvivors logs, once until compaction succeeds again, that retention cannot free the disk.
func (t *Cleaner) warnOfSurvivors(v *LogView, kept int64) {
	if !t.warnedSurvivors {
		t.logger.Warn("old log not removed: the disk is too full for the messages that compacted topics keep; "+
			remedy.Advise("add space", remedy.DeleteTopic),
			"keptBytes", kept, "log", int64(v.next-v.first))
	}
	t.warnedSurvivors = true
}

// compactExpiring lets the messages of compacted queues that are about to expire survive.
func (e *expirer) compactExpiring(ctx context.Context, due []state.Expiry) error {
	if !e.state.Survivors().InUse() {
		return nil
	}
	below := map[consumequeue.Key]offset.Queue{}
	for _, one := range due {
		if _, horizon, ok := e.state.Survivors().Bounds(one.Queue); ok && horizon < one.First {
			below[one.Queue] = one.First
		}
	}
	if len(below) == 0 {
		return nil
	}
	return e.compactor.CompactQueues(ctx, below)
}
