package stats

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/metric"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// latencyBuckets range from 100 µs to 13 s, and fsyncBuckets from 50 µs to 3.3 s.
var (
	latencyBuckets = prometheus.ExponentialBuckets(0.0001, 2, 18)
	fsyncBuckets   = prometheus.ExponentialBuckets(0.00005, 2, 17)
)

// Metrics counts what requests do. Its methods may be called from any goroutine.
type Metrics struct {
	Duplicates                               atomic.Int64 // idempotent sends that were not stored again
	RefusedSends                             atomic.Int64 // send requests of this member's clients that got an error
	puts, putBytes, gets, getBytes, Released Meter        // Released counts the delayed messages that were released to their topics
	found, misses                            Meter        // pulls with and without messages
	PutLatency, pullLatency, applyLatency    prometheus.Histogram
	fsyncs                                   *prometheus.HistogramVec

	Traffic                Traffic
	RocketMQ               *RocketMQCounts
	putHistory, getHistory history // samples of putCount and getCount
	sendLatency            distribution
	longestRead            atomic.Int64 // the longest read of a pull, in milliseconds
	daily                  dailyTotals
	store                  storeCounts
	lightRefused           atomic.Int64
}

// New returns metrics with all counts at zero. Rates are available only while Run is running.
func New() *Metrics {
	histogram := func(m *metric.Info) prometheus.Histogram {
		return prometheus.NewHistogram(prometheus.HistogramOpts{Name: m.Name, Help: m.Help, Buckets: latencyBuckets})
	}
	return &Metrics{
		RocketMQ:   newRocketMQCounts(),
		PutLatency: histogram(metricPutLatency), pullLatency: histogram(metricPullLatency), applyLatency: histogram(metricApply),
		fsyncs: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: metricFsync.Name, Help: metricFsync.Help, Buckets: fsyncBuckets}, metricFsync.Labels),
	}
}

// timedApplier measures how long Apply takes.
type timedApplier struct {
	raftlog.Applier
	took prometheus.Histogram
}

func (a timedApplier) Apply(entries []raftlog.Committed) [][]raftlog.Result {
	began := time.Now()
	results := a.Applier.Apply(entries)
	a.took.Observe(time.Since(began).Seconds())
	return results
}

// RecordSend counts a send that was stored. to is the topic's counter in Traffic.In.
func (m *Metrics) RecordSend(to *Counter, messages, bytes int, took time.Duration) {
	to.Add(messages, bytes)
	m.puts.Add(int64(messages))
	m.putBytes.Add(int64(bytes))
	m.PutLatency.Observe(took.Seconds())
	m.sendLatency.add(took)
}

// RecordResponse counts the response to a client's request.
func (m *Metrics) RecordResponse(e rpc.Exchange, took time.Duration) {
	m.RocketMQ.RecordResponse(e, took)
	switch e.Request {
	case protocol.CodeSendMessage, protocol.CodeSendMessageV2, protocol.CodeSendBatchMessage:
		if e.Response != protocol.Success {
			m.RefusedSends.Add(1)
		}
	}
}

// RecordEmptyPull counts a pull that returned no message.
func (m *Metrics) RecordEmptyPull() { m.misses.Add(1) }

// RecordQueueRead records how long a pull that returned messages spent reading a queue.
func (m *Metrics) RecordQueueRead(by GroupTopic, queue int32, took time.Duration) {
	m.Traffic.reads.For(groupQueue{by, queue}).Add(int(took.Microseconds()), 0)
}

// RecordScan records how long a pull spent reading, whether or not it found messages. Only the maximum is kept.
func (m *Metrics) RecordScan(took time.Duration) { storeMax(&m.longestRead, took.Milliseconds()) }

// TimedFS wraps fsys so that the duration of fsync calls on files below dir is measured.
func (m *Metrics) TimedFS(fsys vfs.FS, dir string) vfs.FS { return newTimedFS(fsys, dir, m.fsyncs) }

// TimedApplier wraps a so that the duration of its Apply calls is measured.
func (m *Metrics) TimedApplier(a raftlog.Applier) raftlog.Applier {
	return timedApplier{a, m.applyLatency}
}

// RecordDelivery counts one response that delivered messages to a consumer group.
func (m *Metrics) RecordDelivery(to GroupTopic, messages, bytes int, took time.Duration) {
	m.recordDelivery(m.Traffic.Out.For(to), messages, bytes, took)
}

// RecordOtherDelivery is [Metrics.RecordDelivery] for a consumer group that gets no counter of its own.
func (m *Metrics) RecordOtherDelivery(messages, bytes int, took time.Duration) {
	m.recordDelivery(&m.Traffic.Out.Others, messages, bytes, took)
}

func (m *Metrics) recordDelivery(to *Counter, messages, bytes int, took time.Duration) {
	to.Add(messages, bytes)
	m.found.Add(1)
	m.gets.Add(int64(messages))
	m.getBytes.Add(int64(bytes))
	m.pullLatency.Observe(took.Seconds())
}

// Totals returns the number of messages stored and delivered since the start.
func (m *Metrics) Totals() (in, out int64) { return m.puts.total.Load(), m.gets.total.Load() }

// EachSendBucket visits the buckets of PutLatency by ascending upper bound, with their cumulative counts. The last one also counts slower sends.
func (m *Metrics) EachSendBucket(visit func(seconds float64, count int64)) {
	var current dto.Metric
	if m.PutLatency.Write(&current) != nil {
		return
	}
	buckets := current.GetHistogram().GetBucket()
	for i, b := range buckets {
		count := b.GetCumulativeCount()
		if i == len(buckets)-1 {
			count = current.GetHistogram().GetSampleCount()
		}
		visit(b.GetUpperBound(), int64(count))
	}
}

// putCount returns the messages and bytes stored since the start.
func (m *Metrics) putCount() count {
	return count{messages: m.puts.total.Load(), bytes: m.putBytes.total.Load()}
}

// getCount returns the messages and bytes delivered since the start.
func (m *Metrics) getCount() count {
	return count{messages: m.gets.total.Load(), bytes: m.getBytes.total.Load()}
}

// Run samples the meters once a second and the counters every SampleInterval, until ctx ends. It drops the counters of topics and consumer groups that no
// longer exist in s.
func (m *Metrics) Run(ctx context.Context, s *state.State) {
	tick := wait.NewTicker(time.Second)
	defer tick.Stop()
	for second := 1; ; second++ {
		select {
		case <-ctx.Done():
			return
		case now := <-tick.C:
			for _, meter := range []*Meter{&m.puts, &m.putBytes, &m.gets, &m.getBytes, &m.Released, &m.found, &m.misses} {
				meter.tick(now)
			}
			m.daily.update(now, totals{m.puts.total.Load(), m.gets.total.Load()})
			if second%int(SampleInterval.Seconds()) == 0 {
				m.sampleCounters(now, s)
			}
			if second%60 == 0 {
				m.sendLatency.rotate()
			}
		}
	}
}

func (m *Metrics) sampleCounters(now time.Time, s *state.State) {
	m.RocketMQ.dropDeleted(s)
	m.putHistory.record(now, m.putCount())
	m.getHistory.record(now, m.getCount())
	m.Traffic.sample(now, func(id uint32) bool { return s.TopicByID(id) != nil }, func(name string) bool { return s.Group(name) != nil })
}
