package retention

import (
	"context"
	"iter"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/clock"
	"github.com/raftmq/raftmq/broker/internal/events"
	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

const (
	// CheckInterval is how often the Cleaner checks the limits.
	CheckInterval = time.Second
	// freeingPause is the time that the members get to delete an interval before the next one is copied.
	freeingPause = 150 * time.Millisecond
	// roundBytes is the size of removed log from which on further removals wait for the next check. With a small store.boundary_size, many intervals
	// can be written from one check to the next.
	roundBytes = 1 << 30
)

// Cleaner proposes boundaries and the removal of old log while this member leads.
type Cleaner struct {
	limits    func() Limits
	node      *raftlog.Node
	state     *state.State
	settings  *settings.Settings
	backlog   *backlog.View
	holds     holds
	pending   pendingMessages
	move      func(ctx context.Context, before offset.Physical) error
	compactor Compactor
	headroom  *ingest.Headroom
	wall      func() time.Time
	groupTime func() int64 // group time, ms
	proposer  rpc.Proposer
	losses    *lossReporter
	expirer   *expirer
	logger    hclog.Logger

	shortSince      time.Time              // since when a disk has been short of space that this broker group could free
	warnedFreeMin   int64                  // the minimum of free space that was last logged as unreachable
	boundaryTimes   map[offset.Index]int64 // group time of each boundary, or unknownTime
	snapshotSizes   map[offset.Index]int64 // see snapshotBytesAt
	warnedSurvivors bool                   // it was logged that compacted topics fill the disk
	took            map[raftlog.ServerID]taken

	front         ingest.LogFront // the result of the last measurement
	needs         diskspace.Needs // likewise
	count         frontCount
	copied        bool      // messages were copied since the last measurement
	copyRefused   bool      // measureAgain has taken LogView.copyRefused from the next round
	nextJudgement time.Time // until then, copying counts as not worthwhile
	allowance     allowance
	carrying      carrying
	long          longCopies

	holder   atomic.Pointer[Holder]
	holderAt time.Time // when holder was determined
}

// Deps is what retention needs from the member.
type Deps struct {
	Node       *raftlog.Node
	State      *state.State
	Settings   *settings.Settings
	Backlog    *backlog.View
	Events     *events.Recorder
	Headroom   *ingest.Headroom
	Now        func() time.Time
	GroupClock *clock.Group
	Holds      []Hold
	Move       func(ctx context.Context, before offset.Physical) error // stores the scheduled messages before a position again
	Compactor  Compactor
	Logger     hclog.Logger
}

// New returns a Cleaner. Call its Prepare and then Run for each term in which this member is the leader.
func New(d Deps) *Cleaner {
	pending := pendingMessages{d.State}
	all := append(holds{pending}, d.Holds...)
	return &Cleaner{
		limits: logLimits(d.Settings, d.State), node: d.Node, state: d.State, settings: d.Settings, backlog: d.Backlog, holds: all, pending: pending,
		move: d.Move, wall: d.Now, groupTime: d.GroupClock.Now,
		headroom: d.Headroom, proposer: d.Node,
		logger: d.Logger, compactor: d.Compactor,
		losses: &lossReporter{state: d.State, backlog: d.Backlog, events: d.Events},
		expirer: &expirer{backlog: d.Backlog, roundsDone: wait.NewBell(),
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
	t.took, t.boundaryTimes, t.count = map[raftlog.ServerID]taken{}, map[offset.Index]int64{}, frontCount{}
	t.shortSince, t.holderAt, t.carrying = time.Time{}, time.Time{}, carrying{}
	t.allowance, t.snapshotSizes = allowance{}, map[offset.Index]int64{}
	t.long = longCopies{}
	_, _ = t.view() // the first round of Run logs an error
}

// Run checks the limits every CheckInterval until ctx ends, with at most one proposal in flight. After a long pause of the process it skips a round,
// because all voters would appear silent. Calls of Run must not overlap.
func (t *Cleaner) Run(ctx context.Context) {
	tick := wait.NewTicker(CheckInterval)
	defer tick.Stop()
	defer t.headroom.Update(ingest.DiskCheck{})
	defer t.holder.Store(nil)
	var expiry sync.WaitGroup
	defer expiry.Wait()
	expiry.Go(func() { t.expirer.run(ctx) })
	lastTick := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.expirer.roundsDone: // at once, before consumers and the sweep of light queues pass over what is gone
			t.losses.report(t.expirer.expired.Swap(false))
			continue
		case <-t.headroom.Outdated:
			if time.Since(lastTick) < voterSilence {
				t.measureAgain()
			}
			continue
		case <-tick.C:
		case <-t.headroom.CheckDue:
		}
		removed := false
		if time.Since(lastTick) < voterSilence {
			removed = t.decide(ctx) > 0
		} else {
			clear(t.took)
		}
		t.losses.report(t.expirer.expired.Swap(false) || removed)
		lastTick = time.Now()
	}
}

// measureAgain updates the headroom between two rounds. It removes and copies nothing, so that the rounds keep their pace.
func (t *Cleaner) measureAgain() {
	if v, _ := t.view(); v.copyRefused { // the next round logs an error
		t.copyRefused = true
	}
}

// decide proposes a boundary if one is due, and removes the intervals that are due until their size reaches roundBytes. It returns that size.
func (t *Cleaner) decide(ctx context.Context) (removed int64) {
	v, err := t.view()
	if err != nil {
		t.logger.Warn("old log not removed", "error", err)
		return 0
	}
	v.copyRefused, t.copyRefused = v.copyRefused || t.copyRefused, false
	limits := t.limits()
	if limits.boundaryDue(v) {
		if _, err := rpc.ProposeAndWait(ctx, t.proposer.ProposeReserved, state.AppendBoundary(nil), 1); err != nil {
			t.logger.Warn("snapshot point not created", "error", err)
		}
	}
	limits.age = t.expirer.keptAge(limits, &v)
	t.warnIfUnreachable(limits, &v)
	t.expireCarried(ctx, limits, &v)
	for removed < roundBytes {
		t.carryOldest(ctx, limits, &v)
		if t.judgeDisks(limits, &v); !t.removeOldest(ctx, limits, v) {
			break
		}
		end, _ := v.OldestInterval()
		size := int64(end.Position - v.first)
		for i := range v.disks {
			v.disks[i].free += size
		}
		removed, v.first = removed+size, end.Position
		if v.oldest = t.oldestAge(&v); t.copied {
			break
		}
	}
	if t.copied { // the room that is set aside has changed
		t.copied, t.count.took = false, 0
		if _, _ = t.view(); removed > 0 {
			var pause time.Duration
			if int64(t.state.LogEnd()-v.next)*copyFactor > removed { // further copies would take the room of sends
				pause = freeingPause
			}
			time.AfterFunc(pause, t.headroom.CheckDue.Ring)
		}
	}
	if removed == 0 {
		t.compactAhead(ctx, limits, &v)
	}
	t.refreshHolder(limits, &v)
	return removed
}

// removeOldest removes the oldest interval of v if that is due and nothing needs it, and reports whether it has.
func (t *Cleaner) removeOldest(ctx context.Context, limits Limits, v LogView) bool {
	if t.moveScheduled(ctx, limits, v); t.copied && v.archive == nil {
		if waiting, err := oldestHeld(t.holds); err == nil {
			v.waiting = waiting
		}
	}
	from, ok := limits.retainFrom(v)
	if !t.holds.PermitRemoval(ctx, limits, v, t.compact(ctx, limits, v, t.keepCarried(ctx, limits, &v, ok))) {
		return false
	}
	results, err := rpc.ProposeAndWait(ctx, t.proposer.ProposeReserved, state.AppendRetain(nil, from), 1)
	if err != nil {
		t.logger.Warn("old log not removed", "index", from, "error", err)
	}
	if err != nil || results[0].Code != state.OK {
		return false
	}
	t.logger.Info("old log removed", "index", from, "firstPosition", int64(v.first), "nextPosition", int64(v.next), "diskShort", v.diskShort)
	return true
}

// moveScheduled moves the scheduled messages in the oldest interval to the end of the log if only holds prevent its removal.
func (t *Cleaner) moveScheduled(ctx context.Context, limits Limits, v LogView) {
	end, _ := v.OldestInterval()
	if due, _ := limits.IgnoringHolds(v); !due || v.waiting == 0 || v.waiting >= end.End {
		return
	}
	if !limits.isTooOld(v) && !v.copyRefused && !t.worthCopying(limits, &v) {
		return
	}
	t.copied = true
	if err := t.move(ctx, end.End); err != nil && !rpc.IsTransient(err) {
		t.logger.Warn("scheduled messages not moved out of the old log", "error", err)
	}
}

// warnIfUnreachable logs a warning if the minimum of free space cannot be reached, once for each configured value.
func (t *Cleaner) warnIfUnreachable(l Limits, v *LogView) {
	size := int64(v.next - v.first)
	if len(v.disks) == 0 || l.free == t.warnedFreeMin || v.disks[0].capacity(size) >= l.free {
		return
	}
	t.warnedFreeMin = l.free
	t.logger.Warn("store.disk_free_min is out of reach, even without any message; messages are removed only when free space falls below keepFree",
		"diskFreeMin", l.free, "diskFree", v.disks[0].free, "log", size, "keepFree", l.freeMin(v.disks[0], size))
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

// withRoom returns the members without the followers whose disks cannot take the log that they lack. Only the removal of
// log lets those continue.
func withRoom(members []raftlog.Member, g diskspace.Group) []raftlog.Member {
	return slices.DeleteFunc(members, func(m raftlog.Member) bool {
		return m.Paused != "" || slices.ContainsFunc(g.Followers, func(v diskspace.Voter) bool {
			return v.ID == string(m.ID) && v.Room(diskspace.Unblocking, v.Promised) < 0
		})
	})
}

// presentVoters returns the members that vote and answer.
func presentVoters(members []raftlog.Member, g diskspace.Group) []raftlog.Member {
	return slices.DeleteFunc(members, func(m raftlog.Member) bool {
		return !m.Voter || slices.ContainsFunc(g.Absent, func(a diskspace.Absentee) bool { return a.ID == string(m.ID) })
	})
}

func (t *Cleaner) view() (LogView, error) {
	disks, disksKnown := t.node.Disks()
	s := t.node.Status()
	s.Members = withRoom(t.taking(s, time.Now()), disks)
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
	v := LogView{
		now:          t.wall(),
		Boundaries:   boundaries,
		first:        first,
		next:         s.NextPosition,
		since:        t.state.BytesSinceBoundary(),
		needed:       neededIndex(s, time.Now()),
		waiting:      waiting,
		sendsRefused: s.SendsRefused != "",
		copyRefused:  t.headroom.HasRefused(),
		archive:      archive,
	}
	if disksKnown {
		v.disks = disksOf(disks)
	}
	if l := t.limits(); l.hasFixedRoom(&v) && l.interval(&v) < l.between {
		for _, b := range boundaries {
			v.snapshotBytes = max(v.snapshotBytes, t.snapshotBytesAt(b.Index))
		}
	}
	if err == nil {
		err = t.measureFront(t.limits(), &v, disks, s.SendsRefused)
	}
	switch short, _ := t.limits().shortage(&v, 0); { // a member that loses its place starts again from a snapshot
	case v.isNearlyFull(0):
		v.needed = s.AppliedIndex
	case short != noShortage:
		s.Members = presentVoters(s.Members, disks)
		v.needed = neededIndex(s, time.Now())
	}
	v.oldest = t.oldestAge(&v)
	if len(v.Boundaries) > 0 {
		v.newest = t.age(slices.Backward(v.Boundaries))
		isRemoved := func(i offset.Index, _ int64) bool { return i < v.Boundaries[0].Index }
		maps.DeleteFunc(t.boundaryTimes, isRemoved)
		maps.DeleteFunc(t.snapshotSizes, isRemoved)
	}
	return v, err
}

// snapshotBytesAt returns the size of the snapshot at a boundary, or 0 if this member does not have it.
func (t *Cleaner) snapshotBytesAt(i offset.Index) int64 {
	if t.snapshotSizes[i] == 0 {
		t.snapshotSizes[i] = t.node.SnapshotBytesAt(i)
	}
	return t.snapshotSizes[i]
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
