package pop

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/internal/lease"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/stats"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// proposeLeases proposes leases for the messages of b. The response is sent when the proposal has been applied. The
// fence, which the client sees as popTime, is the current time, raised if necessary above the fence of every earlier
// delivery of these messages.
func (h *handler) proposeLeases(b *batch) error {
	var commands []byte
	fence := h.Now().UnixMilli()
	for _, part := range b.parts {
		for _, cand := range part.candidates {
			fence = max(fence, cand.fence+1)
		}
	}
	fence = b.freeLimit.Fence(fence)

	for _, part := range b.parts {
		h.Leases.NoteConsumer(b.rpc, b.group, part.queue.key.Topic)
		part.Fence = fence
		part.Lease = lease.Duration(b.header.InvisibleTime)
		commands = state.AppendTakeMessages(commands, &part.Take)
	}
	return h.proposeParts(h.ChargedTo(b.rpc), b, commands, &leaseCompletion{h, b, fence})
}

// proposeParts proposes the commands for the parts of b, followed by the counts of what they skip. If it returns an
// error, it has released the parts.
func (h *handler) proposeParts(payer rpc.Payer, b *batch, commands []byte, done raftlog.Completion) error {
	commands, counts := h.departed.appendCounts(commands, b)
	err := payer.ProposeReserved(commands, len(b.parts)+counts, done)
	if err != nil {
		h.releaseParts(b.parts)
	}
	return err
}

// leaseCompletion responds to a pop when the proposal of its leases has ended.
type leaseCompletion struct {
	handler *handler
	batch   *batch
	fence   int64
}

func (pc *leaseCompletion) Done(o raftlog.Outcome) {
	h, b := pc.handler, pc.batch
	defer b.rpc.Recover()
	if o.Err != nil {
		h.releaseParts(b.parts)
		h.Gate.Park(b.rpc, o.Err) // if the leases were granted after all, the messages are redelivered when they expire
		return
	}

	var taken []*batchPart
	for i, part := range b.parts {
		if o.Results[i].Code != state.OK { // the consumer offset was reset in the meantime
			h.releaseParts(b.parts[i : i+1])
			continue
		}
		h.partApplied(part)
		if len(part.Messages) > 0 {
			taken = append(taken, part)
		}
	}
	if len(taken) == 0 {
		h.Gate.Park(b.rpc, errOffsetsReset)
		return
	}

	if b.rpc.Conn.Closed() {
		h.cancelLeases(b.rpc, taken)
		b.rpc.Discard()
		return
	}
	if h.latest.IsAbandoned(b.group.Name, b.topic.Name, b.rpc.Ext) {
		h.cancelLeases(b.rpc, taken)
		b.respondEmpty(protocol.PollingTimeout, protocol.PullNoMessageInQueue)
		return
	}
	if err := h.Auth.Reauthorize(b.rpc); err != nil { // check again: the messages may be newer than the last authorization
		h.cancelLeases(b.rpc, taken)
		b.rpc.Fail(err)
		return
	}

	h.respond(b, taken, pc.fence)
	h.polls.armLeaseTimer(b.waitQueue)
}

var errOffsetsReset = rpc.Refuse(rpc.ErrSystem, "the offsets of the consumer group change, try again")

// respond sends the messages of the parts whose leases were granted.
func (h *handler) respond(b *batch, taken []*batchPart, fence int64) {
	header := lease.ResponseHeader(b.header.InvisibleTime, b.ordered)
	header.PopTime, header.Rest = fence, b.backlog

	var body []byte
	var suspects []int
	count, isPrefix := 0, true // whether body is the beginning of b.body, and so needs no copy
	for i, part := range taken {
		stored := b.body[part.from:part.to]
		part.addReconsumeTimes(stored)
		if part.queue.isRetry() {
			stored = h.restoreTopic(b, part, stored, &header)
		}
		switch isPrefix = isPrefix && part.from == len(body) && !part.queue.isRetry(); {
		case isPrefix:
			body = b.body[:part.to:part.to]
		case len(taken) == 1:
			body = stored
		default:
			body = append(slices.Grow(body, max(len(b.body)-len(body), 0)), stored...)
		}

		for j, one := range part.Messages {
			if len(part.candidates) > 0 && h.Leases.IsSuspect(lease.InTopic(part.GroupQueue, part.queue.key.Topic), one.Message) {
				suspects = append(suspects, count+j)
			}
		}
		count += len(part.Messages)
		if i > 0 && taken[i-1].queue == part.queue { // clients want one entry for each queue
			part.Messages = append(slices.Clip(taken[i-1].Messages), part.Messages...)
		}
		if i+1 == len(taken) || taken[i+1].queue != part.queue {
			header.AddQueue(part.queue.receiptMark, part.Queue, offsetsOf(part.Messages))
		}
		if b.ordered {
			part.addOrderCounts(&header)
		}
	}

	h.answers.note(b.request, taken)
	h.Metrics.RecordDelivery(stats.GroupTopic{Group: b.group.Name, Topic: b.topic.ID}, count, len(body), time.Since(b.rpc.Received))
	b.rpc.Respond(protocol.Success, protocol.PullFound, lease.AppendSuspects(header.AppendFields(nil), suspects), body)
}

func offsetsOf(messages []state.TakenMessage) []int64 {
	offsets := make([]int64, len(messages))
	for i, one := range messages {
		offsets[i] = int64(one.Message)
	}
	return offsets
}

// eachStored calls do for each message in a concatenation of stored messages.
func eachStored(stored []byte, do func(i int, one []byte)) {
	for i := 0; len(stored) > 0; i++ {
		size := binary.BigEndian.Uint32(stored)
		do(i, stored[:size])
		stored = stored[size:]
	}
}

// addReconsumeTimes adds the number of prior deliveries to the reconsume count of each stored message, in place.
func (part *batchPart) addReconsumeTimes(stored []byte) {
	eachStored(stored, func(i int, one []byte) {
		if part.priorDeliveries[i] > 0 {
			message.AddReconsumeTimes(one, part.priorDeliveries[i])
		}
	})
}

// addOrderCounts adds the number of prior deliveries of each redelivered message to the header of an ordered pop's
// response.
func (part *batchPart) addOrderCounts(header *protocol.PopMessageResponseHeader) {
	skipped := len(part.Messages) - len(part.priorDeliveries)
	for i, times := range part.priorDeliveries {
		if times > 0 {
			header.AddOrderCount(part.queue.receiptMark, part.Queue, int64(part.Messages[skipped+i].Message), times)
		}
	}
}

// restoreTopic rewrites messages from the retry topic so that they carry the topic that the client asked for. Clients
// cannot build the receipts of such messages themselves, so each gets its receipt as a property.
func (h *handler) restoreTopic(b *batch, part *batchPart, stored []byte, header *protocol.PopMessageResponseHeader) (all []byte) {
	receipt := protocol.Receipt{
		StartOffset:   int64(part.Messages[0].Message),
		PopTime:       header.PopTime,
		InvisibleTime: header.InvisibleTime,
		ReviveQueue:   header.ReviveQueue,
		Mark:          part.queue.receiptMark,
		BrokerName:    h.Config.Name,
		QueueID:       part.Queue,
	}
	eachStored(stored, func(_ int, one []byte) {
		m, _, err := message.DecodeStored(one)
		if err != nil {
			all = append(all, one...) // send it unchanged and let the client report the error
			return
		}
		m.Topic, receipt.QueueOffset = b.topic.Name, int64(m.QueueOffset)
		lease.SetProperty(&m, message.PropertyPopCheckpoint, receipt.String())
		all = message.AppendStored(all, &m)
	})
	return all
}

// cancelLeases ends leases whose messages cannot be sent to the client. The delivery is not counted.
func (h *handler) cancelLeases(r *rpc.Request, taken []*batchPart) {
	payer := h.ChargedTo(r).Unavoidable()
	var commands []byte
	for _, part := range taken {
		change := state.LeaseChange{GroupQueue: part.GroupQueue, Uncounted: true}
		for _, msg := range part.Messages {
			change.Messages = append(change.Messages, state.Delivery{Message: msg.Message, Fence: part.Fence})
		}
		commands = state.AppendChangeLeases(commands, &change)
	}
	_ = payer.ProposeReserved(commands, len(taken), rpc.OutcomeFunc(func(raftlog.Outcome) { // if this fails, the leases simply expire
		for _, part := range taken {
			h.polls.wakeQueue(part.GroupQueue)
		}
	}))
}

// proposeSkips proposes a batch that only skips messages. Unless it returns an error, it calls then when the proposal
// has ended, whatever the outcome.
func (h *handler) proposeSkips(payer rpc.Payer, b *batch, then func()) error {
	var commands []byte
	for _, part := range b.parts {
		part.Fence = h.Now().UnixMilli()
		for _, cand := range part.candidates {
			part.Fence = max(part.Fence, cand.fence+1)
		}
		commands = state.AppendTakeMessages(commands, &part.Take)
	}
	return h.proposeParts(payer, b, commands, rpc.OutcomeFunc(func(o raftlog.Outcome) {
		defer then()
		if o.Err != nil {
			h.releaseParts(b.parts)
			return
		}
		for _, part := range b.parts {
			h.partApplied(part)
		}
	}))
}

// respondHasMessage responds to a notification that a message is available.
func (b *batch) respondHasMessage() {
	b.rpc.Succeed((&protocol.NotificationResponseHeader{HasMessage: true}).AppendFields(b.nextPriority()), nil)
}
