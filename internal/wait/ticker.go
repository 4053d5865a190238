package wait

import (
	"sync"
	"time"
)

// Ticker is a time.Ticker that ticks at the same moments as all others of its interval, and of those that it divides: a
// process that has nothing to do wakes up once for all of them. A moment is a multiple of the interval by the wall
// clock; one that jumps moves the moments, not the pauses between them. Heartbeats leave at these moments, too: work
// that takes long is better done at others.
type Ticker struct {
	C        <-chan time.Time
	ticks    chan time.Time
	interval time.Duration

	mu    sync.Mutex
	timer *time.Timer // nil after Stop
}

// NewTicker returns a Ticker, whose first tick comes after half of the interval at the earliest.
func NewTicker(interval time.Duration) *Ticker {
	ticks := make(chan time.Time, 1)
	t := &Ticker{C: ticks, ticks: ticks, interval: interval}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.timer = time.AfterFunc(UntilTick(time.Now(), interval), t.tick)
	return t
}

// Stop ends the ticks. It does not close C.
func (t *Ticker) Stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.timer != nil {
		t.timer.Stop()
		t.timer = nil
	}
}

func (t *Ticker) tick() {
	now := time.Now()
	select {
	case t.ticks <- now:
	default: // the last one was not taken yet
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.timer != nil {
		t.timer.Reset(UntilTick(now, t.interval))
	}
}

// UntilTick returns the time from now to a multiple of interval: the one that is closest to a whole interval away.
func UntilTick(now time.Time, interval time.Duration) time.Duration {
	left := interval - time.Duration(now.UnixNano()%int64(interval))
	if left < interval/2 {
		left += interval
	}
	return left
}
