package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	// lookEvery is how often the old cluster is checked for new topics and consumer groups.
	lookEvery = 10 * time.Second
	// followEvery is how often consumer offsets are copied to the new cluster.
	followEvery = time.Second
	// lastReportTimeout bounds the work after the mirror has stopped. What is not determined by then is reported as
	// unknown.
	lastReportTimeout = 30 * time.Second
)

// Options say what a [Mirror] does.
type Options struct {
	// Topics are copied, with the retries and dead letters of the groups that read them; none: all that are not the
	// system's.
	Topics []string
	// All copies every message that the old cluster still has, not only what its groups have not read.
	All bool
	// Once ends the mirror as soon as each queue was copied to its end.
	Once bool
	// IgnoreGivenUp leaves transactions that the old cluster has given up out of [Report.Delayed].
	IgnoreGivenUp bool
	// IgnoreDeadLetters lets [Mirror.CheckNew] pass although the new cluster has dead letters of its own.
	IgnoreDeadLetters bool
	// IgnoreBrokers have left the old cluster for good, and are not reported as missing.
	IgnoreBrokers []string
	// Report is called with how far it is, every ten seconds.
	Report func(*Report)
	// Warn, if set, is told of settings of the old cluster that are not carried over.
	Warn func(text string)
}

// Errors of who names clusters and topics.
var (
	ErrSame    = errors.New("both addresses lead to the same cluster")
	ErrNoTopic = errors.New("the old cluster has no such topic")
)

// Mirror continuously copies a source cluster to a target cluster.
type Mirror struct {
	from, to          *client.Client
	originals, copies *reader
	lightSupport      sync.Map           // by the address of an old broker
	lightRequests     singleflight.Group // likewise
	opts              Options
	finished          atomic.Bool                   // a look has found finishedGroup
	stored            atomic.Pointer[storedOffsets] // as of the last look

	hasWarnedOfOffsets atomic.Bool // that a new broker does not list

	carried  map[reading]carried // owned by the goroutine of Run
	ends     int64               // the sum of the old queues' ends at the last report; owned by the goroutine that reports
	reported bool                // there was a last report; likewise
	census   *census             // likewise

	mu      sync.Mutex
	copiers map[client.Queue]*copier // by the old queue
	trouble error                    // why new topics, groups or offsets are not carried over
	sources map[string]bool          // the brokers that the old cluster is known to have: true if they were registered at the last look
}

// NewMirror returns a mirror from one cluster to another. The clients stay the caller's.
func NewMirror(from, to *client.Client, o Options) *Mirror {
	return &Mirror{
		from:      from,
		to:        to,
		originals: newReader(from, Group),
		copies:    newReader(to, Group),
		opts:      o,
		carried:   map[reading]carried{},
		census:    newCensus(from),
		copiers:   map[client.Queue]*copier{},
		sources:   map[string]bool{},
	}
}

func (m *Mirror) copier(q client.Queue) *copier {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.copiers[q]
}

// wanted are the topics to copy.
func (m *Mirror) wanted(old []broker) (map[string]bool, error) {
	is := map[string]bool{}
	for _, topic := range names(old, func(b *broker) map[string]protocol.TopicConfig { return b.topics }) {
		is[topic] = true
	}
	if len(m.opts.Topics) == 0 {
		return is, nil
	}
	named := map[string]bool{}
	for _, topic := range m.opts.Topics {
		if !is[topic] {
			return nil, fmt.Errorf("%w: %s", ErrNoTopic, topic)
		}
		named[topic] = true
	}
	for _, b := range old {
		for s := range b.offsets {
			if s.group != Group && slices.Contains(m.opts.Topics, s.topic) {
				named[message.RetryTopic(s.group)], named[message.DLQTopic(s.group)] = true, true
			}
		}
		for topic := range b.topics {
			if s, ok := b.popRetryOf(topic); ok && slices.Contains(m.opts.Topics, s.topic) {
				named[topic] = true
			}
		}
	}
	return named, nil
}

// look reads both clusters and plans.
func (m *Mirror) look(ctx context.Context) (old, new []broker, p *plan, err error) {
	if old, err = read(ctx, m.from, true); err != nil {
		return nil, nil, nil, fmt.Errorf("the old cluster: %w", err)
	}
	if new, err = read(ctx, m.to, false); err != nil {
		return nil, nil, nil, fmt.Errorf("the new cluster: %w", err)
	}
	if err := checkDistinct(old, new); err != nil {
		return nil, nil, nil, err
	}
	for _, b := range old {
		if b.progressGroups[finishedGroup] {
			m.finished.Store(true)
			return nil, nil, nil, ErrFinished
		}
	}
	if err := m.updateSources(ctx, old); err != nil {
		return nil, nil, nil, fmt.Errorf("the old cluster: %w", err)
	}
	topics, err := m.wanted(old)
	if err != nil {
		return nil, nil, nil, err
	}
	m.stored.Store(m.readStoredOffsets(ctx, new))
	p = planFor(old, new, topics)
	return old, new, p, p.checkPriorities(old)
}

func checkDistinct(old, new []broker) error {
	for _, b := range old {
		if slices.ContainsFunc(new, func(n broker) bool { return n.addr == b.addr }) {
			return fmt.Errorf("%w: broker %s is at %s in both", ErrSame, b.name, b.addr)
		}
	}
	return nil
}

// Run mirrors until ctx ends or the migration is finished, or with Once until all is copied. What fails later than at
// the first look is tried again, and reported.
func (m *Mirror) Run(ctx context.Context) (*Report, error) {
	old, err := m.start(ctx, nil)
	if err != nil {
		return nil, err
	}
	if err := m.findEarlierSources(ctx); err != nil {
		return nil, err
	}
	running, stop := context.WithCancel(ctx)
	var workers sync.WaitGroup
	workers.Go(func() { m.reportOften(running) })
	old, complete := m.keepUp(running, &workers, old)
	stop()
	workers.Wait()

	last, cancel := command.WithTimeout(context.WithoutCancel(ctx), lastReportTimeout)
	defer cancel()
	if !complete && !m.finished.Load() {
		m.setTrouble(m.catchUp(last, old))
	}
	r := m.report(last)
	if m.finished.Load() { // the copiers may have brought a group back
		return m.removeProgress(last)
	}
	r.complete = complete && !m.hasSourceBeyond(old)
	return r, nil
}

// keepUp starts copiers and carries offsets over until ctx ends, or with Once until all is copied, which complete says.
// It returns the old brokers as last seen.
func (m *Mirror) keepUp(ctx context.Context, copiers *sync.WaitGroup, old []broker) (_ []broker, complete bool) {
	m.launch(ctx, copiers, old)
	var lookErr error
	for looked := time.Now(); !m.finished.Load(); {
		reached := m.reached()
		err := errors.Join(lookErr, m.catchUp(ctx, old))
		if ctx.Err() != nil {
			return old, false
		}
		m.setTrouble(err)
		if m.opts.Once && err == nil && reached && m.reached() { // following an offset reset may have rewound a copier
			return old, true
		}
		if !m.pause(ctx, m.opts.Once && err == nil) {
			return old, false
		}
		if time.Since(looked) >= lookEvery || err != nil { // after an error, a broker may have a new leader
			looked = time.Now()
			if old, lookErr = m.start(ctx, old); lookErr == nil {
				m.launch(ctx, copiers, old)
			}
		}
	}
	return old, false
}

// pause waits for followEvery, or with untilReached at most until every queue was copied to its end. It returns false
// if ctx has ended.
func (m *Mirror) pause(ctx context.Context, untilReached bool) bool {
	for range followEvery / pauseMin {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(pauseMin):
		}
		if untilReached && m.reached() {
			break
		}
	}
	return true
}

// reportOften calls Options.Report until ctx ends. It has a goroutine of its own, so that a broker that is slow to
// answer does not hold the offsets up.
func (m *Mirror) reportOften(ctx context.Context) {
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for m.opts.Report != nil {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if r := m.report(ctx); ctx.Err() == nil && !m.finished.Load() {
			m.opts.Report(r)
		}
	}
}

func (m *Mirror) warn(text string) {
	if m.opts.Warn != nil {
		m.opts.Warn(text)
	}
}

func (m *Mirror) setTrouble(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.trouble = err
}

// start reads both clusters' metadata and creates what the target lacks. After an error it returns what was seen
// before.
func (m *Mirror) start(ctx context.Context, before []broker) ([]broker, error) {
	old, new, p, err := m.look(ctx)
	if err != nil {
		return before, err
	}
	if absent, err := m.to.Admin().Absent(ctx, ""); err != nil || len(absent) > 0 { // the plan would deal its queues out to the others
		return before, fmt.Errorf("the new cluster: %w", cmp.Or(err, fmt.Errorf("broker group %s is not registered", strings.Join(absent, ", "))))
	}

	if err := m.makeOwnGroup(ctx, old, new); err != nil {
		return before, err
	}
	p.addProgressGroups(old, new)
	refused, err := m.carryRetentions(ctx, old, new, p)
	if err != nil {
		return before, err
	}
	target := inventoryOf(new, p)
	m.recheck(target)
	if err := p.make(ctx, m.to, new); err != nil {
		return before, fmt.Errorf("the new cluster: %w", err)
	}
	for _, d := range refused {
		m.warn(d.String())
	}
	if err := m.noteOverruns(ctx, old); err != nil {
		return before, fmt.Errorf("the new cluster: %w", err)
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	for from, to := range p.queues {
		if m.copiers[from] == nil {
			m.copiers[from] = newCopier(m, p, from)
			m.copiers[from].anew = !target.hasTopic(to) && !target.isPurged(to)
		}
	}
	return old, nil
}

// makeOwnGroup creates Group on the brokers of both clusters that lack it.
func (m *Mirror) makeOwnGroup(ctx context.Context, old, new []broker) error {
	for c, brokers := range map[*client.Client][]broker{m.from: old, m.to: new} {
		for _, b := range brokers {
			if b.progressGroups[Group] {
				continue
			}
			if _, err := c.Invoke(ctx, b.addr, protocol.CodeUpdateAndCreateSubscriptionGroup, nil, protocol.DefaultSubscriptionGroupConfig(Group).Encode()); err != nil {
				return fmt.Errorf("create consumer group %s on broker %s: %w", Group, b.name, err)
			}
		}
	}
	return nil
}

// launch starts the copiers that are new.
func (m *Mirror) launch(ctx context.Context, all *sync.WaitGroup, old []broker) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, l := range m.copiers {
		if l.started {
			continue
		}
		l.started = true
		groups, noted := readers(old, l.from)
		all.Go(func() { l.run(ctx, groups, noted) })
	}
}

// readers are the groups of a topic with what they have read of one queue, 0 if they have read nothing of it, and the
// offset of Group, -1 if it has none.
func readers(old []broker, q client.Queue) (groups map[string]offset.Queue, noted offset.Queue) {
	groups, noted = map[string]offset.Queue{}, -1
	for _, b := range old {
		for s, queues := range b.offsets {
			if s.topic != q.Topic {
				continue
			}
			read, has := queues[q.ID]
			switch {
			case s.group != Group && b.name == q.Broker:
				groups[s.group] = offset.Queue(read)
			case s.group != Group:
				groups[s.group] = max(groups[s.group], 0)
			case has && b.name == q.Broker:
				noted = offset.Queue(read)
			}
		}
	}
	return groups, noted
}

// catchUp reads the offsets of the old cluster again and carries them over.
func (m *Mirror) catchUp(ctx context.Context, old []broker) error {
	var failures error
	for i := range old {
		if err := old[i].readOffsets(ctx, m.from); err != nil {
			failures = errors.Join(failures, fmt.Errorf("offsets of broker %s: %w", old[i].name, err))
		}
	}
	return errors.Join(failures, m.follow(ctx, old))
}

// reached reports whether every queue was copied to its end once.
func (m *Mirror) reached() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, l := range m.copiers {
		if is := l.state(); !is.reached || is.rewindTo != none {
			return false
		}
	}
	return true
}
