package stats

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Counter counts messages, their bytes and the requests that carried them. It keeps samples of the last day, from which
// rates are computed. The zero value is ready for use, and it is safe for concurrent use.
type Counter struct {
	requests, messages, bytes atomic.Int64
	history                   history
	busyUntil                 atomic.Int64 // in Counters, the sample from which on it is idle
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

// history holds the samples of one count for each window.
type history struct {
	mu      sync.Mutex
	samples [len(windows)]samples
}

// samples are those of one window, oldest first. Equal ones are stored once, so a count that does not change takes the
// memory of one sample.
type samples []sampleRun

// sampleRun stands for evenly spaced samples of the same count.
type sampleRun struct {
	count  count
	at     int64 // the time of the first, in Unix milliseconds
	millis int32 // from the first to the last
	length int32
}

func (s samples) lastAt() int64 { return s[len(s)-1].at + int64(s[len(s)-1].millis) }

// with adds the newest sample, and drops the oldest if there are more than the window has.
func (s samples) with(w window, at int64, c count) samples {
	length := 0
	for _, r := range s {
		length += int(r.length)
	}
	if length == w.samples {
		s = s.withoutOldest()
	}
	last := len(s) - 1
	if last < 0 || s[last].count != c || !w.isOneStep(at-s.lastAt()) {
		return append(s, sampleRun{count: c, at: at, length: 1})
	}
	s[last].millis, s[last].length = int32(at-s[last].at), s[last].length+1
	if last == 0 && cap(s) > 1 {
		return samples{s[0]}
	}
	return s
}

func (s samples) withoutOldest() samples {
	r := &s[0]
	if r.length--; r.length == 0 {
		return slices.Delete(s, 0, 1)
	}
	step := r.millis / r.length
	r.at, r.millis = r.at+int64(step), r.millis-step
	return s
}

// isOneStep reports whether two samples are the window's step apart, as nearly as sampling achieves that.
func (w window) isOneStep(millis int64) bool {
	return (time.Duration(millis)*time.Millisecond - w.step).Abs() <= SampleInterval/2
}

// record adds c as a sample to each window whose step has passed. It is called every SampleInterval.
func (h *history) record(now time.Time, c count) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i, w := range windows {
		s := h.samples[i]
		switch {
		case len(s) == 0:
			s = s.with(w, now.Add(-SampleInterval).UnixMilli(), count{}) // one interval ago the count was 0, or the counter did not exist
		case now.UnixMilli() < s.lastAt(): // the clock was set back, so the earlier samples are useless
			s = s[:0]
		case now.Add(SampleInterval/2).UnixMilli()-s.lastAt() < w.step.Milliseconds():
			continue
		}
		h.samples[i] = s.with(w, now.UnixMilli(), c)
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
