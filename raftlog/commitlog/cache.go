package commitlog

import (
	"slices"
	"sort"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
)

const (
	// cachedOverhead is what an entry costs in memory besides its data, about.
	cachedOverhead = 128
	// cachedFor is how long an entry stays in the cache at most, unless it is within cachedBytesMin of the end of the log.
	// Raft reads the last entry for as long as the log is idle.
	cachedFor      = 10 * time.Second
	cachedBytesMin = 256 << 10
)

// tailCache holds the most recent entries, up to a number of bytes, so that replication, Apply and tailing
// consumers read without system calls. Log.mu protects it. Its entries always are the last of the log.
type tailCache struct {
	limit, bytes int64
	entries      []cachedEntry // consecutive indexes, oldest first
}

type cachedEntry struct {
	Entry
	position offset.Physical // of the record
	added    time.Time
}

func (e *cachedEntry) bytes() int64 { return int64(len(e.Data)) + cachedOverhead }

func (c *tailCache) add(e Entry, position offset.Physical, now time.Time) {
	c.entries = append(c.entries, cachedEntry{e, position, now})
	c.bytes += int64(len(e.Data)) + cachedOverhead
	for c.bytes > c.limit && len(c.entries) > 0 {
		c.dropOldest()
	}
}

func (c *tailCache) dropOldest() {
	c.bytes -= c.entries[0].bytes()
	c.entries[0] = cachedEntry{} // so that the backing array does not keep the data
	c.entries = c.entries[1:]
}

// hasExpiring reports whether the oldest entry will leave the cache because of its age.
func (c *tailCache) hasExpiring() bool {
	return len(c.entries) > 0 && c.bytes-c.entries[0].bytes() >= cachedBytesMin
}

// expire drops the entries that are older than cachedFor, and reports whether more are to follow.
func (c *tailCache) expire(now time.Time) (more bool) {
	before := len(c.entries)
	for c.hasExpiring() && now.Sub(c.entries[0].added) >= cachedFor {
		c.dropOldest()
	}
	if len(c.entries) < before/2 { // the backing array is mostly unused
		c.entries = slices.Clone(c.entries)
	}
	return c.hasExpiring()
}

// entry returns the entry at index.
func (c *tailCache) entry(index offset.Index) (Entry, bool) {
	if len(c.entries) == 0 || index < c.entries[0].Index {
		return Entry{}, false
	}
	n := uint64(index - c.entries[0].Index)
	if n >= uint64(len(c.entries)) {
		return Entry{}, false
	}
	return c.entries[n].Entry, true
}

// holding returns the entry whose record holds the byte at pos, which is before the end of the log.
func (c *tailCache) holding(pos offset.Physical) (cachedEntry, bool) {
	n := sort.Search(len(c.entries), func(i int) bool { return c.entries[i].position > pos }) - 1
	if n < 0 {
		return cachedEntry{}, false
	}
	return c.entries[n], true
}

// truncate drops the entries from index on.
func (c *tailCache) truncate(index offset.Index) {
	for n := len(c.entries); n > 0 && c.entries[n-1].Index >= index; n = len(c.entries) {
		c.bytes -= c.entries[n-1].bytes()
		c.entries[n-1] = cachedEntry{}
		c.entries = c.entries[:n-1]
	}
}
