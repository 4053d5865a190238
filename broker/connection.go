package broker

import (
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting"
)

// connection is what a broker keeps of a connection, beside what remoting does: of a client, or of a member that forwards. It is the connection's value.
type connection struct {
	from    raftlog.ServerID // of a stream: the member that forwards
	client  *remoting.Conn   // nil of a stream
	links   *links           // hears of sends; nil of a stream
	refused atomic.Int64     // ns since 1970: when its client was last refused the offset of a group; see misled
	sends   atomic.Pointer[newestSends]

	journeys atomic.Pointer[journeys] // of sends; nil before the first
}

// Of so many sends the broker remembers that they came over a connection: of more, the more come in clientTimeout.
const (
	sendsMin = 128
	sendsMax = 8192
)

// opened gives a connection its value before anything is read from it.
func (l *links) opened(c *remoting.Conn) { c.SetValue(&connection{client: c, links: l}) }

// connectionOf is nil for a connection that no server of a broker accepted.
func connectionOf(c *remoting.Conn) *connection {
	v, _ := c.Value().(*connection)
	return v
}

// newestSends are the sends that came over a connection last, each the hash of its id and, below, the low half of the wall time (ms) at which it was proposed
// or forwarded. Any goroutine may add.
type newestSends struct {
	next  atomic.Uint32
	sends []atomic.Uint64 // a power of two
}

// each yields the sends that came at since (ms) or later, and at most some weeks after.
func (s *newestSends) each(since int64, yield func(id uint32, at int64)) {
	for i := range s.sends {
		send := s.sends[i].Load()
		if after := int32(uint32(send) - uint32(since)); send != 0 && after >= 0 {
			yield(uint32(send>>32), since+int64(after))
		}
	}
}

// pause is how long before now (ms) the newest send came.
func (s *newestSends) pause(now int64) time.Duration {
	newest := s.sends[int(s.next.Load())&(len(s.sends)-1)].Load()
	return time.Duration(int32(uint32(now)-uint32(newest))) * time.Millisecond
}

// grown returns s or, if its oldest send is still young at (ms), one with twice the room. A send that is added meanwhile may be forgotten.
func (s *newestSends) grown(at int64) *newestSends {
	oldest := uint32(s.sends[1].Load())
	if len(s.sends) >= sendsMax || int64(uint32(at)-oldest) > clientTimeout.Milliseconds() {
		return s
	}
	larger := &newestSends{sends: make([]atomic.Uint64, 2*len(s.sends))}
	for i := range s.sends {
		larger.sends[i].Store(s.sends[i].Load())
	}
	larger.next.Store(uint32(len(s.sends)))
	return larger
}

// sent notes a send that was proposed or forwarded at (ms).
func (c *connection) sent(id uint32, at int64) {
	if c == nil || id == 0 {
		return
	}
	s := c.sends.Load()
	if s == nil {
		if c.sends.CompareAndSwap(nil, &newestSends{sends: make([]atomic.Uint64, sendsMin)}) && c.links != nil {
			defer c.links.add(c) // when it has the send
		}
		if s = c.sends.Load(); s == nil {
			return // its client leaves
		}
	}
	next := int(s.next.Add(1)) & (len(s.sends) - 1)
	if next == 0 { // the oldest are about to be forgotten
		if larger := s.grown(at); larger != s && c.sends.CompareAndSwap(s, larger) {
			s, next = larger, len(s.sends)
		}
	}
	s.sends[next].Store(uint64(id)<<32 | uint64(uint32(at)))
}

// leaves notes that a client says good-bye: it waits for no answer.
func (c *connection) leaves() {
	if c != nil {
		c.sends.Store(nil)
	}
}
