package pop

import (
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/internal/selector"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/instances"
	"github.com/raftmq/raftmq/internal/offset"
)

// routing is set for a request whose consumer group has several filters in force (filters.go). Its scan leaves alone
// the messages that only other filters match.
type routing struct {
	filters []instances.Filter
	own     int // the index of the request's filter
	// skipsNothing is set while instances have filters beyond the limit, which may match any message.
	skipsNothing bool
}

// routeIndex records which filters match each unsettled message of a queue, as far as the leader has read it. So a
// message is tested once, however long it waits for its instance. It takes one bit for each message and filter, and is
// guarded by queue.mu.
type routeIndex struct {
	filters      []instances.Filter
	selectors    []selector.Selector
	skipsNothing bool
	generation   uint32       // the generation of the consumer offset
	floor        offset.Queue // the consumer offset at the last scan
	returned     uint64       // the value of State.Returned when the index was built

	first, next offset.Queue   // the range that it covers
	words       []uint64       // for every 64 messages from first on, one word for each filter
	cursors     []offset.Queue // for each filter: every message below is delivered, settled or left to other filters

	// In an ordered queue, these lanes were ready, but the request that found them could not take their first message.
	handedOver []map[uint32]bool // for each filter that matches that message
	unread     map[uint32]bool   // the index does not cover that message yet
}

// routesPerExtension is how many messages are added to a route index before the queue is scanned again.
const routesPerExtension = 8 * unitsPerRead

// matching returns a bit for each filter that matches a message in the index.
func (x *routeIndex) matching(at offset.Queue) (filters uint32) {
	n := int(at - x.first)
	for i, word := range x.words[n/64*len(x.filters):][:len(x.filters)] {
		filters |= uint32(word>>(n%64)&1) << i
	}
	return filters
}

// add appends the message at x.next.
func (x *routeIndex) add(filters uint32) {
	n := int(x.next - x.first)
	if n%64 == 0 {
		x.words = append(x.words, make([]uint64, len(x.filters))...)
	}
	for i := range x.filters {
		x.words[n/64*len(x.filters)+i] |= uint64(filters>>i&1) << (n % 64)
	}
	x.next++
}

func (x *routeIndex) covers(at offset.Queue) bool { return x.first <= at && at < x.next }

// test returns a bit for each filter that matches a message. It needs no lock.
func (x *routeIndex) test(properties string) (filters uint32) {
	for i := range x.selectors {
		if x.selectors[i].Selects(properties) {
			filters |= 1 << i
		}
	}
	return filters
}

// mustLeave reports whether a message of the queue being scanned is, or may be, for other filters only. The queue's
// mutex must be held.
func (b *batch) mustLeave(at offset.Queue) bool {
	if b.routes == nil {
		return false
	}
	if !b.routes.covers(at) {
		return true
	}
	filters := b.routes.matching(at)
	return (filters != 0 || b.routes.skipsNothing) && filters&(1<<b.routing.own) == 0
}

// routesOf returns the route index of q for b, or nil if b needs none. floor is the consumer offset.
func (sc *scanner) routesOf(b *batch, q *queue, floor offset.Queue) *routeIndex {
	q.mu.Lock()
	defer q.mu.Unlock()
	x, filters := q.routes[b.topic.Name], b.routing.filters
	if filters == nil && (x == nil || b.notify) {
		return nil
	}

	returned := sc.state.Returned(q.GroupQueue)
	sameRouting := x != nil && slices.Equal(x.filters, filters) && x.skipsNothing == b.routing.skipsNothing
	if sameRouting && x.generation == b.generation && x.returned == returned && floor <= x.next {
		// A commit can lower the offset of a queue without leases, and State.Returned does not show that.
		if current, _, _ := sc.state.ConsumerOffset(q.Group, q.Topic, q.Queue); current >= x.floor {
			settled := max(floor-x.first, 0) / 64
			x.floor = current
			x.first += 64 * settled
			x.words = x.words[int(settled)*len(filters):]
			return x
		}
	}

	if q.lanes != nil {
		q.lanes.lastRecheck = time.Time{} // finds the lanes that were handed over
	}
	delete(q.routes, b.topic.Name)
	if filters == nil {
		return nil
	}

	x = &routeIndex{
		filters:      filters,
		skipsNothing: b.routing.skipsNothing,
		generation:   b.generation,
		returned:     returned,
		floor:        floor,
		first:        floor,
		next:         floor,
		unread:       map[uint32]bool{},
	}
	for _, f := range filters {
		parsed, _ := selector.Parse(f.Type, f.Expression) // only valid filters are put in force
		x.selectors = append(x.selectors, parsed)
		x.cursors = append(x.cursors, floor)
		x.handedOver = append(x.handedOver, map[uint32]bool{})
	}

	if q.routes == nil {
		q.routes = map[string]*routeIndex{}
	}
	q.routes[b.topic.Name] = x
	return x
}

// scanRouted scans the part of [floor, end) that b.routes covers, and extends that part until it finds something.
func (sc *scanner) scanRouted(b *batch, q *queue, floor, end offset.Queue) error {
	for parts, extended := len(b.parts), false; ; extended = true {
		q.mu.Lock()
		covered := min(b.routes.next, end)
		q.mu.Unlock()
		if err := sc.scanRange(b, q, floor, covered); err != nil || covered == end || !b.hasRoom() {
			return err
		}
		if len(b.parts) > parts || (extended && b.timeSliceOver()) {
			b.incomplete = true
			return nil
		}
		if next, err := sc.extendRoutes(b, q, min(end, covered+routesPerExtension)); next == covered {
			return err // after some progress, the error comes again
		}
	}
}

// extendRoutes extends b.routes towards end, and returns how far it then reaches.
func (sc *scanner) extendRoutes(b *batch, q *queue, end offset.Queue) (next offset.Queue, err error) {
	q.lookAheadLock.Lock()
	defer q.lookAheadLock.Unlock()
	q.mu.Lock()
	defer q.mu.Unlock()

	x := b.routes
	isSettled := func(at offset.Queue) bool {
		status, _ := sc.state.Standing(q.GroupQueue, at)
		return status == state.Done
	}
	for x.next < end {
		from, count := x.next, 0
		for count < int(min(end-from, unitsPerRead)) && !isSettled(from+offset.Queue(count)) {
			count++
		}
		if count == 0 {
			x.add(0)
			continue
		}
		var matches []uint32
		q.unlocked(func() { matches, err = sc.readLanes(q, from, count, x.test) })
		for _, filters := range matches {
			x.add(filters)
		}
		q.lanesRead.Add(int64(len(matches)))
		if err != nil || len(matches) == 0 || b.timeSliceOver() {
			break
		}
	}

	for lane := range x.unread {
		q.lanes.markReady(lane)
	}
	clear(x.unread)
	sc.state.ReadAhead(q.key, x.next, nil)
	return x.next, err
}

// reserveRouted reserves never-delivered messages of an unordered queue in [floor, end): those that b's filter matches,
// and those that no filter matches, which b then skips.
func (sc *scanner) reserveRouted(b *batch, q *queue, floor, end offset.Queue) (candidates []candidate) {
	q.mu.Lock()
	defer q.mu.Unlock()

	cursor, passed := &b.routes.cursors[b.routing.own], true
	first, hasFirst := b.firstOffsetIn(q)
	var fresh offset.Range
	for at, room := max(*cursor, floor), b.remaining; room > 0 && len(candidates) < OrderedScanMax; at++ {
		if at >= fresh.Max {
			fresh = sc.state.FreshMessages(q.GroupQueue, at)
			at = fresh.Min
		}
		if passed {
			*cursor = at
		}
		exceedsSpan := hasFirst && max(at-first, first-at) > OffsetSpanMax
		if at >= end || exceedsSpan {
			break
		}
		if b.mustLeave(at) {
			continue
		}

		passed = false
		if q.reservedOffsets[at] {
			continue
		}
		if !hasFirst {
			first, hasFirst = at, true
		}
		if b.routes.matching(at) != 0 {
			room--
		}
		q.reservedOffsets[at] = true
		candidates = append(candidates, candidate{offset: at})
	}
	return candidates
}

// handOver keeps a lane ready for the requests that can take its message at. The queue's mutex must be held.
func (x *routeIndex) handOver(lane uint32, at offset.Queue) {
	if !x.covers(at) {
		x.unread[lane] = true
		return
	}
	for i, filters := 0, x.matching(at); i < len(x.filters); i++ {
		if filters&(1<<i) != 0 {
			x.handedOver[i][lane] = true
		}
	}
}

// takeHandedOver removes and returns a lane that was handed over to b's filter. The queue's mutex must be held.
func (b *batch) takeHandedOver() (lane uint32, ok bool) {
	if b.routes != nil {
		for lane := range b.routes.handedOver[b.routing.own] {
			delete(b.routes.handedOver[b.routing.own], lane)
			return lane, true
		}
	}
	return 0, false
}
