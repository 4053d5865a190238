package offsets

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/instances"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
)

// ResetGuard keeps offsets from before a reset from undoing it. Who is bound and who has followed is replicated; the
// guard itself remembers only what a new leader can do without. It is safe for concurrent use.
type ResetGuard struct {
	brokerName string
	state      *state.State
	consumers  clients.Consumers
	groupTime  func() int64

	mu     sync.Mutex
	queues map[state.GroupQueue]*guardedQueue
	swept  time.Time
}

// guardedQueue is what this member has seen of a queue since its latest reset.
type guardedQueue struct {
	reset      [2]int64     // the number and the id of that reset
	low, high  offset.Queue // consumers have read from low up to high, inclusive
	used       time.Time
	redirected map[clients.Origin]redirects
	replay     replay
}

// redirects counts how often a connection, or a host (port 0), was sent to the new offset.
type redirects struct {
	count   int
	arrived time.Time // when the last has certainly arrived, unless it was lost
}

const (
	// redirectTransit is how long pulls may still arrive that a client sent before it was redirected.
	redirectTransit = time.Second
	// redirectsMax is how many redirects a client may miss. One that ignores as many keeps its own offsets.
	redirectsMax = 10
)

// NewResetGuard returns a guard. groupTime is in ms.
func NewResetGuard(brokerName string, s *state.State, consumers clients.Consumers, groupTime func() int64) *ResetGuard {
	return &ResetGuard{
		brokerName: brokerName,
		state:      s,
		consumers:  consumers,
		groupTime:  groupTime,
		queues:     map[state.GroupQueue]*guardedQueue{},
	}
}

// StatusOf returns the status of the client that sent r. clientID is "" if its connection has sent no heartbeat.
func (g *ResetGuard) StatusOf(q state.GroupQueue, clientID string, r *rpc.Request) ResetStatus {
	return g.factsOf(q, clientID, r).status()
}

func (g *ResetGuard) factsOf(q state.GroupQueue, clientID string, r *rpc.Request) resetFacts {
	committed, generation, _ := g.state.ConsumerOffset(q.Group, q.Topic, q.Queue)
	reset := g.state.Instances(q).Reset
	guarded := g.groupTime() < reset.GuardedUntil
	facts := resetFacts{
		told:       !state.ResetUntold(generation),
		identified: clientID != "",
		followed:   slices.Contains(reset.Followed, clientID),
		fresh:      guarded || committed == g.targetOf(q, &reset),
	}
	bindings := g.state.Bindings(q.Group, q.Topic)
	switch at, found := instances.FindBinding(bindings, clientID); {
	case g.state.FeatureLevel() < state.LevelHardening: // nothing says who was connected, so it may have been anybody
		facts.bound = guarded || !facts.told || (facts.identified && facts.followed)
	case facts.identified:
		facts.bound = found && bindings[at].IsBoundBy(&reset)
	case len(bindings) > 0:
		host := r.Client.Addr().String()
		isBoundOnHost := func(b instances.Binding) bool { return b.Host == host && b.IsBoundBy(&reset) }
		facts.bound = slices.ContainsFunc(bindings, isBoundOnHost)
		facts.followed = slices.ContainsFunc(bindings, func(b instances.Binding) bool {
			return isBoundOnHost(b) && slices.Contains(reset.Followed, b.ClientID)
		})
	}
	return facts
}

// targetOf returns the offset to which a queue was reset, in the queue's present numbering.
func (g *ResetGuard) targetOf(q state.GroupQueue, reset *instances.Reset) offset.Queue {
	if t := g.state.Topic(q.Topic); t != nil {
		return g.state.Translate(consumequeue.Key{Topic: t.ID, Queue: q.Queue}, reset.To)
	}
	return reset.To
}

// with calls do for a queue, with g.mu held.
func (g *ResetGuard) with(q state.GroupQueue, do func(*guardedQueue)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	latest, now := g.state.Instances(q).Reset, time.Now()
	committed, generation, _ := g.state.ConsumerOffset(q.Group, q.Topic, q.Queue)
	if now.Sub(g.swept) > instances.GuardTime {
		g.swept = now
		maps.DeleteFunc(g.queues, func(k state.GroupQueue, one *guardedQueue) bool {
			return now.Sub(one.used) > 10*instances.GuardTime && !g.isUnannounced(k)
		})
	}
	one, reset := g.queues[q], [2]int64{resetCount(generation), latest.ID}
	if one == nil || one.reset != reset {
		one = &guardedQueue{
			reset:      reset,
			low:        min(committed, g.targetOf(q, &latest)),
			redirected: map[clients.Origin]redirects{},
		}
		g.queues[q] = one
	}
	one.high, one.used = max(one.high, committed), now
	do(one)
}

// resetCount returns how many resets have led to a generation of a consumer offset.
func resetCount(generation uint32) int64 { return int64(generation+1) / 2 }

// Redirect reports whether the pull r of an instance should be sent to the new offset. It should not if its connection
// has committed that offset or was sent there redirectsMax times: then the client has chosen another offset in full
// knowledge. An instance that started after the reset is sent there once, as in RocketMQ.
//
// While the reset is untold, the redirects are also counted by host, because a client may reconnect after each. That
// does not suit broadcasting instances, of which one host may have many that pull the same queue.
func (g *ResetGuard) Redirect(q state.GroupQueue, instance *clients.Puller, r *rpc.Request) (redirect bool) {
	facts, limit := g.factsOf(q, instance.ClientID, r), redirectsMax
	if startedLater := facts.identified && !facts.bound; startedLater && !instance.Broadcasting {
		limit = 1
	}
	host := clients.Origin{Client: netip.AddrPortFrom(r.Client.Addr(), 0)}
	g.with(q, func(one *guardedQueue) {
		redirect = one.takeRedirect(clients.OriginOf(r), r.Received, limit)
		if redirect && !instance.Broadcasting && !facts.told {
			redirect = one.takeRedirect(host, r.Received, limit)
		}
	})
	return redirect
}

// takeRedirect counts a redirect, unless the last is still under way. It reports false if none is left.
func (one *guardedQueue) takeRedirect(to clients.Origin, received time.Time, limit int) bool {
	sent := one.redirected[to]
	if received.Before(sent.arrived) {
		return true
	}
	if sent.count >= limit {
		return false
	}
	one.redirected[to] = redirects{sent.count + 1, time.Now().Add(redirectTransit)}
	return true
}

func (g *ResetGuard) isUnannounced(q state.GroupQueue) bool {
	_, generation, _ := g.state.ConsumerOffset(q.Group, q.Topic, q.Queue)
	return state.ResetUntold(generation)
}

// HasRead reports whether consumers have reached an offset since the reset.
func (g *ResetGuard) HasRead(q state.GroupQueue, at offset.Queue) (read bool) {
	g.with(q, func(one *guardedQueue) { read = one.low <= at && at <= one.high })
	return read
}

// NoteRead records that a consumer has reached an offset after following the reset with an id.
func (g *ResetGuard) NoteRead(q state.GroupQueue, resetID int64, at offset.Queue) {
	g.with(q, func(one *guardedQueue) {
		if one.reset[1] == resetID {
			one.low, one.high = min(one.low, at), max(one.high, at)
		}
	})
}

// noteBuffered makes an accepted commit count as read before it is applied. Offset queries return it, so the next owner
// of the queue pulls from there.
func (g *ResetGuard) noteBuffered(c state.OffsetCommit) {
	if c.Generation == 0 {
		return
	}
	g.with(queueOf(c), func(one *guardedQueue) {
		if one.reset[0] == resetCount(c.Generation) {
			one.high = max(one.high, c.Offset)
		}
	})
}

// predatesReset reports whether the commit c, which came with r, is void although the reset has been told. A commit
// whose sender waits for the response is not an old one, unless that sender is behind.
func (g *ResetGuard) predatesReset(c state.OffsetCommit, r *rpc.Request, awaited bool) bool {
	current, generation, _ := g.state.ConsumerOffset(c.Group, c.Topic, c.Queue)
	if generation == 0 {
		return false
	}
	q, from := queueOf(c), clients.OriginOf(r)
	switch g.StatusOf(q, g.consumers.ClientID(c.Group, from), r) {
	case Unannounced:
		if c.Offset == current {
			g.noteRedirectArrived(q, from)
		}
	case Behind:
		return !g.HasRead(q, c.Offset)
	case Following, Unidentified:
		return !awaited && !g.HasRead(q, c.Offset)
	}
	return false
}

// noteRedirectArrived ends the redirects of a connection that has shown that it knows the new offset.
func (g *ResetGuard) noteRedirectArrived(q state.GroupQueue, from clients.Origin) {
	g.with(q, func(one *guardedQueue) {
		if _, ok := one.redirected[from]; ok {
			one.redirected[from] = redirects{redirectsMax, time.Now()}
		}
	})
}
