package raftlog

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog/internal/wire"
)

const (
	// fitnessInterval is how often a leader judges the members.
	fitnessInterval = 5 * time.Second
	// handOverAfter is how long another member must have been fitter than the leader before it takes over. A full disk may
	// be freed in that time, and a clock that has jumped is not acted upon yet.
	handOverAfter = 15 * time.Second
)

// FitnessOptions connect the rule that says who is fit to lead (design D50) to the user of a Node. All are optional.
type FitnessOptions struct {
	// SystemTime returns the clock of the machine in ms since 1970, if Options.WallTime follows it with a delay.
	SystemTime func() int64
	// CheckStore returns why those of the voters that cannot use the object store cannot. This member is among the voters.
	// Unless thorough is set, it may return nil without asking anybody as long as the store works here.
	CheckStore func(ctx context.Context, voters []ServerID, thorough bool) map[ServerID]error
	// HandOver replaces Node.TransferLeadership when this leader hands over because of a defect.
	HandOver func(ctx context.Context, to string, why Defect) error
}

func (o *FitnessOptions) ensureDefaults(wallTime func() int64) {
	if o.SystemTime == nil {
		o.SystemTime = wallTime
	}
	if o.CheckStore == nil {
		o.CheckStore = func(context.Context, []ServerID, bool) map[ServerID]error { return nil }
	}
}

// fitnessWatch makes a leader hand over to a member with a lesser defect than its own. Defects are ordered and judged
// against the other members, so the leadership cannot go round in a circle.
type fitnessWatch struct {
	opts      *Options
	running   func() *instance
	vitals    *vitalsBoard
	fullDisks func(in *instance) []ServerID
	transfer  func(ctx context.Context, member string) error
	logger    hclog.Logger

	term        uint64                 // the term of the last look; run owns it and the next two fields
	unfit       map[ServerID]Fitness   // at the last look
	fitterSince map[ServerID]time.Time // since when a member has been fitter than this leader at every look

	mu        sync.Mutex
	confirmed map[ServerID]Fitness // what the last two looks have found
}

// assessment is the verdict on the voters that answer this leader.
type assessment struct {
	members []condition // this leader is the first
	quorum  int
	agreed  *time.Duration
	awaited int // see vitalsBoard.conditions
	unfit   map[ServerID]Fitness
}

// assess judges the members by what is known without asking the object store.
func (w *fitnessWatch) assess(in *instance) *assessment {
	a := &assessment{quorum: len(in.voters())/2 + 1}
	a.members, a.agreed, a.awaited = w.vitals.conditions(in)
	full := w.fullDisks(in)
	for i := range a.members {
		a.members[i].full = slices.Contains(full, a.members[i].id)
	}
	a.unfit = judge(a.members, a.quorum, a.agreed)
	return a
}

// checkStore completes an assessment. See FitnessOptions.CheckStore for thorough.
func (w *fitnessWatch) checkStore(ctx context.Context, a *assessment, thorough bool) {
	if len(a.members) < 2 {
		return
	}
	var voters []ServerID
	for _, c := range a.members {
		voters = append(voters, c.id)
	}
	failed := w.opts.Fitness.CheckStore(ctx, voters, thorough)
	for i := range a.members {
		a.members[i].storeErr = failed[a.members[i].id]
	}
	a.unfit = judge(a.members, a.quorum, a.agreed)
}

// fitter returns the members that have a lesser defect than the leader and are not about to stop, the fittest first.
// Among equals, those that have reported their vitals come first, in the order of Options.ElectionOffset.
func (w *fitnessWatch) fitter(in *instance, a *assessment) (ids []ServerID) {
	members := slices.DeleteFunc(slices.Clone(a.members), func(c condition) bool {
		return a.unfit[c.id].Defect >= a.unfit[in.id].Defect
	})
	voters := in.voters()
	rank := func(c condition) int {
		rank, _ := electionRank(voters, c.id, in.id, w.opts.ElectionOffset)
		if !c.hasClock {
			rank += len(voters)
		}
		return rank
	}
	slices.SortFunc(members, func(x, y condition) int {
		return cmp.Or(cmp.Compare(a.unfit[x.id].Defect, a.unfit[y.id].Defect), cmp.Compare(rank(x), rank(y)))
	})
	for _, c := range members {
		if leaving, _ := in.peer(c.id).Leaving(); !leaving {
			ids = append(ids, c.id)
		}
	}
	return ids
}

// run looks until ctx ends.
func (w *fitnessWatch) run(ctx context.Context) {
	for wait.Sleep(ctx, wait.UntilTick(time.Now(), fitnessInterval)) {
		w.look(ctx)
	}
}

func (w *fitnessWatch) look(ctx context.Context) {
	in := w.running()
	if in == nil || !in.leads() {
		w.confirm(nil)
		return
	}
	if term := in.raft.CurrentTerm(); term != w.term {
		w.term = term
		w.unfit = nil
		w.fitterSince = nil
	}
	a := w.assess(in)
	w.checkStore(ctx, a, a.unfit[in.id].Defect != Fit)
	w.confirm(a.unfit)

	since := map[ServerID]time.Time{}
	var due []ServerID
	for _, id := range w.fitter(in, a) {
		since[id] = cmp.Or(w.fitterSince[id], time.Now())
		if time.Since(since[id]) > handOverAfter-fitnessInterval/2 {
			due = append(due, id)
		}
	}
	w.fitterSince = since
	if len(due) > 0 && in.raft.CurrentTerm() == w.term {
		w.fitterSince = nil // a transfer that fails refuses proposals meanwhile, so it is not repeated at once
		w.handOver(ctx, in, due, a.unfit[in.id])
	}
}

// confirm publishes the defects that the previous look has found too.
func (w *fitnessWatch) confirm(unfit map[ServerID]Fitness) {
	confirmed := maps.Clone(unfit)
	maps.DeleteFunc(confirmed, func(id ServerID, f Fitness) bool { return w.unfit[id].Defect != f.Defect })
	w.unfit = unfit
	w.mu.Lock()
	defer w.mu.Unlock()
	w.confirmed = confirmed
}

func (w *fitnessWatch) verdictOn(id ServerID) Fitness {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.confirmed[id]
}

// handOver tries the successors in turn, and reports whether this member has ceased to lead.
func (w *fitnessWatch) handOver(ctx context.Context, in *instance, successors []ServerID, own Fitness) bool {
	transfer := w.opts.Fitness.HandOver
	if transfer == nil {
		transfer = func(ctx context.Context, to string, _ Defect) error { return w.transfer(ctx, to) }
	}
	ctx, cancel := context.WithTimeout(ctx, handOverAfter)
	defer cancel()
	for _, to := range successors {
		w.logger.Warn("this member is unfit to lead; transferring leadership", "reason", own.Reason, "to", to)
		err := transfer(ctx, string(to), own.Defect)
		if err == nil || !in.leads() {
			return true
		}
		w.logger.Warn("leadership not transferred", "to", to, "error", err)
	}
	return false
}

// CheckSuccessor returns an error if the member with that name is less fit to lead than this leader, and would hand the
// leadership on. It may wait for the object store.
func (n *Node) CheckSuccessor(ctx context.Context, name string) error {
	in, err := n.members.leading()
	if err != nil {
		return err
	}
	to, err := in.member(name)
	if err != nil {
		return err
	}
	a := n.fitness.assess(in)
	n.fitness.checkStore(ctx, a, true)
	if f := a.unfit[ServerID(to.ID)]; f.Defect > a.unfit[in.id].Defect {
		return unfitError(ServerID(to.ID), f)
	}
	return nil
}

func unfitError(id ServerID, f Fitness) error {
	return fmt.Errorf("%s is unfit to lead: %s", id.Name(), f.Reason)
}

// YieldIfClockIsWrong makes a member that has just been elected hand over if its clock is wrong, and reports whether it
// has. A user whose leaders act by the clock calls it before it proposes anything: what a wrong clock has released or
// stamped cannot be taken back. It returns at once if this member knows that its clock is right. If no fitter member
// takes over, this one leads after all.
func (n *Node) YieldIfClockIsWrong(ctx context.Context) bool {
	in, err := n.members.leading()
	if err != nil || !wire.CarriesVitals(n.opts.Level) {
		return false
	}
	patience, cancel := context.WithTimeout(ctx, reportsWait)
	defer cancel()
	a := n.fitness.assess(in)
	for a.awaited > 0 && patience.Err() == nil && (a.agreed == nil || a.unfit[in.id].Defect == WrongClock) {
		n.lease.wantAnswers()
		select {
		case <-n.vitals.arrived:
		case <-patience.Done():
		}
		a = n.fitness.assess(in)
	}
	own := a.unfit[in.id]
	return own.Defect == WrongClock && n.fitness.handOver(ctx, in, n.fitness.fitter(in, a), own)
}
