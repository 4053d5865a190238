package remoting

import (
	"errors"
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// Handler serves requests. Serve must not block: it replies at once or keeps the Request and replies later from
// any goroutine. A panic in Serve becomes a reply with code 1.
type Handler interface{ Serve(r *Request) }

// HandlerFunc is a function as a Handler.
type HandlerFunc func(r *Request)

func (f HandlerFunc) Serve(r *Request) { f(r) }

// Request is a command that a peer sent on Conn and that wants one reply. It is the handler's to keep, or to give back with Recycle. Its strings share
// one copy of the header, so a name that outlives the request should be cloned; its body is a buffer of its own.
// Every request, one-way ones too, must end with Reply or Discard: until then it counts against the limits.
type Request struct {
	Command
	Conn     *Conn
	Received time.Time

	answered atomic.Bool
	parked   bool
	reserved bool          // its size is reserved in the budget, and not only counted
	counter  *atomic.Int64 // see CountIn
	size     int64
	room     *fieldRoom // nil while it is packed
	packed   string     // Ext, then
	body     []byte     // the buffer that holds Body; a small one is kept for the next request

	replyReserved atomic.Int64 // see ReserveReply
	replyUnused   atomic.Bool  // AwaitReply has reserved, and ReserveReply has not been called since
}

// bodyKept is the largest buffer that goes back to the pool with its request.
const bodyKept = 64 << 10

// newRequest returns a request without content, perhaps a recycled one.
func (o *shared) newRequest() *Request {
	r, _ := o.requests.Get().(*Request)
	if r == nil {
		r = &Request{}
	}
	r.makeRoom()
	return r
}

// Recycle gives an answered request back: the request and its body, but not its strings, may become those of another one at once. Only a
// handler that knows that nobody else holds them may call it, once; most leave it to the garbage collector.
func (r *Request) Recycle() {
	pool := r.Conn.o.requests
	if cap(r.body) > bodyKept {
		putLarge(r.body)
		r.body = nil
	}
	r.Command, r.Conn, r.size, r.parked, r.reserved, r.counter = Command{}, nil, 0, false, false, nil
	if r.room != nil {
		*r.room = fieldRoom{}
	}
	r.answered.Store(false)
	pool.Put(r)
}

// detach returns the response that was decoded into r, and recycles r. The caller keeps the response for as long as it likes, and a copy is much smaller
// than a Request with its room for fields.
func (r *Request) detach() *Command {
	resp := r.Command
	resp.Ext = append(protocol.Fields{}, r.Ext...)
	if len(resp.Body) > 0 {
		r.body = nil // it now belongs to resp
	}
	r.Recycle()
	return &resp
}

// Reply sends the response once; later calls do nothing. It fills Opaque, Flag, Serialize, Language and Version,
// drops the response of a one-way request, and never blocks: the connection's writer sends it. A response that cannot be encoded or is
// larger than a frame may be becomes one with code 1; one with a body for which the reply queue has no room becomes SYSTEM_BUSY. resp may be reused by the caller when Reply returns, and is not changed; resp.Body may not be reused,
// it is referenced until resp.Written is called.
func (r *Request) Reply(resp *Command) {
	if !r.answered.CompareAndSwap(false, true) {
		return
	}
	r.uncount()
	if !r.IsOneway() {
		r.Conn.writer.respond(r, *resp)
	}
	r.Conn.flow.release(r)
}

// ReplyCode is Reply with a code and a remark.
func (r *Request) ReplyCode(code int32, remark string) {
	r.Reply(&Command{Code: code, Remark: remark})
}

// ReplyTooLate is Reply after a delay that outlasts the peer's timeout. A draining connection does not wait for it.
func (r *Request) ReplyTooLate(delay time.Duration, resp *Command) {
	if r.Answered() {
		return
	}

	flow := &r.Conn.flow
	flow.tooLate.Add(1)
	flow.room.Ring()
	time.AfterFunc(delay, func() {
		flow.tooLate.Add(-1)
		r.Reply(resp)
	})
}

// Discard ends the request without a reply, where RocketMQ sends none. The peer runs into its timeout.
func (r *Request) Discard() {
	if r.answered.CompareAndSwap(false, true) {
		r.uncount()
		r.Conn.flow.release(r)
	}
}

// parkedMax is how many requests may wait on a connection for each that may be under way.
const parkedMax = 16

// Park takes a request that waits for something to happen out of the limit of those that are being answered, so that others are read meanwhile.
// It reports false when too many wait on the connection. Only who may answer the request calls it, before it gives that to anybody else.
func (r *Request) Park() bool {
	c := r.Conn
	if r.parked {
		return true
	}
	if !c.flow.reserveParked() {
		return false
	}
	r.parked = true
	c.flow.leave()
	return true
}

// CountIn adds 1 to counter until the request ends. Only the first call has an effect. Like Park, it is for the one
// who may answer the request.
func (r *Request) CountIn(counter *atomic.Int64) {
	if r.counter == nil && !r.Answered() {
		r.counter = counter
		counter.Add(1)
	}
}

func (r *Request) uncount() {
	if r.counter != nil {
		r.counter.Add(-1)
	}
}

// Answered reports whether Reply or Discard was called.
func (r *Request) Answered() bool { return r.answered.Load() }

// respond fills in what a response takes from its request and queues it. Language is always JAVA, as RocketMQ answers:
// a 3.x Java client fails on the name of a language that it does not know.
func (w *writer) respond(r *Request, resp Command) {
	resp.Opaque, resp.Flag, resp.Serialize = r.Opaque, FlagResponse, r.Serialize
	resp.Language, resp.Version = protocol.Java, w.conn.o.version
	if len(resp.Body) > 0 && !w.hasRoom(r, len(resp.Body)) {
		w.conn.o.stats.RepliesRefused.Add(1)
		resp.Code, resp.Remark, resp.Ext, resp.Body = protocol.SystemBusy, "[OVERLOAD]"+errReplyQueue.Error(), nil, nil
	}
	if err := w.queue.add(&resp, &w.conn.o.limits, nil); errors.Is(err, ErrUnencodable) || errors.Is(err, ErrFrameSize) {
		resp = Command{Code: 1, Remark: "response cannot be sent: " + err.Error(), Opaque: r.Opaque, Flag: FlagResponse,
			Serialize: r.Serialize, Version: w.conn.o.version}
		w.queue.add(&resp, &w.conn.o.limits, nil)
	}
}

// hasRoom reports whether a reply to r with a body of size bytes may be queued.
func (w *writer) hasRoom(r *Request, size int) bool {
	o, waits := w.conn.o, w.queue.size.Load() > 0
	if w.overfull(size) || (waits && o.unread.Load() > 2*o.limits.InFlightSize) {
		return false
	}
	isBounded := r.replyReserved.Load() > 0 || (!waits && size <= largeReply)
	return isBounded || !o.replies.Overdrawn()
}

// serve runs the handler; its panic answers the request.
func (o *shared) serve(r *Request) {
	defer func() {
		if p := recover(); p != nil {
			o.panicked(r, p)
		}
	}()
	o.handler.Serve(r)
}

func (o *shared) panicked(r *Request, p any) {
	o.stats.Panics.Add(1)
	o.log.error("panic in a handler", "code", r.Code, "panic", fmt.Sprint(p), "stack", string(debug.Stack()))
	r.ReplyCode(1, "internal error, see the broker's log")
}

// Recover, deferred by a function that answers r outside of the Handler, answers it when the function panics.
func (r *Request) Recover() {
	if p := recover(); p != nil {
		r.Conn.o.panicked(r, p)
	}
}

// notSupported answers every request with code 3: what a Client without Handler does.
func notSupported(r *Request) {
	r.ReplyCode(protocol.RequestCodeNotSupported, protocol.RemarkNotSupported(r.Code))
}
