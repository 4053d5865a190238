package quota

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting"
)

// Options are the dependencies and bounds of a Limiter.
type Options struct {
	Records    func() *state.Access // returns the replicated texts
	LeaderTerm func() offset.Term   // see replica.Member.LeaderTerm
	Limits     remoting.Limits      // the limits of the client port; they bound the memory of waiting sends
	ReadsMax   int                  // how many pulls and pops may wait
}

// Limiter enforces the quotas on one member. Its buckets are not replicated: those of a new leader start full.
type Limiter struct {
	records    func() *state.Access
	leaderTerm func() offset.Term
	bounds     sendBounds
	readsMax   int

	active atomic.Bool    // there is a meter or a lane; written under mu
	tasks  sync.WaitGroup // the goroutines of lanes and meters; started under mu, and only until closed

	mu      sync.Mutex
	loaded  *state.Access // the records from which meters was built
	meters  map[meterKey]*meter
	lanes   map[laneKey]*lane
	waiting sendMemory
	reads   int // how many wait
	counts  map[meterKey]*counts
	closed  bool
}

// direction is what a meter counts, as the metrics spell it.
type direction string

const (
	sending   direction = "send"
	consuming direction = "consume"
	// A user's send limits also apply to each of these, so that its producers and consumers cannot starve each other.
	copying       direction = "copy"  // send-backs and dead letters
	locking       direction = "lock"  // queue locks, which consumers lose if a renewal is refused
	changingState direction = "state" // all other commands that hold no message
)

type meterKey struct {
	subject   admin.QuotaSubject
	direction direction
}

// meter is one direction of one quota. It is guarded by Limiter.mu.
type meter struct {
	meterKey
	messages, bytes bucket

	credit [rpc.ForProgress + 1]int // the credit of a state meter, by purpose: bytes that consumed messages have paid for
	pauses bucket                   // see pausesPerSecond

	waitingBytes int64          // the size of the sends that wait because of this meter
	readers      []*waitingRead // in arrival order
	serving      bool           // a goroutine serves readers
	changed      wait.Bell      // tells that goroutine to look again
}

// wait returns how long it takes until m is out of debt.
func (m *meter) wait(now time.Time) time.Duration {
	return max(m.messages.wait(now), m.bytes.wait(now))
}

func (m *meter) charge(now time.Time, messages, bytes int) {
	m.messages.take(now, messages)
	m.bytes.take(now, bytes)
}

// Subjects names what a request is charged to. User is empty for a client that did not authenticate, and Group is empty
// for a send.
type Subjects struct{ User, Topic, Group string }

// meterSet holds the meters of a request's user, topic and consumer group. An element is nil if that subject has no
// limit.
type meterSet [3]*meter

func (s *meterSet) charge(now time.Time, messages, bytes int) {
	for _, m := range s {
		if m != nil {
			m.charge(now, messages, bytes)
		}
	}
}

// New returns a Limiter without quotas. Call Reload to load them.
func New(o Options) *Limiter {
	return &Limiter{
		records:    o.Records,
		leaderTerm: o.LeaderTerm,
		bounds:     newSendBounds(o.Limits),
		readsMax:   o.ReadsMax,
		lanes:      map[laneKey]*lane{},
		counts:     map[meterKey]*counts{},
	}
}

// Active reports whether requests must be passed to the Limiter. It costs one atomic load.
func (l *Limiter) Active() bool { return l.active.Load() }

func (l *Limiter) updateActiveLocked() { l.active.Store(len(l.meters) > 0 || len(l.lanes) > 0) }

// Reload applies the current records. A limit that remains keeps its balance, so changing a quota does not refill it.
func (l *Limiter) Reload() {
	l.mu.Lock()
	defer l.mu.Unlock()
	records := l.records()
	if records == l.loaded {
		return
	}

	now, before := time.Now(), l.meters
	l.loaded, l.meters = records, map[meterKey]*meter{}
	keep := func(key meterKey, messages, bytes float64) {
		if messages != 0 || bytes != 0 {
			l.meters[key] = cmp.Or(before[key], &meter{meterKey: key, changed: wait.NewBell()})
			l.meters[key].setRates(now, messages, bytes)
		}
	}
	for subject, limits := range DecodeAll(records) {
		keep(meterKey{subject, sending}, limits[admin.LimitSendMessages], limits[admin.LimitSendBytes])
		keep(meterKey{subject, consuming}, limits[admin.LimitConsumeMessages], limits[admin.LimitConsumeBytes])
		if subject.Kind == admin.QuotaUser {
			keep(meterKey{subject, copying}, limits[admin.LimitSendMessages], limits[admin.LimitSendBytes])
			keep(meterKey{subject, locking}, 0, limits[admin.LimitSendBytes])
			keep(meterKey{subject, changingState}, 0, limits[admin.LimitSendBytes])
		}
	}

	for key, m := range before {
		if l.meters[key] == nil {
			m.setRates(now, 0, 0) // its readers are served at once
			delete(l.counts, key)
		}
	}
	l.updateActiveLocked()
}

func (m *meter) setRates(now time.Time, messages, bytes float64) {
	if m.direction == changingState || m.direction == locking {
		bytes, m.bytes.burst = max(bytes, StateRateMin), StateBurstMin
	}
	m.pauses.setRate(now, pausesPerSecond)
	m.messages.setRate(now, messages)
	m.bytes.setRate(now, bytes)
	m.changed.Ring()
}

func (l *Limiter) metersLocked(of Subjects, d direction) meterSet {
	return meterSet{
		l.meters[meterKey{admin.QuotaSubject{Kind: admin.QuotaUser, Name: of.User}, d}],
		l.meters[meterKey{admin.QuotaSubject{Kind: admin.QuotaTopic, Name: of.Topic}, d}],
		l.meters[meterKey{admin.QuotaSubject{Kind: admin.QuotaGroup, Name: of.Group}, d}],
	}
}

// errOverQuota is the response to a request that m refuses.
func (m *meter) errOverQuota() error { return rpc.Refuse(rpc.ErrOverQuota, "%s", m.remark()) }

// remark tells a client that m has throttled its request. Package client recognizes the prefix.
func (m *meter) remark() string {
	if m.direction != sending && m.direction != consuming {
		return fmt.Sprintf("[QUOTA]the %s budget of the send quota of %s is exceeded, try again later", m.direction, m.subject)
	}
	return fmt.Sprintf("[QUOTA]the %s quota of %s is exceeded, try again later", m.direction, m.subject)
}

// Close ends the wait of all reads. Requests that are over quota later are refused at once.
func (l *Limiter) Close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.ReleaseReads()
}

// Run closes the Limiter when ctx ends, and returns once no waiting request can be served any more. That takes at most
// SendWaitMax.
func (l *Limiter) Run(ctx context.Context) {
	<-ctx.Done()
	l.Close()
	l.tasks.Wait()
}
