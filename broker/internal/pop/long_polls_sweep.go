package pop

import (
	"context"
	"maps"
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
	// A request that still refers to a dropped wait queue finds out in enqueue.
	maps.DeleteFunc(lp.waitQueues, func(name groupTopic, wq *waitQueue) bool { return gone(name.group, name.topic) && wq.isIdle() })
	// A wait queue caches its pointers to the state of its queues, even if the consumer group is created again.
	isCached := map[groupTopic]bool{}
	clear(lp.byTopic)
	for name, wq := range lp.waitQueues {
		for _, topic := range name.topics() {
			lp.byTopic[topic], isCached[groupTopic{name.group, topic}] = append(lp.byTopic[topic], wq), true
		}
	}
	lp.queueTable.mu.Lock()
	defer lp.queueTable.mu.Unlock()
	for name, q := range lp.queueTable.queues {
		if gone(name.Group, name.Topic) && !isCached[groupTopic{name.Group, name.Topic}] && q.isIdle() {
			delete(lp.queueTable.queues, name)
		}
	}
	return SweepInterval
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
