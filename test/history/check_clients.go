package history

import (
	"cmp"
	"slices"
	"time"
)

// The groups of topic Large. The first reads all queues, the second one message over a link on which that takes longer
// than any timeout.
const (
	LargeGroup = "large"
	Crawler    = "crawler"
)

// OwedTo lists what a group has to get: messages that were acknowledged after it subscribed to topic Owed, or those of
// topic Large.
func (h *History) OwedTo(group string) (owed []*Send) {
	h.record(func() {
		for _, s := range h.Others {
			if s.Outcome == OK && h.owes(group, s) {
				owed = append(owed, s)
			}
		}
	})
	return owed
}

func (h *History) owes(group string, s *Send) bool {
	switch group {
	case LargeGroup:
		return s.Topic == Large && h.Kept
	case Crawler:
		return s.Topic == Large && h.Kept && s.Queue == 0 && s.Offset == 0
	}
	return s.Topic == Owed && h.Kept && s.Begin > h.OwedSince &&
		slices.ContainsFunc(h.Subscriptions, func(one *Subscription) bool { return one.Group == group && one.Since < s.Begin })
}

// Missing lists what a group has to get and did not.
func (h *History) Missing(group string) []*Send {
	got := map[string]bool{}
	h.record(func() {
		for _, read := range h.Reads {
			if read.Group == group {
				for _, s := range read.Seen {
					got[s.Value] = true
				}
			}
		}
	})
	return slices.DeleteFunc(h.OwedTo(group), func(s *Send) bool { return got[s.Value] })
}

// findOwed is K18: a group gets what is acknowledged after it has subscribed.
func findOwed(h *History, r *report) {
	for _, one := range h.Subscriptions {
		for _, s := range h.Missing(one.Group) {
			r.add("%s did not get %s, which was acknowledged at %v at offset %d of queue %d", one.Group, s.Value, s.EndAt, s.Offset, s.Queue)
		}
	}
}

// findTwoHolders is K19: no two clients believe at a time that they hold one queue.
func findTwoHolders(h *History, r *report) {
	all := slices.SortedFunc(slices.Values(h.Holdings), func(a, b *Holding) int { return cmp.Compare(a.From, b.From) })
	for i, a := range all {
		for _, b := range all[i+1:] {
			if a.Queue == b.Queue && a.Client != b.Client && b.From < a.To {
				r.add("%s holds queue %d from %v to %v, and %s from %v on", a.Client, a.Queue, a.From, a.To, b.Client, b.From)
			}
		}
	}
}

// promptMax is how long a call may take while nothing is wrong but that reads are slow.
const promptMax = time.Second

// findWaiting is K20: no send and no offset waits for what others read, while the disk of one member is slow.
func findWaiting(h *History, r *report) {
	if !h.Prompt {
		return
	}
	for _, s := range h.Sends {
		if took := s.EndAt - s.BeginAt; s.Outcome == OK && s.Delay == 0 && took > promptMax && !h.manyFaults(s.Span) {
			r.add("%s took %v from %v on", s.Value, took, s.BeginAt)
		}
	}
	for _, a := range h.Asks {
		if took := a.EndAt - a.BeginAt; a.Outcome == OK && took > promptMax && !h.manyFaults(a.Span) {
			r.add("a %s of %s took %v from %v on", a.Kind, a.Group, took, a.BeginAt)
		}
	}
}

// findNeedlessFailures is K21: a request fails because of a fault, and never because of what some other client has
// sent.
func findNeedlessFailures(h *History, r *report) {
	for _, s := range h.Sends {
		h.judge(r, s)
	}
	for _, a := range h.Asks {
		if a.Kind != Pull && h.failedInCalm(a.Span, a.Outcome) {
			r.add("a %s of %s failed from %v to %v, when nothing was wrong", a.Kind, a.Group, a.BeginAt, a.EndAt)
		}
	}
}

func (h *History) judge(r *report, s *Send) {
	if h.failedInCalm(s.Span, s.Outcome) {
		r.add("%s failed from %v to %v, when nothing was wrong: %s", s.Value, s.BeginAt, s.EndAt, s.Error)
	}
}

// findFailedLarge is K22: nothing about large messages fails without a fault.
func findFailedLarge(h *History, r *report) {
	for _, s := range h.Others {
		if s.Topic == Large {
			h.judge(r, s)
		}
	}
	for _, a := range h.Asks {
		if a.Kind == Pull && h.failedInCalm(a.Span, a.Outcome) {
			r.add("a pull of queue %d at %d failed from %v to %v, when nothing was wrong", a.Queue, a.Offset, a.BeginAt, a.EndAt)
		}
	}
}

// findMissingLarge is K22, too: large messages have arrived. The harness has waited a little longer than the links
// take.
func findMissingLarge(h *History, r *report) {
	for _, group := range []string{LargeGroup, Crawler} {
		if lost := h.Missing(group); len(lost) > 0 {
			r.add("of %d large messages %d have not come to %s, the first %+v", len(h.OwedTo(group)), len(lost), group, *lost[0])
		}
	}
}

// findStoredTwice is K23: an idempotent send is stored once, whatever faults there were, unless a wrong clock has ended
// its window. Without a de-duplication window, every acknowledged call is a message of its own.
func findStoredTwice(h *History, r *report) {
	copies := h.copies()
	for _, s := range h.Sends {
		isDeduplicated := s.Idempotent || (s.Once && h.Dedup)
		if at := copies[s.Value]; len(at) > 1 && !h.Skewed && isDeduplicated {
			r.add("%s is idempotent, was sent in %d attempts from %v to %v, and stands at %v", s.Value, s.Attempts, s.BeginAt, s.EndAt, at)
		}
		if s.Echo && !h.Dedup {
			r.add("%s was sent again after an answer, at %v, and both have offset %d of queue %d", s.Value, s.BeginAt, s.Offset, s.Queue)
		}
	}
}

// findLeftOut is K24: a consumer that is told who consumes is among them. Else it gives up all its queues.
func findLeftOut(h *History, r *report) {
	for _, l := range h.Lists {
		if !slices.Contains(l.Members, l.Client) {
			r.add("%s asks %s at %v who consumes for %s, and is told: %v", l.Client, l.Node, l.BeginAt, l.Group, l.Members)
		}
	}
}
