package lightqueue

import (
	"strings"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The leases of light queues: 200051 ACK_MESSAGE, 200053 CHANGE_MESSAGE_INVISIBLETIME.
//
// Source: AckMessageProcessor, ChangeInvisibleTimeProcessor. The differences are those of package pop.

type ackHandler struct{ *Deps }

func newAckHandler(d *Deps) *ackHandler { return &ackHandler{d} }

func (h *ackHandler) Rules() []rpc.Rule {
	if h == nil {
		h = &ackHandler{&Deps{}}
	}
	needs := rpc.OnTopicAndGroup(access.Sub)
	return []rpc.Rule{
		{Code: protocol.CodeAckMessage, Claims: h.claims, Class: protocol.Consume, Needs: needs, Follower: rpc.FollowerForwards, Handle: h.ack},
		{Code: protocol.CodeChangeMessageInvisibleTime, Claims: h.claims, Class: protocol.Consume, Needs: needs, Follower: rpc.FollowerForwards, Handle: h.change,
			ErrorFields: func(*rpc.Request) protocol.Fields {
				return (&protocol.ChangeInvisibleTimeResponseHeader{}).AppendFields(nil)
			}},
	}
}

// receipt validates what a request says about a delivery.
func (h *ackHandler) receipt(r *rpc.Request, queue, group string, queueID int32, at int64, text string) (receipt protocol.Receipt, err error) {
	if _, err := h.Open(r, queue, queueID, access.Sub); err != nil {
		return receipt, err
	}
	switch receipt, err = protocol.ParseReceipt(text); {
	case strings.HasPrefix(queue, topicattr.LiteQueuePrefix):
		return receipt, rpc.Refuse(rpc.ErrBadParameter, "the messages of a lite topic are acknowledged through its parent topic")
	case h.Group(group) == nil:
		return receipt, rpc.Refuse(rpc.ErrNoGroup, "%s", protocol.RemarkNoSubscriptionGroup(rpc.Truncate(group)))
	case err != nil:
		return receipt, rpc.Refuse(rpc.ErrNoMessage, "%s", err)
	case receipt.QueueID != queueID || receipt.QueueOffset != at || at < 0 || receipt.PopTime < 1 || receipt.PopTime > int64(light.End)-1:
		return receipt, rpc.Refuse(rpc.ErrNoMessage, "the receipt is not one for offset %d of a light queue", at)
	}
	return receipt, nil
}

func deliveryOf(receipt protocol.Receipt) []light.Delivery {
	return []light.Delivery{{Offset: offset.Queue(receipt.QueueOffset), Fence: receipt.PopTime}}
}

func (h *ackHandler) ack(r *rpc.Request) error {
	var header protocol.AckMessageHeader
	if err := header.Decode(r.Ext); err != nil {
		return err
	}
	if header.DeadLetter {
		return rpc.Refuse(rpc.ErrBadParameter, "deadLetter is not supported for light queues")
	}
	receipt, err := h.receipt(r, header.Topic, header.ConsumerGroup, header.QueueID, header.Offset, header.Receipt)
	if err != nil {
		return err
	}
	settle := light.AppendSettle(nil, header.Topic, header.ConsumerGroup, deliveryOf(receipt), false)
	return h.proposeFor(r, h.ChargedTo(r), settle, func(result raftlog.Result) error {
		if result.Code != state.OK { // a message that was acknowledged before is no error
			_, c, _ := h.State.Light().Consumer(header.Topic, header.ConsumerGroup)
			if at := offset.Queue(header.Offset); at >= c.Next || c.Lease(at) != nil {
				return rpc.Refuse(rpc.ErrNoMessage, "the message is not leased with this receipt: somebody else has taken it since, or the offset was reset")
			}
		}
		r.Succeed(nil, nil)
		return nil
	})
}

func (h *ackHandler) change(r *rpc.Request) error {
	var header protocol.ChangeInvisibleTimeHeader
	switch err := header.Decode(r.Ext); {
	case err != nil:
		return err
	case header.InvisibleTime < 0 || header.InvisibleTime > invisibleMillisMax:
		return rpc.Refuse(rpc.ErrBadParameter, "invisibleTime is %d ms, 0 to %d are possible", header.InvisibleTime, invisibleMillisMax)
	case header.NextPopTime != 0:
		return rpc.Refuse(rpc.ErrBadParameter, "nextPopTime is not supported for light queues")
	}
	receipt, err := h.receipt(r, header.Topic, header.ConsumerGroup, header.QueueID, header.Offset, header.Receipt)
	if err != nil {
		return err
	}
	renewal := light.Renewal{Queue: header.Topic, Group: header.ConsumerGroup, Lease: leaseDuration(header.InvisibleTime), Suspend: header.Suspend, Messages: deliveryOf(receipt)}
	if !header.Renew {
		renewal.Fence = max(h.Now().UnixMilli(), receipt.PopTime+1)
	}
	next := protocol.ChangeInvisibleTimeResponseHeader{PopTime: max(renewal.Fence, receipt.PopTime), InvisibleTime: header.InvisibleTime, ReviveQueue: receipt.ReviveQueue}
	return h.proposeFor(r, h.ChargedTo(r), light.AppendRenewal(nil, &renewal), func(result raftlog.Result) error {
		if result.Code != state.OK {
			return rpc.Refuse(rpc.ErrNoMessage, "the message is done, or somebody else has taken it since")
		}
		r.Succeed(next.AppendFields(nil), nil)
		return nil
	})
}
