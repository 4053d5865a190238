package dispatch

import (
	"sync"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// forwardedPolls holds the long polls that wait for the leader's response. Whoever removes one answers it.
type forwardedPolls struct {
	mu     sync.Mutex
	open   map[*rpc.Request]bool
	closed bool
}

// mayBeParked reports whether the leader may hold r until a message arrives.
func mayBeParked(r *rpc.Request) bool {
	return r.IsLongPoll() || r.Code == protocol.CodePullMessage || r.Code == protocol.CodeLitePullMessage
}

// add reports false if the member is stopping; r is then not added.
func (p *forwardedPolls) add(r *rpc.Request) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return false
	}
	if p.open == nil {
		p.open = map[*rpc.Request]bool{}
	}
	p.open[r] = true
	return true
}

// remove reports false if EndLongPolls has answered r.
func (p *forwardedPolls) remove(r *rpc.Request) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.open, r)
	return !p.closed
}

// EndLongPolls fails the long polls that were forwarded, and all later ones, because the member is stopping.
func (f *Forwarder) EndLongPolls() {
	f.polls.mu.Lock()
	open := f.polls.open
	f.polls.open, f.polls.closed = nil, true
	f.polls.mu.Unlock()
	for r := range open {
		r.Fail(rpc.ErrStopping)
	}
}
