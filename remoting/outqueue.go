package remoting

import (
	"bytes"
	"net"
	"sync"
	"sync/atomic"

	"github.com/raftmq/raftmq/internal/memory"
)

const (
	// writeBufferSize is a pooled write buffer; a connection holds none while it has nothing to send.
	writeBufferSize = 16 << 10
	// littleSize is a pooled buffer of a connection that sends little at once, as the answer to one message. Thousands may
	// do so at the same time.
	littleSize = 1 << 10
	// bodyCopyMax is the largest body that is copied behind its header; a larger one stays where it lies until it is
	// written.
	bodyCopyMax = 4 << 10
	// writeMax is how much is given to the socket at once.
	writeMax = 1 << 20
	// scratchSize is how much of the bodies of calls is given to the socket at once.
	scratchSize = 256 << 10
)

// outQueue holds what is to be written on one connection: encoded frames in pooled buffers, and large bodies by
// reference. Any goroutine adds; the connection's writer takes it piece by piece. A response's body belongs to the
// queue. A call's body belongs to the caller again when the call ends, so the writer gets copies of it, piece by piece.
type outQueue struct {
	pool   *sync.Pool
	total  *atomic.Int64  // what waits on all connections, without less than writeBufferSize on each
	budget *memory.Budget // counts the same as total; may be nil
	start  func()         // a writer: there is something to write, and none runs

	// written counts the bytes handed to the socket, and those of frames that left the queue instead. A frame whose end
	// lies beyond it was not sent (invariant 5).
	written atomic.Int64
	// size counts the bytes queued and not yet written. It changes under mu.
	size atomic.Int64

	mu      sync.Mutex
	closed  error
	segs    []segment // to be written, from next on
	next    int
	buf     *[]byte // the pooled buffer that is being filled
	cur     []byte  // its content
	from    int     // where in cur the unfinished segment begins
	queued  int64   // bytes ever queued
	counted int64   // what total has of size
	writing bool    // a writer runs, and has not found the queue empty
	much    bool    // a little buffer would not do
	ended   bool    // the writer has ended
}

// segment is a piece of the stream.
type segment struct {
	bytes []byte
	call  *call   // whose body follows bytes; nil: none
	buf   *[]byte // the pooled buffer that is free when this segment has been written; nil: none

	written func() // to be called then; nil: nobody waits for it
}

// batch is what the writer writes at once.
type batch struct {
	pieces  net.Buffers
	size    int
	scratch *[]byte   // holds what was copied of the bodies of calls; nil: nothing
	bufs    []*[]byte // free when the batch has been written
	written []func()  // to be called then
}

// scratches are the buffers of batches that have one.
var scratches = sync.Pool{New: func() any {
	b := make([]byte, 0, scratchSize)
	return &b
}}

// littles are the buffers of connections that send little at once.
var littles = sync.Pool{New: func() any {
	b := make([]byte, 0, littleSize)
	return &b
}}

func newBufferPool() *sync.Pool {
	return &sync.Pool{New: func() any {
		b := make([]byte, 0, writeBufferSize)
		return &b
	}}
}

// add encodes cmd into the queue and notes in c, if not nil, where its frame ends in the stream, before the writer
// can see it. Errors: ErrUnencodable, ErrFrameSize, or the reason why the queue was closed.
func (q *outQueue) add(cmd *Command, l *Limits, c *call) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed != nil {
		return q.closed
	}

	if q.buf == nil || len(q.cur) > cap(q.cur)*3/4 {
		q.much = q.much || q.buf != nil || len(cmd.Body) > 0
		q.retire()
		q.buf = q.emptyBuffer()
		q.cur, q.from = (*q.buf)[:0], 0
	}
	start := len(q.cur)
	buf, err := appendHead(q.cur, cmd)
	if err != nil {
		return err
	}
	head := len(buf) - start
	n := int64(head + len(cmd.Body))
	if n > int64(l.FrameBytes) || head > prefixSize+l.HeaderBytes { // the peer would close the connection
		return ErrFrameSize
	}

	switch {
	case len(cmd.Body) <= bodyCopyMax:
		q.cur = append(buf, cmd.Body...)
	case c != nil:
		q.seal() // the frame is a segment of its own
		q.cur = buf
		q.seal()
		q.segs[len(q.segs)-1].call = c
		c.lent = q
		c.body = cmd.Body
		c.size = n
	default:
		q.cur = buf
		q.seal()
		q.segs = append(q.segs, segment{bytes: cmd.Body, written: cmd.Written})
	}

	q.queued += n
	if c != nil {
		c.end.Store(q.queued)
	}
	q.resize(n)
	if !q.writing {
		q.writing = true
		q.start()
	}
	return nil
}

func (q *outQueue) emptyBuffer() *[]byte {
	if q.much {
		return q.pool.Get().(*[]byte)
	}
	return littles.Get().(*[]byte)
}

// seal finishes the segment in cur; what is appended later begins a new one in the same buffer.
func (q *outQueue) seal() {
	if len(q.cur) > q.from {
		q.segs = append(q.segs, segment{bytes: q.cur[q.from:len(q.cur):len(q.cur)]})
		q.from = len(q.cur)
	}
}

// retire finishes the buffer that is being filled. It goes back to the pool with the last segment.
func (q *outQueue) retire() {
	if q.buf == nil {
		return
	}
	q.seal()
	*q.buf = q.cur
	if len(q.cur) > 0 {
		q.segs[len(q.segs)-1].buf = q.buf
	} else {
		q.pool.Put(q.buf)
	}
	q.buf, q.cur, q.from = nil, nil, 0
}

// resize notes that n more bytes wait, or fewer. total hears of it when it is worth the traffic between processors.
func (q *outQueue) resize(n int64) {
	size := q.size.Add(n)
	d := size - q.counted
	hasEmptied := size == 0 && d != 0
	if d >= writeBufferSize || d <= -writeBufferSize || hasEmptied {
		q.total.Add(d)
		q.budget.Add(d)
		q.counted = size
	}
}

// take fills b with what is to be written next and reports whether there is anything.
func (q *outQueue) take(b *batch) bool {
	q.mu.Lock()
	defer q.mu.Unlock()

	q.retire()
	for q.next < len(q.segs) && b.size < writeMax {
		s := &q.segs[q.next]
		if s.call != nil && s.call.withdrawn {
			if b.size > 0 {
				break // written must not run ahead of the socket
			}
			q.written.Add(s.call.size)
		} else if !b.fill(s) {
			break
		}
		if s.buf != nil {
			b.bufs = append(b.bufs, s.buf)
		}
		if s.written != nil {
			b.written = append(b.written, s.written)
		}
		*s = segment{}
		q.next++
	}

	switch {
	case q.next == len(q.segs):
		q.segs, q.next = q.segs[:0], 0
	case q.next > len(q.segs)/2:
		n := copy(q.segs, q.segs[q.next:])
		clear(q.segs[n:])
		q.segs, q.next = q.segs[:n], 0
	}
	if q.writing = b.size > 0; q.writing {
		q.much = b.size > littleSize/2
	}
	return q.writing
}

// fill moves s into the batch, as much as there is room for, and reports whether it was all.
func (b *batch) fill(s *segment) bool {
	if s.call != nil {
		s.call.begun = true
	}
	if n := min(len(s.bytes), writeMax-b.size); n > 0 {
		b.add(s.bytes[:n])
		s.bytes = s.bytes[n:]
	}
	if len(s.bytes) > 0 || s.call == nil {
		return len(s.bytes) == 0
	}
	if b.scratch == nil {
		b.scratch = scratches.Get().(*[]byte)
	}
	at := len(*b.scratch)
	n := min(len(s.call.body), scratchSize-at)
	*b.scratch = append(*b.scratch, s.call.body[:n]...)
	b.add((*b.scratch)[at:])
	s.call.body = s.call.body[n:]
	return len(s.call.body) == 0
}

func (b *batch) add(piece []byte) {
	b.pieces = append(b.pieces, piece)
	b.size += len(piece)
}

// recycle returns the buffers of a batch that was written to their pools, but not those that grew.
func (q *outQueue) recycle(b *batch) {
	for i, buf := range b.bufs {
		*buf = (*buf)[:0]
		switch size := cap(*buf); {
		case size == littleSize:
			littles.Put(buf)
		case size >= writeBufferSize && size <= 2*writeBufferSize:
			q.pool.Put(buf)
		}
		b.bufs[i] = nil
	}
	if b.scratch != nil {
		*b.scratch = (*b.scratch)[:0]
		scratches.Put(b.scratch)
	}
	for i, written := range b.written {
		written()
		b.written[i] = nil
	}
	clear(b.pieces)
	*b = batch{pieces: b.pieces[:0], bufs: b.bufs[:0], written: b.written[:0]}
}

// wrote notes that n bytes left the queue for the socket.
func (q *outQueue) wrote(n int64) {
	q.written.Add(n)
	q.mu.Lock()
	q.resize(-n)
	q.mu.Unlock()
}

// withdraw gives the body of a call back to its caller. A large frame of which nothing was sent leaves the queue, and
// withdraw reports true. For any other the queue goes on with a copy.
func (q *outQueue) withdraw(c *call) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case q.ended:
		return c.end.Load() > q.written.Load()
	case len(c.body) == 0:
	case c.begun || len(c.body) <= writeBufferSize:
		c.body = bytes.Clone(c.body)
	default:
		c.body, c.withdrawn = nil, true
		q.resize(-c.size)
	}
	return c.withdrawn
}

// empty reports whether everything queued was written.
func (q *outQueue) empty() bool { return q.size.Load() == 0 }

// close makes later adds return err.
func (q *outQueue) close(err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed == nil {
		q.closed = err
	}
}

// forget drops what was not written when the writer has ended.
func (q *outQueue) forget() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.total.Add(-q.counted)
	q.budget.Add(-q.counted)
	q.segs = nil
	q.next = 0
	q.counted = 0
	q.ended = true
	q.size.Store(0)
}
