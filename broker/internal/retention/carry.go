package retention

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
)

// With store.when_full = "refuse", unread messages in the oldest interval are carried forward to the end of the log
// when a disk runs short. The interval then has no unread message, and is removed like any other.

const (
	// carryFactor is the least ratio of the log that is freed (the oldest interval, or else the whole log) to the copies
	// that free it. So carrying always gains space, and at most doubles what is written.
	carryFactor = 2
	// carriedMax is the most messages that a broker group carries. Each takes 32 bytes of memory on every member.
	carriedMax = 2_000_000
)

// carrying is what the Cleaner remembers about carrying during one term.
type carrying struct {
	cleared    offset.Index // the boundary before which no unread message was left
	nextCount  time.Time
	nextExpiry time.Time
	warned     bool // of an error, since the last success
}

// carries reports whether unread messages are carried forward.
func (l Limits) carries(s *state.State) bool {
	return l.keepUnread && s.Archive() == nil && s.FeatureLevel() >= state.LevelHardening
}

// carryUnread empties the oldest interval of unread messages if they are few, and a disk is short of space. It begins
// one interval before the shortage, when there is room for the copies.
func (t *Cleaner) carryUnread(ctx context.Context, l Limits, v *LogView) {
	end, ok := v.OldestInterval()
	if !ok || !l.carries(t.state) || time.Now().Before(t.carrying.nextCount) {
		return
	}
	ahead := *v
	if t.carrying.cleared != end.Index {
		ahead.headroomBytes += l.interval(v)
	}
	if short, _ := l.shortage(&ahead, 0); short == noShortage {
		return
	}
	began := time.Now()
	unread, size, err := t.planCarry(v, end.End)
	if unread == nil {
		t.carrying.nextCount = time.Now().Add(recountPauseFactor * time.Since(began))
		t.noteCarry(err)
		return
	}
	if len(unread) > 0 {
		err = t.compactor.Carry(ctx, unread, end.End)
		t.backlog.ForgetUnread()
		if t.noteCarry(err); err != nil {
			return
		}
		t.logger.Info("unread messages carried forward", "queues", len(unread), "bytes", size)
	}
	t.carrying.cleared = end.Index
}

// planCarry returns the first unread ordinal of each queue that needs the log before end, and the size of the copies.
// The map is nil if they are not to be made.
func (t *Cleaner) planCarry(v *LogView, end offset.Physical) (unread map[consumequeue.Key]offset.Queue, size int64, err error) {
	if unread, err = t.backlog.UnreadBefore(end); err != nil || len(unread) == 0 {
		return unread, 0, err
	}
	size, ok, err := t.compactor.CarryCost(unread, end, carriedMax-t.state.Carried().Len())
	// The reserve is for consumers, unless the copies empty the whole front, whose removal is certain to free space.
	if d := v.disks[0]; ok && size > d.free-d.reserve-v.headroomBytes {
		ok, err = t.carryFits(max(end, t.front.End), d.reserve/8)
	}
	if ok && size*carryFactor > int64(end-v.first) {
		ok, err = t.carryFits(math.MaxInt64, int64(v.next-v.first)/carryFactor)
	}
	if !ok {
		return nil, 0, err
	}
	return unread, size, nil
}

// carryFits reports whether the copies of all unread messages before end would take at most room bytes.
func (t *Cleaner) carryFits(end offset.Physical, room int64) (bool, error) {
	unread, err := t.backlog.UnreadBefore(end)
	if err != nil {
		return false, err
	}
	size, ok, err := t.compactor.CarryCost(unread, end, carriedMax-t.state.Carried().Len())
	return ok && size <= room, err
}

// noteCarry logs the first of a series of failures.
func (t *Cleaner) noteCarry(err error) {
	if rpc.IsTransient(err) || errors.Is(err, raftlog.ErrDiskFull) {
		return
	}
	if err != nil && !t.carrying.warned {
		t.logger.Warn("unread messages not carried forward", "error", err)
	}
	t.carrying.warned = err != nil
}

// keepCarried reports whether the oldest interval is due and can be removed. It concerns messages that were carried
// before the broker group got an archive. They are not archived, so they move on until they expire.
func (t *Cleaner) keepCarried(ctx context.Context, l Limits, v *LogView, due bool) bool {
	end, _ := v.OldestInterval()
	if !due || v.archive == nil || !t.state.Carried().Needs(end.End) {
		return due
	}
	if !l.isTooOld(*v) {
		size, _, err := t.compactor.CarryCost(t.carriedBefore(math.MaxInt64), math.MaxInt64, 0)
		if err != nil || v.isMostly(size) {
			t.noteCarry(err)
			return false
		}
	}
	err := t.compactor.Carry(ctx, t.carriedBefore(end.End), end.End)
	t.noteCarry(err)
	return err == nil
}

// carriedBefore returns the first retained ordinal of each queue that has a carried message before end.
func (t *Cleaner) carriedBefore(end offset.Physical) map[consumequeue.Key]offset.Queue {
	from := t.state.Carried().Backlog(end)
	for k := range from {
		from[k] = t.state.Range(k).Min - t.state.Origin(k)
	}
	return from
}

// expireCarried ends the carried messages whose originals would have been removed for their age by now. With an
// archive, the expirer does that.
func (t *Cleaner) expireCarried(ctx context.Context, l Limits, v *LogView) {
	hasArchive := v.archive != nil || t.state.Archive() != nil // if it began after v, l.age may be the local retention
	expires := l.age > 0 && l.open(v.now) && !hasArchive
	if !expires || !t.state.Carried().InUse() || time.Now().Before(t.carrying.nextExpiry) {
		return
	}
	t.carrying.nextExpiry = time.Now().Add(min(l.age/roundsPerRetention, time.Minute))
	version, cutoff := t.state.TopicsVersion(), t.groupTime()-l.age.Milliseconds()
	var due []state.Expiry
	for k := range t.state.Carried().Backlog(math.MaxInt64) {
		first, found, err := t.state.FirstYoungCarried(k, cutoff)
		if err != nil {
			t.logger.Warn("cannot determine the age of carried messages", "error", err)
		}
		if found && len(due) < queuesPerCommand {
			due = append(due, state.Expiry{Queue: k, First: first})
		}
	}
	if len(due) == 0 {
		return
	}
	t.expirer.stopAtLightLeases(due)
	if _, err := rpc.ProposeAndWait(ctx, t.proposer.ProposeReserved, state.AppendExpireQueues(nil, version, due), 1); err == nil {
		t.expirer.expired.Store(true)
	} else if !rpc.IsTransient(err) {
		t.logger.Warn("old messages not expired; retrying", "retention", l.age, "error", err)
	}
}
