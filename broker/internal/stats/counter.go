package stats

import (
	"sync"
	"sync/atomic"
	"time"
)

// Counter counts messages, their bytes and the requests that carried them. It keeps samples of the last day, from which
// rates are computed. The zero value is ready for use, and it is safe for concurrent use.
type Counter struct {
	requests, messages, bytes atomic.Int64
	history                   history
}

// Add counts one request that carried the given number of messages and bytes.
func (c *Counter) Add(messages, bytes int) {
	c.requests.Add(1)
	c.messages.Add(int64(messages))
	c.bytes.Add(int64(bytes))
}

func (c *Counter) count() count {
	return count{requests: c.requests.Load(), messages: c.messages.Load(), bytes: c.bytes.Load()}
}

// count is the value of a Counter at one time, or the difference between two such values.
type count struct{ requests, messages, bytes int64 }

func (c count) minus(o count) count {
	return count{c.requests - o.requests, c.messages - o.messages, c.bytes - o.bytes}
}

// window is a period for which RocketMQ's tools request statistics (StatsItem). It is covered by a fixed number of
// samples, taken step apart.
type window struct {
	step    time.Duration
	samples int
}

var (
	lastMinute = window{10 * time.Second, 6}
	lastHour   = window{10 * time.Minute, 6}
	lastDay    = window{time.Hour, 24}
	windows    = [...]window{lastMinute, lastHour, lastDay}
)

// SampleInterval is how often counters are sampled. Consumer lag is measured at most as often.
const SampleInterval = 10 * time.Second

// history holds the samples of one count for each window, oldest first.
type history struct {
	mu      sync.Mutex
	samples [len(windows)][]countSample
}

type countSample struct {
	at    int64 // Unix milliseconds
	count count
}

// record adds c as a sample to each window whose step has passed. It is called every SampleInterval.
func (h *history) record(now time.Time, c count) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i, w := range windows {
		k := h.samples[i]
		switch n := len(k); {
		case n == 0:
			k = append(k, countSample{at: now.Add(-SampleInterval).UnixMilli()}) // one interval ago the count was 0, or the counter did not exist
		case now.UnixMilli() < k[n-1].at: // the clock was set back, so the earlier samples are useless
			k = k[:0]
		case now.Add(SampleInterval/2).UnixMilli()-k[n-1].at < w.step.Milliseconds():
			continue
		case n == w.samples:
			k = k[:copy(k, k[1:])]
		}
		h.samples[i] = append(k, countSample{now.UnixMilli(), c})
	}
}

// delta returns how much the count has grown within a window, given its current value c, and how many seconds that
// growth covers.
func (h *history) delta(w window, now time.Time, c count) (by count, seconds float64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	seconds = SampleInterval.Seconds()
	for i := range windows {
		if k := h.samples[i]; windows[i] == w && len(k) > 0 {
			c, seconds = c.minus(k[0].count), max(seconds, float64(now.UnixMilli()-k[0].at)/1000)
		}
	}
	return c, seconds
}
