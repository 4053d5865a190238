package quota

import (
	"cmp"
	"net/netip"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting"
)

// SendWaitMax is how long a send over quota may wait. Stock clients time out after 3 s.
const SendWaitMax = 500 * time.Millisecond

// SendTick is the step in which waits end. A send that is resumed alone takes a Raft entry, an fsync and several
// wake-ups on every member. The sends of one tick share those, and their refusals share a write.
const SendTick = 20 * time.Millisecond

// lastTick returns the latest tick that is not after t.
func lastTick(t time.Time) time.Time { return t.Add(-time.Duration(t.UnixNano()) % SendTick) }

// errLeaderChanged is the response to a send that waited beyond the end of its term. Forwarding it instead could store
// it after later sends of its connection.
var errLeaderChanged = rpc.Refuse(rpc.ErrUnavailable, "the leader of the broker group changed while the send waited for its quota, try again")

// Send describes a send to AdmitSend.
type Send struct {
	Topic           string // as the client named it
	Queue           consumequeue.Key
	Messages, Bytes int
	// Resume serves the request again after it has waited. It must propose the send before it returns, or later sends may
	// overtake it.
	Resume func(*rpc.Request)
}

// laneKey identifies the sends whose order must be kept. The address is that of the client, also if another member
// forwarded the send.
type laneKey struct {
	client netip.AddrPort
	queue  consumequeue.Key
}

// lane holds the waiting sends of one client connection to one queue, in arrival order. A send stays in it until it has
// been proposed.
type lane struct{ sends []*waitingSend }

// waitingSend is a send that is stored or refused when it is due.
type waitingSend struct {
	r      *rpc.Request
	resume func(*rpc.Request)
	due    time.Time
	term   offset.Term // 0 if this member had just lost its leadership
	meter  *meter      // because of which it waits

	client netip.AddrPort // a copy, because r may be recycled once it has been resumed
	bytes  int64          // as counted against the sendBounds
}

// AdmitSend charges a send to its user and its topic, and reports whether the caller may store it now. Otherwise the
// Limiter has taken over r, and will either resume or refuse it. It sets r.QuotaCharged, and must not be called again
// once that is set.
func (l *Limiter) AdmitSend(r *rpc.Request, s Send) bool {
	l.mu.Lock()
	admitted, err := l.admitSendLocked(r, s)
	l.mu.Unlock()
	if err != nil {
		r.Fail(err)
	}
	return admitted
}

// admitSendLocked returns an error if r must be refused at once.
func (l *Limiter) admitSendLocked(r *rpc.Request, s Send) (admitted bool, err error) {
	now, meters := time.Now(), l.metersLocked(Subjects{User: r.Account.UserName(), Topic: s.Topic}, sending)
	var delay time.Duration
	var slowest *meter
	for _, m := range meters {
		if m == nil {
			continue
		}
		if d := m.wait(now); d > delay {
			delay, slowest = d, m
		}
	}

	key := laneKey{r.Client, s.Queue}
	ahead := l.lanes[key]
	if slowest == nil && ahead == nil {
		meters.charge(now, s.Messages, s.Bytes)
		r.QuotaCharged = true
		return true, nil
	}
	if slowest == nil {
		slowest = ahead.sends[0].meter
	}

	w := &waitingSend{
		r:      r,
		resume: s.Resume,
		due:    lastTick(now.Add(delay)),
		term:   l.leaderTerm(),
		meter:  slowest,
		client: r.Client,
		bytes:  max(int64(s.Bytes), l.bounds.sendMin),
	}
	patience := max(min(SendWaitMax, r.Deadline.Sub(now)), 0)
	inTime := delay <= patience
	if l.closed || !l.waiting.reserve(w, l.bounds, inTime) {
		l.countsLocked(slowest).refused++
		return false, slowest.errOverQuota()
	}
	if !inTime {
		l.countsLocked(slowest).refused++
		time.AfterFunc(lastTick(now.Add(patience)).Sub(now), func() { l.refuse(w) }) // a producer that is refused at once would retry in a busy loop
		return false, nil
	}

	l.countsLocked(slowest).delayed++
	meters.charge(now, s.Messages, s.Bytes)
	r.QuotaCharged = true
	if ahead == nil {
		l.lanes[key] = &lane{sends: []*waitingSend{w}}
		l.tasks.Go(func() { l.serveLane(key, w) })
	} else {
		ahead.sends = append(ahead.sends, w)
	}
	return false, nil
}

func (l *Limiter) refuse(w *waitingSend) {
	defer w.r.Recover()
	l.mu.Lock()
	l.waiting.release(w)
	l.mu.Unlock()
	w.r.Fail(w.meter.errOverQuota())
}

// serveLane resumes the sends of a lane one after the other, starting with first, until the lane is empty.
func (l *Limiter) serveLane(key laneKey, first *waitingSend) {
	for w := first; w != nil; w = l.advanceLane(key) {
		time.Sleep(time.Until(w.due))
		l.resumeSend(w)
	}
}

func (l *Limiter) resumeSend(w *waitingSend) {
	defer w.r.Recover()
	switch {
	case w.r.DropIfAbandoned():
	case w.r.IsOneway() || w.r.ForwardID != "": // its client does not retry, so it goes to the next leader if need be
		w.resume(w.r)
	case w.term == 0 || l.leaderTerm() != w.term:
		w.r.Fail(errLeaderChanged)
	default:
		w.resume(w.r)
	}
}

// advanceLane removes the first send of a lane and returns the next. If there is none, it removes the lane and returns
// nil.
func (l *Limiter) advanceLane(key laneKey) *waitingSend {
	l.mu.Lock()
	defer l.mu.Unlock()
	ln := l.lanes[key]
	l.waiting.release(ln.sends[0])
	ln.sends[0] = nil
	if ln.sends = ln.sends[1:]; len(ln.sends) > 0 {
		return ln.sends[0]
	}
	delete(l.lanes, key)
	l.updateActiveLocked()
	return nil
}

// sendBounds limits the bytes of waiting sends. They count against the in-flight limits of their connection, on the
// leader and on a follower that forwarded them, and a connection that reaches those limits is no longer read. A send
// that finds no room is refused at once.
type sendBounds struct {
	sendMin   int64 // a send counts as at least this large, so that the bounds also limit the number of sends
	perTenant int64 // for each client connection, and for each meter
	total     int64
}

func newSendBounds(l remoting.Limits) sendBounds {
	total := cmp.Or(l.InFlightSize, 256<<20) // the defaults of package remoting
	perConn, requests := cmp.Or(l.ConnInFlightSize, total/8), cmp.Or(l.InFlight, 4096)
	return sendBounds{sendMin: max(perConn/int64(requests), 1), perTenant: perConn / 2, total: total / 4}
}

// sendMemory counts the bytes of waiting sends. It is guarded by Limiter.mu.
type sendMemory struct {
	total    int64
	byClient map[netip.AddrPort]int64
}

// reserve counts w, or reports false if it does not fit. A send that only waits to be refused may use half of each
// bound, which leaves room for those that will be stored.
func (s *sendMemory) reserve(w *waitingSend, b sendBounds, willBeStored bool) bool {
	if !willBeStored {
		b.perTenant, b.total = b.perTenant/2, b.total/2
	}
	if s.total+w.bytes > b.total || max(s.byClient[w.client], w.meter.waitingBytes)+w.bytes > b.perTenant {
		return false
	}
	if s.byClient == nil {
		s.byClient = map[netip.AddrPort]int64{}
	}
	s.total += w.bytes
	s.byClient[w.client] += w.bytes
	w.meter.waitingBytes += w.bytes
	return true
}

func (s *sendMemory) release(w *waitingSend) {
	s.total -= w.bytes
	w.meter.waitingBytes -= w.bytes
	if s.byClient[w.client] -= w.bytes; s.byClient[w.client] == 0 {
		delete(s.byClient, w.client)
	}
}
