package history

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/broker"
)

// Recorder turns the measurements of one broker group into time series.
type Recorder struct {
	store  store
	latest atomic.Pointer[Snapshot]
	nodes  atomic.Pointer[nodeSnapshot]

	// The counters of the previous sample, from which rates are computed.
	sampled  time.Time
	baseline *baseline             // nil before the first sample
	reports  map[string]nodeReport // by node
}

// New returns a Recorder with an empty history.
func New() *Recorder {
	r := &Recorder{store: store{series: map[key]*series{}}, reports: map[string]nodeReport{}}
	r.latest.Store(&Snapshot{})
	r.nodes.Store(&nodeSnapshot{})
	return r
}

// Snapshot is the newest sample. It must not be modified.
type Snapshot struct {
	At        time.Time // zero before the first sample
	Consumers []broker.ConsumerSample
	topics    []broker.TopicSample
	rows      map[key]row // the total, and the topics and consumer groups that are not idle
	idle      row         // the row of all others
}

// row returns the values of the total, a topic or a consumer group, and whether the sample has it.
func (s *Snapshot) row(k key) (values row, sampled bool) {
	if values, sampled = s.rows[k]; sampled {
		return values, true
	}
	switch k.kind {
	case kindTopic:
		sampled = slices.ContainsFunc(s.topics, func(t broker.TopicSample) bool { return t.Name == k.name })
	case kindConsumer:
		sampled = slices.ContainsFunc(s.Consumers, func(c broker.ConsumerSample) bool { return c.Name == k.name })
	}
	return s.idle, sampled
}

// Latest returns the newest sample.
func (r *Recorder) Latest() *Snapshot { return r.latest.Load() }

// Current has the newest values of a topic or consumer group. Unknown values are 0.
type Current struct {
	In, Out    float32 // messages per second
	LagSeconds float32
}

// Topic returns the newest values of a topic.
func (s *Snapshot) Topic(name string) Current { return s.current(key{kindTopic, name}) }

// Consumer returns the newest values of a consumer group.
func (s *Snapshot) Consumer(name string) Current { return s.current(key{kindConsumer, name}) }

func (s *Snapshot) current(k key) Current {
	values := s.rows[k]
	for c, v := range values {
		if isUnknown(v) {
			values[c] = 0
		}
	}
	return Current{In: values[columnIn], Out: values[columnOut], LagSeconds: values[columnLagSeconds]}
}

// Record adds a sample of the replicated state. If current is false, the member may be behind its leader. Such a sample
// only becomes the Snapshot, so that catching up does not look like a burst of traffic.
func (r *Recorder) Record(now time.Time, s broker.Sample, current bool) {
	seconds := unknown // which makes all rates unknown
	if elapsed := now.Sub(r.sampled); current && !r.sampled.IsZero() && elapsed > 0 {
		seconds = float32(elapsed.Seconds())
	}
	before := r.baseline
	if !before.fits(s) {
		before = before.fittedTo(s)
	}
	t := before.trafficUntil(s, now, seconds)
	if current {
		if before != r.baseline {
			r.store.keepOnly(s)
		}
		r.store.recordTraffic(now.Unix(), t)
		before.advanceTo(s)
		r.sampled, r.baseline = now, before
	}
	t.rows[key{kind: kindTotal}] = t.total
	r.latest.Store(&Snapshot{At: now, Consumers: s.Consumers, topics: s.Topics, rows: t.rows, idle: t.idle})
}

// Chart has several series over the same times.
type Chart struct {
	Times     []int64              // Unix time at which each point begins, ascending
	Values    map[string][]float32 // by the name of the series; NaN where nothing was measured
	Latest    map[string]float32   // the newest sample, without unknown values
	Untracked bool                 // no history is kept for the topic or consumer group
}

// Total returns the chart of the broker group.
func (r *Recorder) Total(of Range, now time.Time) *Chart {
	// The rates of the last key replace those of the nodes.
	c := r.chart(of, now, key{kind: kindStorage}, key{kind: kindExtra}, key{kind: kindRequests}, key{kind: kindTotal})
	delete(c.Values, "connections")
	delete(c.Latest, "connections")
	return c
}

// Node returns the chart of one member.
func (r *Recorder) Node(name string, of Range, now time.Time) *Chart {
	return r.chart(of, now, key{kindStorage, name}, key{kindExtra, name}, key{kindRequests, name})
}

// Topic returns the chart of a topic.
func (r *Recorder) Topic(name string, of Range, now time.Time) *Chart {
	return r.chart(of, now, key{kindTopic, name})
}

// Consumer returns the chart of a consumer group.
func (r *Recorder) Consumer(name string, of Range, now time.Time) *Chart {
	return r.chart(of, now, key{kindConsumer, name})
}

func (r *Recorder) chart(of Range, now time.Time, keys ...key) *Chart {
	snapshot := r.Latest()
	end := snapshot.end(now)
	c := &Chart{Times: make([]int64, of.Points), Values: map[string][]float32{}, Latest: map[string]float32{}}
	for i := range c.Times {
		c.Times[i] = (of.slot(end) - int64(of.Points-1-i)) * int64(of.Step/time.Second)
	}
	for _, k := range keys {
		points, tracked := r.store.read(k, of, end)
		latest, sampled := snapshot.row(k)
		if k.kind == kindRequests || k.kind == kindStorage || k.kind == kindExtra {
			latest, sampled = r.nodes.Load().rows[k]
		}
		c.Untracked = k.isLimited() && !tracked && !latest.isIdle() && !isUnknown(latest[columnIn])
		for i, col := range columns[k.kind] {
			if col.name == "" {
				continue
			}
			values := make([]float32, len(points))
			for n := range points {
				values[n] = points[n][i]
			}
			c.Values[col.name] = values
			delete(c.Latest, col.name)
			if sampled && !isUnknown(latest[i]) {
				c.Latest[col.name] = latest[i]
			}
		}
	}
	return c
}

// end returns the Unix time at which charts end. That is the newest sample if it is recent, so that the last point is
// not empty.
func (s *Snapshot) end(now time.Time) int64 {
	if now.Sub(s.At).Abs() <= bridgedMax {
		return s.At.Unix()
	}
	return now.Unix()
}

// Lag returns the lag of a consumer group during a window that ends now, oldest first and evenly spaced, with NaN where
// it was not measured.
func (r *Recorder) Lag(consumer string, window time.Duration, now time.Time) []float64 {
	points, _ := r.window(key{kindConsumer, consumer}, window, now)
	lag := make([]float64, len(points))
	for i, p := range points {
		lag[i] = float64(p[columnLag])
	}
	return lag
}

// DiskFree returns the free bytes of a node during a window that ends now, oldest first and step apart, with NaN where
// they were not measured.
func (r *Recorder) DiskFree(node string, window time.Duration, now time.Time) (free []float64, step time.Duration) {
	points, step := r.window(key{kindStorage, node}, window, now)
	for _, p := range points {
		free = append(free, float64(p[columnDiskTotal])-float64(p[columnDiskUsed]))
	}
	return free, step
}

// window returns the points of the finest range that covers a window.
func (r *Recorder) window(k key, window time.Duration, now time.Time) ([]row, time.Duration) {
	of, _ := firstRange(func(r Range) bool { return r.length() >= window })
	of.Points = min(of.Points, int(window/of.Step))
	points, _ := r.store.read(k, of, r.Latest().end(now))
	return points, of.Step
}
