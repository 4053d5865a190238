package namesrv

import (
	"container/heap"
	"time"
)

// memberIndex finds the members that a connection owns, and what expires next.
type memberIndex struct {
	byConn    map[uint64]map[*member]struct{}
	deadlines deadlineHeap // one for each member, and one for each broker group without members
}

// renew records a registration or heartbeat of m. The newest connection owns the registration.
func (x *memberIndex) renew(now time.Time, m *member, conn uint64) {
	if !m.expiry.scheduled() || conn > m.conn {
		x.disown(m)
		m.conn = conn
		if x.byConn[conn] == nil {
			x.byConn[conn] = map[*member]struct{}{}
		}
		x.byConn[conn][m] = struct{}{}
	}
	m.seen = now
	x.deadlines.schedule(&m.expiry, now.Add(m.timeout))
}

// delete removes m from its broker group and from the index.
func (x *memberIndex) delete(m *member) {
	delete(m.group.members, m.key)
	x.disown(m)
	x.deadlines.cancel(&m.expiry)
}

func (x *memberIndex) disown(m *member) {
	delete(x.byConn[m.conn], m)
	if len(x.byConn[m.conn]) == 0 {
		delete(x.byConn, m.conn)
	}
}

// deadline is the time at which a member expires or, if member is nil, at which an empty broker group is forgotten.
type deadline struct {
	group    *group
	member   *member
	at       time.Time
	position int // index in the heap plus one; 0 if it is not scheduled
}

func (d *deadline) scheduled() bool { return d.position > 0 }

// deadlineHeap is a heap.Interface with the earliest deadline first.
type deadlineHeap []*deadline

// schedule adds d, or moves it to another time.
func (h *deadlineHeap) schedule(d *deadline, at time.Time) {
	d.at = at
	if d.scheduled() {
		heap.Fix(h, d.position-1)
	} else {
		heap.Push(h, d)
	}
}

// cancel removes d if it is scheduled.
func (h *deadlineHeap) cancel(d *deadline) {
	if d.scheduled() {
		heap.Remove(h, d.position-1)
	}
}

// due returns the earliest deadline if it has been reached, and otherwise nil. The deadline stays scheduled.
func (h deadlineHeap) due(now time.Time) *deadline {
	if len(h) == 0 || now.Before(h[0].at) {
		return nil
	}
	return h[0]
}

func (h deadlineHeap) Len() int           { return len(h) }
func (h deadlineHeap) Less(i, j int) bool { return h[i].at.Before(h[j].at) }

func (h deadlineHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].position, h[j].position = i+1, j+1
}

func (h *deadlineHeap) Push(x any) {
	d := x.(*deadline)
	*h = append(*h, d)
	d.position = len(*h)
}

func (h *deadlineHeap) Pop() any {
	last := len(*h) - 1
	d := (*h)[last]
	(*h)[last], *h, d.position = nil, (*h)[:last], 0
	return d
}
