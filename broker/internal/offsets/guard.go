package offsets

import (
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/instances"
	"github.com/raftmq/raftmq/internal/offset"
)

// ResetGuard keeps offsets from before a reset from undoing it. Clients do not say whether they know of a reset, so a
// reset has three phases, all of which are replicated:
//
//  1. Until a consumer pulls from the new offset, every other pull is sent there, and all commits are void.
//  2. For instances.GuardTime after that, the leader serves all pulls of the queue, and a commit counts only if
//     consumers have read up to it since the reset.
//  3. For lingerTime more, that still holds where an earlier offset would undo the reset (see Lingers), except for the
//     instances that have followed it and send their commits straight to the leader. Those commits arrive in order,
//     and so followers can serve a long replay.
//
// The guard itself remembers only what a new leader can do without. It is safe for concurrent use.
type ResetGuard struct {
	state     *state.State
	consumers clients.Consumers
	groupTime func() int64
	vip       net.Listener // may be nil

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
	// lingerTime ends the third phase, in which a commit that is meant to jump is rejected too.
	lingerTime = 24 * time.Hour
)

// NewResetGuard returns a guard. groupTime is in ms.
func NewResetGuard(s *state.State, consumers clients.Consumers, groupTime func() int64, vip net.Listener) *ResetGuard {
	return &ResetGuard{state: s, consumers: consumers, groupTime: groupTime, vip: vip, queues: map[state.GroupQueue]*guardedQueue{}}
}

// Guards reports whether a reset is in its second phase.
func (g *ResetGuard) Guards(r *instances.Reset) bool { return g.groupTime() < r.GuardedUntil }

// Lingers reports whether the third phase applies to an offset. It does to all while the consumer offset is below the
// queue's end at the reset, and then to those that the reset has passed over.
func (g *ResetGuard) Lingers(r *instances.Reset, committed, at offset.Queue) bool {
	return r.GuardedUntil != 0 && (committed < r.End || at < r.To) && g.groupTime() < r.GuardedUntil+lingerTime.Milliseconds()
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
			return now.Sub(one.used) > 10*instances.GuardTime && !g.isInFirstPhase(k)
		})
	}
	one, reset := g.queues[q], [2]int64{int64(generation+1) / 2, latest.ID}
	if one == nil || one.reset != reset {
		one = &guardedQueue{reset: reset, low: committed, redirected: map[clients.Origin]redirects{}}
		g.queues[q] = one
	}
	one.high, one.used = max(one.high, committed), now
	do(one)
}

// Redirect reports whether the pull r should be sent to the new offset. It should not if its connection has committed
// that offset or was sent there redirectsMax times: then the client has chosen another offset in full knowledge.
//
// In the first phase the redirects are also counted by host, because a client may reconnect after each. That does not
// suit broadcasting instances, of which one host may have many that pull the same queue.
func (g *ResetGuard) Redirect(q state.GroupQueue, r *rpc.Request, broadcasting bool) (redirect bool) {
	host := clients.Origin{Client: netip.AddrPortFrom(r.Client.Addr(), 0)}
	g.with(q, func(one *guardedQueue) {
		redirect = one.takeRedirect(clients.OriginOf(r), r.Received)
		if redirect && !broadcasting && g.isInFirstPhase(q) {
			redirect = one.takeRedirect(host, r.Received)
		}
	})
	return redirect
}

// takeRedirect counts a redirect, unless the last is still under way. It reports false if none is left.
func (one *guardedQueue) takeRedirect(to clients.Origin, received time.Time) bool {
	sent := one.redirected[to]
	if received.Before(sent.arrived) {
		return true
	}
	if sent.count >= redirectsMax {
		return false
	}
	one.redirected[to] = redirects{sent.count + 1, time.Now().Add(redirectTransit)}
	return true
}

func (g *ResetGuard) isInFirstPhase(q state.GroupQueue) bool {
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

// predatesReset reports whether a later phase rejects the commit c, which came with r. A commit whose sender waits
// for the response is not late, so it is rejected only if that is an instance which has yet to follow the reset.
func (g *ResetGuard) predatesReset(c state.OffsetCommit, r *rpc.Request, awaited bool) bool {
	current, generation, _ := g.state.ConsumerOffset(c.Group, c.Topic, c.Queue)
	q, from := queueOf(c), clients.OriginOf(r)
	if generation == 0 {
		return false
	}
	if state.ResetUntold(generation) && c.Offset == current { // the redirect has arrived
		g.with(q, func(one *guardedQueue) {
			if _, ok := one.redirected[from]; ok {
				one.redirected[from] = redirects{redirectsMax, time.Now()}
			}
		})
	}
	reset := g.state.Instances(q).Reset
	strict := g.Guards(&reset)
	if !strict && !g.Lingers(&reset, current, c.Offset) || g.HasRead(q, c.Offset) {
		return false
	}
	id := g.consumers.ClientID(c.Group, from)
	if id == "" {
		return !awaited && (strict || !g.isVIPChannelOf(c.Group, reset.Followed, r))
	}
	return !slices.Contains(reset.Followed, id) || !awaited && (strict || r.Forwarded)
}

// isVIPChannelOf reports whether r came straight to the VIP port from the host of one of the instances. Clients send
// their commits there, but no heartbeats.
func (g *ResetGuard) isVIPChannelOf(group string, ids []string, r *rpc.Request) bool {
	return !r.Forwarded && clients.CameThrough(g.vip, r) && slices.ContainsFunc(ids, func(id string) bool {
		instance, ok := g.consumers.Find(group, id)
		return ok && instance.Conn.RemoteAddr().Addr() == r.Client.Addr()
	})
}
