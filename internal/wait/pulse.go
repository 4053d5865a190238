package wait

import (
	"sync/atomic"
	"time"
)

// Pulse is a timer for a goroutine that has to look often while something happens, and seldom while nothing does. It
// ticks at the moments of the Tickers of its intervals. One goroutine receives from C and calls Next after each tick.
type Pulse struct {
	C          <-chan time.Time
	busy, idle time.Duration
	timer      *time.Timer
	touched    atomic.Bool // since the last call of Next
	resting    atomic.Bool // the next tick is an idle interval away
	last       time.Time   // when Next found it touched; its caller's
}

// NewPulse returns a Pulse that ticks each busy interval at first.
func NewPulse(busy, idle time.Duration) *Pulse {
	now := time.Now()
	p := &Pulse{busy: busy, idle: idle, last: now, timer: time.NewTimer(UntilTick(now, busy))}
	p.C = p.timer.C
	return p
}

// Touch says that something happens. It may be called from any goroutine and costs next to nothing.
func (p *Pulse) Touch() {
	if p.touched.Load() {
		return
	}
	p.touched.Store(true)
	p.wake()
}

// Next sets the time of the next tick: a busy interval away until there was no touch for an idle one.
func (p *Pulse) Next() {
	now := time.Now()
	if p.touched.Swap(false) {
		p.last = now
	}
	if now.Sub(p.last) < p.idle {
		p.resting.Store(false)
		p.timer.Reset(UntilTick(now, p.busy))
		return
	}
	p.timer.Reset(UntilTick(now, p.idle))
	p.resting.Store(true)
	if p.touched.Load() {
		p.wake()
	}
}

func (p *Pulse) wake() {
	if p.resting.CompareAndSwap(true, false) {
		p.timer.Reset(UntilTick(time.Now(), p.busy))
	}
}

// Stop ends the ticks.
func (p *Pulse) Stop() { p.timer.Stop() }
