package tier

import (
	"container/list"
	"context"
	"sync"
	"time"
)

const (
	// entryBytes is what an entry costs besides its page.
	entryBytes = 512
	// readAheadLife is how long a page that was read ahead is protected from other read-ahead.
	readAheadLife = 10 * time.Second
)

// cache has one entry for each page that is being fetched, was fetched, or could not be fetched just now.
type cache struct {
	capacity int64
	start    func(*entry) // begins a fetch, which ends with complete. It is called under mu, so that close comes before or after it

	mu         sync.Mutex
	entries    map[address]*entry
	used       list.List // entries that are complete and not pinned, the most recently used first
	ahead      list.List // entries that were read ahead and are complete but not used yet, the newest first
	aheadBytes int64     // the size of the entries with readAhead, complete or not; at most half of capacity
	fetching   int
	bytes      int64 // the size of the complete entries
	closed     error
}

type entry struct {
	address address
	done    chan struct{} // closed when page or err is set
	page    *page
	err     error

	completed time.Time // zero while it is being fetched
	bytes     int64
	pins      int
	readAhead bool
	element   *list.Element // in cache.ahead if readAhead, else in cache.used; nil if it cannot be evicted
}

func (c *cache) init(capacity int64, start func(*entry)) {
	c.capacity = capacity
	c.start = start
	c.entries = map[address]*entry{}
}

// close makes all further reads fail with why.
func (c *cache) close(why error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = why
}

// get returns a page, the recent failure of its fetch, or a miss.
func (c *cache) get(a address) (*page, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed != nil {
		return nil, c.closed
	}
	e := c.findLocked(a)
	if e == nil || e.completed.IsZero() {
		return nil, &MissError{pages: []address{a}}
	}
	if e.readAhead {
		c.claimLocked(e)
		c.enlistLocked(e)
	} else if e.element != nil {
		c.used.MoveToFront(e.element)
	}
	return e.page, e.err
}

// pin returns the entry of a page, and starts its fetch if necessary. The entry is not evicted before unpin.
func (c *cache) pin(a address) *entry {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed != nil {
		e := &entry{address: a, done: make(chan struct{}), err: c.closed, pins: 1}
		close(e.done)
		return e
	}
	e := c.findLocked(a)
	if e == nil {
		e = c.fetchLocked(a)
	}
	c.claimLocked(e)
	e.pins++
	return e
}

func (c *cache) unpin(entries ...*entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range entries {
		e.pins--
		c.enlistLocked(e)
	}
	c.evictLocked()
}

// prefetch starts to fetch a page that is likely to be needed, unless the store is busy or too much that was read ahead
// is still unused.
func (c *cache) prefetch(a address) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed != nil || c.fetching >= fetchesMax/2 || c.findLocked(a) != nil {
		return
	}
	bytes := entryBytes + int64(a.ref.rawSize)
	for c.aheadBytes+bytes > c.capacity/2 {
		oldest := c.ahead.Back()
		if oldest == nil || time.Since(oldest.Value.(*entry).completed) < readAheadLife {
			return
		}
		c.removeLocked(oldest.Value.(*entry))
	}
	e := c.fetchLocked(a)
	e.readAhead, e.bytes = true, bytes
	c.aheadBytes += bytes
}

// complete ends the fetch of e.
func (c *cache) complete(e *entry, p *page, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	bytes := int64(entryBytes)
	if err == nil {
		bytes += p.memory()
	}
	if e.readAhead {
		c.aheadBytes += bytes - e.bytes
	}
	e.page = p
	e.err = err
	e.bytes = bytes
	e.completed = time.Now()
	close(e.done)
	c.fetching--
	c.bytes += bytes
	c.enlistLocked(e)
	c.evictLocked()
}

// findLocked returns the entry of a page, or nil. It forgets a failure that is older than RetryPause, except damage
// that a running read has pinned.
func (c *cache) findLocked(a address) *entry {
	e := c.entries[a]
	isOldFailure := e != nil && e.err != nil && time.Since(e.completed) >= RetryPause
	if isOldFailure && (e.pins == 0 || !IsDamage(e.err)) {
		c.removeLocked(e)
		return nil
	}
	return e
}

func (c *cache) fetchLocked(a address) *entry {
	e := &entry{address: a, done: make(chan struct{})}
	c.entries[a] = e
	c.fetching++
	c.start(e)
	return e
}

// claimLocked takes e out of its list, and out of the budget for read-ahead.
func (c *cache) claimLocked(e *entry) {
	if e.element != nil {
		c.listOf(e).Remove(e.element)
		e.element = nil
	}
	if e.readAhead {
		e.readAhead = false
		c.aheadBytes -= e.bytes
	}
}

// enlistLocked makes e evictable, unless it is pinned, incomplete or removed.
func (c *cache) enlistLocked(e *entry) {
	if e.pins == 0 && !e.completed.IsZero() && c.entries[e.address] == e {
		e.element = c.listOf(e).PushFront(e)
	}
}

func (c *cache) listOf(e *entry) *list.List {
	if e.readAhead {
		return &c.ahead
	}
	return &c.used
}

func (c *cache) removeLocked(e *entry) {
	c.claimLocked(e)
	delete(c.entries, e.address)
	c.bytes -= e.bytes
}

func (c *cache) evictLocked() {
	for _, l := range [...]*list.List{&c.used, &c.ahead} {
		for c.bytes > c.capacity && l.Len() > 0 {
			c.removeLocked(l.Back().Value.(*entry))
		}
	}
}

// wait returns the result of the fetch, or ErrUnavailable if ctx ends first.
func (e *entry) wait(ctx context.Context) (*page, error) {
	select {
	case <-e.done:
		return e.page, e.err
	case <-ctx.Done():
		return nil, e.address.unavailable(context.Cause(ctx))
	}
}
