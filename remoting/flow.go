package remoting

import (
	"sync/atomic"

	"github.com/raftmq/raftmq/internal/wait"
)

// flowControl counts the unanswered requests of one connection and applies back-pressure: the reader pauses between
// frames while too many requests are unanswered or too many response bytes are unsent. Any goroutine may update the
// counts; only the reader waits.
type flowControl struct {
	conn *Conn

	inFlight     atomic.Int64 // unanswered requests that are not parked
	parked       atomic.Int64 // see Request.Park
	tooLate      atomic.Int64 // those of both kinds that wait in Request.ReplyTooLate
	inFlightSize atomic.Int64 // bytes of all unanswered requests, parked or not
	room         wait.Bell    // tells the reader to check again whether it may read, or whether a drain is complete
	paused       atomic.Bool  // the reader is in awaitRead, so the writer must ring room when it makes progress
}

// acquire counts a received request.
func (f *flowControl) acquire(r *Request) {
	f.inFlight.Add(1)
	f.inFlightSize.Add(r.size)
	f.conn.o.stats.InFlight.Add(1)
	if !r.reserved {
		f.conn.o.budget.Add(r.size)
	}
}

// release undoes acquire, and ends the reservations of a request that is answered or discarded.
func (f *flowControl) release(r *Request) {
	size, parked := r.size, r.parked
	r.ReleaseReply()
	if r.reserved {
		f.conn.o.budget.Unreserve(size)
	} else {
		f.conn.o.budget.Add(-size)
	}
	f.conn.o.stats.InFlight.Add(-1)
	left := f.inFlightSize.Add(-size)
	if left < f.conn.o.limits.ConnInFlightSize && left+size >= f.conn.o.limits.ConnInFlightSize {
		f.room.Ring()
	}
	if parked {
		f.parked.Add(-1)
		if f.conn.draining.Load() {
			f.room.Ring()
		}
	} else {
		f.leave()
	}
}

// reserveParked counts one more parked request, or reports false if too many are parked already. On success the caller
// must call leave.
func (f *flowControl) reserveParked() bool {
	if f.parked.Add(1) > parkedMax*int64(f.conn.o.limits.InFlight) {
		f.parked.Add(-1)
		return false
	}
	return true
}

// leave removes one request from the in-flight count.
func (f *flowControl) leave() {
	if n := f.inFlight.Add(-1); f.conn.draining.Load() || n == int64(f.conn.o.limits.InFlight)-1 {
		f.room.Ring()
	}
}

// busy reports whether any received request is unanswered, except those whose peer is meant to time out.
func (f *flowControl) busy() bool { return f.inFlight.Load()+f.parked.Load() > f.tooLate.Load() }

// crowded reports whether this connection has too many unanswered requests or unsent responses. A client ignores its
// unsent bytes and keeps reading, because most of what it reads are the responses to those requests.
func (f *flowControl) crowded() bool {
	if f.inFlight.Load() >= int64(f.conn.o.limits.InFlight) || f.inFlightSize.Load() >= f.conn.o.limits.ConnInFlightSize {
		return true
	}
	return f.conn.o.serves && f.backlogged()
}

// backlogged reports whether the unsent bytes exceed a quarter of ReplyQueue, or a quarter of what all connections
// together leave free of InFlightSize. A slow peer therefore leaves room for the others, and a connection with nothing
// unsent is always read.
func (f *flowControl) backlogged() bool {
	size := f.conn.writer.queue.size.Load()
	return size > 0 && (size > f.conn.o.limits.ReplyQueue/4 || size > (f.conn.o.limits.InFlightSize-f.conn.o.unread.Load())/4)
}

// mayRead reports whether both this connection and the budget shared by all connections are within their limits.
func (f *flowControl) mayRead() bool {
	return !f.crowded() && !f.conn.o.budget.Spent()
}

// awaitRead waits until mayRead is true. It returns ErrConnClosed if the connection closes first.
func (f *flowControl) awaitRead() error {
	f.paused.Store(true)
	defer f.paused.Store(false)
	for f.crowded() {
		select {
		case <-f.room:
		case <-f.conn.closing:
			return ErrConnClosed
		}
	}
	if !f.conn.o.budget.Wait(f.conn.closing) {
		return ErrConnClosed
	}
	return nil
}

// awaitRoom waits until room is rung. It reports false if the connection closes first.
func (f *flowControl) awaitRoom() bool {
	select {
	case <-f.room:
		return true
	case <-f.conn.closing:
		return false
	}
}

// roomMade is called by the writer after each write. It wakes a paused reader and resumes the large responses that wait
// for their turn.
func (f *flowControl) roomMade() {
	if f.paused.Load() {
		f.room.Ring()
	}
	f.conn.turns.next(f.conn)
}
