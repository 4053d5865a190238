package lite

import (
	"cmp"

	"github.com/raftmq/raftmq/broker/internal/lease"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// 200051 ACK_MESSAGE and 200053 CHANGE_MESSAGE_INVISIBLETIME with liteTopic.
//
// Source: AckMessageProcessor, ChangeInvisibleTimeProcessor. A client that has lost a lite topic may still finish the
// messages that it holds. The new subscriber gets nothing until it has, or until their leases have expired.

func (h *handler) ack(r *rpc.Request) error { return h.Leases.Ack(r, h.resolve) }

func (h *handler) changeInvisibleTime(r *rpc.Request) error { return h.Leases.Change(r, h.resolve) }

// resolve is the lease.Resolver for lite topics.
func (h *handler) resolve(_ *rpc.Request, req lease.Request) (target lease.Target, err error) {
	b, err := bind(h.State, req.Group, req.Topic)
	if err = cmp.Or(err, checkName(req.LiteTopic)); err != nil {
		return target, err
	}
	q, _ := h.State.Light().Queue(b.queue(req.LiteTopic))
	target, err = req.InLightQueue(q)
	target.Receipt.ReviveQueue = protocol.OrderedReviveQueue
	return target, err
}
