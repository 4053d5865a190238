package proxy

import (
	"context"
	"crypto/rand"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// A push consumer has one receive at a time for each of its assignments, and all of them share its window. While it may
// have an idle listener, they wait at the brokers. Otherwise they only look there now and then, so that a new message
// goes to an instance that waits for it.

const (
	// busyPause is the time between two looks of a busy instance.
	busyPause = 500 * time.Millisecond
	// refillPause is how long a nearly full window waits for the next message to be finished, before it takes a few.
	refillPause = 100 * time.Millisecond
	// The client for Python runs its receives on a pool of at least pythonReceivers threads. If they are all in use, a
	// receive waits only for pythonPoll, because others may be queued behind it.
	pythonReceivers = 5
	pythonPoll      = time.Second
)

// grant is what the window allows a receive to take.
type grant struct {
	messages int
	isBusy   bool // the instance may have no idle listener
	isProbe  bool // it counts in window.probes
}

// source is a topic in one broker group. An ordered consumer has a receive for each of its queues, and any of them may
// take any of its messages.
type source struct{ topic, broker string }

// sourceState is what the receives for one source share.
type sourceState struct {
	receives int    // under way
	granted  int    // messages that the ordered ones are taking
	returned signal // one of them is back from the broker
}

func (a assignment) source() source { return source{a.topic, a.broker} }

// takeForPush returns as many messages as the client's window has room for, and waits for room and for messages. The
// client holds them from then on.
func (r *receive) takeForPush(ctx context.Context) ([]received, error) {
	k, poll := &r.session.leases, time.Duration(r.header.PollTime)*time.Millisecond
	sources := k.renewals.beginReceive(r.push)
	defer k.renewals.endReceive(r.push)
	if r.session.language == protocol.Python && sources >= pythonReceivers {
		poll = min(poll, pythonPoll)
	}
	until := time.Now().Add(poll)
	for nextLook := time.Now(); ; nextLook = time.Now().Add(busyPause) {
		g, err := r.awaitGrant(ctx, nextLook, until)
		if err != nil {
			return nil, err
		}
		messages, err := r.limitedTo(g, until).takeAnywhere(ctx)
		held := r.hold(messages)
		k.renewals.noteTaken(r.push, g, len(messages))
		if len(held) > 0 {
			return held, nil
		}
		if len(messages) > 0 {
			r.header.AttemptID = rand.Text() // a repeated attempt would get the postponed messages back at once
		} else if err != nil || !g.isBusy {
			return nil, err
		}
		if !time.Now().Before(until) {
			return nil, nil
		}
	}
}

// limitedTo returns a copy of r that takes what g allows.
func (r *receive) limitedTo(g grant, until time.Time) *receive {
	one := *r
	one.header.MaxMsgNums, one.header.PollTime = int32(min(g.messages, batchMax)), max(time.Until(until).Milliseconds(), 0)
	if g.messages > batchMax {
		one.fields = protocol.Fields{{Key: protocol.FieldPrefetch, Value: strconv.Itoa(g.messages)}}
	}
	if g.isBusy {
		one.header.PollTime = 0
	}
	return &one
}

// awaitGrant waits until the receive may take messages, which for a busy instance is not before nextLook.
func (r *receive) awaitGrant(ctx context.Context, nextLook, until time.Time) (grant, error) {
	for {
		g, retryAt, changed := r.session.leases.renewals.grant(r.push, nextLook)
		if g.messages > 0 {
			return g, nil
		}
		if !time.Now().Before(until) {
			return g, errNoMessage
		}
		select {
		case <-changed:
		case <-time.After(min(time.Until(retryAt), time.Until(until))):
		case <-r.session.left:
			return g, errLeft
		case <-r.session.proxy.stopping:
			return g, errNoMessage
		case <-ctx.Done():
			return g, ctx.Err()
		}
	}
}

// hold starts to renew the leases of the messages that fit into one answer, and returns those.
func (r *receive) hold(messages []received) []received {
	if messages = r.cutAtOversize(messages); len(messages) == 0 {
		return nil
	}
	r.push.oversize = isOversize(messages[0])
	r.push.unreadable = r.push.oversize && r.session.limitsElements()
	return r.session.leases.hold(r.push, messages)
}

// beginReceive counts a receive until endReceive, and returns how many sources have one.
func (r *renewals) beginReceive(a *pushAnswer) (sources int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.sources == nil {
		r.sources = map[source]*sourceState{}
	}
	if r.sources[a.source()] == nil {
		r.sources[a.source()] = &sourceState{}
	}
	r.sources[a.source()].receives++
	return len(r.sources)
}

func (r *renewals) endReceive(a *pushAnswer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	from := r.sources[a.source()]
	if from.receives--; from.receives == 0 {
		delete(r.sources, a.source())
	}
}

// grant returns what a receive may take now. If that is nothing, it may be more at retryAt or once changed is closed.
//
// The room is divided among the sources and not reserved, so that a broker group that is quiet or down keeps none from
// the others. Every source gets at least one message, and so none starves. The caller must pass a grant to noteTaken.
func (r *renewals) grant(a *pushAnswer, nextLook time.Time) (g grant, retryAt time.Time, changed <-chan struct{}) {
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	size := r.window.size(now)
	room, idle := size-r.window.ahead(), r.window.capacity(now)-len(r.held)
	if r.window.ahead() == 0 { // the listener that finished the latest message is idle, however many others have failed
		idle = max(idle, 1)
	}
	if now.Sub(r.settled[assignment{}]) < renewEvery { // it acknowledges through other proxies too, so it holds fewer
		idle = room
	}
	switch {
	case room <= 0:
		g.isBusy, room = true, 1
		retryAt, g.isProbe = r.window.nextProbe(a.ordered)
	case size > defaultListeners && room < min(size/4, batchMax): // it has enough to do until a larger answer fits
		g.isBusy, retryAt = true, r.window.progressed.Add(refillPause)
	case idle <= 0:
		g.isBusy, r.window.probes = true, 0
	default:
		room, r.window.probes = min(room, idle), 0
	}
	if g.isBusy && nextLook.After(retryAt) {
		retryAt = nextLook
	}
	if now.Before(retryAt) {
		return grant{}, retryAt, r.changed.next()
	}
	from, sharers := r.sources[a.source()], max(len(r.sources), a.brokerGroups)
	if r.backlogged[a.source()] {
		sharers = min(sharers, len(r.backlogged))
	}
	share := (room + sharers - 1) / sharers
	if share <= from.granted {
		return grant{}, now.Add(pollMax), from.returned.next()
	}
	if g.messages = min(share, a.wanted); a.ordered {
		from.granted += g.messages
	}
	return g, retryAt, nil
}

// noteTaken ends a grant under which a receive has taken count messages.
func (r *renewals) noteTaken(a *pushAnswer, g grant, count int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if from := r.sources[a.source()]; a.ordered {
		from.granted -= g.messages
		from.returned.broadcast()
	}
	if count < min(g.messages, batchMax) {
		delete(r.backlogged, a.source())
		return
	}
	if r.backlogged == nil || len(r.backlogged) >= streamsMax {
		r.backlogged = map[source]bool{}
	}
	r.backlogged[a.source()] = true
	if g.isProbe {
		r.window.probes++
	}
}
