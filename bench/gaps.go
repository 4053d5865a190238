package bench

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"time"
)

// Gap is a time in which one queue made no progress although a message was waiting. From is in seconds since the start
// of the run.
type Gap struct {
	From   float64 `json:"from"`
	Millis float64 `json:"ms"`
}

// gapTracker finds the gaps in the acknowledgements, or in the deliveries, of each queue. A queue to which nothing is
// sent has no gap, so the result does not grow with the time between messages. It keeps the gaps of gapMin and more.
// Safe for concurrent use.
type gapTracker struct {
	mu     sync.Mutex
	queues []queueProgress
	gaps   []span
}

type queueProgress struct {
	last  time.Duration // of the latest progress
	since time.Duration // when the first message after that was due; never if there was none
}

const never = time.Duration(math.MaxInt64)

func newGapTracker(queues int) *gapTracker {
	return &gapTracker{queues: slices.Repeat([]queueProgress{{since: never}}, queues)}
}

// span is the time [from, to).
type span struct{ from, to time.Duration }

func (s span) length() time.Duration { return s.to - s.from }

const gapMin = 5 * time.Millisecond

// expect notes that a message is due in a queue. If it fails, the gap lasts until another one succeeds.
func (t *gapTracker) expect(queue int, due time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	q := &t.queues[queue]
	q.since = min(q.since, due)
}

// progress notes that a message has got through. Goroutines may call it in another order than they read the clock.
func (t *gapTracker) progress(queue int, due, now time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	q := &t.queues[queue]
	if gap := (span{max(q.last, min(q.since, due)), now}); gap.length() >= gapMin {
		t.gaps = append(t.gaps, gap)
	}
	q.last, q.since = max(q.last, now), never
}

// longest returns the longest gap that touches [from, to), in which the end of the run closes a gap too.
func (t *gapTracker) longest(from, to time.Duration) span {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := slices.Clone(t.gaps)
	for _, q := range t.queues {
		all = append(all, span{max(q.last, q.since), to})
	}
	all = slices.DeleteFunc(all, func(s span) bool { return s.to <= from || s.from >= to })
	if len(all) == 0 {
		return span{from, from}
	}
	return slices.MaxFunc(all, func(a, b span) int { return cmp.Compare(a.length(), b.length()) })
}

func (s span) gap() Gap {
	return Gap{From: round(s.from.Seconds(), 3), Millis: round(float64(s.length())/float64(time.Millisecond), 1)}
}
