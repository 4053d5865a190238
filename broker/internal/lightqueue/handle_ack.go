package lightqueue

import (
	"strings"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/lease"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The leases of light queues: 200051 ACK_MESSAGE, 200053 CHANGE_MESSAGE_INVISIBLETIME.
//
// Source: AckMessageProcessor, ChangeInvisibleTimeProcessor. The differences are those of package pop.

func (h *popHandler) ack(r *rpc.Request) error { return h.Leases.Ack(r, h.resolve) }

func (h *popHandler) change(r *rpc.Request) error { return h.Leases.Change(r, h.resolve) }

// resolve is the lease.Resolver for light queues.
func (h *popHandler) resolve(r *rpc.Request, req lease.Request) (lease.Target, error) {
	q, err := h.Open(r, req.Topic, req.QueueID, access.Sub)
	switch {
	case err != nil:
		return lease.Target{}, err
	case strings.HasPrefix(req.Topic, topicattr.LiteQueuePrefix):
		return lease.Target{}, rpc.Refuse(rpc.ErrBadParameter, "the messages of a lite topic are acknowledged through its parent topic")
	case h.Group(req.Group) == nil:
		return lease.Target{}, rpc.Refuse(rpc.ErrNoGroup, "%s", protocol.RemarkNoSubscriptionGroup(rpc.Truncate(req.Group)))
	}
	return req.InLightQueue(q.Queue)
}
