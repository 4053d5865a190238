package state

import (
	"cmp"
	"container/heap"
	"math"
	"slices"

	"github.com/raftmq/raftmq/internal/offset"
)

// Lease describes a message that was popped and is not settled. The lease may have expired.
type Lease struct {
	Message    offset.Queue // its queue offset
	Fence      int64        // ms, what its holder quotes: higher with each delivery
	Until      int64        // ms of group time; then others may take it
	Deliveries int          // that count
	Lane       uint32
	Attempt    uint32
}

func (l *lease) toLease(message offset.Queue) Lease {
	return Lease{
		Message:    message,
		Fence:      l.fence,
		Until:      l.until,
		Deliveries: int(l.deliveries),
		Lane:       l.lane,
		Attempt:    l.attempt,
	}
}

// leases calls do with those of a queue, if there are any.
func (s *State) leases(q GroupQueue, do func(l *leases)) {
	m := s.live.Load()
	m.mu.RLock()
	defer m.mu.RUnlock()
	if l := leasesOf(m).get(q.Group, q.Topic, q.Queue); l != nil {
		do(l)
	}
}

// EndedLeases appends to dst the leases of q that have expired at groupTime (ms), sorted by offset. It appends no more
// than most, preferring roughly those that expired first. skip, if not nil, excludes leases.
func (s *State) EndedLeases(dst []Lease, q GroupQueue, groupTime int64, most int, skip func(one *Lease) bool) []Lease {
	first := len(dst)
	s.leases(q, func(l *leases) {
		l.forEachExpired(groupTime, func(message offset.Queue, one *lease) bool {
			if told := one.toLease(message); skip == nil || !skip(&told) {
				dst = append(dst, told)
			}
			return len(dst)-first < most
		})
	})
	slices.SortFunc(dst[first:], func(a, b Lease) int { return cmp.Compare(a.Message, b.Message) })
	return slices.Compact(dst) // a lease that was changed there and back has two ends
}

// NextLeaseEnd returns when the next lease of q ends (ms of group time), which may be over; ok is false if there is
// none.
func (s *State) NextLeaseEnd(q GroupQueue) (until int64, ok bool) {
	s.leases(q, func(l *leases) {
		if len(l.expiries) > 0 {
			until, ok = l.expiries[0].until, true
		}
	})
	return until, ok
}

// QueuesWithEndedLeases returns the queues in which a lease is over at groupTime (ms).
func (s *State) QueuesWithEndedLeases(groupTime int64) (all []GroupQueue) {
	m := s.live.Load()
	m.mu.RLock()
	defer m.mu.RUnlock()
	for group, of := range leasesOf(m).groups {
		for q, l := range of {
			if len(l.expiries) > 0 && l.expiries[0].until <= groupTime {
				all = append(all, GroupQueue{Group: group, Topic: q.topic, Queue: q.queue})
			}
		}
	}
	return all
}

// FirstTaken returns the lowest message of q at or above from that is taken and not done; ok is false if there is none.
func (s *State) FirstTaken(q GroupQueue, from offset.Queue) (first offset.Queue, ok bool) {
	s.leases(q, func(l *leases) { first, ok = l.firstTaken(from) })
	return first, ok
}

func (l *leases) firstTaken(from offset.Queue) (first offset.Queue, ok bool) {
	if l.floor >= from && l.at(l.floor) != nil { // the usual case: the consumer offset stops at it
		return l.floor, true
	}
	for number, b := range l.blocks {
		start := offset.Queue(number * blockSize)
		if i, _ := b.find(int(min(max(from-start, 0), blockSize))); i < len(b.taken) {
			if at := start + offset.Queue(b.taken[i].place); !ok || at < first {
				first, ok = at, true
			}
		}
	}
	return first, ok
}

// exhaustedScanBlocks is how many blocks one call of WornLeases looks through, since nothing is applied meanwhile. The
// caller goes on from where the call stopped.
const exhaustedScanBlocks = 1024

// WornLeases returns the leases of exhausted messages: those in q that were delivered more often than times and whose
// lease has expired at groupTime (ms). It scans a bounded number of blocks, starting with the one that contains from.
// next is the offset at which to continue, or -1 at the end.
func (s *State) WornLeases(q GroupQueue, groupTime int64, times int, from offset.Queue) (worn []Lease, next offset.Queue) {
	next = -1
	s.leases(q, func(l *leases) {
		number, _ := blockOf(from)
		last := number + exhaustedScanBlocks
		for ; number < last && offset.Queue(number*blockSize) < l.end; number++ {
			b := l.blocks[number]
			if b == nil {
				continue
			}
			for i := range b.taken {
				if one := &b.taken[i]; int(one.deliveries) > times && one.until <= groupTime {
					worn = append(worn, one.toLease(offset.Queue(number*blockSize+int64(one.place))))
				}
			}
		}
		if number == last {
			next = offset.Queue(number * blockSize)
		}
	})
	return worn, next
}

// FreshMessages returns the first range of never-delivered messages of q at or after from, which must not be below the
// consumer offset. The range may end before the next delivered message, and may begin or end beyond the end of the
// queue.
func (s *State) FreshMessages(q GroupQueue, from offset.Queue) offset.Range {
	fresh := offset.Range{Min: from, Max: math.MaxInt64}
	s.leases(q, func(l *leases) { fresh.Min, fresh.Max = l.freshFrom(from) })
	return fresh
}

// Standing is the delivery status of a message for a consumer group that pops.
type Standing uint8

const (
	Fresh Standing = iota // never delivered
	Taken                 // leased and not settled; the lease may have expired
	Done                  // settled: acknowledged, skipped or moved to the dead-letter queue
)

// Standing returns the delivery status of a message of q, and its lease if the status is Taken.
func (s *State) Standing(q GroupQueue, message offset.Queue) (is Standing, one Lease) {
	if floor, _, ok := s.ConsumerOffset(q.Group, q.Topic, q.Queue); ok && message < floor {
		return Done, one
	}
	s.leases(q, func(l *leases) {
		number, place := blockOf(message)
		b := l.blocks[number]
		if b == nil || !b.notFresh.has(place) {
			return
		}
		is = Done
		if !b.settled.has(place) {
			is, one = Taken, l.at(message).toLease(message)
		}
	})
	return is, one
}

// TakesOneByOne reports whether the consumer group consumes q by pop: it has popped messages, and has not committed an
// offset beyond them since.
func (s *State) TakesOneByOne(q GroupQueue) (is bool) {
	s.leases(q, func(l *leases) { is = !l.pulled })
	return is
}

// Returned returns a counter that changes whenever delivered messages of q become fresh again: a lower offset was
// committed, or the consumer group was reset or deleted. Callers compare it with an earlier value from the same member.
func (s *State) Returned(q GroupQueue) uint64 {
	m := s.live.Load()
	m.mu.RLock()
	defer m.mu.RUnlock()
	t := leasesOf(m)
	if l := t.get(q.Group, q.Topic, q.Queue); l != nil {
		return l.lastRewind
	}
	return t.rewinds
}

// LeaseCount returns how many messages of q are leased and not settled, and how many above the consumer offset are
// settled.
func (s *State) LeaseCount(q GroupQueue) (taken, done int) {
	floor, _, _ := s.ConsumerOffset(q.Group, q.Topic, q.Queue)
	first, place := blockOf(max(floor, 0))
	s.leases(q, func(l *leases) {
		taken = l.taken
		for number, b := range l.blocks {
			switch {
			case number > first:
				done += b.settled.count()
			case number == first:
				above := b.settled
				above.clear(place)
				done += above.count()
			}
		}
	})
	return taken, done
}

// FailedLeases counts the leases on the messages of q in r that have expired at groupTime (ms). withDeferred adds those
// whose holder has changed the invisibility timeout, as a push consumer does after a failure.
func (s *State) FailedLeases(q GroupQueue, r offset.Range, groupTime int64, withDeferred bool) (n int64) {
	s.leases(q, func(l *leases) {
		for number, b := range l.blocks {
			for _, one := range b.taken {
				at := offset.Queue(number*blockSize + int64(one.place))
				hasFailed := one.until <= groupTime || (withDeferred && one.deferred)
				if r.Min <= at && at < r.Max && hasFailed {
					n++
				}
			}
		}
	})
	return n
}

// leaseExpiry is the time at which a lease expires. It goes stale when the message is settled or its lease changes; see
// isCurrent.
type leaseExpiry struct {
	until   int64
	message offset.Queue
}

// expiryHeap has the earliest expiry at its root.
type expiryHeap []leaseExpiry

func (h expiryHeap) Len() int           { return len(h) }
func (h expiryHeap) Less(i, j int) bool { return h[i].until < h[j].until }
func (h expiryHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *expiryHeap) Push(any)          { panic("BUG: push appends without a box") }
func (h *expiryHeap) Pop() any          { panic("BUG: pop takes without a box") }

func (h *expiryHeap) push(e leaseExpiry) {
	*h = append(*h, e)
	heap.Fix(h, len(*h)-1)
}

func (h *expiryHeap) pop() {
	last := len(*h) - 1
	(*h)[0] = (*h)[last]
	*h = (*h)[:last]
	if last > 0 {
		heap.Fix(h, 0)
	}
}

// isCurrent reports whether e is still the expiry of its message.
func (l *leases) isCurrent(e leaseExpiry) bool {
	one := l.at(e.message)
	return one != nil && one.until == e.until
}

// staleExpiriesMax is how many stale expiries a heap may have, beyond one for each lease, before pruneExpiries removes
// them. It does not limit the leases.
const staleExpiriesMax = 1024

// pruneExpiries removes stale expiries from the root of the heap, and from the whole heap if there are too many.
func (l *leases) pruneExpiries() {
	for len(l.expiries) > 0 && !l.isCurrent(l.expiries[0]) {
		l.expiries.pop()
	}
	if len(l.expiries) <= 2*l.taken+staleExpiriesMax {
		return
	}
	kept := make(expiryHeap, 0, l.taken+staleExpiriesMax)
	for _, e := range l.expiries {
		if l.isCurrent(e) {
			kept = append(kept, e)
		}
	}
	heap.Init(&kept)
	l.expiries = kept
}

// forEachExpired calls do with the messages whose lease is over at a time, the first to end roughly first, until it
// returns false.
func (l *leases) forEachExpired(now int64, do func(message offset.Queue, one *lease) (more bool)) {
	var visit func(i int) bool
	visit = func(i int) bool {
		if i >= len(l.expiries) || l.expiries[i].until > now {
			return true
		}
		if e := l.expiries[i]; l.isCurrent(e) && !do(e.message, l.at(e.message)) {
			return false
		}
		return visit(2*i+1) && visit(2*i+2)
	}
	visit(0)
}
