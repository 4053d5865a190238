package lite

import (
	"container/list"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/internal/lease"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state/litesub"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	// searchTimeMin is how long a pop may go on to other lite topics, even if its poll time is shorter, when those that it
	// has tried gave it nothing.
	searchTimeMin = time.Second
	// noticesMax bounds the lost lite topics that one response names. The next poll gets the others at once.
	noticesMax = 256
)

// poll is a POP_LITE_MESSAGE, or the NOTIFICATION of a lite consumer. After enter, exactly one call of leave or
// leaveLocked precedes its response.
type poll struct {
	rpc       *rpc.Request
	header    protocol.PopLiteMessageHeader
	notify    bool
	attempt   uint64
	freeLimit lease.FreeLimit
	deadline  time.Time
	binding   binding // as of the latest validation

	// Set by enter.
	ix      *index
	group   *group
	session *session

	// Guarded by index.mu.
	reserved  []string // lite topics
	claimed   int      // how many of reserved claim has returned
	repeats   bool     // its attempt holds messages that freeLimit does not cover
	promised  int      // its part of holder.promised
	successor *poll    // repeats this one, whose client therefore no longer waits; it is served when this one has left
	parkedIn  *list.List
	element   *list.Element
	timer     *time.Timer
}

// enter adds p to its session. It reports false if the index will have p served later.
func (p *poll) enter(ix *index) (serveNow bool, err error) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	if ix.closed {
		return false, raftlog.ErrNotLeader
	}
	ix.catchUpLocked()
	g := ix.groupLocked(&p.binding)
	if g.loading {
		p.rpc.Park() // if too many are parked, it goes on counting against its connection's other limit
		g.awaitingLoad = append(g.awaitingLoad, p.rpc)
		return false, nil
	}
	s := g.session(p.header.ClientID)
	earlier := s.polls[p.attempt]
	p.ix = ix
	p.group = g
	p.session = s
	s.polls[p.attempt] = p
	s.lastPoll = ix.Now()
	if earlier == nil {
		return true, nil
	}
	earlier.successor = p
	if earlier.parkedIn != nil {
		earlier.wakeLocked()
	}
	return false, nil
}

// repeatedTopic is a lite topic in which an earlier pop with the same attempt id holds count messages.
type repeatedTopic struct {
	name  string
	count int
}

// begin reserves the lite topics that p has to deliver again. If there are none, p has room for wanted new
// messages, of which prefetch may follow another of the same lite topic.
func (p *poll) begin(wanted int) (repeated []repeatedTopic, room, prefetch int) {
	p.ix.mu.Lock()
	defer p.ix.mu.Unlock()
	g, holder := p.group, p.session.holder
	if g.dropped || p.successor != nil {
		return nil, 0, 0
	}
	p.repeats = slices.ContainsFunc(g.attempts[p.attempt], func(name string) bool { return !p.freeLimit.Covers(g.topics[name].hold.fence) })
	if p.repeats {
		return nil, 0, 0
	}
	for _, name := range g.attempts[p.attempt] {
		if t := g.topics[name]; !t.reserved && g.receives(p.session, name) {
			p.reserveLocked(name)
			repeated = append(repeated, repeatedTopic{name, t.hold.count})
		}
	}
	if repeated != nil {
		return repeated, 0, 0
	}
	p.promised = max(min(wanted-1, prefetchMax-holder.held-holder.promised), 0)
	holder.promised += p.promised
	return nil, wanted, p.promised
}

func (p *poll) reserveLocked(name string) {
	p.group.busy(name).reserved, p.reserved = true, append(p.reserved, name)
}

// claim reserves the next ready lite topic. others is about how many more are ready.
func (p *poll) claim() (name string, others int, ok bool) {
	p.ix.mu.Lock()
	defer p.ix.mu.Unlock()
	if p.claimed == len(p.reserved) { // otherwise an offer has reserved one
		var names *fifo[string]
		if !p.group.dropped {
			names = p.group.nextReady(p.session)
		}
		if names == nil {
			return "", 0, false
		}
		name = names.pop()
		p.group.markUnlisted(p.session, name)
		p.reserveLocked(name)
	}
	p.claimed++
	return p.reserved[p.claimed-1], p.session.inbox.ready.len(), true
}

// releaseLocked gives back what p has reserved.
func (p *poll) releaseLocked() {
	g, holder := p.group, p.session.holder
	for _, name := range p.reserved {
		if read := g.fetched[name]; read != nil {
			close(read)
			delete(g.fetched, name)
		}
		g.release(name)
	}
	holder.promised -= p.promised
	p.reserved, p.claimed, p.promised = nil, 0, 0
}

func (p *poll) leave() { p.ix.locked(p.leaveLocked) }

func (p *poll) leaveLocked() {
	p.releaseLocked()
	p.session.inbox.resumeDeferred()
	if p.successor != nil {
		p.ix.scheduleLocked(p.successor)
	} else {
		delete(p.session.polls, p.attempt)
	}
}

// lostLocked returns the lite topics that the client has lost and has not been told of. The next poll does not get them
// again.
func (p *poll) lostLocked() string {
	var names []string
	for lost := &p.session.lost; lost.len() > 0 && len(names) < noticesMax && p.successor == nil; {
		name := lost.pop()
		p.ix.State.ReadLiteSubscriptions(func(t *litesub.Table) {
			if t.IsEvicted(p.session.Client, name) { // otherwise the client has dropped it, or has taken it back
				names = append(names, name)
			}
		})
	}
	return strings.Join(names, ",")
}

// emptyResponse is a response without messages.
type emptyResponse struct {
	code              int32
	lost              string // for a pop
	needsConfirmation bool   // for a pop; see protocol.FieldUnconfirmed
	hasMessage        bool   // for a notification
}

// wait goes on with a poll that has no messages: it is parked, served again or answered.
func (p *poll) wait() {
	var resp *emptyResponse
	p.ix.locked(func() {
		if resp = p.parkLocked(); resp != nil {
			p.leaveLocked()
		}
	})
	if resp != nil {
		p.respondEmpty(resp)
	}
}

// parkLocked returns nil unless p has to be answered now.
func (p *poll) parkLocked() *emptyResponse {
	ix, s := p.ix, p.session
	p.releaseLocked()
	if p.group.dropped {
		ix.scheduleLocked(p)
		return nil
	}

	resp := &emptyResponse{code: protocol.PollingTimeout, needsConfirmation: p.repeats}
	if p.repeats {
		return resp
	}
	ready := p.group.nextReady(s) != nil
	if p.notify {
		resp.hasMessage = ready || s.lost.len() > 0
	} else {
		resp.lost = p.lostLocked()
	}

	left := time.Until(p.deadline)
	switch {
	case p.successor != nil || resp.hasMessage || resp.lost != "":
		return resp
	case ready && (left > 0 || time.Since(p.rpc.Received) < searchTimeMin):
		ix.scheduleLocked(p)
		return nil
	case left <= 0:
		return resp
	case !p.rpc.ParkPoll(int64(ix.parked)+1, int64(ix.Settings.Config().PullsParkedMax)):
		resp.code = protocol.PollingFull
		return resp
	case p.notify:
		p.parkedIn = &s.inbox.notifications
	default:
		p.parkedIn = &s.inbox.pops
	}

	ix.parked++
	p.element, p.timer = p.parkedIn.PushBack(p), time.AfterFunc(left, p.expire)
	return nil
}

func (p *poll) unparkLocked() {
	p.parkedIn.Remove(p.element)
	p.timer.Stop()
	p.parkedIn = nil
	p.ix.parked--
}

// wakeLocked has a parked poll served.
func (p *poll) wakeLocked() {
	p.unparkLocked()
	p.ix.scheduleLocked(p)
}

// expire answers a poll whose time has run out, unless it has been woken.
func (p *poll) expire() {
	defer p.rpc.Recover()
	parked := false
	p.ix.locked(func() {
		if parked = p.parkedIn != nil; parked {
			p.unparkLocked()
			p.leaveLocked()
		}
	})
	if parked {
		p.respondEmpty(&emptyResponse{code: protocol.PollingTimeout})
	}
}

func (p *poll) respondEmpty(resp *emptyResponse) {
	if p.notify {
		p.rpc.Succeed((&protocol.NotificationResponseHeader{
			HasMessage:  resp.hasMessage,
			PollingFull: resp.code == protocol.PollingFull,
		}).AppendFields(nil), nil)
		return
	}
	remark := protocol.PullNoMessageInQueue
	if resp.code == protocol.PollingFull {
		remark = "[OVERLOAD]too many requests wait for messages here"
	}
	fields := p.responseHeader(0, resp.lost).AppendFields(nil)
	if resp.needsConfirmation {
		fields = append(fields, lease.NeedsConfirmation)
	}
	p.rpc.Respond(resp.code, remark, fields, nil)
}

func (p *poll) responseHeader(fence int64, lost string) *protocol.PopLiteMessageResponseHeader {
	return &protocol.PopLiteMessageResponseHeader{
		PopTime:       fence,
		InvisibleTime: p.header.InvisibleTime,
		ReviveQueue:   protocol.OrderedReviveQueue,
		Unsubscribed:  lost,
	}
}
