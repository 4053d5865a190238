package lite

import (
	"hash/fnv"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/broker/state/litesub"
)

// prefetchMax is how many unacknowledged messages one client may hold in one consumer group, besides the first of each
// lite topic. That one never counts: the broker cannot tell whether it is being processed or keeps failing, and a
// failure must hold up only its own lite topic.
const prefetchMax = 100

// group is the index of one lite group. index.mu guards it, and all methods need that lock.
type group struct {
	ix     *index
	name   string
	config *state.Group // for which it was built
	parent uint32       // topic id
	prefix string       // the name prefix of the light queues of the parent's lite topics

	shared       *inbox // the inbox of a wildcard group; nil otherwise
	loading      bool   // see index.load
	awaitingLoad []*rpc.Request
	dropped      bool

	sessions map[string]*session        // by client id
	holders  map[uint32]*holder         // by holderKey
	attempts map[uint64][]string        // the lite topics in which each pop has running leases, in the order of delivery
	topics   map[string]*busyTopic      // those that are reserved or have a running lease
	unlisted map[string]*fifo[*session] // see offer
	fetched  map[string]chan struct{}   // see job.offerFetched
}

// session is a client that polls.
type session struct {
	litesub.Client
	inbox                  *inbox
	holder                 *holder
	polls                  map[uint64]*poll // the latest of each attempt
	lost                   fifo[string]     // the lite topics that were taken from the client, until it has been told
	lastPoll, lastDelivery time.Time
	lags                   atomic.Bool // its last pop has got a message that was likely to come from the disk
}

// holder counts what a client holds. A lease names its client only by a hash, so that a new leader can count too.
type holder struct {
	held     int // messages that count against prefetchMax
	promised int // room that its polls are filling
	sessions int
}

// busyTopic is a lite topic that is not ready because it is reserved or leased.
type busyTopic struct {
	reserved bool
	hold     hold
	timer    *time.Timer // inspects it again at timerEnd
	timerEnd int64       // group time, ms
}

// hold is the running leases of a lite topic that are not suspended.
type hold struct {
	attempt uint64
	count   int
	fence   int64 // the highest
}

func hash32(text string) uint32 {
	h := fnv.New32a()
	_, _ = h.Write([]byte(text)) // it never fails
	return h.Sum32()
}

// The upper half of an attempt identifies the client, and the lower half the pop.
func attemptOf(clientID string, pop uint32) uint64 { return uint64(hash32(clientID))<<32 | uint64(pop) }
func holderKey(attempt uint64) uint32              { return uint32(attempt >> 32) }

func newGroup(ix *index, b *binding) *group {
	g := &group{
		ix:       ix,
		name:     b.group.Name,
		config:   b.group,
		parent:   b.parent.ID,
		prefix:   b.queue(""),
		sessions: map[string]*session{},
		holders:  map[uint32]*holder{},
		topics:   map[string]*busyTopic{},
		unlisted: map[string]*fifo[*session]{},
		fetched:  map[string]chan struct{}{},
		attempts: map[uint64][]string{},
	}
	if b.Wildcard {
		g.shared = &inbox{}
	}
	return g
}

// matches reports whether g was built for this version of the consumer group. Equal attributes are not enough: a group
// that was deleted and created again has lost its offsets and leases, and no light.Change reports that.
func (g *group) matches(b *binding) bool {
	return g.parent == b.parent.ID && g.config == b.group
}

// session returns the session of a client. For a new one it inspects all the client's lite topics.
func (g *group) session(clientID string) *session {
	s := g.sessions[clientID]
	if s != nil {
		return s
	}
	s = &session{
		Client: litesub.Client{Group: g.name, ID: strings.Clone(clientID)},
		inbox:  g.shared,
		holder: g.holder(hash32(clientID)),
		polls:  map[uint64]*poll{},
	}
	g.sessions[s.ID] = s
	s.holder.sessions++
	if s.inbox == nil {
		s.inbox = &inbox{}
		subscribed, evicted := subscriptionsOf(g.ix.State, s.Client)
		g.subscribed(s, subscribed)
		for _, name := range evicted {
			s.lost.push(name)
		}
	}
	return s
}

func (g *group) holder(key uint32) *holder {
	if g.holders[key] == nil {
		g.holders[key] = &holder{}
	}
	return g.holders[key]
}

// wakeAll serves the client's parked polls.
func (s *session) wakeAll() {
	for _, p := range s.polls {
		if p.parkedIn != nil {
			p.wakeLocked()
		}
	}
}

// receives reports whether the client of s is subscribed to a lite topic.
func (g *group) receives(s *session, name string) (subscribed bool) {
	if g.shared != nil {
		return true
	}
	g.ix.State.ReadLiteSubscriptions(func(t *litesub.Table) { subscribed = t.IsSubscribed(s.Client, name) })
	return subscribed
}

// subscribed offers lite topics to a client that may not have been offered them before.
func (g *group) subscribed(s *session, names []string) {
	for _, name := range names {
		g.markUnlisted(s, name)
		g.refresh(name)
	}
}

// changed refreshes a light queue if it is one of the group's lite topics. g may be nil.
func (g *group) changed(queue string) {
	if g == nil {
		return
	}
	if name, ok := strings.CutPrefix(queue, g.prefix); ok {
		g.refresh(name)
	}
}

// refresh inspects a lite topic, and offers it if it is ready.
func (g *group) refresh(name string) {
	if !g.dropped && g.inspect(name) {
		g.offer(name)
	}
}

// inspect reads the leases of a lite topic from the state, brings its holder's count and its timer up to date, and
// reports whether it is ready and not reserved.
func (g *group) inspect(name string) (ready bool) {
	q, c, _ := g.ix.State.Light().Consumer(g.prefix+name, g.name)
	now := g.ix.GroupClock.Now()
	running, firstEnd := runningLeases(c.Leases, now)
	if firstEnd == 0 && g.topics[name] == nil {
		return q.Parent == g.parent && c.Lag(q) > 0
	}
	t := g.busy(name)
	g.setHold(name, t, running)
	if firstEnd != t.timerEnd {
		t.stopTimer()
		t.timerEnd = firstEnd
		if firstEnd != 0 {
			t.timer = g.refreshAfter(name, time.Duration(firstEnd-now)*time.Millisecond)
		}
	}
	if firstEnd != 0 || t.reserved {
		return false
	}
	delete(g.topics, name)
	return q.Parent == g.parent && c.Lag(q) > 0
}

// runningLeases returns the hold of the leases that have not expired, and the group time at which the first of them
// will, or 0 if there are none.
func runningLeases(leases []light.Lease, now int64) (h hold, firstEnd int64) {
	for _, l := range leases {
		if l.End <= now {
			continue
		}
		if firstEnd == 0 || l.End < firstEnd {
			firstEnd = l.End
		}
		if !l.Suspended {
			h.attempt, h.count = l.Attempt, h.count+1
			h.fence = max(h.fence, l.Fence)
		}
	}
	return h, firstEnd
}

func (g *group) refreshAfter(name string, d time.Duration) *time.Timer {
	return time.AfterFunc(d, func() { g.ix.locked(func() { g.refresh(name) }) })
}

func (t *busyTopic) stopTimer() {
	if t.timer != nil {
		t.timer.Stop()
	}
}

func (g *group) busy(name string) *busyTopic {
	if g.topics[name] == nil {
		g.topics[name] = &busyTopic{}
	}
	return g.topics[name]
}

// setHold moves the messages of a lite topic from the count of their previous holder to that of the present one.
func (g *group) setHold(name string, t *busyTopic, now hold) {
	before := t.hold
	t.hold = now
	if now == before {
		return
	}
	if now.count > 0 {
		g.holder(holderKey(now.attempt)).held += now.count - 1
	}
	if before.count > 0 {
		g.holder(holderKey(before.attempt)).held -= before.count - 1
	}
	if now.attempt == before.attempt {
		return
	}
	if now.count > 0 {
		g.attempts[now.attempt] = append(g.attempts[now.attempt], name)
	}
	rest := slices.DeleteFunc(g.attempts[before.attempt], func(other string) bool { return other == name })
	g.attempts[before.attempt] = rest
	if len(rest) == 0 {
		delete(g.attempts, before.attempt)
	}
}

// release ends the reservation of a lite topic.
func (g *group) release(name string) {
	g.topics[name].reserved = false
	g.refresh(name)
}

// dropIdle forgets the sessions that have not polled since a time.
func (g *group) dropIdle(since time.Time) {
	for id, s := range g.sessions {
		if len(s.polls) > 0 || s.lastPoll.After(since) {
			continue
		}
		delete(g.sessions, id)
		s.holder.sessions--
		subscribed, _ := subscriptionsOf(g.ix.State, s.Client)
		for _, name := range subscribed {
			delete(g.unlisted, name)
		}
	}
	for key, h := range g.holders {
		if h.sessions == 0 && h.held == 0 {
			delete(g.holders, key)
		}
	}
}
