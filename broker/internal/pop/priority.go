package pop

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/raftmq/raftmq/broker/internal/lease"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Source: PopMessageProcessor#processRequest. Differences: redeliveries keep their priority, and ordered pops follow
// priorities too.

// priorityOrder is what a request asks for with topicattr.PriorityFloorField.
type priorityOrder struct {
	given bool
	floor int32
}

// decodePriorityOrder reads topicattr.PriorityFloorField.
func decodePriorityOrder(ext protocol.Fields) (priorityOrder, error) {
	text, given := ext.Get(topicattr.PriorityFloorField)
	if !given {
		return priorityOrder{}, nil
	}
	floor, err := strconv.ParseInt(text, 10, 32)
	if err != nil || int32(floor) < topicattr.NoPriorityOrder {
		return priorityOrder{}, rpc.Refuse(rpc.ErrBadParameter, "%s is %q, it has to be a priority or %d",
			topicattr.PriorityFloorField, rpc.Truncate(text), topicattr.NoPriorityOrder)
	}
	return priorityOrder{given: true, floor: int32(floor)}, nil
}

// leavesMessages reports whether the request passes over available messages. It is never parked, because it would hold
// up the requests behind it.
func (o priorityOrder) leavesMessages() bool { return o.floor > topicattr.LowestPriority }

// followsPriorities decides whether the next scan for req is in priority order.
func (req *request) followsPriorities() bool {
	if !req.hasPriorities {
		return false
	}
	if req.priorityOrder.given {
		return req.priorityOrder.floor != topicattr.NoPriorityOrder
	}
	return topicattr.DrawPriority(topicattr.PriorityFactor(req.group.Attributes))
}

// orderByPriority sorts queues for b, the most urgent first, and removes those below its floor. A retry queue precedes
// the topic's queue of its level, because its messages are older.
func (h *handler) orderByPriority(b *batch, queues []*queue) []*queue {
	for _, q := range queues {
		if q.isRetry() {
			b.rankRetryQueue(h, q)
		}
	}
	queues = slices.DeleteFunc(queues, func(q *queue) bool { return b.levelOf(q) < b.priorityOrder.floor })
	slices.SortStableFunc(queues, func(x, y *queue) int {
		return cmp.Or(cmp.Compare(b.levelOf(y), b.levelOf(x)), cmp.Compare(y.receiptMark, x.receiptMark))
	})
	return queues
}

// levelOf returns the priority level at which b reads q.
func (b *batch) levelOf(q *queue) int32 {
	if q.isRetry() {
		return b.retryLevels[q]
	}
	return q.Queue
}

// rankRetryQueue gives a queue of the retry topic the level of the most urgent among its next lease.MessagesMax
// messages for b's topic. The queue mixes priorities and is read in order, so an urgent message lends its priority to
// those before it. If the messages cannot be read, the queue gets the highest level: its scan then meets the same
// error, and fetches or reports.
func (b *batch) rankRetryQueue(h *handler, q *queue) {
	end := h.State.Range(q.key).Max
	if floor, _, _ := h.State.ConsumerOffset(q.Group, q.Topic, q.Queue); end <= floor {
		return
	}

	h.scanner.indexAhead(b, q, end)
	probe := *b
	probe.remaining = lease.MessagesMax
	candidates, err := h.scanner.reserveFromRetryTopic(&probe, q, end)
	highest := topicattr.LowestPriority
	for i := 0; i < len(candidates) && err == nil; i++ {
		_, err = h.scanner.readLanes(q, candidates[i].offset, 1, func(properties string) uint32 {
			text, _ := message.Property(properties, message.PropertyPriority)
			p, _ := topicattr.ParsePriority(text) // a retry topic accepts any value
			highest = max(highest, p)
			return 0
		})
	}
	probe.release(q, candidates)

	levels := topicattr.PriorityLevels(b.topic.ReadQueues, b.topic.WriteQueues)
	if err != nil {
		highest = levels
	}
	if b.retryLevels == nil {
		b.retryLevels = map[*queue]int32{}
	}
	b.retryLevels[q] = topicattr.PriorityQueue(highest, levels)
	if len(candidates) > 0 && err == nil { // other scans may have missed them
		h.polls.wakeQueue(q.GroupQueue)
	}
}

// indexAhead extends the lane index of a retry queue before b's lane runs empty, which is when other scans extend it.
// An error is left to those.
func (sc *scanner) indexAhead(b *batch, q *queue, end offset.Queue) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(sc.lanesOf(q).byLane[b.retryLane]) < 2*lease.MessagesMax { // the lane may still hold the messages of the last pop
		_, _ = sc.lookAhead(q, end, originLane)
	}
}

// nextPriority returns the response field with the level of the first message in b, if its request has asked for that.
func (b *batch) nextPriority() protocol.Fields {
	first := slices.IndexFunc(b.parts, func(part *batchPart) bool { return len(part.Messages) > 0 })
	if !b.hasPriorities || !b.priorityOrder.given || first < 0 {
		return nil
	}
	return protocol.Fields{{Key: topicattr.NextPriorityField, Value: strconv.Itoa(int(b.levelOf(b.parts[first].queue)))}}
}
