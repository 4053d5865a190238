package retention

import (
	"context"
	"iter"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/clock"
	"github.com/raftmq/raftmq/broker/internal/events"
	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
)

const (
	// CheckInterval is how often the Cleaner checks the limits.
	CheckInterval = time.Second
	// roundBytes is the size of removed log from which on further removals wait for the next check. With a small store.boundary_size, many intervals
	// can be written from one check to the next.
	roundBytes = 1 << 30
	// freeingTime is how long the removal of old segments may take to show in the free space of the disk. deferredFreeingTime applies instead while this
	// member still keeps log that the broker group has removed, either for a joining member or because the snapshot at the new start of the log is
	// missing.
	freeingTime         = 15 * time.Second
	deferredFreeingTime = 10 * time.Minute
)

// Cleaner proposes boundaries and the removal of old log while this member leads.
type Cleaner struct {
	limits       func() Limits
	node         *raftlog.Node
	state        *state.State
	free         func() int64
	holds        holds
	pending      []Pending
	move         func(ctx context.Context, before offset.Physical) error // see Movable.Move
	movableBytes func(before offset.Physical) (int64, error)             // size of the messages that move can move
	compactor    Compactor
	headroom     *ingest.Headroom
	wall         func() time.Time
	groupTime    func() int64 // group time, ms
	proposer     rpc.Proposer
	losses       *lossReporter
	expirer      *expirer
	logger       hclog.Logger

	cut             time.Time              // when the log was cut last
	warnedFreeMin   int64                  // the minimum of free space that was last logged as unreachable
	boundaryTimes   map[offset.Index]int64 // group time of each boundary, or unknownTime
	warnedSurvivors bool                   // it was logged that compacted topics fill the disk
	took            map[raftlog.ServerID]taken

	front       ingest.LogFront // the result of the last measurement
	nextRecount time.Time       // the earliest time at which the front may be counted again
}

// Deps is what retention needs from the member.
type Deps struct {
	Node       *raftlog.Node
	State      *state.State
	Settings   *settings.Settings
	Backlog    *backlog.View
	Consumers  clients.Consumers
	Events     *events.Recorder
	Headroom   *ingest.Headroom
	Now        func() time.Time
	GroupClock *clock.Group
	DiskFree   func() int64 // bytes, or -1 if unknown
	Holds      []Hold
	Pending    []Pending // all sets of messages that are delivered by appending a copy
	Movable    Movable   // the set among them that can be moved to the end of the log
	Compactor  Compactor
	Logger     hclog.Logger
}

// New returns a Cleaner. Call its Prepare and then Run for each term in which this member is the leader.
func New(d Deps) *Cleaner {
	all := holds(d.Holds)
	return &Cleaner{
		limits: logLimits(d.Settings, d.State), node: d.Node, state: d.State, free: d.DiskFree, holds: all, pending: d.Pending,
		move: d.Movable.Move, movableBytes: d.Movable.BytesBefore, wall: d.Now, groupTime: d.GroupClock.Now,
		headroom: d.Headroom, proposer: d.Node,
		losses: newLossReporter(d.State, d.Consumers, d.Events), logger: d.Logger, compactor: d.Compactor,
		expirer: &expirer{backlog: d.Backlog,
			state: d.State, settings: d.Settings, proposer: d.Node, groupTime: d.GroupClock.Now, wall: d.Now, holds: all, compactor: d.Compactor, logger: d.Logger},
	}
}

// taken is how far a member's log reached when it last took entries or lacked none.
type taken struct {
	match offset.Index
	at    time.Time
}

// Prepare begins a term as leader. It measures the front of the log, and must return before the leader stores messages: those that have waited for a leader
// would otherwise take the room that ingest.Headroom is to keep.
func (t *Cleaner) Prepare() {
	t.took, t.boundaryTimes, t.nextRecount = map[raftlog.ServerID]taken{}, map[offset.Index]int64{}, time.Time{}
	_, _ = t.view() // the first round of Run logs an error
}

// Run checks the limits every CheckInterval until ctx ends, with at most one proposal in flight. After a long pause of the process it skips a round,
// because all voters would appear silent. Calls of Run must not overlap.
func (t *Cleaner) Run(ctx context.Context) {
	tick := wait.NewTicker(CheckInterval)
	defer tick.Stop()
	defer t.headroom.Update(ingest.DiskCheck{})
	var expiry sync.WaitGroup
	defer expiry.Wait()
	expiry.Go(func() { t.expirer.run(ctx) })
	lastTick := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			removed := false
			if time.Since(lastTick) < voterSilence {
				removed = t.decide(ctx) > 0
			} else {
				clear(t.took)
			}
			if t.expirer.expired.Swap(false) || removed {
				t.losses.report()
			}
			lastTick = time.Now()
		}
	}
}

// decide proposes a boundary if one is due, and removes the intervals that are due until their size reaches roundBytes. It returns that size.
func (t *Cleaner) decide(ctx context.Context) (removed int64) {
	v, err := t.view()
	if err != nil {
		t.logger.Warn("old log not removed", "error", err)
		return 0
	}
	limits := t.limits()
	if limits.boundaryDue(v) {
		if _, err := rpc.ProposeAndWait(ctx, t.proposer.ProposeReserved, state.AppendBoundary(nil), 1); err != nil {
			t.logger.Warn("snapshot point not created", "error", err)
		}
	}
	limits.age = t.expirer.keptAge(limits, &v)
	t.warnIfUnreachable(limits, &v)
	for removed < roundBytes && t.removeOldest(ctx, limits, v) {
		end, _ := v.OldestInterval()
		size := int64(end.Position - v.first)
		if owes := t.headroom.Freed(size); v.stillFreeing && !owes {
			v.free = -1
		} else if v.free >= 0 {
			v.free += size // it shows on the disk later
		}
		removed, v.first = removed+size, end.Position
		v.oldest = t.oldestAge(&v)
	}
	return removed
}

// removeOldest removes the oldest interval of v if that is due and nothing needs it, and reports whether it has.
func (t *Cleaner) removeOldest(ctx context.Context, limits Limits, v LogView) bool {
	from, ok := limits.retainFrom(v)
	if !t.holds.PermitRemoval(ctx, limits, v, t.compact(ctx, limits, v, ok)) {
		t.moveScheduled(ctx, limits, v)
		return false
	}
	results, err := rpc.ProposeAndWait(ctx, t.proposer.ProposeReserved, state.AppendRetain(nil, from), 1)
	if err != nil {
		t.logger.Warn("old log not removed", "index", from, "error", err)
	}
	if err != nil || results[0].Code != state.OK {
		return false
	}
	t.cut = time.Now()
	t.logger.Info("old log removed", "index", from, "firstPosition", int64(v.first), "nextPosition", int64(v.next), "diskFree", v.free)
	return true
}

// moveScheduled moves the scheduled messages in the oldest interval to the end of the log if only holds prevent its removal. A later round then removes
// the interval.
func (t *Cleaner) moveScheduled(ctx context.Context, limits Limits, v LogView) {
	waiting := v.waiting
	v.waiting = 0
	if _, due := limits.retainFrom(v); !due || waiting == 0 {
		return
	}
	if _, tooOld := (Limits{age: limits.age, at: limits.at}).retainFrom(v); !tooOld && !v.copyRefused {
		if size, err := t.movableBytes(math.MaxInt64); err != nil || size+t.state.Survivors().Bytes() > int64(v.next-v.first)/4*3 {
			return // this would free little space and rewrite the same messages again and again
		}
	}
	end, _ := v.OldestInterval()
	if err := t.move(ctx, end.End); err != nil && !rpc.IsTransient(err) {
		t.logger.Warn("scheduled messages not moved out of the old log", "error", err)
	}
}

// warnIfUnreachable logs a warning if the minimum of free space cannot be reached, once for each configured value.
func (t *Cleaner) warnIfUnreachable(l Limits, v *LogView) {
	if v.free < 0 || l.free == t.warnedFreeMin || l.freeMinReachable(v) {
		return
	}
	t.warnedFreeMin = l.free
	t.logger.Warn("store.disk_free_min is out of reach, even without any message; messages are removed only when free space falls below keepFree", "diskFreeMin", l.free, "diskFree", v.free,
		"log", int64(v.next-v.first), "keepFree", l.freeMin(v))
}

// taking returns the members without those that have taken none of what they lack for voterSilence. One whose disk is full answers all the same, and a log
// that is kept for it fills the others' disks, too.
func (t *Cleaner) taking(s raftlog.Status, now time.Time) []raftlog.Member {
	return slices.DeleteFunc(s.Members, func(m raftlog.Member) bool {
		last, known := t.took[m.ID]
		if !known || m.MatchIndex != last.match || m.MatchIndex >= s.AppliedIndex {
			t.took[m.ID] = taken{m.MatchIndex, now}
			return false
		}
		return now.Sub(last.at) > voterSilence
	})
}

func (t *Cleaner) view() (LogView, error) {
	s := t.node.Status()
	s.Members = t.taking(s, time.Now())
	var waiting offset.Physical
	var err error
	archive := t.state.Archive()
	if archive == nil {
		waiting, err = oldestHeld(t.holds)
	}
	boundaries, first := t.state.Boundaries(), s.FirstPosition
	if len(boundaries) > 0 && boundaries[0].Index == t.state.Retained() {
		first = max(first, boundaries[0].Position)
	}
	free, freeing := int64(-1), freeingTime
	if first > s.FirstPosition && s.DiskFull == "" { // a member with a full disk keeps no extra log
		freeing = deferredFreeingTime
	}
	owesSpace, copyRefused := t.headroom.Pressure()
	stillFreeing := time.Since(t.cut) <= freeing
	if owesSpace || !stillFreeing {
		free = t.free()
	}
	v := LogView{
		now:          t.wall(),
		Boundaries:   boundaries,
		first:        first,
		next:         s.NextPosition,
		since:        t.state.BytesSinceBoundary(),
		needed:       neededIndex(s, time.Now()),
		waiting:      waiting,
		free:         free,
		stillFreeing: stillFreeing,
		copyRefused:  copyRefused,
		archive:      archive,
	}
	if err == nil {
		v.headroomBytes, err = t.measureFront(t.limits(), &v, s.DiskFull)
	}
	v.oldest = t.oldestAge(&v)
	if len(v.Boundaries) > 0 {
		v.newest = t.age(slices.Backward(v.Boundaries))
		maps.DeleteFunc(t.boundaryTimes, func(i offset.Index, _ int64) bool { return i < v.Boundaries[0].Index })
	}
	return v, err
}

// oldestAge returns the age of the boundary that ends the oldest interval of v, or 0 if there is none.
func (t *Cleaner) oldestAge(v *LogView) time.Duration {
	end, ok := v.OldestInterval()
	if !ok {
		return 0
	}
	return t.age(slices.All(v.Boundaries[slices.Index(v.Boundaries, end):]))
}

// age returns the age, in group time, of the first of boundaries whose entry can be read. If none can, it returns 0, so that only the other limits
// apply.
func (t *Cleaner) age(boundaries iter.Seq2[int, state.Boundary]) time.Duration {
	for _, b := range boundaries {
		created, known := t.boundaryTimes[b.Index]
		if !known || created == unknownTime {
			var err error
			if created, err = t.state.GroupTimeAt(b.Position); err != nil {
				if !known {
					t.logger.Warn("cannot determine the age of a snapshot point", "boundary", b.Index, "error", err)
				}
				t.boundaryTimes[b.Index] = unknownTime
				continue
			}
			t.boundaryTimes[b.Index] = created
		}
		return time.Duration(t.groupTime()-created) * time.Millisecond
	}
	return 0
}
