package command

import (
	"context"
	"sync"
	"time"
)

// recheckMin keeps a Timer that is about to expire from spinning while the clock is paused.
const recheckMin = 10 * time.Millisecond

// clock measures the time limits of a command. It is paused while the command waits for its output to be accepted.
type clock struct {
	mu       sync.Mutex
	writers  int
	pausedAt time.Time
	behind   time.Duration // the sum of all finished pauses
}

func (c *clock) pause() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.writers++; c.writers == 1 {
		c.pausedAt = time.Now()
	}
}

func (c *clock) resume() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.writers--; c.writers == 0 {
		c.behind += time.Since(c.pausedAt)
	}
}

func (c *clock) now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.writers > 0 {
		return c.pausedAt.Add(-c.behind)
	}
	return time.Now().Add(-c.behind)
}

// Timer is a time limit that does not count the time for which the command is blocked on its output.
type Timer struct {
	clock *clock
	limit time.Duration

	mu      sync.Mutex
	began   time.Time // by clock
	stopped bool
	timer   *time.Timer
}

// AfterFunc calls expired when limit has passed for the command that ctx belongs to.
func AfterFunc(ctx context.Context, limit time.Duration, expired func()) *Timer {
	t := &Timer{clock: &streamsOf(ctx).clock, limit: limit}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.began = t.clock.now()
	t.timer = time.AfterFunc(limit, func() {
		if t.expireOrRearm() {
			expired()
		}
	})
	return t
}

func (t *Timer) expireOrRearm() (expired bool) {
	left := t.left()
	t.mu.Lock()
	defer t.mu.Unlock()
	if left > 0 && !t.stopped {
		t.timer.Reset(max(left, recheckMin))
	}
	return left <= 0 && !t.stopped
}

func (t *Timer) left() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.limit - t.clock.now().Sub(t.began)
}

// Restart grants the whole limit again, unless the timer has expired.
func (t *Timer) Restart() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.began = t.clock.now()
}

// Stop keeps the timer from expiring.
func (t *Timer) Stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stopped = true
	t.timer.Stop()
}

// WithTimeout is context.WithTimeout with a Timer: the deadline moves by the time that the command is blocked on its
// output.
func WithTimeout(parent context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	if limit <= 0 {
		return context.WithTimeout(parent, limit)
	}
	inner, cancel := context.WithCancelCause(parent)
	ctx := &timeoutContext{Context: inner, done: make(chan struct{})}
	ctx.timer = AfterFunc(parent, limit, func() { cancel(context.DeadlineExceeded) })
	context.AfterFunc(inner, func() {
		ctx.timer.Stop()
		close(ctx.done)
	})
	return ctx, func() { cancel(nil) }
}

// timeoutContext has a channel of its own, because derived contexts would otherwise bypass Err and report Canceled.
type timeoutContext struct {
	context.Context
	timer *Timer
	done  chan struct{}
}

func (c *timeoutContext) Done() <-chan struct{} { return c.done }

func (c *timeoutContext) Err() error {
	if c.Context.Err() == nil {
		return nil
	}
	<-c.done
	if context.Cause(c.Context) == context.DeadlineExceeded {
		return context.DeadlineExceeded
	}
	return c.Context.Err()
}

func (c *timeoutContext) Deadline() (time.Time, bool) {
	own := time.Now().Add(c.timer.left())
	if outer, ok := c.Context.Deadline(); ok && outer.Before(own) {
		return outer, true
	}
	return own, true
}
