package quota

import (
	"math"
	"time"
)

// debtWaitMax caps the time that bucket.wait returns, so that it cannot overflow. No request waits that long.
const debtWaitMax = time.Hour

// bucket is a token bucket that may go into debt. The zero value has no limit.
type bucket struct {
	rate    float64 // tokens per second; 0 means no limit
	burst   float64 // the least capacity
	balance float64 // tokens at the time updated; negative while the bucket is in debt
	updated time.Time
}

// capacity is one second of the rate, and at least burst and one token.
func (b *bucket) capacity() float64 { return max(b.rate, b.burst, 1) }

func (b *bucket) refill(now time.Time) {
	b.balance = min(b.balance+b.rate*now.Sub(b.updated).Seconds(), b.capacity())
	b.updated = now
}

// setRate changes the limit. A bucket that had no limit starts full; any other keeps its balance. A debt shrinks with
// the rate, because the half second that waiting sends owe at a high rate would shut a tenant out for minutes at a low
// one.
func (b *bucket) setRate(now time.Time, rate float64) {
	if b.rate == 0 {
		b.balance, b.updated = math.Inf(1), now
	} else {
		b.refill(now)
	}
	if b.balance < 0 && rate < b.rate {
		b.balance *= rate / b.rate
	}
	b.rate = rate
	b.refill(now)
}

// wait returns how long it takes until the bucket has one token.
func (b *bucket) wait(now time.Time) time.Duration {
	if b.rate == 0 {
		return 0
	}
	b.refill(now)
	return time.Duration(math.Ceil(min(max(1-b.balance, 0)/b.rate, debtWaitMax.Seconds()) * float64(time.Second)))
}

// take removes n tokens, even if the bucket has fewer. A negative n returns tokens.
func (b *bucket) take(now time.Time, n int) {
	if b.rate != 0 {
		b.refill(now)
		b.balance -= float64(n)
	}
}

// share returns how many tokens one of several readers may take, at least one: an equal part of the balance, or of what
// the bucket gains in readRound if that is more.
func (b *bucket) share(now time.Time, readers int) int {
	if b.rate == 0 {
		return math.MaxInt32
	}
	b.refill(now)
	return int(min(max(max(b.balance, b.rate*readRound.Seconds())/float64(readers), 1), math.MaxInt32))
}
