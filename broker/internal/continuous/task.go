package continuous

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/internal/events"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/tier/backup"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
)

const (
	checkInterval = time.Second // how often the leader checks whether a round is due
	// logInterval is the time between two rounds with Deps.Log, and after a failed round.
	logInterval = 10 * time.Second
	// quietInterval is the longest time between two rounds without Deps.Log. A short Deps.KeepFor lowers it, or the newest
	// backup of a broker group without new messages could name archived objects that are deleted.
	quietInterval = time.Hour
	// relistInterval is for how long a listing counts. The next round after that looks for lost objects.
	relistInterval = 10 * time.Minute
	// eventInterval is the time between two backup events, which tell the other members and later leaders of the backup.
	eventInterval = time.Hour

	firstPruneDelay = time.Minute
	pruneInterval   = time.Hour

	ownerTimeout = 30 * time.Second
	listTimeout  = 5 * time.Minute
)

// Deps is what the backup needs from the member.
type Deps struct {
	Node        *raftlog.Node
	State       *state.State
	Store       objectstore.Store
	Group       string
	Log         bool          // upload the log every logInterval
	KeepFor     time.Duration // how long objects stay after they have expired or been replaced
	Interval    time.Duration // longest time from a change to its backup
	Archiver    func() Archiver
	NameServers func() []string
	Events      *events.Recorder
	Now         func() time.Time
	GroupTime   func() int64 // ms
	Logger      hclog.Logger
}

// Archiver is the part of archive.Archiver that the continuous backup uses.
type Archiver interface {
	AwaitProbation(context.Context) bool
	IsIdle() bool
	NoteBackup(ctx context.Context, err error)
}

// Task is the leader task that writes and prunes the backup.
type Task struct {
	deps    Deps
	last    atomic.Int64 // ms since 1970
	refresh atomic.Bool  // see Refresh
	lastIn  atomic.Value // the tier.Archive to which last applies
}

// New returns a Task. If there is a store, call its Lead for each term in which this member is the leader.
func New(d Deps) *Task { return &Task{deps: d} }

// Last returns the time of the broker group's newest backup of any kind, or the zero time. On the leader it is exact;
// other members know only the events.
func (t *Task) Last() time.Time {
	recorded := t.deps.Events.LastBackup()
	if own := t.last.Load(); own > 0 && own > recorded.UnixMilli() {
		return time.UnixMilli(own)
	}
	return recorded
}

// Restorable returns the time of this member's last complete round in an archive, or the zero time.
func (t *Task) Restorable(a tier.Archive) time.Time {
	if t.lastIn.Load() != a {
		return time.Time{}
	}
	return time.UnixMilli(t.last.Load())
}

// Lead keeps the backup current until ctx ends. A failed round is repeated after logInterval.
func (t *Task) Lead(ctx context.Context) {
	if !t.deps.Archiver().AwaitProbation(ctx) {
		return
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { t.prune(ctx) })

	tick := wait.NewTicker(checkInterval)
	defer tick.Stop()
	var w *writer
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		archive, history, ok := t.owned()
		if !ok {
			t.deps.Archiver().NoteBackup(ctx, nil)
			continue
		}
		if w == nil || w.history.Archive != history.Archive || w.history.Owner != history.Owner {
			w = &writer{Task: t, history: history}
		}
		w.step(ctx, archive)
	}
}

// uploadsLog reports whether the whole log is uploaded. Compacted topics need that, because their survivors are nowhere
// else.
func (t *Task) uploadsLog() bool {
	return t.deps.Log || t.deps.State.Survivors().InUse() || t.deps.State.Carried().InUse()
}

// owned returns the archive and its backup, if the log says that this broker group owns them.
func (t *Task) owned() (*state.Archive, backup.History, bool) {
	a := t.deps.State.Archive()
	if a == nil || !a.OwnedBy(t.deps.Node.Lineage()) {
		return nil, backup.History{}, false
	}
	return a, backup.History{Store: t.deps.Store, Archive: a.Name, Owner: a.Owner}, true
}

// checkOwner returns nil if the object store agrees that this broker group owns h.
func (t *Task) checkOwner(ctx context.Context, h backup.History) error {
	ctx, cancel := context.WithTimeout(ctx, ownerTimeout)
	defer cancel()
	return tier.CheckOwner(ctx, h.Store, h.Archive, h.Owner, t.deps.Node.Lineage())
}

// noteComplete records that a restore from h reaches the entry through, which was the last committed one at the given
// time.
func (t *Task) noteComplete(h backup.History, through offset.Index, at time.Time) {
	t.last.Store(at.UnixMilli())
	t.lastIn.Store(h.Archive)
	if t.deps.Now().Sub(t.deps.Events.LastBackup()) >= eventInterval {
		t.deps.Events.RecordContinuousBackup(string(h.Archive), uint64(through))
	}
}

// keepReplacedFor is how long a restore that is under way can still read a backup that has been replaced. Without
// Deps.Log it is an hour by default: the chunks repeat all that was sent during uploads, and a day of them would add to
// the bucket what tier.backup = false is meant to save.
func (t *Task) keepReplacedFor() time.Duration {
	if t.deps.Log {
		return t.deps.KeepFor
	}
	return min(t.deps.KeepFor, max(t.deps.KeepFor/24, firstPruneDelay))
}

// prune deletes replaced objects every pruneInterval until ctx ends. A run that does not finish in that time is
// continued by the next.
func (t *Task) prune(ctx context.Context) {
	for pause := firstPruneDelay; ; pause = min(pruneInterval, t.keepReplacedFor()) {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		a, h, ok := t.owned()
		if !ok {
			continue
		}
		run, cancel := context.WithTimeout(ctx, pruneInterval)
		now := t.deps.GroupTime()
		earlierOwners := now-a.OwnedSince >= t.deps.KeepFor.Milliseconds() // until then, a restore of the wrong backup can be undone
		err := h.Prune(run, now-t.keepReplacedFor().Milliseconds(), earlierOwners, func(ctx context.Context) error { return t.checkOwner(ctx, h) })
		cancel()
		if err != nil && ctx.Err() == nil {
			t.deps.Logger.Warn("old backup objects not deleted", "archive", h.Archive, "error", err)
		}
	}
}
