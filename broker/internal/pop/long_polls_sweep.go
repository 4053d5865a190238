package pop

import (
	"context"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/state"
)

// SweepInterval is how often the wait queues and per-queue state of deleted consumer groups and topics are dropped. All
// others are kept for the whole term, so there is no capacity limit that a pop could hit.
const SweepInterval = time.Minute

// sweep drops the idle wait queues and per-queue state of deleted consumer groups, instances and topics, and returns
// the time until the next sweep.
func (lp *longPolls) sweep(context.Context) time.Duration {
	gone := func(group, topic string) bool {
		if _, _, isInstance := state.SplitInstanceName(group); isInstance {
			return !lp.state.HasOffset(group, topic, 0)
		}
		return lp.state.Group(group) == nil || lp.state.Topic(topic) == nil
	}
	lp.mu.Lock()
	defer lp.mu.Unlock()
	for name, wq := range lp.waitQueues {
		if gone(name.group, name.topic) && wq.isIdle() {
			lp.removeLocked(wq)
		}
	}
	lp.queueTable.mu.Lock()
	defer lp.queueTable.mu.Unlock()
	for name, q := range lp.queueTable.queues {
		if gone(name.Group, name.Topic) && !lp.hasWaitQueueLocked(name) && q.isIdle() {
			delete(lp.queueTable.queues, name)
		}
	}
	return SweepInterval
}

// hasWaitQueueLocked reports whether a wait queue reads the given queue. If so, the queue's state must be kept: a wait
// queue caches its pointers to it, even if the consumer group is created again. lp.mu must be held.
func (lp *longPolls) hasWaitQueueLocked(groupQueue state.GroupQueue) bool {
	return slices.ContainsFunc(lp.byTopic[groupQueue.Topic], func(wq *waitQueue) bool { return wq.group == groupQueue.Group })
}

// removeLocked drops a wait queue. A request that still refers to it finds out in enqueue. lp.mu must be held.
func (lp *longPolls) removeLocked(wq *waitQueue) {
	delete(lp.waitQueues, wq.groupTopic)
	for _, topic := range wq.topics() {
		left := slices.DeleteFunc(lp.byTopic[topic], func(other *waitQueue) bool { return other == wq })
		if lp.byTopic[topic] = left; len(left) == 0 {
			delete(lp.byTopic, topic)
		}
	}
}

// isIdle reports whether wq has no parked requests and is not being served. If so, it also stops the lease timer.
func (wq *waitQueue) isIdle() bool {
	wq.mu.Lock()
	defer wq.mu.Unlock()
	if len(wq.waiting) > 0 || wq.woken || wq.serving {
		return false
	}
	if wq.leaseTimer != nil {
		wq.leaseTimer.Stop()
	}
	return true
}

// isIdle reports whether q is unlocked and has no reservations.
func (q *queue) isIdle() bool {
	if !q.mu.TryLock() {
		return false
	}
	defer q.mu.Unlock()
	return len(q.reservedRanges) == 0 && len(q.reservedOffsets) == 0
}
