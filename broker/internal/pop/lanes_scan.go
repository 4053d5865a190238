package pop

import (
	"cmp"
	"errors"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/message"
)

// lookAhead adds the next never-delivered messages to the lane index. It reports whether the index may have changed, so
// that the caller should check it again. q.mu must be held. It is released while the log is read, so q.lanes may be a
// different index afterwards.
func (sc *scanner) lookAhead(q *queue, end offset.Queue, laneOf func(properties string) uint32) (more bool, err error) {
	l, from := q.lanes, q.lanes.next
	q.unlocked(q.lookAheadLock.Lock)
	defer q.lookAheadLock.Unlock()
	if q.lanes != l || l.next != from {
		return true, nil // another request has scanned this range
	}
	fresh := sc.state.FreshMessages(q.GroupQueue, from)
	if l.next = min(fresh.Min, end); l.next == end {
		return false, nil
	}
	from = l.next
	var lanes []uint32
	q.unlocked(func() { lanes, err = sc.readLanes(q, from, int(min(fresh.Max-from, end-from, unitsPerRead)), laneOf) })
	if q.lanes != l || l.next != from {
		return true, nil // the consumer offset has changed
	}
	for i, lane := range lanes {
		l.add(from+offset.Queue(i), lane)
	}
	l.next += offset.Queue(len(lanes))
	q.lanesRead.Add(int64(len(lanes)))
	sc.state.ReadAhead(q.key, l.next, nil)
	return len(lanes) > 0, err
}

// orderedLanesOf is like lanesOf, but also assigns every leased message to the lane of its message group, so that
// messages that were in flight when the consumer group became ordered block their successors. q.mu must be held; it is
// released while the log is read.
func (sc *scanner) orderedLanesOf(q *queue) (*laneIndex, error) {
	for {
		l := sc.lanesOf(q)
		if len(l.unassigned) == 0 {
			return l, nil
		}
		at := l.unassigned[0]
		var lanes []uint32
		var err error
		q.unlocked(func() { lanes, err = sc.readLanes(q, at, 1, groupLane) })
		if err != nil {
			return nil, err
		}
		if len(l.unassigned) == 0 || l.unassigned[0] != at {
			continue // another request was faster
		}
		l.unassigned = l.unassigned[1:]
		q.lanesRead.Add(1)
		if len(lanes) == 0 {
			continue // retention removed it
		}
		l.add(at, lanes[0])
		if lanes[0] != 0 {
			l.assigned[at] = lanes[0]
		}
	}
}

// readLanes reads up to count messages, starting at from, and returns their lanes. It returns fewer if retention has
// removed messages; the next pop then advances the consumer offset. With an error, it returns the lanes of the messages
// before. Messages that were given up get lane 0, from which a scan skips them.
func (sc *scanner) readLanes(q *queue, from offset.Queue, count int, laneOf func(properties string) uint32) (lanes []uint32, err error) {
	units, unreadable := sc.state.Units(nil, q.key, from, count)
	if len(units) > 0 {
		_, _, _, err = sc.state.AppendWanted(nil, q.key, from, units, 0, func(stored []byte) bool {
			lanes = append(lanes, laneOf(message.StoredProperties(stored)))
			return false
		})
	}
	err = cmp.Or(err, unreadable)
	if givenUp, ok := errors.AsType[*state.GivenUpError](err); ok {
		lanes = append(lanes, make([]uint32, int(min(givenUp.Next-from, offset.Queue(count)))-len(lanes))...)
	}
	if errors.Is(err, consumequeue.ErrOutOfRange) || errors.Is(err, commitlog.ErrNotFound) {
		err = nil
	}
	return lanes, err
}

// groupLane returns the lane of a message in an ordered queue: the hash of its message group. All messages without a
// message group share lane 0.
func groupLane(properties string) uint32 {
	if key, _ := message.Property(properties, message.PropertyShardingKey); key != "" {
		return nameHash(key)
	}
	return 0
}

// originLane returns the lane of a message in a retry topic: the hash of its original topic.
func originLane(properties string) uint32 {
	topic, _ := message.Property(properties, message.PropertyRetryTopic)
	return nameHash(topic)
}

// nameHash returns a non-zero hash of name. Different names may collide.
func nameHash(name string) uint32 {
	return max(uint32(message.HashCode(name)), 1)
}
