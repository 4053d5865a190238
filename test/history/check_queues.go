package history

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// place is where a message stands in Topic.
type place struct {
	queue  int32
	offset int64
}

// anyMember is what one member holds; K2 and K3 say that all hold the same.
func (h *History) anyMember() map[int32]Content {
	var names []string
	for name := range h.Final {
		names = append(names, name)
	}
	if len(names) == 0 {
		return nil
	}
	return h.Final[slices.Min(names)]
}

// copies lists where each value stands.
func (h *History) copies() map[string][]place {
	all := map[string][]place{}
	for q, held := range h.anyMember() {
		for _, s := range held.Seen {
			all[s.Value] = append(all[s.Value], place{q, s.Offset})
		}
	}
	return all
}

// acked lists the immediate sends that succeeded, by queue. Both orders are new lists.
func (h *History) acked() (byBegin, byEnd map[int32][]*Send) {
	byBegin, byEnd = map[int32][]*Send{}, map[int32][]*Send{}
	for _, s := range h.Sends {
		if s.Outcome == OK && s.Delay == 0 && !s.Echo {
			byBegin[s.Queue] = append(byBegin[s.Queue], s)
		}
	}
	for q, sends := range byBegin {
		slices.SortFunc(sends, func(a, b *Send) int { return cmp.Compare(a.Begin, b.Begin) })
		byEnd[q] = slices.SortedFunc(slices.Values(sends), func(a, b *Send) int { return cmp.Compare(a.End, b.End) })
	}
	return byBegin, byEnd
}

// everythingRead calls see for each message of Topic that somebody was shown.
func (h *History) everythingRead(see func(who string, s Seen)) {
	for member, queues := range h.Final {
		for _, held := range queues {
			for _, s := range held.Seen {
				see(member+" at the end", s)
			}
		}
	}
	for _, read := range h.Reads {
		if read.Topic == Topic {
			for _, s := range read.Seen {
				see(fmt.Sprintf("%s from %s at %v", read.Client, cmp.Or(read.Node, "the group"), read.EndAt), s)
			}
		}
	}
}

// findLost is K1: each send that was answered with success stands where the answer said, on every member; and nothing
// is gone that is to be kept.
func findLost(h *History, r *report) {
	for member, queues := range h.Final {
		at := map[place]string{}
		for q, held := range queues {
			if h.Kept && held.Min > 0 {
				r.add("queue %d of %s begins at %d, and nothing is old enough to go", q, member, held.Min)
			}
			for _, s := range held.Seen {
				at[place{q, s.Offset}] = s.Value
			}
		}
		for _, s := range h.Sends {
			if s.Outcome != OK || s.Delay > 0 || s.Offset < queues[s.Queue].Min {
				continue
			}
			if got := at[place{s.Queue, s.Offset}]; got != s.Value {
				r.add("%s was acknowledged by %s at offset %d of queue %d (begun %v, ended %v); %s has %q there",
					s.Value, s.Node, s.Offset, s.Queue, s.BeginAt, s.EndAt, member, got)
			}
		}
	}
}

// findTwoValues is K2: nobody ever saw two values at one place.
func findTwoValues(h *History, r *report) {
	type sight struct{ value, who string }
	first := map[place]sight{}
	see := func(who string, s Seen) {
		at := place{s.Queue, s.Offset}
		if f, known := first[at]; !known {
			first[at] = sight{s.Value, who}
		} else if f.value != s.Value {
			r.add("offset %d of queue %d is %s for %s, and %s for %s", s.Offset, s.Queue, f.value, f.who, s.Value, who)
		}
	}
	h.everythingRead(see)
	for _, s := range h.Sends {
		if s.Outcome == OK && s.Delay == 0 {
			see("its sender", Seen{Queue: s.Queue, Offset: s.Offset, Value: s.Value})
		}
	}
}

// findHoles is K3: the queues have no holes and the same bounds on all members.
func findHoles(h *History, r *report) {
	bounds := map[int32][2]int64{}
	for member, queues := range h.Final {
		for q, held := range queues {
			if b, ok := bounds[q]; ok && b != [2]int64{held.Min, held.Max} {
				r.add("queue %d holds [%d, %d) on %s and [%d, %d) elsewhere", q, held.Min, held.Max, member, b[0], b[1])
			}
			bounds[q] = [2]int64{held.Min, held.Max}
			if int64(len(held.Seen)) != held.Max-held.Min {
				r.add("queue %d of %s has %d messages in [%d, %d)", q, member, len(held.Seen), held.Min, held.Max)
			}
			for i, s := range held.Seen {
				if want := held.Min + int64(i); s.Offset != want {
					r.add("queue %d of %s has offset %d in the place of %d", q, member, s.Offset, want)
					break
				}
			}
		}
	}
}

// findPhantoms is K4: what is there was sent, whole, and not refused.
func findPhantoms(h *History, r *report) {
	sends := map[string]*Send{}
	for _, s := range slices.Concat(h.Sends, h.Others) {
		sends[s.Value] = s
	}
	see := func(who string, s Seen) {
		switch send := sends[s.Value]; {
		case send == nil:
			r.add("offset %d of queue %d for %s: %s, which nobody sent", s.Offset, s.Queue, who, s.Value)
		case send.Outcome == Fail:
			r.add("offset %d of queue %d for %s: %s, which was refused: %s", s.Offset, s.Queue, who, s.Value, send.Error)
		}
	}
	h.everythingRead(see)
	for _, read := range h.Reads {
		if read.Topic != Topic {
			for _, s := range read.Seen {
				see(read.Client+" in "+read.Topic, s)
			}
		}
	}
}

// findDuplicates is K5: no more copies than attempts.
func findDuplicates(h *History, r *report) {
	attempts := map[string]int{}
	for _, s := range h.Sends {
		attempts[s.Value] += s.Attempts
	}
	for value, at := range h.copies() {
		if n, sent := attempts[value]; sent && len(at) > n {
			r.add("%s was sent in %d attempts and stands at %v", value, n, at)
		}
	}
}

// findReordered is K6: what ended before another send of the queue began stands before it.
func findReordered(h *History, r *report) {
	byBegin, byEnd := h.acked()
	for q, sends := range byBegin {
		ended := byEnd[q]
		var highest *Send
		for _, s := range sends {
			for ; len(ended) > 0 && ended[0].End < s.Begin; ended = ended[1:] {
				if highest == nil || ended[0].Offset > highest.Offset {
					highest = ended[0]
				}
			}
			if highest != nil && s.Offset <= highest.Offset {
				r.add("queue %d: %s at offset %d began after %s at offset %d had ended", q, s.Value, s.Offset, highest.Value, highest.Offset)
			}
		}
	}
}

// findDisorder is K7: what an ordered producer got acknowledged stands in its order, the first copy of each, and in one
// queue.
func findDisorder(h *History, r *report) {
	copies, last := h.copies(), map[string]*Send{}
	first := func(s *Send) (at int64, there bool) { // lost is K1's, and retention's
		at = Forever
		for _, p := range copies[s.Value] {
			at = min(at, p.offset)
		}
		return at, at < Forever
	}
	for _, s := range h.Sends {
		if !s.Ordered || s.Outcome != OK {
			continue
		}
		before := last[s.Client]
		last[s.Client] = s
		at, there := first(s)
		if before == nil || !there {
			continue
		}
		if before.Queue != s.Queue {
			r.add("%s is in queue %d, %s before it in queue %d", s.Value, s.Queue, before.Value, before.Queue)
		}
		if prev, there := first(before); there && prev >= at {
			r.add("%s stands at offset %d, %s before it at %d", s.Value, at, before.Value, prev)
		}
	}
}

// earliest is how much before its time a delayed message may be stored: the store clock counts milliseconds.
const earliest = 2 * time.Millisecond

// findWrongDelays is K11: each delayed message that was taken comes out, and not early. Due times are wall-clock times
// of the leader that took it, so all clocks must have been right. That a message comes out once is K5's.
func findWrongDelays(h *History, r *report) {
	if h.Skewed {
		return
	}
	at, stored, cut := h.copies(), map[place]int64{}, false
	for q, held := range h.anyMember() {
		cut = cut || held.Min > 0 // retention may have taken what came out early
		for _, s := range held.Seen {
			stored[place{q, s.Offset}] = s.Stored
		}
	}
	for _, s := range h.Sends {
		if s.Delay == 0 || s.Outcome == Fail {
			continue
		}
		if s.Outcome == OK && len(at[s.Value]) == 0 && !cut {
			r.add("%s was taken at %v, to come out after %v, and did not", s.Value, s.EndAt, s.Delay)
		}
		due := h.Began.Add(s.BeginAt + s.Delay - earliest).UnixMilli()
		for _, p := range at[s.Value] {
			if early := due - stored[p]; early > 0 {
				r.add("%s came %d ms early at %v", s.Value, early, p)
			}
		}
	}
}
