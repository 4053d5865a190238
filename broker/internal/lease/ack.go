package lease

import (
	"strings"

	"github.com/raftmq/raftmq/broker/internal/events"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// 200051 ACK_MESSAGE and 200053 CHANGE_MESSAGE_INVISIBLETIME.
//
// Source: AckMessageProcessor, ChangeInvisibleTimeProcessor.

// tokenStepMax bounds how far (ms) a client may advance the popTime of a receipt in one change.
const tokenStepMax = 10_000

var (
	errAckTooLate    = rpc.Refuse(rpc.ErrNoMessage, "the lease has ended, and somebody else has taken the message since")
	errChangeTooLate = rpc.Refuse(rpc.ErrNoMessage, "the message is done, or somebody else has taken it since")
)

// Request is what both requests say about a delivery.
type Request struct {
	Group, Topic, LiteTopic string
	QueueID                 int32
	Offset                  int64
	receipt                 string
}

// Target is the delivery that a request refers to.
type Target struct {
	Queue   Queue
	Receipt protocol.Receipt
	Applied func(settled bool) // unless nil, called before a successful response
}

// Resolver validates a request for one kind of queue.
type Resolver func(*rpc.Request, Request) (Target, error)

// Receipt parses the receipt, and checks that it names the same message as the other fields.
func (req Request) Receipt() (protocol.Receipt, error) {
	receipt, err := protocol.ParseReceipt(req.receipt)
	if err != nil {
		return receipt, rpc.Refuse(rpc.ErrNoMessage, "%s", err)
	}
	isOtherQueue := req.LiteTopic == "" && receipt.QueueID != req.QueueID
	if isOtherQueue || receipt.QueueOffset != req.Offset {
		return receipt, rpc.Refuse(rpc.ErrNoMessage, "the receipt is for offset %d of queue %d, the request for offset %d of queue %d",
			receipt.QueueOffset, receipt.QueueID, req.Offset, req.QueueID)
	}
	return receipt, nil
}

// InLightQueue returns the target of a request for a light queue or a lite topic.
func (req Request) InLightQueue(q light.Queue) (Target, error) {
	receipt, err := req.Receipt()
	switch {
	case err != nil:
	case receipt.PopTime <= 0 || receipt.PopTime >= int64(light.End)-tokenStepMax:
		err = rpc.Refuse(rpc.ErrNoMessage, "the receipt is not that of a delivery of offset %d", req.Offset)
	case req.Offset < 0 || req.Offset >= int64(q.Next):
		err = rpc.Refuse(rpc.ErrNoMessage, "offset %d is illegal, %s ends at %d", req.Offset, q.Name, q.Next)
	}
	return Target{Queue: InLightQueue(q, req.Group), Receipt: receipt}, err
}

func (t *Target) popped() Popped {
	return Popped{t.Queue, state.Lease{Message: offset.Queue(t.Receipt.QueueOffset), Fence: t.Receipt.PopTime}}
}

// Ack serves ACK_MESSAGE, which may ask to move the message to the dead-letter queue.
func (m *Manager) Ack(r *rpc.Request, resolve Resolver) error {
	var h protocol.AckMessageHeader
	if err := h.Decode(r.Ext); err != nil {
		return err
	}
	target, err := resolve(r, Request{h.ConsumerGroup, h.Topic, h.LiteTopic, h.QueueID, h.Offset, h.Receipt})
	if err != nil {
		return err
	}

	p, applied := target.popped(), target.Applied
	done := rpc.OutcomeFunc(func(o raftlog.Outcome) {
		defer r.Recover()
		switch {
		case o.Err != nil:
			m.Gate.RetryOrFail(r, o.Err)
		case o.Results[0].Code != state.OK && !m.isSettled(p):
			r.Fail(errAckTooLate)
		default:
			if applied != nil {
				applied(true)
			}
			r.Succeed(nil, nil)
		}
	})

	switch {
	case !h.DeadLetter || m.isSettled(p):
		return m.ChargedTo(r).ProposeReserved(p.settle(false), 1, done)
	case m.State.Group(h.ConsumerGroup) == nil:
		return rpc.Refuse(rpc.ErrBadParameter, "consumer group %s has no dead-letter queue, because it was never created", rpc.Truncate(h.ConsumerGroup))
	case m.State.Topic(message.DLQTopic(h.ConsumerGroup)) == nil:
		return m.Topics.CreateDeadLetterFor(r, h.ConsumerGroup)
	}

	letter := p
	letter.Deliveries, _ = p.queue.lookup(m.State, p.Message)
	return m.move(m.ChargedTo(r), r.Messages(m.State), letter, done)
}

func (m *Manager) isSettled(p Popped) bool {
	_, settled := p.queue.lookup(m.State, p.Message)
	return settled
}

// Change serves CHANGE_MESSAGE_INVISIBLETIME. Unless the request only renews the lease, the lease gets a new token,
// which invalidates the old receipt.
func (m *Manager) Change(r *rpc.Request, resolve Resolver) error {
	var h protocol.ChangeInvisibleTimeHeader
	if err := h.Decode(r.Ext); err != nil {
		return err
	}
	if err := CheckInvisibleTime(h.InvisibleTime, 0); err != nil {
		return err
	}
	target, err := resolve(r, Request{h.ConsumerGroup, h.Topic, h.LiteTopic, h.QueueID, h.Offset, h.Receipt})
	if err != nil {
		return err
	}

	var commands []byte
	p := target.popped()
	lasts := Duration(h.InvisibleTime)
	token := int64(0)
	count := 1
	switch {
	case h.Renew:
	case h.NextPopTime == 0:
		token = max(m.Now().UnixMilli(), p.Fence+1)
	case h.NextPopTime <= p.Fence || h.NextPopTime-p.Fence > tokenStepMax:
		return rpc.Refuse(rpc.ErrBadParameter, "nextPopTime is %d, it must be 1 to %d ms after the receipt's %d", h.NextPopTime, tokenStepMax, p.Fence)
	default: // if an earlier attempt was applied, the lease already has the new token, and only this command takes effect
		repeated := p
		token, repeated.Fence = h.NextPopTime, h.NextPopTime
		commands, count = repeated.appendChange(nil, 0, lasts, false), 2
	}
	_, holderDied := r.Ext.Get(protocol.FieldHolderDied)
	if holderDied {
		h.Suspend = m.deaths.including(p).count <= freeDeaths
	}

	next := protocol.ChangeInvisibleTimeResponseHeader{
		PopTime:       max(token, p.Fence),
		InvisibleTime: h.InvisibleTime,
		ReviveQueue:   target.Receipt.ReviveQueue,
	}
	return m.ChargedTo(r).ProposeReserved(p.appendChange(commands, token, lasts, h.Suspend), count, rpc.OutcomeFunc(func(o raftlog.Outcome) {
		defer r.Recover()
		switch {
		case o.Err != nil:
			m.Gate.RetryOrFail(r, o.Err)
		case o.Results[0].Code != state.OK && o.Results[count-1].Code != state.OK:
			r.Fail(errChangeTooLate)
		default:
			if holderDied {
				m.deaths.add(p)
			}
			if lasts == 0 {
				m.noteEnded(p)
			}
			m.reportStall(r, p)
			if target.Applied != nil {
				target.Applied(false)
			}
			r.Succeed(next.AppendFields(nil), nil)
		}
	}))
}

// reportStall records an event if r says that the holder of p finishes nothing.
func (m *Manager) reportStall(r *rpc.Request, p Popped) {
	held, isStalled := r.Ext.Get(protocol.FieldHolderStalled)
	if group := p.queue.ConsumerGroup(); isStalled && m.stalls.Allow(strings.Clone(group)) {
		client, _ := r.Ext.Get(protocol.FieldInstance)
		m.Events.Record(events.ConsumerStalled, "group", strings.Clone(group), "client", strings.Clone(client), "messages", strings.Clone(held))
	}
}
