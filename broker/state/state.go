package state

import (
	"path"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog"
)

// Options configure a State.
type Options struct {
	FS      vfs.FS
	Dir     string // consumequeue/ goes here; it exists, or its parent does
	RealDir string // state.db goes here: bbolt needs a real file. Default Dir.
	// CheckpointInterval (5 s) and CheckpointBytes (256 MiB of applied data) start a checkpoint, whichever comes first.
	// One that would write more than the log has grown waits for a later interval. After a crash what lies behind the
	// last one is applied again.
	CheckpointInterval time.Duration
	CheckpointBytes    int64
	// Turn, below 1, is by which part of their pauses the first checkpoint and the first run of the key index come earlier. Members whose turns differ write them at
	// different moments: what a majority has to fsync meanwhile does not wait.
	Turn float64
	// DedupEntriesMax bounds the idempotent sends that are remembered. Default DedupEntriesMax.
	DedupEntriesMax int
	// Queues are passed on to the consume queues; FS, Dir and Logger are set here.
	Queues consumequeue.Options
	// ArchiveReader reads the archive. Without one, reads of archived messages fail as during an outage of the object store.
	ArchiveReader *tier.Reader
	// OnAppend is called on the Apply goroutine after each call of Apply that appended messages. It must not block, nor
	// keep advances. One whose From equals To is of a topic that was deleted in the same call.
	OnAppend func(advances []Advance)
	// OnLight is called like OnAppend, after it, with the light queues that changed. The same change may be listed more than once.
	OnLight func(changes []light.Change)
	// OnTopics and OnGroups are called on the Apply goroutine after the table changed, with the changed names.
	OnTopics func(names []string)
	OnGroups func(names []string)
	// OnOffsetsOutdated is called on the Apply goroutine with the ids of topics in which the offsets that consumers hold
	// may no longer apply, after a reset, a renumbering or the deletion of the topic. Id 0 stands for all light queues.
	// It must not keep topics.
	OnOffsetsOutdated func(topics []uint32)
	// OnSettings is called on the Apply goroutine after settings changed.
	OnSettings func()
	// OnAccess is called on the Apply goroutine after users or rules changed.
	OnAccess func()
	// OnSubscribe is called on the Apply goroutine after consumer groups may have subscribed to topics.
	OnSubscribe func()
	// OnLeaderStart is called when a LeaderStart entry is applied.
	OnLeaderStart func(member string, term offset.Term)
	// OnInstall is called after an image replaced the state.
	OnInstall func()
	// OnRepair is called after a damaged part of a consume queue was written again from the log. It must not block.
	OnRepair func(damage string)
	// OnSlowRepair is called when a read gives up waiting for such a repair. It must not block.
	OnSlowRepair func()
	Logger       hclog.Logger
}

// EnsureDefaults fills zero values.
func (o *Options) EnsureDefaults() {
	if o.RealDir == "" {
		o.RealDir = o.Dir
	}
	if o.CheckpointInterval <= 0 {
		o.CheckpointInterval = 5 * time.Second
	}
	if o.CheckpointBytes <= 0 {
		o.CheckpointBytes = 256 << 20
	}
	if o.DedupEntriesMax <= 0 {
		o.DedupEntriesMax = DedupEntriesMax
	}
	if o.ArchiveReader == nil {
		o.ArchiveReader = tier.NewReader(tier.ReaderOptions{})
	}
	if o.Logger == nil {
		o.Logger = hclog.NewNullLogger()
	}
	o.Queues.FS, o.Queues.Dir, o.Queues.Logger = o.FS, path.Join(o.Dir, queuesDir), o.Logger.Named("consumequeue")
}

const queuesDir = "consumequeue"

// State is the replicated state machine of one group (raftlog.Applier). Its queries may be called from any goroutine and see every
// entry applied before the call; they never block on Apply for longer than a map lookup.
type State struct {
	opts Options
	host raftlog.Host

	live  atomic.Pointer[machine] // replaced by Install
	store *consumequeue.Store     // set by Start
	db    *database               // set by Start
	ready atomic.Bool             // store may be read

	apply struct {
		sync.Mutex           // held by Apply, Install, Digest and while a checkpoint is frozen
		idle       sync.Cond // the checkpointer took from frozen or finished a commit
		out        changes
		bytes      int64 // applied since the last freeze
		saved      offset.Index
		savedAt    time.Time // of the last freeze
		savedLevel uint32    // the feature level then
		frozen     []*frozen
		committing bool
		failed     error
	}

	checkpointer checkpointer
	keys         keyIndexer
	digests      digests
	rebuilding   rebuildProgress
	repairer     queueRepairer
}

var _ raftlog.Applier = (*State)(nil)

// New returns a State; Start (called by the raftlog.Node) opens it. Until then it is empty.
func New(o Options) *State {
	o.EnsureDefaults()
	s := &State{opts: o}
	s.apply.idle.L = &s.apply.Mutex
	s.live.Store(newMachine(noQueues{}))
	s.checkpointer.init(s)
	s.keys.init(s)
	s.repairer.state, s.opts.Queues.OnDamage = s, &s.repairer
	return s
}

// noQueues are the queues before Start.
type noQueues struct{}

func (noQueues) Append(consumequeue.Key, consumequeue.Unit) (offset.Queue, error) {
	panic("BUG: apply before start")
}
func (noQueues) Next(consumequeue.Key) offset.Queue   { return 0 }
func (noQueues) Begin(consumequeue.Key, offset.Queue) {}
func (noQueues) Keys() []consumequeue.Key             { return nil }
func (noQueues) Drop(consumequeue.Key)                {}
func (noQueues) Trim(offset.Physical)                 {}

// Applied is the index up to which the state stands.
func (s *State) Applied() offset.Index { return offset.Index(s.live.Load().applied.Load()) }

// Apply applies entries beyond Applied, in order (raftlog.Applier). The results of an entry that was applied before are nil. After a failed
// write of the queues it calls Host.Fatal and gives every sub-record the code Failed, without effect.
func (s *State) Apply(entries []raftlog.Committed) [][]raftlog.Result {
	s.apply.Lock()
	out := &s.apply.out
	out.reset()
	results := make([][]raftlog.Result, len(entries))
	for i := range entries {
		results[i] = s.applyLocked(&entries[i], out)
	}
	if s.apply.bytes >= s.opts.CheckpointBytes {
		s.checkpointer.wakeUp()
	}
	s.apply.Unlock()
	s.tell(out)
	return results
}

// applyLocked applies one entry, and freezes the state if it is a boundary. It needs s.apply.
func (s *State) applyLocked(e *raftlog.Committed, out *changes) []raftlog.Result {
	m := s.live.Load()
	if e.Index <= m.meta.applied {
		return nil
	}
	if s.apply.failed != nil {
		return failedResults(e)
	}
	results, err := m.apply(e, out)
	if err != nil {
		s.failLocked(err)
		return failedResults(e)
	}
	s.apply.bytes += int64(len(e.Data))
	if out.boundary {
		s.freezeLocked(true)
		for len(s.apply.frozen) > frozenMax && s.apply.failed == nil {
			s.apply.idle.Wait() // boundaries come faster than checkpoints are written
		}
	}
	return results
}

// tell calls the hooks for what a call of Apply did.
func (s *State) tell(c *changes) {
	if s.opts.OnTopics != nil && len(c.topics) > 0 {
		s.opts.OnTopics(c.topics)
	}
	if s.opts.OnGroups != nil && len(c.groups) > 0 {
		s.opts.OnGroups(c.groups)
	}
	if s.opts.OnOffsetsOutdated != nil && len(c.outdated) > 0 {
		s.opts.OnOffsetsOutdated(c.outdated)
	}
	if s.opts.OnSettings != nil && c.settings {
		s.opts.OnSettings()
	}
	if s.opts.OnAccess != nil && c.access {
		s.opts.OnAccess()
	}
	if s.opts.OnSubscribe != nil && c.subscribed {
		s.opts.OnSubscribe()
	}
	if s.opts.OnAppend != nil && len(c.advances) > 0 {
		s.opts.OnAppend(c.advances)
	}
	if s.opts.OnLight != nil && len(c.light) > 0 {
		s.opts.OnLight(c.light)
	}
	if s.opts.OnLeaderStart != nil {
		for _, l := range c.starts {
			s.opts.OnLeaderStart(l.member, l.term)
		}
	}
}

// failLocked latches the first failure and ends the process. It needs s.apply.
func (s *State) failLocked(err error) {
	if s.apply.failed == nil {
		s.apply.failed = err
		s.host.Fatal(err)
	}
	s.apply.idle.Broadcast()
}

// Stop checkpoints and closes the state; nothing is applied afterwards.
func (s *State) Stop() error {
	s.repairer.close()
	s.keys.close()
	s.keys.last()
	s.checkpointer.close()
	err := s.checkpointer.last()
	s.ready.Store(false)
	return closeAll(err, s.store, s.db)
}
