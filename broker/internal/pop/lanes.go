package pop

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
)

// laneIndex groups the unsettled messages of a queue by lane, as far as the leader has scanned the queue. In an ordered
// queue, a lane is a message group: none of its messages is delivered while an earlier one is leased. In a retry topic,
// a lane is the topic that the messages came from. A lane is identified by the hash of that name. The index is guarded
// by queue.mu.
type laneIndex struct {
	next           offset.Queue              // the first offset that has not been scanned
	consumerOffset offset.Queue              // as of the last call of lanesOf
	generation     uint32                    // the generation of the consumer offset
	returned       uint64                    // the value of State.Returned when the index was built
	byLane         map[uint32][]offset.Queue // queue offsets in each lane, sorted
	size           int                       // number of messages in byLane
	ready          []uint32                  // lanes that may have a message to deliver
	isReady        map[uint32]bool           // the members of ready, as a set
	attempts       map[uint32][]uint32       // lanes in which each attempt holds messages
	lastRecheck    time.Time                 // when all lanes were last marked ready

	// A lease from an unordered pop has lane 0, whatever the message group is.
	outdated   bool                    // such a lease was granted after the index was built
	unassigned []offset.Queue          // messages with a lease of lane 0 whose real lane has not been read yet
	assigned   map[offset.Queue]uint32 // the real lanes of those that turned out to have a message group
}

const (
	// lookAheadMax is how many messages of an ordered queue may be in the lane index before the leader stops scanning.
	// Scanning resumes as soon as one of them is settled, and the first message of a lane is settled at the latest when it
	// becomes a dead letter. A retry topic has no such limit, because the messages of a topic that nobody pops would block
	// those of the other topics forever.
	lookAheadMax = 1 << 16
	// OrderRecheckInterval is how often an ordered pop checks all lanes, including those not marked ready, because a
	// client may have committed an offset. Finished attempts are dropped at the same time.
	OrderRecheckInterval = 5 * time.Second
)

// lanesOf returns the lane index of q. It rebuilds the index from the leases if there is none, if it is outdated, or if
// the consumer offset was reset or moved back. q.mu must be held.
func (sc *scanner) lanesOf(q *queue) *laneIndex {
	returned := sc.state.Returned(q.GroupQueue)
	floor, generation, _ := sc.state.ConsumerOffset(q.Group, q.Topic, q.Queue)
	l := q.lanes
	isCurrent := l != nil && !l.outdated && l.returned == returned
	if isCurrent && l.generation == generation && l.consumerOffset <= floor {
		l.next, l.consumerOffset = max(l.next, floor), floor
		return l
	}

	l = &laneIndex{
		next:           floor,
		consumerOffset: floor,
		generation:     generation,
		returned:       returned,
		byLane:         map[uint32][]offset.Queue{},
		isReady:        map[uint32]bool{},
		attempts:       map[uint32][]uint32{},
		assigned:       map[offset.Queue]uint32{},
		lastRecheck:    time.Now(),
	}
	for _, lease := range sc.state.EndedLeases(nil, q.GroupQueue, math.MaxInt64, math.MaxInt, nil) {
		if lease.Lane == 0 && !q.isRetry() {
			l.unassigned = append(l.unassigned, lease.Message)
		} else {
			l.add(lease.Message, lease.Lane)
		}
		l.recordAttempt(lease.Attempt, lease.Lane)
	}

	q.lanes = l
	return l
}

// laneOf returns the lane of a leased message.
func (l *laneIndex) laneOf(lease *state.Lease) uint32 {
	return cmp.Or(lease.Lane, l.assigned[lease.Message])
}

// add inserts a message into a lane and marks the lane ready.
func (l *laneIndex) add(at offset.Queue, lane uint32) {
	if i, found := slices.BinarySearch(l.byLane[lane], at); !found {
		l.byLane[lane] = slices.Insert(l.byLane[lane], i, at)
		l.size++
	}
	l.markReady(lane)
}

// markReady queues a non-empty lane for the next ordered pop to check.
func (l *laneIndex) markReady(lane uint32) {
	if !l.isReady[lane] && len(l.byLane[lane]) > 0 {
		l.isReady[lane] = true
		l.ready = append(l.ready, lane)
	}
}

// remove deletes a message that is settled or no longer needs to be tracked.
func (l *laneIndex) remove(at offset.Queue, lane uint32) {
	offsets := l.byLane[lane]
	i, found := slices.BinarySearch(offsets, at)
	if !found {
		return
	}
	l.size--
	delete(l.assigned, at)
	switch {
	case len(offsets) == 1:
		delete(l.byLane, lane)
	case i == 0:
		l.byLane[lane] = offsets[1:] // the common case; avoids copying a long lane
	default:
		l.byLane[lane] = slices.Delete(offsets, i, i+1)
	}
}

// recordAttempt records that an attempt has leased messages of a lane.
func (l *laneIndex) recordAttempt(attempt, lane uint32) {
	if attempt != 0 && !slices.Contains(l.attempts[attempt], lane) {
		l.attempts[attempt] = append(l.attempts[attempt], lane)
	}
}

// headsOfAttempt returns the leases that an attempt has on the first messages of lanes.
func (sc *scanner) headsOfAttempt(q *queue, attempt uint32) (heads []state.Lease) {
	if _, hasLeases := sc.state.NextLeaseEnd(q.GroupQueue); !hasLeases {
		return nil
	}
	q.mu.Lock()
	defer q.mu.Unlock()

	l := sc.lanesOf(q)
	for _, lane := range l.attempts[attempt] {
		if len(l.byLane[lane]) == 0 {
			continue
		}
		if status, head := sc.state.Standing(q.GroupQueue, l.byLane[lane][0]); status == state.Taken && head.Attempt == attempt {
			heads = append(heads, head)
		}
	}
	return heads
}

// pruneAttempts drops the attempts that no longer hold the first message of any lane. q.mu must be held.
func (sc *scanner) pruneAttempts(q *queue) {
	l := q.lanes
	maps.DeleteFunc(l.attempts, func(attempt uint32, lanes []uint32) bool {
		return !slices.ContainsFunc(lanes, func(lane uint32) bool {
			for _, at := range l.byLane[lane] {
				if status, lease := sc.state.Standing(q.GroupQueue, at); status != state.Done {
					return status == state.Taken && lease.Attempt == attempt
				}
			}
			return false
		})
	})
}

// reserveOrdered reserves up to limit messages of an ordered queue. A repeated attempt gets the messages that it
// already holds. Otherwise each unblocked lane contributes its first perLane messages.
func (sc *scanner) reserveOrdered(b *batch, q *queue, end offset.Queue, limit, perLane int) (candidates []candidate, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	l, err := sc.orderedLanesOf(q)
	if err != nil {
		return nil, err
	}

	for _, lane := range l.attempts[b.attempt] {
		candidates = sc.reserveLaneHead(b, q, lane, limit, limit, true, candidates)
	}
	if len(candidates) > 0 {
		return b.sortAndTrim(q, candidates), nil
	}

	skip := func(lease *state.Lease) bool {
		offsets := l.byLane[l.laneOf(lease)]
		isLaneHead := len(offsets) > 0 && offsets[0] == lease.Message
		return !isLaneHead || q.reservedOffsets[lease.Message] || isExhausted(b.group, lease) || b.mustLeave(lease.Message)
	}
	for _, lease := range sc.state.EndedLeases(nil, q.GroupQueue, b.now, limit, skip) {
		l.markReady(l.laneOf(&lease))
	}
	if time.Since(l.lastRecheck) > OrderRecheckInterval {
		l.lastRecheck = time.Now()
		for lane := range l.byLane {
			l.markReady(lane)
		}
		sc.pruneAttempts(q)
	}

	for len(candidates) < limit {
		if l = q.lanes; len(l.unassigned) > 0 { // the index was rebuilt while the log was being read
			b.incomplete = true
			break
		}
		if lane, ok := b.takeHandedOver(); ok {
			candidates = sc.reserveLaneHead(b, q, lane, limit, perLane, false, candidates)
			continue
		}
		if len(l.ready) == 0 {
			if l.size >= lookAheadMax || b.timeSliceOver() {
				canReadOn := l.size < lookAheadMax && l.next < end
				if b.timeSliceOver() && len(candidates) == 0 && canReadOn {
					b.incomplete = true
				}
				break
			}
			more, err := sc.lookAhead(q, end, groupLane)
			if !more { // an error comes again at the message that it concerns
				return b.sortAndTrim(q, candidates), err
			}
			continue
		}

		lane := l.ready[0]
		l.ready = l.ready[1:]
		delete(l.isReady, lane)
		candidates = sc.reserveLaneHead(b, q, lane, limit, perLane, false, candidates)
	}
	return b.sortAndTrim(q, candidates), nil
}

// reserveLaneHead reserves messages from the head of a lane and appends them to dst, until dst has limit messages, or
// perLane of this lane. It continues behind those that dst has already, because the index may have grown since. It
// stops at the first other message that is reserved, exhausted or leased to another attempt. With ownOnly, it reserves
// only messages that b's attempt already holds. q.mu must be held.
//
// A message that was never delivered is not batched with a redelivery. Otherwise a consumer that keeps failing on the
// first message of its batch and acknowledges the rest would work through the whole message group ahead of that
// message.
func (sc *scanner) reserveLaneHead(b *batch, q *queue, lane uint32, limit, perLane int, ownOnly bool, dst []candidate) []candidate {
	redelivers := false
	for next := 0; next < len(q.lanes.byLane[lane]); next++ {
		at := q.lanes.byLane[lane][next]
		status, lease := sc.state.Standing(q.GroupQueue, at)
		owned := status == state.Taken && lease.Until > b.now && b.attempt != 0 && lease.Attempt == b.attempt
		switch {
		case status == state.Done:
			q.lanes.remove(at, lane)
			next--
			continue
		case q.reservedOffsets[at] && slices.ContainsFunc(dst, func(c candidate) bool { return c.offset == at }):
			redelivers = redelivers || status == state.Taken
			perLane--
			continue
		case len(dst) >= limit, perLane <= 0:
			return dst
		case q.reservedOffsets[at], ownOnly && !owned, status == state.Taken && lease.Until > b.now && !owned, !owned && isExhausted(b.group, &lease):
			return dst
		case b.mustLeave(at):
			b.routes.handOver(lane, at)
			return dst
		case redelivers && status == state.Fresh:
			return dst
		}

		redelivers = redelivers || status == state.Taken
		prior := int32(lease.Deliveries)
		if owned {
			prior--
			b.needsConfirmation = b.needsConfirmation || !b.freeLimit.Covers(lease.Fence)
		}
		q.reservedOffsets[at] = true
		dst = append(dst, candidate{at, lane, max(prior, 0), lease.Fence})
		perLane--
	}
	return dst
}

// sortAndTrim sorts candidates by queue offset and releases those more than OffsetSpanMax after the first. q.mu must be
// held.
func (b *batch) sortAndTrim(q *queue, candidates []candidate) []candidate {
	slices.SortFunc(candidates, func(a, b candidate) int { return int(a.offset - b.offset) })
	for i, cand := range candidates {
		if cand.offset-candidates[0].offset > OffsetSpanMax {
			b.releaseLocked(q, candidates[i:])
			return candidates[:i]
		}
	}
	return candidates
}
