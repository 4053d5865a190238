package pop

import (
	"math/bits"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// batchAckMax is the maximum number of messages in one BATCH_ACK_MESSAGE. A larger request is refused as a whole; its messages are redelivered unless
// smaller requests acknowledge them.
const batchAckMax = state.PassedMax

// ackHandler serves acknowledgements and changes of the invisibility timeout.
type ackHandler struct {
	rpc.Replicated
	topics      *topics.Creator
	now         func() time.Time
	queueTable  *queueTable
	polls       *longPolls
	deadLetters *deadLetterWriter
}

// ackTarget is the set of deliveries from one queue that an acknowledgement or a change of the invisibility timeout refers to.
type ackTarget struct {
	queue       *queue
	deliveries  []state.Delivery
	laneEntries []candidate // the entries to remove from the queue's lane index once the messages are acknowledged
}

// resolveTarget validates the queue and the offsets that a request names. mark comes from the receipt: any value other than protocol.MarkTopic selects the
// consumer group's retry topic instead of topic.
func (a *ackHandler) resolveTarget(group, topic, mark string, queueID int32, deliveries []state.Delivery) (target ackTarget, err error) {
	g := a.State.Group(group)
	if g == nil {
		return target, rpc.Refuse(rpc.ErrNoGroup, "%s", protocol.RemarkNoSubscriptionGroup(group))
	}
	if group = g.Name; mark != protocol.MarkTopic { // g.Name, unlike group, does not point into the request
		topic = message.RetryTopic(group)
	}
	t := a.State.Topic(topic)
	if t == nil {
		return target, rpc.Refuse(rpc.ErrNoTopic, "the topic %s not exist, apply first please!", topic)
	}
	if queueID < 0 || queueID >= t.ReadQueues {
		return target, rpc.Refuse(rpc.ErrIllegalMessage, "queueId[%d] is illegal, topic:[%s] topicConfig.readQueueNums:[%d]", queueID, topic, t.ReadQueues)
	}
	bounds := a.State.Range(a.queueTable.getOrCreate(group, t, queueID, mark).key)
	if slices.ContainsFunc(deliveries, func(d state.Delivery) bool { return d.Message < 0 || d.Message >= bounds.Max }) {
		return target, rpc.Refuse(rpc.ErrNoMessage, "offset is illegal, key:%s@%d, store:[%d~%d]", topic, queueID, bounds.Min, bounds.Max)
	}
	target = ackTarget{queue: a.queueTable.getOrCreate(group, t, queueID, mark), deliveries: deliveries}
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

// parseReceipt parses a receipt and checks that it names the same queue and offset as the request header.
func parseReceipt(text string, queueID int32, queueOffset int64) (protocol.Receipt, error) {
	receipt, err := protocol.ParseReceipt(text)
	if err != nil {
		return receipt, rpc.Refuse(rpc.ErrNoMessage, "%s", err)
	}
	if receipt.QueueID != queueID || receipt.QueueOffset != queueOffset {
		return receipt, rpc.Refuse(rpc.ErrNoMessage, "the receipt is for offset %d of queue %d, the request for offset %d of queue %d", receipt.QueueOffset, receipt.QueueID, queueOffset, queueID)
	}
	return receipt, nil
}

// ack serves ACK_MESSAGE.
func (a *ackHandler) ack(r *rpc.Request) error {
	var header protocol.AckMessageHeader
	if err := header.Decode(r.Ext); err != nil {
		return err
	}
	receipt, err := parseReceipt(header.Receipt, header.QueueID, header.Offset)
	if err != nil {
		return err
	}
	delivery := state.Delivery{Message: offset.Queue(header.Offset), Fence: receipt.PopTime}
	target, err := a.resolveTarget(header.ConsumerGroup, header.Topic, receipt.Mark, header.QueueID, []state.Delivery{delivery})
	if err != nil {
		return err
	}
	done := rpc.OutcomeFunc(func(o raftlog.Outcome) {
		defer r.Recover()
		switch {
		case o.Err != nil:
			a.Gate.RetryOrFail(r, o.Err)
		case a.finishAck(target, o.Results[0]) != nil:
			r.Fail(errLeaseLost)
		default:
			r.Succeed(nil, nil)
		}
	})
	if header.DeadLetter {
		return a.ackAsDeadLetter(r, header.ConsumerGroup, target, done)
	}
	return a.ChargedTo(r).ProposeReserved(state.AppendSettleMessages(nil, target.queue.GroupQueue, target.deliveries, false), 1, done)
}

// errLeaseLost is the response to an acknowledgement that arrives after the message has been popped again.
var errLeaseLost = rpc.Refuse(rpc.ErrNoMessage, "the lease has ended, and somebody else has taken the message since")

// ackAsDeadLetter moves a message to the dead-letter queue at its consumer's request. If the dead-letter topic is missing, it is created first and the
// request is served again.
func (a *ackHandler) ackAsDeadLetter(r *rpc.Request, group string, target ackTarget, done raftlog.Completion) error {
	g := a.State.Group(group)
	if g == nil {
		return rpc.Refuse(rpc.ErrNoGroup, "%s", protocol.RemarkNoSubscriptionGroup(group))
	}
	status, lease := a.State.Standing(target.queue.GroupQueue, target.deliveries[0].Message)
	if status == state.Done {
		r.Succeed(nil, nil)
		return nil
	}
	dlq := a.State.Topic(message.DLQTopic(group))
	if dlq == nil {
		return a.topics.CreateFor(r, []state.Topic{topics.DeadLetter(group)}, nil)
	}
	lease.Message, lease.Fence = target.deliveries[0].Message, target.deliveries[0].Fence
	return a.deadLetters.move(a.ChargedTo(r), a.State.NonBlocking(), dlq, leasedMessage{target.queue.GroupQueue, target.queue.key, lease}, done)
}

// onSettled removes settled messages from the queue's lane index and wakes its long polls, because the next messages of those lanes can now be popped.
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

// finishAck processes the result of an applied acknowledgement and returns the offsets of the messages that have been popped again in the meantime. A
// message that was already acknowledged does not count as lost.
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
		target, err := a.resolveTarget(ack.ConsumerGroup, ack.Topic, ack.Mark, ack.QueueID, deliveries)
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

// popTimeStepMax bounds how far (ms) a client may advance the popTime of a receipt in one change.
const popTimeStepMax = 10_000

// changeInvisibleTime serves CHANGE_MESSAGE_INVISIBLETIME. Unless the request only renews the lease, the lease gets a new fence, which invalidates the
// old receipt.
func (a *ackHandler) changeInvisibleTime(r *rpc.Request) error {
	var header protocol.ChangeInvisibleTimeHeader
	if err := header.Decode(r.Ext); err != nil {
		return err
	}
	if header.InvisibleTime < 0 || header.InvisibleTime > InvisibleMillisMax {
		return rpc.Refuse(rpc.ErrBadParameter, "invisibleTime is %d ms, 0 to %d are possible", header.InvisibleTime, InvisibleMillisMax)
	}
	receipt, err := parseReceipt(header.Receipt, header.QueueID, header.Offset)
	if err != nil {
		return err
	}
	target, err := a.resolveTarget(header.ConsumerGroup, header.Topic, receipt.Mark, header.QueueID, []state.Delivery{{Message: offset.Queue(header.Offset), Fence: receipt.PopTime}})
	if err != nil {
		return err
	}
	change := state.LeaseChange{GroupQueue: target.queue.GroupQueue, Lease: leaseDuration(header.InvisibleTime), Uncounted: header.Suspend, Messages: target.deliveries}
	next := protocol.ChangeInvisibleTimeResponseHeader{PopTime: receipt.PopTime, InvisibleTime: header.InvisibleTime, ReviveQueue: receipt.ReviveQueue}
	var commands []byte
	count := 1
	switch {
	case header.Renew:
	case header.NextPopTime == 0:
		change.Fence = max(a.now().UnixMilli(), receipt.PopTime+1)
		next.PopTime = change.Fence
	case header.NextPopTime <= receipt.PopTime || header.NextPopTime-receipt.PopTime > popTimeStepMax:
		return rpc.Refuse(rpc.ErrBadParameter, "nextPopTime is %d, it must be 1 to %d ms after the receipt's %d", header.NextPopTime, popTimeStepMax, receipt.PopTime)
	default: // if an earlier attempt was applied, the lease already has the new fence, and repeated takes effect instead of change
		change.Fence, next.PopTime = header.NextPopTime, header.NextPopTime
		repeated := state.LeaseChange{GroupQueue: change.GroupQueue, Lease: change.Lease, Messages: []state.Delivery{{Message: offset.Queue(header.Offset), Fence: change.Fence}}}
		commands, count = state.AppendChangeLeases(nil, &repeated), 2
	}
	return a.ChargedTo(r).ProposeReserved(state.AppendChangeLeases(commands, &change), count, rpc.OutcomeFunc(func(o raftlog.Outcome) {
		defer r.Recover()
		switch {
		case o.Err != nil:
			a.Gate.RetryOrFail(r, o.Err)
		case o.Results[0].Code != state.OK && o.Results[count-1].Code != state.OK:
			r.Fail(rpc.Refuse(rpc.ErrNoMessage, "the message is done, or somebody else has taken it since"))
		default:
			a.polls.wakeQueue(target.queue.GroupQueue)
			r.Succeed(next.AppendFields(nil), nil)
		}
	}))
}
