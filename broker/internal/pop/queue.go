package pop

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/raftmq/raftmq/broker/internal/lease"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// queueTable holds the state of the queues from which consumer groups have popped in this term.
type queueTable struct {
	mu     sync.Mutex
	queues map[state.GroupQueue]*queue
}

// queue is the leader's in-memory state for one consumer group and message queue. It holds what the replicated state
// lacks: reservations of messages whose leases are not applied yet, and indexes derived from the log.
type queue struct {
	state.GroupQueue
	key         consumequeue.Key
	receiptMark string // marks the topic as the original or the retry topic in receipts

	lookAheadLock wait.Lock // serializes scanner.lookAhead; acquired before mu

	fetch     atomic.Pointer[archiveFetch] // nil unless archived messages are being fetched for the queue
	lanesRead atomic.Int64                 // counts the messages that were added to the lane index, which is progress for a fetch

	mu              sync.Mutex
	reservedRanges  []offset.Range          // reserved ranges of never-delivered messages, sorted
	reservedOffsets map[offset.Queue]bool   // individually reserved messages, see candidate
	lanes           *laneIndex              // nil until an ordered pop or a pop from a retry topic needs it
	origins         map[offset.Queue]string // original topics of retry messages that were reserved for another topic with the same hash
	routes          map[string]*routeIndex  // by requested topic, of which a retry queue serves several
}

func (q *queue) isRetry() bool { return q.receiptMark != protocol.MarkTopic }

// unlocked runs a slow operation with q.mu released. q.mu is held before and after the call.
func (q *queue) unlocked(do func()) {
	q.mu.Unlock()
	defer q.mu.Lock()
	do()
}

// queuesToScan returns the queues that req reads, including those of the consumer group's retry topic. The starting
// queue rotates from one call to the next.
func (h *handler) queuesToScan(req *request) []*queue {
	wq := req.waitQueue
	wq.mu.Lock()
	defer wq.mu.Unlock()

	req.hasPriorities = topics.HasPriorities(h.State, req.topic)
	retry := h.State.Topic(message.RetryTopic(req.group.Name))
	count, ids := int(req.topic.ReadQueues), [2]uint32{req.topic.ID}
	// a subscribed retry topic is pulled instead
	if retry != nil && !req.broadcasts() && retry.ID != req.topic.ID && h.Consumers.Subscription(req.group.Name, retry.Name).Subscription == nil {
		count, ids[1] = count+int(retry.ReadQueues), retry.ID
	}
	if count == 0 {
		return nil
	}

	if wq.topicIDs != ids || len(wq.queues) != count {
		wq.topicIDs, wq.queues = ids, make([]*queue, 0, count)
		for queueID := range req.topic.ReadQueues {
			wq.queues = append(wq.queues, h.queueTable.getOrCreate(wq.group, req.topic, queueID, protocol.MarkTopic))
		}
		for queueID := range int32(count) - req.topic.ReadQueues {
			wq.queues = append(wq.queues, h.queueTable.getOrCreate(wq.group, retry, queueID, protocol.MarkRetry))
		}
	}

	from := int(wq.nextQueue.Add(1)) % count
	all := append(append(make([]*queue, 0, count), wq.queues[from:]...), wq.queues[:from]...)
	if req.header.QueueID != protocol.AnyQueue {
		all = slices.DeleteFunc(all, func(q *queue) bool { return !q.isRetry() && q.Queue != req.header.QueueID })
	}
	return all
}

// undoRotation takes back the step of a queuesToScan whose queues are not scanned. If every pop took two steps, half of
// an even number of queues would never come first.
func (wq *waitQueue) undoRotation() { wq.nextQueue.Add(^uint32(0)) }

func (qt *queueTable) getOrCreate(group string, t *state.Topic, queueID int32, mark string) *queue {
	name := state.GroupQueue{Group: group, Topic: t.Name, Queue: queueID}
	qt.mu.Lock()
	defer qt.mu.Unlock()
	q := qt.queues[name]
	if q == nil || q.key.Topic != t.ID {
		q = &queue{
			lookAheadLock:   wait.NewLock(),
			GroupQueue:      name,
			key:             consumequeue.Key{Topic: t.ID, Queue: queueID},
			receiptMark:     mark,
			reservedOffsets: map[offset.Queue]bool{},
			origins:         map[offset.Queue]string{},
		}
		qt.queues[name] = q
	}
	return q
}

// reserve reserves the first range of at most limit messages in [from, end) that are neither delivered nor reserved. It
// returns the zero range if there is none. q.mu must be held.
func (q *queue) reserve(s *state.State, from, end offset.Queue, limit int) offset.Range {
	for at := from; at < end; {
		fresh := s.FreshMessages(q.GroupQueue, at)
		if at = fresh.Min; at >= end {
			break
		}
		i, _ := slices.BinarySearchFunc(q.reservedRanges, at, func(r offset.Range, at offset.Queue) int { return int(r.Max - at - 1) })
		if i < len(q.reservedRanges) && q.reservedRanges[i].Min <= at {
			at = q.reservedRanges[i].Max
			continue
		}
		free := offset.Range{Min: at, Max: min(fresh.Max, end, at+offset.Queue(limit))}
		if i < len(q.reservedRanges) {
			free.Max = min(free.Max, q.reservedRanges[i].Min)
		}
		q.reservedRanges = slices.Insert(q.reservedRanges, i, free)
		return free
	}
	return offset.Range{}
}

// Exclude implements lease.Scanner. A pop reserves a message before it loads removingBefore, and its lease is applied
// before the reservation ends. So the pop sees this store, or this check sees its reservation, or the caller its lease.
func (h *handler) Exclude(end offset.Physical) bool {
	h.scanner.removingBefore.Store(int64(end))
	if end == 0 {
		return true
	}
	h.queueTable.mu.Lock()
	queues := slices.Collect(maps.Values(h.queueTable.queues))
	h.queueTable.mu.Unlock()
	return !slices.ContainsFunc(queues, func(q *queue) bool {
		at, ok := q.firstReserved()
		if !ok {
			return false
		}
		position, err := lease.PositionOf(h.State, q.key, at)
		return err != nil || position < end
	})
}

func isExhausted(g *state.Group, l *state.Lease) bool { return lease.IsExhausted(g, l.Deliveries) }

// firstReserved returns the lowest reserved offset, if there is one.
func (q *queue) firstReserved() (first offset.Queue, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.reservedRanges) > 0 {
		first, ok = q.reservedRanges[0].Min, true
	}
	for at := range q.reservedOffsets {
		if !ok || at < first {
			first, ok = at, true
		}
	}
	return first, ok
}

// truncateReservation releases the part of the reserved range r at and after offset to.
func (q *queue) truncateReservation(r offset.Range, to offset.Queue) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if i := slices.Index(q.reservedRanges, r); i >= 0 {
		q.reservedRanges[i].Max = to
		if to <= r.Min {
			q.reservedRanges = slices.Delete(q.reservedRanges, i, i+1)
		}
	}
}
