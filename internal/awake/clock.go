package awake

import (
	"sync"
	"time"
)

// Clock measures for how long something has lasted while the process ran.
type Clock struct {
	gap time.Duration

	mu   sync.Mutex
	last time.Time
	lost time.Duration // in pauses
	woke time.Time     // from the last pause, by this clock
}

// New returns a clock whose owner looks at it at least once in every gap.
func New(gap time.Duration) *Clock { return &Clock{gap: gap, last: time.Now()} }

// Now returns the time less all pauses. It compares with other times of the same clock only.
func (c *Clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if silent := now.Sub(c.last); silent > c.gap {
		c.lost += silent - c.gap
		c.woke = now.Add(-c.lost)
	}
	c.last = now
	return now.Add(-c.lost)
}

// Woke returns when the last pause ended, zero if there was none. What others did during a pause is seen after it, all
// at once and in any order.
func (c *Clock) Woke() time.Time {
	c.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.woke
}

// Since returns how long ago t was, less the pauses since.
func (c *Clock) Since(t time.Time) time.Duration { return c.Now().Sub(t) }
