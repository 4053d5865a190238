package pop

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/internal/retention"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
)

// A popped message stays in its queue until it is acknowledged or becomes a dead letter, so retention must not remove it:
//
//  1. The log is held from the oldest leased message on (retentionHold.Oldest).
//  2. The hold ends when it has delayed retention for retentionHoldMax, or when the disk is short of space. The leased messages in the oldest
//     interval then become dead letters, and the interval is removed only after that.
//  3. No message is popped from an interval between the last check and its removal (scanner.removingBefore).
//
// With an archive, none of this is needed: messages stay readable after they have left the log.

// retentionHoldMax is how long leased messages may keep the log beyond its limits. Without this limit, a consumer that has disappeared, or that always works
// on the oldest messages, would disable retention. A new leader starts counting from zero.
const retentionHoldMax = retention.LeaseHoldMax

// retentionHold implements the rules above. It is driven by the retention goroutine; EvictLeases uses none of its mutable state.
type retentionHold struct {
	state       *state.State
	leaderTerm  func() offset.Term
	diskFull    func() bool
	queueTable  *queueTable
	scanner     *scanner
	deadLetters *deadLetterWriter
	logger      hclog.Logger

	mu           sync.Mutex  // guards term and overdueSince
	term         offset.Term // the term in which overdueSince was set
	overdueSince time.Time   // when leased messages began to delay retention; zero if they do not
	ended        atomic.Bool
}

// Oldest returns the physical offset of the oldest leased message, or 0 if there is none or the hold has ended.
func (h *retentionHold) Oldest() (offset.Physical, error) {
	if h.ended.Load() || h.state.Archive() != nil {
		return 0, nil
	}
	return h.oldestLeased()
}

// PermitRemoval implements retention.Evicter. It permits a removal that is due once no message in the oldest interval is reserved or leased.
func (h *retentionHold) PermitRemoval(ctx context.Context, limits retention.Limits, v retention.LogView, due bool) bool {
	if h.state.Archive() != nil {
		h.scanner.removingBefore.Store(0)
		return due
	}
	end, _ := v.OldestInterval()
	h.updateHold(limits, v, end.End)
	if !due {
		h.scanner.removingBefore.Store(0)
		return false
	}
	// A pop reserves a message before it loads removingBefore, and its lease is applied before the reservation ends. So either the pop sees this store,
	// or one of the two checks below sees the pop.
	h.scanner.removingBefore.Store(int64(end.End))
	if h.hasReservationBefore(end.End) {
		return false
	}
	if h.ended.Load() {
		h.evict(ctx, end.End)
	}
	if h.hasLeaseBefore(end.End) {
		h.scanner.removingBefore.Store(0) // consumers can still pop and acknowledge the messages that were not moved
		return false
	}
	return true
}

// updateHold decides whether the hold has ended. end is the end of the oldest interval.
func (h *retentionHold) updateHold(limits retention.Limits, v retention.LogView, end offset.Physical) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if term := h.leaderTerm(); h.term != term {
		h.term, h.overdueSince = term, time.Time{}
	}
	due, diskShort := limits.IgnoringHolds(v)
	switch counting := !h.overdueSince.IsZero(); {
	case !counting && due && h.hasLeaseBefore(end):
		h.overdueSince = time.Now()
	case counting && !due && !h.hasLeaseBefore(end): // check both: with removal at set times of day, nothing stays due for more than an hour
		h.overdueSince = time.Time{}
	}
	h.ended.Store(diskShort || h.diskFull() || !h.overdueSince.IsZero() && time.Since(h.overdueSince) >= retentionHoldMax)
}

// hasLeaseBefore reports whether a message before end has a lease. It also reports true if that cannot be determined.
func (h *retentionHold) hasLeaseBefore(end offset.Physical) bool {
	first, err := h.oldestLeased()
	return err != nil || first > 0 && first < end
}

// leasedQueue is a queue in which a consumer group has leases.
type leasedQueue struct {
	state.GroupQueue
	group *state.Group
	key   consumequeue.Key
}

// queuesWithLeases returns the queues of existing consumer groups and topics that have a lease that expires by groupTime (ms).
func queuesWithLeases(s *state.State, groupTime int64) (all []leasedQueue) {
	for _, q := range s.QueuesWithEndedLeases(groupTime) {
		if g, t := s.Group(q.Group), s.Topic(q.Topic); g != nil && t != nil {
			all = append(all, leasedQueue{q, g, consumequeue.Key{Topic: t.ID, Queue: q.Queue}})
		}
	}
	return all
}

// heldQueues returns the queues whose leases hold the log. Those of compacted topics do not: a leased message either survives or has been superseded.
func (h *retentionHold) heldQueues() []leasedQueue {
	return slices.DeleteFunc(queuesWithLeases(h.state, math.MaxInt64), func(q leasedQueue) bool {
		_, _, isCompacted := h.state.Survivors().Bounds(q.key)
		return isCompacted
	})
}

// oldestLeased returns the physical offset of the oldest leased message in the log, or 0 if there is none.
func (h *retentionHold) oldestLeased() (first offset.Physical, err error) {
	for _, q := range h.heldQueues() {
		at, ok := h.state.FirstTaken(q.GroupQueue, h.state.Range(q.key).Min)
		if !ok {
			continue
		}
		position, err := h.positionOf(q.key, at)
		if err != nil {
			return 0, err
		}
		if position > 0 && (first == 0 || position < first) {
			first = position
		}
	}
	return first, nil
}

// positionOf returns the physical offset of a message, or 0 if the queue does not contain it.
func (h *retentionHold) positionOf(key consumequeue.Key, at offset.Queue) (offset.Physical, error) {
	units, err := h.state.Units(nil, key, at, 1)
	switch {
	case errors.Is(err, consumequeue.ErrOutOfRange):
		return 0, nil
	case err != nil || len(units) == 0:
		return 0, err
	}
	return units[0].Position, nil
}

// hasReservationBefore reports whether a pop in progress may have reserved a message before end.
func (h *retentionHold) hasReservationBefore(end offset.Physical) bool {
	h.queueTable.mu.Lock()
	queues := slices.Collect(maps.Values(h.queueTable.queues))
	h.queueTable.mu.Unlock()
	return slices.ContainsFunc(queues, func(q *queue) bool {
		at, ok := q.firstReserved()
		if !ok {
			return false
		}
		position, err := h.positionOf(q.key, at)
		return err != nil || position < end
	})
}

// evict moves the leased messages before end to the dead-letter queue, whether or not their leases have expired.
func (h *retentionHold) evict(ctx context.Context, end offset.Physical) {
	for _, q := range h.heldQueues() {
		first := h.state.Range(q.key).Min
		leases := h.state.EndedLeases(nil, q.GroupQueue, math.MaxInt64, math.MaxInt, func(lease *state.Lease) bool { return lease.Message < first })
		count := sort.Search(len(leases), func(i int) bool {
			position, err := h.positionOf(q.key, leases[i].Message)
			return err != nil || position >= end
		})
		if moved := h.deadLetters.moveAll(ctx, h.state.NonBlocking(), q, leases[:count]); moved > 0 {
			h.logger.Warn("unacknowledged messages moved to the dead-letter queue because retention removes their part of the log",
				"group", q.Group, "topic", q.Topic, "queueId", q.Queue, "messages", moved)
		}
	}
}

// EvictLeases implements retention.LeaseEvicter, for messages that are long past the retention of their topic.
func (h *retentionHold) EvictLeases(ctx context.Context, below map[consumequeue.Key]offset.Queue) {
	reading, cancel := context.WithTimeout(ctx, archiveWaitMax)
	defer cancel()
	for _, q := range h.heldQueues() {
		end, overdue := below[q.key]
		if !overdue {
			continue
		}
		leases := h.state.EndedLeases(nil, q.GroupQueue, math.MaxInt64, math.MaxInt, func(lease *state.Lease) bool { return lease.Message >= end })
		if moved := h.deadLetters.moveAll(ctx, h.state.Blocking(reading), q, leases); moved > 0 {
			h.logger.Warn("unacknowledged messages moved to the dead-letter queue because the retention of their topic has passed",
				"group", q.Group, "topic", q.Topic, "queueId", q.Queue, "messages", moved)
		}
	}
}
