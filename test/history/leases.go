package history

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Leased is the topic whose messages are taken one by one (K25). The value of a message without its last part is its
// message group.
const Leased = "leased"

// The groups that take them.
const (
	Takers = "takers"
	InLine = "in-line" // in the order of each message group
)

// Lease is a message that a client took for a time.
type Lease struct {
	Span          // of the receive; all that came together have the same
	Group, Client string
	Seen
	Times    int32         // how often it was delivered before, as the client was told
	Given    time.Duration // for how long the client has it
	Released bool          `json:",omitempty"` // it gave the message back
	Settled  Span          // of its words that the message is done; Begin is 0 if it never said so
	Outcome  Outcome       `json:",omitempty"` // of these
}

// Take records messages that a client got together.
func (h *History) Take(all []*Lease) { h.record(func() { h.Leases = append(h.Leases, all...) }) }

// Change changes what is recorded of a lease.
func (h *History) Change(how func()) { h.record(how) }

type leasePlace struct {
	group  string
	queue  int32
	offset int64
}

// findWrongLeases is K25 for what came: nobody gets a message while another one has it, or after it was done; the count
// of deliveries rises with each.
func findWrongLeases(h *History, r *report) {
	of := map[leasePlace][]*Lease{}
	for _, l := range h.Leases {
		p := leasePlace{l.Group, l.Queue, l.Offset}
		for _, before := range of[p] {
			compareLeases(r, before, l)
		}
		of[p] = append(of[p], l)
	}
}

func compareLeases(r *report, a, b *Lease) {
	if a.Begin > b.Begin {
		a, b = b, a
	}
	switch {
	case a.Outcome == OK && a.Settled.End < b.Begin:
		r.add("%s was done by %s for %s at %v, and %s got it at %v", a.Value, a.Client, a.Group, a.Settled.EndAt, b.Client, b.EndAt)
	case !a.Released && !b.Released && b.EndAt < a.BeginAt+a.Given && a.EndAt < b.BeginAt+b.Given:
		r.add("%s was given to %s for %v at %v, and to %s at %v", a.Value, a.Client, a.Given, a.BeginAt, b.Client, b.EndAt)
	case a.End < b.Begin && a.Times >= b.Times:
		r.add("%s was delivered %d times before when %s got it, and %d times when %s got it later", a.Value, a.Times, a.Client, b.Times, b.Client)
	}
}

// findOutOfLine is K25 for ordered groups: nobody gets a message before the one before it in its message group is done,
// unless both come together.
func findOutOfLine(h *History, r *report) {
	leases := map[string][]*Lease{} // by value
	lanes := map[string][]Seen{}
	for _, l := range h.Leases {
		if l.Group != InLine {
			continue
		}
		if len(leases[l.Value]) == 0 {
			lanes[laneOf(l.Value)] = append(lanes[laneOf(l.Value)], l.Seen)
		}
		leases[l.Value] = append(leases[l.Value], l)
	}
	for _, lane := range lanes {
		slices.SortFunc(lane, func(a, b Seen) int { return cmp.Or(cmp.Compare(a.Queue, b.Queue), cmp.Compare(a.Offset, b.Offset)) })
		for i := 1; i < len(lane); i++ {
			if lane[i].Queue != lane[i-1].Queue {
				continue
			}
			for _, l := range leases[lane[i].Value] {
				ready := func(before *Lease) bool {
					return (before.Settled.Begin > 0 && before.Settled.Begin < l.End) || before.Begin == l.Begin
				}
				before := leases[lane[i-1].Value]
				// Retention may have removed it; then it never comes again.
				removed := !h.Kept && !slices.ContainsFunc(before, func(b *Lease) bool { return b.End > l.End })
				if !removed && !slices.ContainsFunc(before, ready) {
					r.add("%s got %s at %v before %s was done", l.Client, l.Value, l.EndAt, lane[i-1].Value)
				}
			}
		}
	}
}

func laneOf(value string) string {
	return value[:max(strings.LastIndexByte(value, '-'), 0)]
}

// findNeverTaken is K25 for what did not come: every group gets every message that was acknowledged.
func findNeverTaken(h *History, r *report) {
	got := map[string]bool{}
	for _, l := range h.Leases {
		got[l.Group+" "+l.Value] = true
	}
	if len(got) == 0 || !h.Kept {
		return
	}
	for _, s := range h.Others {
		for _, group := range []string{Takers, InLine} {
			if s.Topic == Leased && s.Outcome == OK && !got[group+" "+s.Value] {
				r.add("%s was acknowledged at %v, and %s never got it", s.Value, s.EndAt, group)
			}
		}
	}
}
