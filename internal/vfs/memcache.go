package vfs

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/internal/diskshare"
)

// CacheStats counts what the page cache of a Mem has done since DropCache.
type CacheStats struct {
	Misses   int   // calls of ReadCached that failed
	Requests int   // runs of pages that were read from the disk
	Read     int64 // the bytes of those
	Cached   int64 // the bytes that are in the cache now
}

// memCache models a page cache of unlimited size, which writes pass by.
type memCache struct {
	enabled atomic.Bool
	latency atomic.Int64 // a time.Duration
	mu      sync.Mutex
	pages   map[cachedPage]bool
	stats   CacheStats
}

type cachedPage struct {
	file   *node
	number int64
}

// DropCache empties the page cache and resets its counters. Until the first call, a Mem is a file system that cannot
// tell what is cached.
func (m *Mem) DropCache() {
	m.cache.mu.Lock()
	defer m.cache.mu.Unlock()
	m.cache.pages, m.cache.stats = map[cachedPage]bool{}, CacheStats{}
	m.cache.enabled.Store(true)
}

// SetReadLatency makes every read that misses the page cache take d. A prefetch takes no time.
func (m *Mem) SetReadLatency(d time.Duration) { m.cache.latency.Store(int64(d)) }

// CacheStats returns the counters of the page cache.
func (m *Mem) CacheStats() CacheStats {
	m.cache.mu.Lock()
	defer m.cache.mu.Unlock()
	stats := m.cache.stats
	stats.Cached = int64(len(m.cache.pages)) * pageSize
	return stats
}

// Disk returns the same account for every directory.
func (m *Mem) Disk(string) *diskshare.Disk { return &m.disk }

// uncachedLocked returns the runs of pages in s that the cache lacks. c.mu is held.
func (c *memCache) uncachedLocked(file *node, s Span) (runs []Span) {
	for at := s.Offset - s.Offset%pageSize; at < s.Offset+s.Size; at += pageSize {
		if !c.pages[cachedPage{file, at / pageSize}] {
			runs = appendSpan(runs, Span{at, pageSize})
		}
	}
	return runs
}

// load reads the pages of s that the cache lacks from the disk, and adds them to it if keep is set. It returns how long
// that takes.
func (c *memCache) load(file *node, s Span, keep bool) (took time.Duration) {
	if !c.enabled.Load() {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, run := range c.uncachedLocked(file, s) {
		took = time.Duration(c.latency.Load())
		c.stats.Requests++
		c.stats.Read += run.Size
		for at := run.Offset; keep && at < run.Offset+run.Size; at += pageSize {
			c.pages[cachedPage{file, at / pageSize}] = true
		}
	}
	return took
}

func (h *memHandle) IsCached(off, size int64) bool { return len(h.Uncached(off, size)) == 0 }

func (h *memHandle) Uncached(off, size int64) []Span {
	c := &h.mem.cache
	if !c.enabled.Load() {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.uncachedLocked(h.node, Span{off, size})
}

func (h *memHandle) Evict(off, size int64) {
	c := &h.mem.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	for number := (off + pageSize - 1) / pageSize; number < (off+size)/pageSize; number++ {
		delete(c.pages, cachedPage{h.node, number})
	}
}

func (h *memHandle) ReadCached(b []byte, off int64) error {
	c := &h.mem.cache
	if !c.enabled.Load() {
		return errors.ErrUnsupported
	}
	if h.IsCached(off, int64(len(b))) {
		if n, _ := h.ReadAt(b, off); n == len(b) {
			return nil
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stats.Misses++
	return ErrNotCached
}

func (h *memHandle) Prefetch(off, size int64) { h.mem.cache.load(h.node, Span{off, size}, true) }

func (h *memHandle) ReadOnce(b []byte, off int64) (int, error) { return h.read(b, off, false) }
