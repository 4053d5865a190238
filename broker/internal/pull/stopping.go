package pull

import (
	"strings"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// pullLoop identifies the long polls that one consumer sends for one queue, one after the other.
type pullLoop struct {
	conn         uint64
	group, topic string
	queue        int32
}

// turnAway answers a client's long poll if the member is stopping, and reports whether it did.
//
// The connection must close with no pull open, because some clients notice that only by a timeout of 30 s. Clients
// repeat a pull at once after every response but an error. So a consumer is first redirected to the leader, which costs
// it no time. If it comes back, its route leads here, and it gets an error: it backs off, and then connects anew.
func (p *puller) turnAway(r *rpc.Request, q *pull) bool {
	if r.Forwarded || q.header.SysFlag&protocol.PullSuspend == 0 {
		return false
	}
	if !p.longPolls.used.Load() {
		p.longPolls.used.Store(true)
	}
	if !p.longPolls.closed.Load() {
		return false
	}
	loop := pullLoop{r.Conn.ID(), strings.Clone(q.header.ConsumerGroup), strings.Clone(q.header.Topic), q.header.QueueID}
	if _, again := p.turnedAway.LoadOrStore(loop, true); again || p.settings.Config().SharesAddress() {
		r.Fail(rpc.ErrStopping)
	} else {
		r.Respond(protocol.PullRetryImmediately, rpc.ErrStopping.Error(), pullErrorFields(r), nil)
	}
	return true
}

// Used reports whether any client has sent a long poll to this member.
func (h *LongPolls) Used() bool { return h.used.Load() }
