package light

import "github.com/raftmq/raftmq/internal/offset"

// Sweep is the leader's pass over all light queues, in steps that each give one small command (state.State.SweepLight).
// Without being asked it removes the references whose messages are gone, the queues of deleted topics, and the queues
// that have neither messages nor consumers.
type Sweep struct {
	// Expired, unless nil, reports whether a queue is to be removed with its unread messages and its consumers. It is
	// called without a lock, for every other queue, and First leaves out the messages that are gone. A queue that is
	// written or read before the command is applied stays.
	Expired func(Queue) bool
	// Awaited, unless nil, reports whether a queue may have a reader that has no offset in it yet, such as a bound
	// consumer group. While the full runs of references take more than a quarter of QueueBytesMax, a sweep removes those
	// that all consumers of a queue are done with, unless it is awaited or has none.
	Awaited func(Queue) bool
	// GroupTime (ms) tells which reservations have ended.
	GroupTime int64

	next uint32 // id
}

// sweepStep is how many ids one step examines. It bounds the time for which the command holds up Apply.
const sweepStep = 1024

// candidate is what a step copies of a queue under the lock.
type candidate struct {
	Queue
	oldest       Reference
	orphan       bool
	hasConsumers bool         // set only if the queue is empty or space is short
	read         offset.Queue // the end of the runs that all consumers are done with; set only if space is short
}

// Step examines the next queues, and returns the command to propose, or nil if there is nothing to remove. After the
// last step of a pass more is false, and the next call begins another pass.
func (s *Sweep) Step(v View, first FirstReadable) (command []byte, more bool) {
	candidates, more := v.t.candidates(s.next, s.GroupTime)
	s.next += sweepStep
	if !more {
		s.next = 0
	}
	var all []removal
	for _, c := range candidates {
		q := c.Queue
		if !c.orphan && q.First < q.Next && c.oldest.Ordinal < first(q.Parent, c.oldest.Queue) {
			rest, _ := v.skipGone(q.Name, first, 0, End)
			q.First = min(rest.Min, q.Next)
		}
		switch {
		case c.orphan, c.First == c.Next && !c.hasConsumers, s.Expired != nil && s.Expired(q):
			all = append(all, expiryOf(q))
		case q.First > c.First:
			all = append(all, removal{queue: q.Name, what: removeReferences, offset: q.First})
		case c.read > c.First && (s.Awaited == nil || !s.Awaited(q)):
			all = append(all, removal{queue: q.Name, what: removeRead, offset: c.read})
		}
	}
	if len(all) == 0 {
		return nil, more
	}
	return appendRemovals(nil, all), more
}

func (t *Table) candidates(from uint32, groupTime int64) (all []candidate, more bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	short := t.runs.bytes >= t.limits.queueBytes/4
	for id := from; id < min(from+sweepStep, t.headers.end()); id++ {
		h, ok := t.header(id)
		if !ok {
			continue
		}
		c := candidate{Queue: h.describe(string(t.names.get(id))), orphan: t.isOrphan(&h)}
		if h.first < h.next {
			var buffer [runLength]Reference
			c.oldest = t.run(buffer[:0], id, &h, h.first)[0]
		}
		if h.first == h.next || (short && h.first < h.runStart(h.next)) {
			var read offset.Queue
			if read, c.hasConsumers = t.readByAll(id, &h); c.hasConsumers {
				c.read = h.origin + h.runStart(read-h.origin)
			}
		}
		if c.orphan || h.first < h.next || t.reservation(id, groupTime).messages == 0 {
			all = append(all, c)
		}
	}
	return all, from+sweepStep < t.headers.end()
}
