package compacted

import (
	"iter"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
)

// Table has the horizons and survivors of all compacted queues of a broker group. The zero value is empty and ready to
// use.
type Table struct {
	used atomic.Bool // there is a queue

	mu     sync.RWMutex
	queues map[consumequeue.Key]*queue
	counts map[uint32]int64 // the number of survivors, by topic id
	bytes  int64            // the size of all survivors

	changedQueues map[consumequeue.Key]bool // since the last Gather
	changedPages  map[pageName]bool
}

type pageName struct {
	queue consumequeue.Key
	first offset.Queue
}

// InUse reports whether any queue is compacted.
func (t *Table) InUse() bool { return t.used.Load() }

// Bounds returns the ordinal with which queue k began, and its horizon. ok is false if the queue is not compacted.
func (t *Table) Bounds(k consumequeue.Key) (first, horizon offset.Queue, ok bool) {
	if !t.InUse() {
		return 0, 0, false
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	if q := t.queues[k]; q != nil {
		return q.first, q.horizon, true
	}
	return 0, 0, false
}

// Next returns the first survivor of queue k at or above an ordinal.
func (t *Table) Next(k consumequeue.Key, from offset.Queue) (s Survivor, ok bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if q := t.queues[k]; q != nil {
		if page, index := q.seek(from); page < len(q.pages) {
			return q.pages[page].survivors[index], true
		}
	}
	return s, false
}

// Previous returns the last survivor of queue k below an ordinal.
func (t *Table) Previous(k consumequeue.Key, below offset.Queue) (s Survivor, ok bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if q := t.queues[k]; q != nil {
		switch page, index := q.seek(below); {
		case index > 0:
			return q.pages[page].survivors[index-1], true
		case page > 0:
			all := q.pages[page-1].survivors
			return all[len(all)-1], true
		}
	}
	return s, false
}

// Before yields the survivors of queue k whose copies lie before a position, by ordinal. It holds no lock while it
// yields, so the caller may change the table.
func (t *Table) Before(k consumequeue.Key, end offset.Physical) iter.Seq[Survivor] {
	return func(yield func(Survivor) bool) {
		some := t.appendPage(nil, k, 0, end)
		for ; len(some) > 0; some = t.appendPage(some[:0], k, some[len(some)-1].Ordinal+1, end) {
			for _, s := range some {
				if s.Position < end && !yield(s) {
					return
				}
			}
		}
	}
}

// All is Before for all survivors of queue k.
func (t *Table) All(k consumequeue.Key) iter.Seq[Survivor] { return t.Before(k, math.MaxInt64) }

// appendPage appends the survivors, from an ordinal on, of the next page that has a copy before end.
func (t *Table) appendPage(dst []Survivor, k consumequeue.Key, from offset.Queue, end offset.Physical) []Survivor {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if q := t.queues[k]; q != nil {
		for page, index := q.seek(from); page < len(q.pages); page, index = page+1, 0 {
			if q.pages[page].oldest < end {
				return append(dst, q.pages[page].survivors[index:]...)
			}
		}
	}
	return dst
}

// Count returns the number of survivors of queue k with ordinals in r.
func (t *Table) Count(k consumequeue.Key, r offset.Range) (n int64) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	q := t.queues[k]
	if q == nil || r.Min >= r.Max {
		return 0
	}
	first, skipped := q.seek(r.Min)
	last, more := q.seek(r.Max)
	for _, p := range q.pages[first:last] {
		n += int64(len(p.survivors))
	}
	return n + int64(more-skipped)
}

// TopicCount returns the number of survivors in all queues of a topic.
func (t *Table) TopicCount(topic uint32) int64 {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.counts[topic]
}

// Bytes returns the size of the copies of all survivors.
func (t *Table) Bytes() int64 {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.bytes
}

// Needs reports whether the log before end, which must be the end of a snapshot point, has a survivor or a message at
// or above a horizon.
func (t *Table) Needs(end offset.Physical) bool {
	if !t.InUse() {
		return false
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, q := range t.queues {
		if q.needs(end) {
			return true
		}
	}
	return false
}

// Backlog returns the queues because of which Needs is true, each with the ordinal up to which its horizon must rise.
func (t *Table) Backlog(end offset.Physical) map[consumequeue.Key]offset.Queue {
	t.mu.RLock()
	defer t.mu.RUnlock()
	backlog := map[consumequeue.Key]offset.Queue{}
	for k, q := range t.queues {
		if q.needs(end) {
			backlog[k] = q.nextAt(end)
		}
	}
	return backlog
}

// AddQueue begins to compact queue k, unless it is compacted already. Its ordinals so far are in r. Where those
// messages lie is not known, so they count as lying before logStart.
func (t *Table) AddQueue(k consumequeue.Key, r offset.Range, logStart offset.Physical) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.queues[k] != nil {
		return
	}
	q := &queue{first: r.Min, horizon: r.Min}
	if r.Max > r.Min {
		q.marks = []mark{{logStart, r.Max}}
	}
	t.insertLocked(k, q)
	t.changedQueues[k] = true
}

func (t *Table) insertLocked(k consumequeue.Key, q *queue) {
	if t.queues == nil {
		t.queues, t.counts = map[consumequeue.Key]*queue{}, map[uint32]int64{}
		t.changedQueues, t.changedPages = map[consumequeue.Key]bool{}, map[pageName]bool{}
	}
	t.queues[k] = q
	t.used.Store(true)
}

// RemoveTopic forgets all queues of a topic.
func (t *Table) RemoveTopic(topic uint32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for k, q := range t.queues {
		if k.Topic != topic {
			continue
		}
		for _, p := range q.pages {
			t.changedPages[pageName{k, p.first}] = true
			for i := range p.survivors {
				t.bytes -= int64(p.survivors[i].Size)
			}
		}
		t.changedQueues[k] = true
		delete(t.queues, k)
	}
	delete(t.counts, topic)
	t.used.Store(len(t.queues) > 0)
}

// Mark notes a snapshot point whose entry ends at end. next returns the next ordinal of a queue, and is called without
// the lock.
func (t *Table) Mark(end offset.Physical, next func(consumequeue.Key) offset.Queue) {
	for k, q := range t.queues { // only this goroutine changes them
		if n := next(k); n > q.nextAt(end) {
			t.mu.Lock()
			q.marks, t.changedQueues[k] = append(q.marks, mark{end, n}), true
			t.mu.Unlock()
		}
	}
}

// Keep raises the horizon of queue k from the ordinal from to just behind s, adds s, and removes the survivor with the
// ordinal replaces, if there is one. It reports false and changes nothing if the horizon is not at from, or s is below
// it.
func (t *Table) Keep(k consumequeue.Key, from offset.Queue, s Survivor, replaces offset.Queue) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	q := t.queues[k]
	if q == nil || q.horizon != from || s.Ordinal < from {
		return false
	}
	t.removeLocked(k, q, replaces)
	t.appendLocked(k, q, s)
	return true
}

// appendLocked adds s behind all survivors, and raises the horizon to just behind it.
func (t *Table) appendLocked(k consumequeue.Key, q *queue, s Survivor) {
	if n := len(q.pages); n == 0 || len(q.pages[n-1].survivors) == pageSize {
		q.pages = append(q.pages, &page{first: s.Ordinal, oldest: s.Position})
	}
	p := q.pages[len(q.pages)-1]
	p.survivors, p.oldest = append(p.survivors, s), min(p.oldest, s.Position)
	q.advance(s.Ordinal + 1)
	t.counts[k.Topic]++
	t.bytes += int64(s.Size)
	t.changedQueues[k], t.changedPages[pageName{k, p.first}] = true, true
}

// Move replaces the survivor of queue k that has the ordinal of s. It reports false if there is none.
func (t *Table) Move(k consumequeue.Key, s Survivor) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	q := t.queues[k]
	if q == nil {
		return false
	}
	page, index, ok := q.find(s.Ordinal)
	if ok {
		p := q.pages[page]
		t.bytes += int64(s.Size) - int64(p.survivors[index].Size)
		p.survivors[index] = s
		p.findOldest()
		t.changedPages[pageName{k, p.first}] = true
	}
	return ok
}

// Drop gives up the messages of queue k with ordinals in r, which either begins at the horizon or is one survivor.
// Otherwise it reports false.
func (t *Table) Drop(k consumequeue.Key, r offset.Range) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch q := t.queues[k]; {
	case q == nil || r.Min >= r.Max:
		return false
	case r.Min == q.horizon:
		q.advance(r.Max)
		t.changedQueues[k] = true
		return true
	default:
		return r.Max == r.Min+1 && t.removeLocked(k, q, r.Min)
	}
}

// removeLocked removes one survivor. Any two neighbouring pages together stay more than half full, so the number of
// pages is bounded by that of survivors.
func (t *Table) removeLocked(k consumequeue.Key, q *queue, ordinal offset.Queue) bool {
	page, index, ok := q.find(ordinal)
	if !ok {
		return false
	}
	p := q.pages[page]
	t.counts[k.Topic]--
	t.bytes -= int64(p.survivors[index].Size)
	t.changedPages[pageName{k, p.first}] = true
	if p.survivors = slices.Delete(p.survivors, index, index+1); len(p.survivors) < cap(p.survivors)/2 {
		p.survivors = slices.Clone(p.survivors)
	}
	p.findOldest()
	if len(p.survivors) == 0 {
		q.pages = slices.Delete(q.pages, page, page+1)
	} else {
		t.mergeLocked(k, q, page+1)
	}
	t.mergeLocked(k, q, page)
	return true
}

// mergeLocked moves the survivors of a page into the page before it, if the two together are at most half full.
func (t *Table) mergeLocked(k consumequeue.Key, q *queue, page int) {
	if page < 1 || page >= len(q.pages) {
		return
	}
	if into, p := q.pages[page-1], q.pages[page]; len(into.survivors)+len(p.survivors) <= pageSize/2 {
		into.survivors, into.oldest = append(into.survivors, p.survivors...), min(into.oldest, p.oldest)
		q.pages = slices.Delete(q.pages, page, page+1)
		t.changedPages[pageName{k, into.first}], t.changedPages[pageName{k, p.first}] = true, true
	}
}
