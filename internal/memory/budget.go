package memory

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Budget counts bytes against a limit, and against that of its parent. A nil Budget has no limit.
type Budget struct {
	limit  int64
	parent *Budget

	counted  atomic.Int64 // by Add
	reserved atomic.Int64 // it grows under mu
	waiting  atomic.Int32 // calls of Wait and Reserve; while there are none, Release takes no lock

	mu     sync.Mutex
	queue  []*reservation // oldest first
	wake   chan struct{}  // closed when the budget is no longer spent; nil if nobody waits for that
	wanted time.Time      // when a reservation last found no room
}

type reservation struct {
	size    int64
	granted chan struct{}
}

// NewBudget returns a budget of limit bytes within parent, which may be nil.
func NewBudget(limit int64, parent *Budget) *Budget { return &Budget{limit: limit, parent: parent} }

// Limit returns the budget's own limit in bytes. b must not be nil.
func (b *Budget) Limit() int64 { return b.limit }

// Used returns the bytes that are counted or reserved. b must not be nil.
func (b *Budget) Used() int64 { return b.counted.Load() + b.reserved.Load() }

// Add counts n bytes that are in use already, even beyond the limit. A negative n releases bytes.
func (b *Budget) Add(n int64) {
	for ; b != nil; b = b.parent {
		b.counted.Add(n)
		if n < 0 {
			b.notify()
		}
	}
}

// TryAdd is Add for a small item that is refused if it does not fit. One alone always fits.
func (b *Budget) TryAdd(n int64) bool {
	b.Add(n)
	for at := b; at != nil; at = at.parent {
		if at.counted.Load() > n && at.isSpent() {
			b.Add(-n)
			return false
		}
	}
	return true
}

// Spent reports whether no more small items should be taken on.
func (b *Budget) Spent() bool { return b != nil && (b.isSpent() || b.parent.Spent()) }

func (b *Budget) isSpent() bool {
	counted := b.counted.Load()
	return counted > b.limit/4 && counted+b.reserved.Load() >= b.limit
}

// Overdrawn reports whether twice the limit is in use, by items that could not wait.
func (b *Budget) Overdrawn() bool { return b != nil && (b.Used() >= 2*b.limit || b.parent.Overdrawn()) }

// Wait returns true when the budget is not spent, or false if stop closes first.
func (b *Budget) Wait(stop <-chan struct{}) bool {
	if b == nil {
		return true
	}
	b.waiting.Add(1) // before the check, so that a release from now on notifies
	defer b.waiting.Add(-1)
	for b.isSpent() {
		b.mu.Lock()
		if b.wake == nil {
			b.wake = make(chan struct{})
		}
		wake := b.wake
		b.grantLocked() // bytes may have been released since the check
		b.mu.Unlock()
		select {
		case <-wake:
		case <-stop:
			return false
		}
	}
	return b.parent.Wait(stop)
}

// closed ends a wait at once.
var closed = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// TryReserve is Reserve without waiting.
func (b *Budget) TryReserve(n int64) bool { return b.Reserve(n, closed, nil) }

// Reserve waits for room for n bytes, which Unreserve must give back. It returns false if stop closes or timeout fires
// first. Either may be nil.
func (b *Budget) Reserve(n int64, stop <-chan struct{}, timeout <-chan time.Time) bool {
	if b == nil {
		return true
	}
	if !b.reserve(n, stop, timeout) {
		return false
	}
	if !b.parent.Reserve(n, stop, timeout) {
		b.reserved.Add(-n)
		b.notify()
		return false
	}
	return true
}

func (b *Budget) reserve(n int64, stop <-chan struct{}, timeout <-chan time.Time) bool {
	b.waiting.Add(1)
	defer b.waiting.Add(-1)
	b.mu.Lock()
	if len(b.queue) == 0 && b.hasRoom(n) {
		b.reserved.Add(n)
		b.mu.Unlock()
		return true
	}
	r := &reservation{n, make(chan struct{})}
	b.queue, b.wanted = append(b.queue, r), time.Now()
	b.mu.Unlock()
	select {
	case <-r.granted:
		return true
	case <-stop:
	case <-timeout:
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	at := slices.Index(b.queue, r)
	if at >= 0 {
		b.queue = slices.Delete(b.queue, at, at+1)
		b.grantLocked() // a smaller one may have waited behind it
	}
	return at < 0
}

// hasRoom implements invariants 3 and 4.
func (b *Budget) hasRoom(n int64) bool {
	counted, reserved := b.counted.Load(), b.reserved.Load()
	isAlone := reserved == 0 && counted < b.limit
	return isAlone || counted+reserved+n <= b.limit-b.limit/4
}

// Unreserve ends a reservation of n bytes.
func (b *Budget) Unreserve(n int64) {
	for ; b != nil && n > 0; b = b.parent {
		b.reserved.Add(-n)
		b.notify()
	}
}

// WantedSince reports whether a reservation waits, or has found no room since t.
func (b *Budget) WantedSince(t time.Time) bool {
	if b == nil {
		return false
	}
	b.mu.Lock()
	wanted := len(b.queue) > 0 || b.wanted.After(t)
	b.mu.Unlock()
	return wanted || b.parent.WantedSince(t)
}

func (b *Budget) notify() {
	if b.waiting.Load() > 0 {
		b.mu.Lock()
		b.grantLocked()
		b.mu.Unlock()
	}
}

// grantLocked serves those who wait. Reservations come first, so that a stream of small items cannot starve them.
func (b *Budget) grantLocked() {
	for len(b.queue) > 0 && b.hasRoom(b.queue[0].size) {
		b.reserved.Add(b.queue[0].size)
		close(b.queue[0].granted)
		b.queue = slices.Delete(b.queue, 0, 1)
	}
	if b.wake != nil && !b.isSpent() {
		close(b.wake)
		b.wake = nil
	}
}
