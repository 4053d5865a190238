package relay

import (
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/internal/memory"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	// heartbeatLife is the age up to which a heartbeat is repeated. Brokers forget a client after two minutes without one.
	heartbeatLife = 90 * time.Second
	// registrationBytesMax bounds the registration of one client, and heartbeatBytesMax those of all. A client whose
	// registration does not fit is known to a new leader only after its next heartbeat.
	registrationBytesMax = 2 << 20
	heartbeatBytesMax    = 64 << 20
)

// registration is a client's last heartbeat, followed by the requests with which it has left groups since. The
// heartbeat is signed, so those groups cannot be taken out of it.
type registration struct {
	budget *memory.Budget

	mu       sync.Mutex
	requests []*remoting.Command
	bytes    int64
	received time.Time // of the heartbeat
}

// add notes a heartbeat, or a request to unregister. The request must not be recycled.
func (g *registration) add(r *remoting.Request) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if r.Code == protocol.CodeHeartBeat {
		g.forgetLocked()
		g.received = r.Received
	} else if len(g.requests) == 0 {
		return
	}

	size := sizeOf(&r.Command)
	if g.bytes+size > registrationBytesMax || !g.budget.TryAdd(size) {
		g.forgetLocked()
		return
	}
	g.requests = append(g.requests, relayed(&r.Command))
	g.bytes += size
}

// sizeOf estimates the memory of a decoded request.
func sizeOf(r *remoting.Command) int64 {
	const overhead = 1 << 10
	size := overhead + len(r.Remark) + cap(r.Body)
	for _, f := range r.Ext {
		size += len(f.Key) + len(f.Value)
	}
	return int64(size)
}

func (g *registration) forget() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.forgetLocked()
}

func (g *registration) forgetLocked() {
	g.budget.Add(-g.bytes)
	g.requests, g.bytes = nil, 0
}

func (g *registration) live() []*remoting.Command {
	g.mu.Lock()
	defer g.mu.Unlock()
	if time.Since(g.received) > heartbeatLife {
		return nil
	}
	return g.requests
}

func (g *registration) isLive() bool { return len(g.live()) > 0 }

// repeat sends the registration on a new connection. The result is closed when the last request has ended.
func (g *registration) repeat(conn *remoting.Conn) <-chan struct{} {
	requests := slices.DeleteFunc(slices.Clone(g.live()), func(req *remoting.Command) bool { return !mayCarry(conn, req) })
	ended := make(chan struct{})
	if len(requests) == 0 {
		close(ended)
	}
	for i, req := range requests {
		conn.Go(req, answerMax, func(*remoting.Command, error) {
			if i == len(requests)-1 {
				close(ended)
			}
		})
	}
	return ended
}
