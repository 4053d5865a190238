package light

import (
	"cmp"
	"math"
	"slices"

	"github.com/raftmq/raftmq/internal/offset"
)

// Change tells the broker to look at a light queue again. It is a hint to wake readers; the state says what there is to
// deliver.
type Change struct {
	Kind   ChangeKind
	Queue  string
	Parent uint32
	Group  string // for Consumed
}

// ChangeKind says what happened to a queue.
type ChangeKind uint8

const (
	Appended ChangeKind = iota // it got messages
	Consumed                   // the offset or the leases of Group changed
	Trimmed                    // it lost references, and with them the leases of all consumer groups on those
	Removed                    // it expired or was deleted. The queues of a deleted topic are reported only when they are swept
)

// Entry is what a command needs of the log entry that holds it.
type Entry struct {
	GroupTime int64 // ms
	Changes   *[]Change
}

func (e Entry) report(c Change) {
	if n := len(*e.Changes); n == 0 || (*e.Changes)[n-1] != c {
		*e.Changes = append(*e.Changes, c)
	}
}

// Apply applies a command of this package, and returns the code and the detail of its result.
func (t *Table) Apply(e Entry, kind uint8, payload []byte) (code int32, detail any) {
	t.mu.Lock()
	defer t.mu.Unlock()

	switch kind {
	case KindCommit:
		if all, ok := decodeCommits(payload); ok {
			for i := range all {
				code = cmp.Or(code, t.commit(e, &all[i]))
			}
			return code, nil
		}
	case KindTake:
		if take, ok := decodeTake(payload); ok {
			return t.take(e, &take)
		}
	case KindSettle:
		if queue, group, all, ok := decodeSettle(payload); ok {
			return t.changeLeases(e, queue, group, all, func(l *Lease) bool { l.Fence = settled; return true }), nil
		}
	case KindRenew:
		if n, ok := decodeRenewal(payload); ok {
			return t.changeLeases(e, n.Queue, n.Group, n.Messages, func(l *Lease) bool { return n.change(l, e.GroupTime) }), nil
		}
	case KindRemove:
		if all, ok := decodeRemovals(payload); ok {
			return codeOK, t.applyRemovals(e, all)
		}
	}
	return codeInvalid, nil
}

// ensure returns the queue of a target. It creates one at the floor if there is none, or if the name's queue is an
// orphan.
func (t *Table) ensure(e Entry, to target, parent uint32) (uint32, header) {
	if to.exists {
		h, _ := t.header(to.id)
		if !t.isOrphan(&h) {
			return to.id, h
		}
		t.remove(e, to.id, &h)
	}
	id, h := t.names.add(to.name), header{parent: parent, origin: t.floor, lastWrite: e.GroupTime, lastUse: e.GroupTime}
	t.putHeader(id, &h)
	return id, h
}

// putHeader invalidates h.tail if that was read from the table.
func (t *Table) putHeader(id uint32, h *header) {
	t.scratch = h.append(t.scratch[:0])
	t.headers.set(id, t.scratch)
	t.chargeGrowth(h.parent)
}

func (t *Table) putConsumer(e Entry, queue string, id uint32, h *header, c *Consumer) {
	t.scratch = c.append(t.scratch[:0], h.origin)
	t.consumers.set(consumerKey(id, c.Group), t.scratch)
	h.lastUse = e.GroupTime
	t.putHeader(id, h)
	e.report(Change{Kind: Consumed, Queue: queue, Parent: h.parent, Group: c.Group})
}

func (t *Table) commit(e Entry, c *Commit) int32 {
	id, h, exists := t.lookup(c.Queue)
	consumer, known := Consumer{Group: c.Group}, false
	if exists {
		consumer, known = t.consumer(id, &h, c.Group)
	}

	switch {
	case c.Mode == Forget && known:
		key := consumerKey(id, c.Group)
		t.consumers.removeRange(key, append(key, 0))
		h.lastUse = e.GroupTime
		t.putHeader(id, &h)
		e.report(Change{Kind: Consumed, Queue: c.Queue, Parent: h.parent, Group: c.Group})
		return codeOK
	case c.Mode == Forget, c.Mode == Start && known:
		return codeOK
	case !known && t.consumers.bytes >= t.limits.consumerBytes, !exists && t.queueBytes() >= t.limits.queueBytes:
		return Full
	case !exists && t.names.count >= t.limits.queues/2:
		return TooManyQueues
	case !exists && c.Parent != 0 && !t.topicExists(c.Parent):
		return codeNoSuchTopic
	case !exists:
		to := target{name: []byte(c.Queue)}
		to.id, to.exists = t.names.find(to.name)
		id, h = t.ensure(e, to, c.Parent)
	}

	at := min(max(c.Offset, h.origin+h.first), h.end())
	if c.Mode == Advance && at >= consumer.Offset() {
		consumer.endLeases(func(l Lease) bool { return l.Offset < at })
		consumer.Next = max(consumer.Next, at)
	} else {
		consumer.Next, consumer.Leases = at, nil
	}
	t.putConsumer(e, c.Queue, id, &h, &consumer)
	return codeOK
}

// settled is the fence of a lease that the present command has ended. No delivery has it.
const settled = -1

func isSettled(l Lease) bool { return l.Fence == settled }

func (t *Table) take(e Entry, take *Take) (code int32, detail any) {
	id, h, exists := t.lookup(take.Queue)
	if !exists {
		return codeStale, nil
	}
	c, known := t.consumer(id, &h, take.Group)
	again, room := c.Deliverable(e.GroupTime, take.Ordered, take.Attempt)
	if take.From < take.To && (take.From != c.Next || take.To > h.end()) {
		return codeStale, nil
	}

	available := Consumer{Leases: again}
	for _, at := range take.Dropped {
		if available.Lease(at) == nil {
			return codeStale, nil
		}
		c.Lease(at).Fence = settled
	}

	leased := make([]Lease, 0, len(take.Messages))
	for _, at := range take.Messages {
		l := Lease{
			Offset:     at,
			Fence:      take.Fence,
			Attempt:    take.Attempt,
			Deliveries: 1,
			End:        e.GroupTime + take.Lease.Milliseconds(),
		}
		if at >= take.From && at < take.To {
			if take.Ordered && room == 0 {
				return codeStale, nil
			}
			c.Leases = append(c.Leases, l)
		} else {
			old := c.Lease(at)
			if available.Lease(at) == nil || isSettled(*old) || old.Fence >= take.Fence {
				return codeStale, nil
			}
			l.Deliveries = old.Deliveries
			if old.End <= e.GroupTime {
				l.Deliveries = min(old.Deliveries, math.MaxInt32-1) + 1
			}
			*old = l
		}
		leased = append(leased, l)
	}

	c.endLeases(isSettled)
	switch {
	case take.Ordered && !slices.Equal(c.Leases[:len(leased)], leased): // invariant 5
		return codeStale, nil
	case len(c.Leases) > LeasesMax:
		return TooManyLeases, nil
	case !known && t.consumers.bytes >= t.limits.consumerBytes:
		return Full, nil
	}
	c.Next += take.To - take.From
	t.putConsumer(e, take.Queue, id, &h, &c)
	return codeOK, leased
}

// changeLeases calls change for each delivery whose lease still has its fence.
func (t *Table) changeLeases(e Entry, queue, group string, all []Delivery, change func(*Lease) bool) (code int32) {
	id, h, exists := t.lookup(queue)
	if !exists {
		return codeStale
	}
	c, _ := t.consumer(id, &h, group)
	changed := false
	for _, d := range all {
		if l := c.Lease(d.Offset); l != nil && l.Fence == d.Fence && change(l) {
			changed = true
		} else {
			code = codeStale
		}
	}
	if changed {
		c.endLeases(isSettled)
		t.putConsumer(e, queue, id, &h, &c)
	}
	return code
}

func (n *Renewal) change(l *Lease, groupTime int64) bool {
	if n.Fence > 0 && n.Fence <= l.Fence {
		return false
	}
	if n.Suspend && !l.Suspended {
		l.Suspended, l.Deliveries = true, l.Deliveries-1
	}
	l.Fence, l.End = max(l.Fence, n.Fence), groupTime+n.Lease.Milliseconds()
	return true
}

func (t *Table) applyRemovals(e Entry, all []removal) (removed int) {
	for _, one := range all {
		id, ok := t.names.find([]byte(one.queue))
		if !ok {
			continue
		}
		switch h, _ := t.header(id); {
		case one.what == removeQueue, one.what == removeIfUnused && one.offset == h.end() && one.lastUse == h.lastUse:
			t.removeUnlessReserved(e, one.queue, id, &h)
			removed++
		case one.what == removeReferences:
			t.trim(e, id, &h, one.offset)
		case one.what == removeRead:
			if read, ok := t.readByAll(id, &h); ok {
				t.trim(e, id, &h, min(one.offset, read))
			}
		}
	}
	return removed
}

// readByAll returns the lowest committed offset of a queue's consumers. ok is false if it has none.
func (t *Table) readByAll(id uint32, h *header) (lowest offset.Queue, ok bool) {
	lowest = h.end()
	t.eachConsumer(id, h, "", func(c Consumer) bool {
		lowest, ok = min(lowest, c.Offset()), true
		return lowest > h.origin+h.first
	})
	return lowest, ok
}

func (t *Table) remove(e Entry, id uint32, h *header) {
	e.report(Change{Kind: Removed, Queue: string(t.names.get(id)), Parent: h.parent})
	if h.end() > t.floor {
		t.floor, t.floorChanged = h.end(), true
	}
	from, to := idKey(nil, id), idKey(nil, id+1)
	t.runs.removeRange(from, to)
	t.consumers.removeRange(from, to)
	t.reservations.removeRange(from, to)
	t.headers.set(id, nil)
	t.names.remove(id)
	t.chargeGrowth(h.parent)
}

// trim removes the references below an offset.
func (t *Table) trim(e Entry, id uint32, h *header, below offset.Queue) {
	first := min(below-h.origin, h.next)
	if first <= h.first {
		return
	}
	rest := appendRun(nil, t.run(nil, id, h, first)[first-h.runStart(first):])
	t.runs.removeRange(runKey(id, h.first), runKey(id, first))
	if first/runLength == h.next/runLength {
		h.tail = rest
	} else {
		t.runs.set(runKey(id, first), rest)
	}
	h.first = first
	t.putHeader(id, h)
	e.report(Change{Kind: Trimmed, Queue: string(t.names.get(id)), Parent: h.parent})
}

// RemoveGroup removes the offsets and leases of a consumer group from all queues.
func (t *Table) RemoveGroup(group string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.consumers.removeSuffix(idBytes, []byte(group), func(key []byte, size int) {
		t.charge(t.parentOf(key), Usage{ConsumerBytes: -int64(size)})
	})
}

// Highest returns an offset that no queue has exceeded.
func (t *Table) Highest() offset.Queue {
	highest := t.floor
	for id := range t.headers.end() {
		h, _ := t.header(id)
		highest = max(highest, h.end())
	}
	return highest
}

// Renumber moves every queue, with its consumers, so that its next message gets the offset base, and lets new queues
// begin there. base is not below [Table.Highest].
func (t *Table) Renumber(base offset.Queue) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.floorChanged = t.floorChanged || t.floor > t.base
	t.floor, t.base = base, base
	for id := range t.headers.end() {
		if h, ok := t.header(id); ok {
			h.origin = base - h.next
			t.putHeader(id, &h)
		}
	}
}
