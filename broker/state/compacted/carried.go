package compacted

import (
	"math"
	"slices"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
)

// A second Table has the unread messages that were carried forward from old log. There, the survivors of a queue are
// one run without holes, from its first ordinal to its horizon, and there are no marks. Only the methods of this file,
// Move and RemoveTopic change such a table.
//
// Transactions end in any order, so the copies of half messages are a set with holes instead.

// NoHorizon is the horizon of a queue whose copies are such a set.
const NoHorizon offset.Queue = math.MaxInt64

// Add adds s to the set of queue k. It reports false and changes nothing unless s follows all copies in that set.
func (t *Table) Add(k consumequeue.Key, s Survivor) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	q := t.queues[k]
	if q == nil {
		q = &queue{first: s.Ordinal}
		t.insertLocked(k, q)
	}
	if page, _ := q.seek(s.Ordinal); page < len(q.pages) {
		return false
	}
	t.appendLocked(k, q, s)
	q.horizon = NoHorizon
	return true
}

// Extend adds s to the run of queue k. If s does not continue the run, it replaces it.
func (t *Table) Extend(k consumequeue.Key, s Survivor) {
	t.mu.Lock()
	defer t.mu.Unlock()
	q := t.queues[k]
	if q != nil && q.horizon != s.Ordinal {
		t.dropBelowLocked(k, q, q.horizon)
		q = nil
	}
	if q == nil {
		q = &queue{first: s.Ordinal}
		t.insertLocked(k, q)
	}
	t.appendLocked(k, q, s)
}

// Trim forgets the survivors whose copies lie before end, and those before them in their runs.
func (t *Table) Trim(end offset.Physical) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for k, q := range t.queues {
		switch last, ok := q.lastBefore(end); {
		case ok && q.horizon == NoHorizon:
			t.trimSetLocked(k, q, end)
		case ok:
			t.dropBelowLocked(k, q, last+1)
		}
	}
}

// trimSetLocked forgets only the copies before end.
func (t *Table) trimSetLocked(k consumequeue.Key, q *queue, end offset.Physical) {
	var gone []offset.Queue
	first := NoHorizon
	for _, p := range q.pages {
		for _, s := range p.survivors {
			if s.Position < end {
				gone = append(gone, s.Ordinal)
			} else {
				first = min(first, s.Ordinal)
			}
		}
	}
	for _, ordinal := range gone {
		t.removeLocked(k, q, ordinal)
	}
	t.dropBelowLocked(k, q, first)
}

// lastBefore returns the highest ordinal whose copy lies before end.
func (q *queue) lastBefore(end offset.Physical) (ordinal offset.Queue, ok bool) {
	for _, p := range slices.Backward(q.pages) {
		for i := len(p.survivors) - 1; i >= 0 && p.oldest < end; i-- {
			if p.survivors[i].Position < end {
				return p.survivors[i].Ordinal, true
			}
		}
	}
	return 0, false
}

// dropBelowLocked lets the run of queue k begin at first, and forgets the queue if nothing is left.
func (t *Table) dropBelowLocked(k consumequeue.Key, q *queue, first offset.Queue) {
	for len(q.pages) > 0 && q.pages[0].survivors[0].Ordinal < first {
		p := q.pages[0]
		for ; len(p.survivors) > 0 && p.survivors[0].Ordinal < first; p.survivors = p.survivors[1:] {
			t.counts[k.Topic]--
			t.bytes -= int64(p.survivors[0].Size)
		}
		t.changedPages[pageName{k, p.first}] = true
		p.findOldest()
		if len(p.survivors) == 0 {
			q.pages[0], q.pages = nil, q.pages[1:]
		}
	}
	q.first, t.changedQueues[k] = first, true
	if len(q.pages) == 0 {
		delete(t.queues, k)
		t.used.Store(len(t.queues) > 0)
	}
}

// OldestFrom returns the lowest position of the survivors of queue k from an ordinal on, and the horizon. ok is false
// unless that ordinal is in the run.
func (t *Table) OldestFrom(k consumequeue.Key, from offset.Queue) (oldest offset.Physical, horizon offset.Queue, ok bool) {
	if !t.InUse() {
		return 0, 0, false
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	q := t.queues[k]
	if q == nil {
		return 0, 0, false
	}
	page, index, ok := q.find(from)
	if !ok {
		return 0, 0, false
	}
	oldest = math.MaxInt64
	for _, s := range q.pages[page].survivors[index:] {
		oldest = min(oldest, s.Position)
	}
	for _, p := range q.pages[page+1:] {
		oldest = min(oldest, p.oldest)
	}
	return oldest, q.horizon, true
}

// Len returns the number of all survivors.
func (t *Table) Len() (n int64) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, count := range t.counts {
		n += count
	}
	return n
}

// WithHash returns the survivors with a KeyHash. It looks at all survivors.
func (t *Table) WithHash(hash uint32) (found []Survivor) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, q := range t.queues {
		for _, p := range q.pages {
			for i := range p.survivors {
				if p.survivors[i].KeyHash == hash {
					found = append(found, p.survivors[i])
				}
			}
		}
	}
	return found
}
