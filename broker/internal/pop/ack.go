package pop

import (
	"math/bits"
	"slices"

	"github.com/raftmq/raftmq/broker/internal/broadcast"
	"github.com/raftmq/raftmq/broker/internal/lease"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// batchAckMax is the maximum number of messages in one BATCH_ACK_MESSAGE. A larger request is refused as a whole; its
// messages are redelivered unless smaller requests acknowledge them.
const batchAckMax = state.PassedMax

// ackHandler serves batch acknowledgements, and resolves the other requests on leases for package lease.
type ackHandler struct {
	rpc.Replicated
	queueTable *queueTable
	polls      *longPolls
}

// ackTarget is the set of deliveries from one queue that an acknowledgement or a change of the invisibility timeout
// refers to.
type ackTarget struct {
	queue       *queue
	deliveries  []state.Delivery
	laneEntries []candidate // the entries to remove from the queue's lane index once the messages are acknowledged
}

// resolveTarget validates the queue and the offsets that a request names. mark comes from the receipt: any value other
// than protocol.MarkTopic selects the consumer group's retry topic instead of topic.
func (a *ackHandler) resolveTarget(r *rpc.Request, group, topic, mark string, queueID int32, deliveries []state.Delivery) (target ackTarget, err error) {
	g := a.State.Group(group)
	if g == nil {
		return target, rpc.Refuse(rpc.ErrNoGroup, "%s", protocol.RemarkNoSubscriptionGroup(group))
	}
	reader, err := broadcast.Reader(r, g) // unlike group, it does not point into the request
	if err != nil {
		return target, err
	}

	if mark != protocol.MarkTopic {
		topic = message.RetryTopic(g.Name)
	}
	t := a.State.Topic(topic)
	if t == nil {
		return target, rpc.Refuse(rpc.ErrNoTopic, "the topic %s not exist, apply first please!", topic)
	}
	if queueID < 0 || queueID >= t.ReadQueues {
		return target, rpc.Refuse(rpc.ErrIllegalMessage, "queueId[%d] is illegal, topic:[%s] topicConfig.readQueueNums:[%d]", queueID, topic, t.ReadQueues)
	}

	target = ackTarget{queue: a.queueTable.getOrCreate(reader, t, queueID, mark), deliveries: deliveries}
	bounds := a.State.Range(target.queue.key)
	if slices.ContainsFunc(deliveries, func(d state.Delivery) bool { return d.Message < 0 || d.Message >= bounds.Max }) {
		return target, rpc.Refuse(rpc.ErrNoMessage, "offset is illegal, key:%s@%d, store:[%d~%d]", topic, queueID, bounds.Min, bounds.Max)
	}

	target.queue.mu.Lock()
	defer target.queue.mu.Unlock()
	if target.queue.lanes != nil {
		for _, d := range deliveries {
			if status, lease := a.State.Standing(target.queue.GroupQueue, d.Message); status == state.Taken {
				target.laneEntries = append(target.laneEntries, candidate{offset: d.Message, lane: lease.Lane})
			}
		}
	}
	return target, nil
}

// resolve is the lease.Resolver for topics.
func (a *ackHandler) resolve(r *rpc.Request, req lease.Request) (lease.Target, error) {
	receipt, err := req.Receipt()
	if err != nil {
		return lease.Target{}, err
	}
	target, err := a.resolveTarget(r, req.Group, req.Topic, receipt.Mark, req.QueueID, []state.Delivery{{Message: offset.Queue(req.Offset)}})
	if err != nil {
		return lease.Target{}, err
	}
	q, entries := target.queue, target.laneEntries
	return lease.Target{
		Queue:   lease.InTopic(q.GroupQueue, q.key.Topic),
		Receipt: receipt,
		Applied: func(settled bool) {
			if settled {
				a.polls.onSettled(q.GroupQueue, entries)
			} else {
				a.polls.wakeQueue(q.GroupQueue)
			}
		},
	}, nil
}

// Settled implements lease.Scanner.
func (h *handler) Settled(q state.GroupQueue, l state.Lease) {
	h.polls.onSettled(q, []candidate{{offset: l.Message, lane: l.Lane}})
}

// onSettled removes settled messages from the queue's lane index and wakes its long polls, because the next messages of
// those lanes can now be popped.
func (lp *longPolls) onSettled(groupQueue state.GroupQueue, acked []candidate) {
	if len(acked) == 0 {
		return
	}
	lp.queueTable.mu.Lock()
	q := lp.queueTable.queues[groupQueue]
	lp.queueTable.mu.Unlock()
	if q == nil {
		return // the queue has not been scanned in this term
	}
	q.mu.Lock()
	if q.lanes != nil {
		for _, cand := range acked {
			lane := q.lanes.laneOf(&state.Lease{Message: cand.offset, Lane: cand.lane})
			q.lanes.remove(cand.offset, lane)
			q.lanes.markReady(lane)
		}
	}
	q.mu.Unlock()
	lp.wakeQueue(groupQueue)
}

// finishAck processes the result of an applied acknowledgement and returns the offsets of the messages that have been
// popped again in the meantime. A message that was already acknowledged does not count as lost.
func (a *ackHandler) finishAck(target ackTarget, result raftlog.Result) (lost []int64) {
	if result.Code != state.OK {
		for _, d := range target.deliveries {
			if status, _ := a.State.Standing(target.queue.GroupQueue, d.Message); status != state.Done {
				lost = append(lost, int64(d.Message))
			}
		}
		target.laneEntries = slices.DeleteFunc(target.laneEntries, func(cand candidate) bool { return slices.Contains(lost, int64(cand.offset)) })
	}
	a.polls.onSettled(target.queue.GroupQueue, target.laneEntries)
	return lost
}

// batchAck serves BATCH_ACK_MESSAGE. All acknowledgements go into one log entry.
func (a *ackHandler) batchAck(r *rpc.Request) error {
	var body protocol.BatchAckRequest
	if err := body.Decode(r.Body); err != nil {
		return rpc.Refuse(rpc.ErrSystem, "request does not decode: %s", err)
	}

	var targets []ackTarget
	total := 0
	for i := range body.Acks {
		ack := &body.Acks[i]
		if !slices.Contains([]string{protocol.MarkTopic, protocol.MarkRetry, protocol.MarkRetryV2}, ack.Mark) {
			return rpc.Refuse(rpc.ErrBadParameter, "retry is %q, it has to be 0, 1 or 2", rpc.Truncate(ack.Mark))
		}
		deliveries := deliveriesOf(ack)
		if total += len(deliveries); total > batchAckMax {
			return rpc.Refuse(rpc.ErrBadParameter, "more than %d messages in one request", batchAckMax)
		}
		target, err := a.resolveTarget(r, ack.ConsumerGroup, ack.Topic, ack.Mark, ack.QueueID, deliveries)
		if err != nil {
			return err
		}
		targets = append(targets, target)
	}
	if total == 0 {
		return rpc.Refuse(rpc.ErrNoMessage, "the request has no messages")
	}

	var commands []byte
	for _, target := range targets {
		commands = state.AppendSettleMessages(commands, target.queue.GroupQueue, target.deliveries, false)
	}
	return a.ChargedTo(r).ProposeReserved(commands, len(targets), rpc.OutcomeFunc(func(o raftlog.Outcome) {
		defer r.Recover()
		if o.Err != nil {
			a.Gate.RetryOrFail(r, o.Err)
			return
		}
		var lost protocol.PopMessageResponseHeader
		for i, target := range targets {
			lost.AddQueue(target.queue.receiptMark, target.queue.Queue, a.finishAck(target, o.Results[i]))
		}
		r.Succeed((&protocol.BatchAckResponseHeader{Lost: lost.MessageOffsets}).AppendFields(nil), nil)
	}))
}

// deliveriesOf expands the bit set of one entry of a batch acknowledgement.
func deliveriesOf(ack *protocol.BatchAck) (all []state.Delivery) {
	for i, b := range ack.Bits {
		for ; b != 0; b &= b - 1 {
			at := ack.StartOffset + int64(8*i+bits.TrailingZeros8(b))
			all = append(all, state.Delivery{Message: offset.Queue(at), Fence: ack.PopTime})
		}
	}
	return all
}
