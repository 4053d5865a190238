package undo

import (
	"encoding/binary"
	"maps"
	"math"
	"slices"
	"sync"
	"time"
)

const (
	// Unlimited is the retention that keeps everything.
	Unlimited = time.Duration(math.MaxInt64)
	// BrokerGroup takes the place of a topic id for the retention of the broker group.
	BrokerGroup uint32 = math.MaxUint32

	formerMax = 8 // part of the format
)

// History is what is known of the retention of a topic or of the broker group. The zero value knows nothing.
type History struct {
	Present time.Duration // only of the broker group: the retention that a leader noted last
	Period  time.Duration // only of the broker group: the undo period that it noted
	Created int64         // only of a topic that began with its own retention: that group time (ms), at least 1
	former  []former      // oldest and longest first
}

type former struct {
	retention time.Duration
	replaced  int64 // group time, ms
}

// Replaced returns h after a retention was replaced at the group time now.
func (h History) Replaced(retention time.Duration, now int64, period time.Duration) History {
	h.former = slices.DeleteFunc(slices.Clone(h.former), func(f former) bool {
		hasExpired := period > 0 && now-f.replaced >= period.Milliseconds()
		return f.retention <= retention || hasExpired
	})
	if len(h.former) == formerMax {
		h.former[formerMax-1].replaced = now // it is longer, and so stands in for retention
	} else {
		h.former = append(h.former, former{retention, now})
	}
	return h
}

// Longest returns the longest of Present and the retentions that were replaced within period before the group time now.
func (h History) Longest(now int64, period time.Duration) time.Duration {
	for _, f := range h.former {
		if now-f.replaced < period.Milliseconds() {
			return max(f.retention, h.Present)
		}
	}
	return h.Present
}

// Encode returns the value of h's record.
func (h History) Encode() (b []byte) {
	numbers := []int64{int64(h.Present), int64(h.Period), h.Created}
	for _, f := range h.former {
		numbers = append(numbers, int64(f.retention), f.replaced)
	}
	for _, n := range numbers {
		b = binary.BigEndian.AppendUint64(b, uint64(n))
	}
	return b
}

// Decode is the inverse of [History.Encode].
func Decode(b []byte) (h History, ok bool) {
	const headBytes, formerBytes = 24, 16
	if rest := len(b) - headBytes; rest < 0 || rest%formerBytes != 0 || rest > formerMax*formerBytes {
		return h, false
	}
	at := func(i int) int64 { return int64(binary.BigEndian.Uint64(b[i:])) }
	h = History{Present: time.Duration(at(0)), Period: time.Duration(at(8)), Created: at(16)}
	for i := headBytes; i < len(b); i += formerBytes {
		h.former = append(h.former, former{time.Duration(at(i)), at(i + 8)})
	}
	return h, true
}

// Table has the histories by topic id. The zero value is empty.
type Table struct {
	mu  sync.RWMutex
	all map[uint32]History
}

// Of returns a history, or the zero value.
func (t *Table) Of(id uint32) History {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.all[id]
}

// All returns a copy of the table.
func (t *Table) All() map[uint32]History {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return maps.Clone(t.all)
}

// Put replaces a history.
func (t *Table) Put(id uint32, h History) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.all == nil {
		t.all = map[uint32]History{}
	}
	t.all[id] = h
}

// Remove removes a history, and reports whether there was one.
func (t *Table) Remove(id uint32) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, found := t.all[id]
	delete(t.all, id)
	return found
}
