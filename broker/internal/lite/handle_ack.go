package lite

import (
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// 200051 ACK_MESSAGE and 200053 CHANGE_MESSAGE_INVISIBLETIME with liteTopic.
//
// Source: AckMessageProcessor, ChangeInvisibleTimeProcessor. A client that has lost a lite topic may still finish the messages that it holds. The new subscriber
// gets nothing until it has, or until their leases have expired.

// popTimeStepMax bounds how far (ms) a client may advance the popTime of a receipt in one change.
const popTimeStepMax = 10_000

var errLeaseLost = rpc.Refuse(rpc.ErrNoMessage, "the message is done, or somebody else has taken it since")

// delivery is the delivery of a lite message that a request names.
type delivery struct {
	light.Delivery
	queue, group string
}

// resolve validates the fields that acknowledgements and changes share.
func (h *handler) resolve(group, topic, liteTopic, receiptText string, at int64) (d delivery, err error) {
	b, err := bind(h.State, group, topic)
	if err == nil {
		err = checkName(liteTopic)
	}
	if err != nil {
		return d, err
	}
	receipt, err := protocol.ParseReceipt(receiptText)
	if err != nil {
		return d, rpc.Refuse(rpc.ErrNoMessage, "%s", err)
	}
	d = delivery{light.Delivery{Offset: offset.Queue(at), Fence: receipt.PopTime}, b.queue(liteTopic), b.group.Name}
	switch q, _ := h.State.Light().Queue(d.queue); {
	case receipt.QueueOffset != at || d.Fence <= 0 || d.Fence >= int64(light.End)-popTimeStepMax:
		return d, rpc.Refuse(rpc.ErrNoMessage, "the receipt is not that of a delivery of offset %d", at)
	case at < 0 || d.Offset >= q.Next:
		return d, rpc.Refuse(rpc.ErrNoMessage, "offset %d is illegal, lite topic %s ends at %d", at, liteTopic, q.Next)
	}
	return d, nil
}

// lookup returns the present lease of the message, or nil, and whether the message is acknowledged.
func (d *delivery) lookup(s *state.State) (lease *light.Lease, done bool) {
	_, c, _ := s.Light().Consumer(d.queue, d.group)
	lease = c.Lease(d.Offset)
	return lease, lease == nil && d.Offset < c.Next
}

func (h *handler) ack(r *rpc.Request) error {
	var header protocol.AckMessageHeader
	if err := header.Decode(r.Ext); err != nil {
		return err
	}
	d, err := h.resolve(header.ConsumerGroup, header.Topic, header.LiteTopic, header.Receipt, header.Offset)
	if err != nil {
		return err
	}
	respond := rpc.OutcomeFunc(func(o raftlog.Outcome) {
		defer r.Recover()
		if o.Err != nil {
			h.Gate.RetryOrFail(r, o.Err)
			return
		}
		if o.Results[0].Code != state.OK {
			if _, done := d.lookup(h.State); !done {
				r.Fail(errLeaseLost)
				return
			}
		}
		r.Succeed(nil, nil)
	})
	if header.DeadLetter {
		if lease, _ := d.lookup(h.State); lease != nil {
			if create := createDeadLetterTopic(h.State, d.group); create != nil {
				return h.ChargedTo(r).ProposeReserved(create, 1, &rpc.Responder{Request: r, Gate: h.Gate, ServeAgain: true})
			}
			lease.Fence = d.Fence
			return moveToDeadLetters(h.Deps, h.ChargedTo(r), r.Messages(h.State), d.queue, d.group, *lease, respond)
		}
	}
	return h.ChargedTo(r).ProposeReserved(light.AppendSettle(nil, d.queue, d.group, []light.Delivery{d.Delivery}, false), 1, respond)
}

// changeInvisibleTime gives the lease a new fence, which invalidates the old receipt, unless the request only renews it.
func (h *handler) changeInvisibleTime(r *rpc.Request) error {
	var header protocol.ChangeInvisibleTimeHeader
	if err := header.Decode(r.Ext); err != nil {
		return err
	}
	if header.InvisibleTime < 0 || header.InvisibleTime > invisibleMillisMax {
		return rpc.Refuse(rpc.ErrBadParameter, "invisibleTime is %d ms, 0 to %d are possible", header.InvisibleTime, invisibleMillisMax)
	}
	d, err := h.resolve(header.ConsumerGroup, header.Topic, header.LiteTopic, header.Receipt, header.Offset)
	if err != nil {
		return err
	}
	change := light.Renewal{Queue: d.queue, Group: d.group, Lease: leaseDuration(header.InvisibleTime), Suspend: header.Suspend, Messages: []light.Delivery{d.Delivery}}
	var commands []byte
	count := 1
	switch {
	case header.Renew:
	case header.NextPopTime == 0:
		change.Fence = max(h.Now().UnixMilli(), d.Fence+1)
	case header.NextPopTime <= d.Fence || header.NextPopTime-d.Fence > popTimeStepMax:
		return rpc.Refuse(rpc.ErrBadParameter, "nextPopTime is %d, it must be 1 to %d ms after the receipt's %d", header.NextPopTime, popTimeStepMax, d.Fence)
	default: // if an earlier attempt was applied, the lease already has the new fence, and repeated takes effect instead of change
		change.Fence = header.NextPopTime
		repeated := light.Renewal{Queue: d.queue, Group: d.group, Lease: change.Lease, Messages: []light.Delivery{{Offset: d.Offset, Fence: change.Fence}}}
		commands, count = light.AppendRenewal(nil, &repeated), 2
	}
	next := protocol.ChangeInvisibleTimeResponseHeader{PopTime: max(change.Fence, d.Fence), InvisibleTime: header.InvisibleTime, ReviveQueue: protocol.OrderedReviveQueue}
	return h.ChargedTo(r).ProposeReserved(light.AppendRenewal(commands, &change), count, rpc.OutcomeFunc(func(o raftlog.Outcome) {
		defer r.Recover()
		switch {
		case o.Err != nil:
			h.Gate.RetryOrFail(r, o.Err)
		case o.Results[0].Code != state.OK && o.Results[count-1].Code != state.OK:
			r.Fail(errLeaseLost)
		default:
			r.Succeed(next.AppendFields(nil), nil)
		}
	}))
}
