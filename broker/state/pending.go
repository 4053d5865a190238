package state

import (
	"math"

	"github.com/raftmq/raftmq/broker/state/compacted"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
)

// Which part of the local log the pending messages need. From LevelProgress on, delay-level and half messages may have
// been carried forward (carried.go), so their positions need not ascend. Their queues are never renumbered: ordinals
// and queue offsets are the same.

// PendingQueue is a queue of delay-level, scheduled or half messages. Its queries never read the archive. They must not
// run while messages are carried forward or log is removed.
type PendingQueue struct {
	consumequeue.Key
	Kind  Waiting
	state *State
}

// PendingQueues returns the queues that have pending messages.
func (s *State) PendingQueues() (all []PendingQueue) {
	for kind, name := range [...]string{DelayedMessages: message.ScheduleTopic, HalfMessages: message.HalfTopic, TimedMessages: message.TimerTopic} {
		t := s.Topic(name)
		for queue := int32(0); t != nil && queue < t.Queues(); queue++ {
			if q := (PendingQueue{consumequeue.Key{Topic: t.ID, Queue: queue}, Waiting(kind), s}); q.Len() > 0 {
				all = append(all, q)
			}
		}
	}
	return all
}

// Len returns the number of pending messages.
func (q PendingQueue) Len() int64 {
	r := q.state.Range(q.Key)
	if q.Kind == DelayedMessages {
		return offset.Lag(r, q.state.DelayCursor(q.Queue+1), 0)
	}
	return q.state.WaitCount(q.Kind, r.Max)
}

// firstIn returns the first pending ordinal in [from, end), or end.
func (q PendingQueue) firstIn(from, end offset.Queue) offset.Queue {
	if q.Kind == DelayedMessages {
		return min(max(from, q.state.DelayCursor(q.Queue+1)), end)
	}
	var one [1]offset.Queue
	if open := q.state.OpenWaits(one[:0], q.Kind, from, end, 1); len(open) > 0 {
		return open[0]
	}
	return end
}

func (q PendingQueue) isPending(at offset.Queue) bool { return q.firstIn(at, at+1) == at }

// Copies calls visit with the copies of pending messages before end, in queue order, until it returns false.
func (q PendingQueue) Copies(end offset.Physical, visit func(compacted.Survivor) bool) {
	for c := range q.state.Carried().Before(q.Key, end) {
		if q.isPending(c.Ordinal) && !visit(c) {
			return
		}
	}
}

// Originals is Copies for the pending messages that have no copy. In their queue, they follow those that have one.
func (q PendingQueue) Originals(end offset.Physical, visit func(offset.Queue, consumequeue.Unit) bool) (err error) {
	r := q.state.store.Range(q.Key)
	if last, ok := q.state.Carried().Previous(q.Key, r.Max); ok {
		r.Min = max(r.Min, last.Ordinal+1)
	}
	var units []consumequeue.Unit
	for at := q.firstIn(r.Min, r.Max); at < r.Max; at = q.firstIn(at, r.Max) {
		if units, err = q.state.store.Read(units[:0], q.Key, at, min(2*len(units)+1, exportUnits)); len(units) == 0 {
			break
		}
		for _, u := range units {
			if u.Position >= end || (q.isPending(at) && !visit(at, u)) {
				return nil
			}
			at++
		}
	}
	return q.state.markDamage(err)
}

// Oldest returns the lowest position that a pending message needs, or math.MaxInt64 if none is in the local log.
func (q PendingQueue) Oldest() (oldest offset.Physical, err error) {
	oldest = math.MaxInt64
	err = q.Originals(oldest, func(_ offset.Queue, u consumequeue.Unit) bool { oldest = u.Position; return false })
	if q.Kind != DelayedMessages {
		q.Copies(oldest, func(c compacted.Survivor) bool { oldest = min(oldest, c.Position); return true })
	} else if first, ok := q.state.Carried().Next(q.Key, q.state.DelayCursor(q.Queue+1)); ok { // all later ones are pending too
		at, _, _ := q.state.Carried().OldestFrom(q.Key, first.Ordinal)
		oldest = min(oldest, at)
	}
	return oldest, err
}

// PendingPosition returns the position that a pending message needs, given one at which it was read: that of its newest
// copy, if it has one.
func (s *State) PendingPosition(k consumequeue.Key, at offset.Queue, read offset.Physical) offset.Physical {
	if c, ok := s.Carried().Next(k, at); ok && c.Ordinal == at {
		return c.Position
	}
	return read
}
