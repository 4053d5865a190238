package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
)

const (
	// checkInterval is how often the leader looks for something to upload, and the shortest pause after a failure.
	checkInterval = time.Second
	retryPauseMax = 30 * time.Second
	// stepTimeout bounds a few small requests to the store, so that one that hangs is repeated.
	stepTimeout = time.Minute
)

// Deps is what the archive needs from the member.
type Deps struct {
	Store       objectstore.Store // nil if this member's configuration has no tier
	Interval    time.Duration     // longest time from a send to the next snapshot point
	UploadRate  int64             // bytes per second
	DeleteDelay time.Duration     // from dropping a class to deleting its objects

	Node       *raftlog.Node
	State      *state.State
	Settings   *settings.Settings
	LeaderTerm func() offset.Term // the term whose LeaderStart this leader has applied, or 0
	Now        func() time.Time
	GroupTime  func() int64 // ms
	DiskFree   func() int64 // bytes, or -1 if unknown
	Backup     Backup
	Logger     hclog.Logger

	ClusterID    func() identity.ClusterID
	CatalogGroup string
	Started      time.Time // the start time of this member
}

// Backup is the continuous backup; see continuous.Task.
type Backup interface {
	Verify(ctx context.Context, quick bool) (damaged map[string]string, err error)
	Refresh()
	Restorable(tier.Archive) time.Time
}

// Archiver maintains the archive of a broker group.
type Archiver struct {
	Deps
	unsealed  atomic.Bool            // messages came, or classes were dropped, since this leader last made a snapshot point
	sealing   atomic.Bool            // a snapshot point is being proposed
	unread    atomic.Pointer[string] // the object of the last read that has failed
	sweepNow  wait.Bell
	problems  problems
	damage    damageList
	verifying turn
	sizes     sizeTable

	soleTerm atomic.Uint64 // the last term in which this leader has passed its probation; see heartbeat.go

	damageNoted wait.Bell
	repairNow   wait.Bell
	replacing   turn // held while a record is replaced, or a skip relies on its class numbers
}

// New returns an Archiver. It starts nothing.
func New(d Deps) *Archiver {
	return &Archiver{
		Deps:        d,
		sweepNow:    wait.NewBell(),
		problems:    problems{logger: d.Logger},
		verifying:   make(turn, 1),
		sizes:       sizeTable{turn: make(turn, 1)},
		damageNoted: wait.NewBell(),
		repairNow:   wait.NewBell(),
		replacing:   make(turn, 1),
	}
}

// Appended implements rpc.AppendListener.
func (a *Archiver) Appended([]state.Advance) { a.unsealed.Store(true) }

// Lead implements rpc.LeaderTask. It needs a store.
func (a *Archiver) Lead(ctx context.Context) {
	term := a.LeaderTerm()
	if term == 0 {
		return
	}
	a.unsealed.Store(true) // an earlier leader may have left messages
	a.damage.reset(true)
	defer a.damage.reset(false)
	var loops sync.WaitGroup
	loops.Go(func() { (&heartbeat{Archiver: a, term: term}).run(ctx) })
	if !a.AwaitProbation(ctx) {
		loops.Wait()
		return
	}
	loops.Go(func() { (&uploader{Archiver: a, term: term}).run(ctx) })
	loops.Go(func() { (&cleaner{Archiver: a, term: term}).run(ctx) })
	loops.Go(func() { watchDamage(ctx, a) })
	loops.Go(func() { a.expireRetired(ctx) })
	loops.Wait()
	a.problems.forget(uploading, repairing, cleaning, sweeping, backingUp)
}

// checkOwner returns nil if this history of the broker group may write and delete the objects of an archive (invariant
// 3). A leader that finds a later owner fences its broker group.
func (a *Archiver) checkOwner(ctx context.Context, t state.Tier) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	err := tier.CheckOwner(ctx, a.Store, t.Name, t.Owner, a.Node.Lineage())
	if errors.Is(err, tier.ErrFenced) && t.OwnedBy(a.Node.Lineage()) {
		_ = a.fence(ctx, t, "see object "+t.Name.OwnerName(t.Owner+1)) // the leader's next heartbeat tries again
	}
	return err
}

// errStale means that the state changed before a command was applied.
var errStale = errors.New("the archive has changed meanwhile")

// propose proposes one command and waits for it. It may use the disk reserve, because archiving is what frees a full
// disk.
func (a *Archiver) propose(ctx context.Context, command []byte) error {
	results, err := rpc.ProposeAndWait(ctx, a.Node.ProposeReserved, command, 1)
	switch {
	case err != nil:
		return err
	case results[0].Code == state.Stale:
		return errStale
	}
	return rpc.ResultError(results[0])
}

// retryPause is the pause before the next attempt at something that has not succeeded since a time.
func retryPause(since time.Time) time.Duration {
	return min(max(time.Since(since)/10, checkInterval), retryPauseMax)
}

// task names a source of problems. Status shows the first that has one.
type task int

const (
	reaching task = iota
	uploading
	repairing
	cleaning
	sweeping
	backingUp
	reading
	checking
	tasks
)

var taskFailures = [tasks]string{
	"object store not usable", "log not archived", "damaged interval not uploaded again", "expired objects not deleted", "archive not in order",
	"backup not uploaded", "archived messages not read", "object store not usable",
}

// problems has the last error of each task, and logs when a task starts or stops failing.
type problems struct {
	logger hclog.Logger
	mu     sync.Mutex
	of     [tasks]problem
}

type problem struct {
	err   error
	since time.Time
}

// note records the result of an attempt, unless the end of ctx or of the leadership interrupted it.
func (p *problems) note(ctx context.Context, t task, err error) {
	if ctx.Err() != nil || rpc.IsTransient(err) || errors.Is(err, errStale) {
		return
	}
	p.mu.Lock()
	old := p.of[t]
	p.of[t].err = err
	if old.err == nil {
		p.of[t].since = time.Now()
	}
	p.mu.Unlock()
	switch kind := stateOf(err); {
	case kind == stateOf(old.err):
	case kind == StateFenced || kind == StateMisplaced:
		p.logger.Error(taskFailures[t], "error", err)
	case kind == StateFailing:
		p.logger.Warn(taskFailures[t]+"; retrying", "error", err)
	case kind == StateOn && stateOf(old.err) != StateStarting:
		p.logger.Info("archive problem has ended", "problem", taskFailures[t], "took", time.Since(old.since).Round(time.Second))
	case kind == StateStarting:
		p.logger.Info("tier not on yet", "reason", err)
	}
}

func (p *problems) forget(all ...task) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range all {
		p.of[t] = problem{}
	}
}

func (p *problems) get(t task) problem {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.of[t]
}

func (p *problems) first() problem {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, one := range p.of {
		if one.err != nil {
			return one
		}
	}
	return problem{}
}

// The values of Status.State. Package broker documents them.
const (
	StateOff           = "off"
	StateStarting      = "starting"
	StateOn            = "on"
	StateFailing       = "failing"
	StateReadOnly      = "read_only"
	StateFenced        = "fenced"
	StateMisplaced     = "misplaced"
	StateNotConfigured = "not_configured"
)

var (
	errNotConfigured = errors.New("the broker group has an archive, but this member's configuration has no tier")
	errReadOnly      = errors.New("the broker group was restored read-only or started from old disks, and does not write to its archive")
	errNotYet        = errors.New("the tier is not on yet")
)

func stateOf(problem error) string {
	switch {
	case problem == nil:
		return StateOn
	case errors.Is(problem, errNotYet):
		return StateStarting
	case errors.Is(problem, tier.ErrFenced):
		return StateFenced
	case errors.Is(problem, tier.ErrNoArchive):
		return StateMisplaced
	}
	return StateFailing
}

// Status is a member's view of the second tier. broker.TierStatus documents the fields.
type Status struct {
	State     string
	Archive   string
	Owner     uint32
	Intervals int
	Bytes     int64
	Lag       time.Duration
	LagBytes  int64
	Problem   string
	Failing   time.Duration

	Oldest       time.Time
	Damaged      int
	FirstDamaged string
}

// Status does no I/O.
func (a *Archiver) Status() Status {
	archive, p := a.State.Archive(), a.problems.first()
	s := Status{State: stateOf(p.err)}
	if p.err != nil {
		s.Problem, s.Failing = p.err.Error(), time.Since(p.since)
	}
	switch {
	case archive == nil && a.Store == nil:
		return Status{State: StateOff}
	case archive == nil:
		s.State = StateStarting
		return s
	case archive.IsFenced():
		_, reason, _ := archive.Fenced()
		s.State, s.Problem = StateFenced, fmt.Sprintf("%v: %s", tier.ErrFenced, reason)
	case a.Store == nil:
		s.State, s.Problem = StateNotConfigured, errNotConfigured.Error()
	case archive.ReadOnly && p.err == nil:
		s.State = StateReadOnly
	}

	s.Archive = string(archive.Name)
	s.Owner = archive.Owner
	s.Intervals = len(archive.Intervals)
	s.Bytes = archive.Bytes
	s.Damaged, s.FirstDamaged = a.damage.summary(archive)
	if len(archive.Intervals) > 0 {
		s.Oldest = time.UnixMilli(archive.Intervals[0].FirstStoreTime)
	}

	s.LagBytes = max(int64(a.State.LogEnd()-archive.End), 0)
	if b, ok := a.nextBoundary(archive); ok {
		s.Lag = max(a.Now().Sub(time.UnixMilli(b.WallTime)), time.Millisecond)
	}
	return s
}

// IsIdle reports whether no further interval will be archived unless a message comes.
func (a *Archiver) IsIdle() bool {
	archive := a.State.Archive()
	if archive == nil || a.unsealed.Load() || a.sealing.Load() {
		return false
	}
	_, isBehind := a.nextBoundary(archive)
	return !isBehind
}

// nextBoundary returns the oldest snapshot point that is not archived.
func (a *Archiver) nextBoundary(archive *state.Archive) (state.Boundary, bool) {
	for _, b := range a.State.Boundaries() {
		if b.Index > archive.Boundary {
			return b, true
		}
	}
	return state.Boundary{}, false
}

// ExplainFullDisk says how the archive keeps old log from being removed, or returns "" if it does not.
func (a *Archiver) ExplainFullDisk() string {
	s := a.Status()
	switch {
	case len(awaitingRepair(a)) > 0:
		return fmt.Sprintf("old log cannot be removed before lost objects of archive %s are uploaded again: %s", s.Archive, cmp.Or(s.Problem, "that is under way"))
	case s.Lag == 0:
		return ""
	case s.State == StateReadOnly:
		s.Problem = errReadOnly.Error()
	case s.Problem == "":
		s.Problem = "the upload is behind"
	}
	return fmt.Sprintf("%d MiB of log cannot be removed before they are in archive %s: %s", (s.LagBytes+1<<20-1)>>20, s.Archive, s.Problem)
}
