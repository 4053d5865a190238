package history

import "slices"

// Rollback is a restore or a recovery. What was sent between the places Kept and Done in the order of calls may be
// lost.
type Rollback struct{ Kept, Done int64 }

// Consumer is a consumer group that keeps running through rollbacks. It must get the messages of Topic that are sent
// after the place Since.
type Consumer struct {
	Group, Topic string
	Since        int64
}

// RolledBack notes that the broker group has gone back to a log that has everything acknowledged before the place kept.
func (h *History) RolledBack(kept int64) {
	now := h.Begin().Begin
	h.record(func() { h.Rollbacks = append(h.Rollbacks, Rollback{kept, now}) })
}

// Consumes notes that a consumer group must get the messages of a topic from now on.
func (h *History) Consumes(group, topic string) {
	now := h.Begin().Begin
	h.record(func() { h.Consumers = append(h.Consumers, Consumer{group, topic, now}) })
}

// Skipped returns the acknowledged messages that a consumer must get and has not got: all but those that a rollback may
// have lost.
func (h *History) Skipped(c Consumer) (skipped []*Send) {
	h.record(func() {
		got := map[string]bool{}
		for _, read := range h.Reads {
			if read.Group == c.Group && read.Topic == c.Topic {
				for _, seen := range read.Seen {
					got[seen.Value] = true
				}
			}
		}
		for _, s := range slices.Concat(h.Sends, h.Others) {
			lost := func(r Rollback) bool { return s.End > r.Kept && s.Begin < r.Done }
			isOwed := s.Topic == c.Topic && s.Outcome == OK && s.Begin > c.Since
			if isOwed && !got[s.Value] && !slices.ContainsFunc(h.Rollbacks, lost) {
				skipped = append(skipped, s)
			}
		}
	})
	return skipped
}

// findSkipped is K30: a consumer that runs through restores and recoveries gets every message that they have not lost.
func findSkipped(h *History, r *report) {
	for _, c := range h.Consumers {
		for _, s := range h.Skipped(c) {
			r.add("%s skipped %s of %s, which was acknowledged at %v at offset %d of queue %d", c.Group, s.Value, c.Topic, s.EndAt, s.Offset, s.Queue)
		}
	}
}

// findReusedOffsets is K30, too: no queue offset is acknowledged for two messages, across restores and recoveries.
func findReusedOffsets(h *History, r *report) {
	if len(h.Rollbacks) == 0 {
		return // K1 and K2 say more
	}
	type place struct {
		topic  string
		queue  int32
		offset int64
	}
	first := map[place]string{}
	for _, s := range slices.Concat(h.Sends, h.Others) {
		if s.Outcome != OK {
			continue
		}
		at := place{s.Topic, s.Queue, s.Offset}
		if other, used := first[at]; used && other != s.Value {
			r.add("offset %d of queue %d of %s was acknowledged for %s and for %s", s.Offset, s.Queue, s.Topic, other, s.Value)
		}
		first[at] = s.Value
	}
}
