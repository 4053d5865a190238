package stats

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// RocketMQSources supplies what RocketMQ's metrics need beyond [Sources]. All fields must be set.
type RocketMQSources struct {
	Sources
	Started                 time.Time
	Permission              func() int32
	Clients                 func() map[ClientKind]int
	HalfMessages, Scheduled func() map[string]int64 // pending messages by topic; "" has those of unknown topics
}

// ClientKind has what RocketMQ counts connections by. Group and ConsumeType are empty for producers.
type ClientKind struct{ Group, ConsumeType, Language, Version string }

// rocketMQCollector exports the metrics of a RocketMQ 5 broker, with its names and labels. Source:
// BrokerMetricsManager, DefaultStoreMetricsManager, RemotingMetricsManager.
type rocketMQCollector struct {
	RocketMQSources
	traffic *Traffic
	counts  *RocketMQCounts
}

// NewRocketMQCollector returns the collector of RocketMQ's metrics. It needs a registry of its own, because some
// metrics of [NewCollector] have the same names and other labels.
func NewRocketMQCollector(m *Metrics, sources RocketMQSources) prometheus.Collector {
	return &rocketMQCollector{sources, &m.Traffic, m.RocketMQ}
}

// Describe implements prometheus.Collector.
func (c *rocketMQCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, m := range rocketMQMetrics {
		for _, d := range m {
			ch <- d
		}
	}
}

// Collect implements prometheus.Collector.
func (c *rocketMQCollector) Collect(ch chan<- prometheus.Metric) {
	out := page(ch)
	c.collectSends(out)
	c.collectDeliveries(out)
	c.collectRequests(out)
	c.collectStore(out)
	if c.IsLeader() { // it speaks for the broker group, so that sums over the members are right
		c.collectLags(out)
		c.collectBrokerGroup(out)
	}
}

func (c *rocketMQCollector) collectSends(out page) {
	for k, h := range c.counts.sent.all() {
		labels := []string{k.topic, k.messageType, isSystem(k.topic, "")}
		out.counter(rmqMessagesIn, h.count(), labels...)
		out.counter(rmqBytesIn, h.sum.Load(), labels...)
		out.histogram(rmqMessageSize, h, labels...)
	}
	for k, h := range c.counts.commits.all() {
		out.counter(rmqCommits, h.count(), k.topic)
		out.histogram(rmqFinishLatency, h, k.topic)
	}
	for k, h := range c.counts.rollbacks.all() {
		out.counter(rmqRollbacks, h.count(), k.topic)
	}
	for k, h := range c.counts.scheduled.all() {
		out.counter(rmqTimerEnqueued, h.count(), k.topic)
		out.histogram(rmqDelay, h, k.topic)
	}
	for k, h := range c.counts.released.all() {
		out.counter(rmqTimerDequeued, h.count(), k.topic)
	}
}

func (c *rocketMQCollector) collectDeliveries(out page) {
	put := func(topic, group string, n count) {
		out.counter(rmqMessagesOut, n.messages, consumerLabels(topic, group)...)
		out.counter(rmqBytesOut, n.bytes, consumerLabels(topic, group)...)
	}
	c.traffic.Out.each(func(r GroupTopic, delivered *Counter) {
		if t := c.State.TopicByID(r.Topic); t != nil {
			put(t.Name, r.Group, delivered.count())
		}
	})
	if n := c.traffic.Out.Others.count(); n.requests > 0 {
		put(othersLabel, othersLabel, n)
	}
	for k, h := range c.counts.deadLetters.all() {
		out.counter(rmqDeadLetters, h.count(), k.topic, k.group, isSystem(k.topic, k.group))
	}
}

func (c *rocketMQCollector) collectLags(out page) {
	lags, now := map[subject]Lag{}, c.Now()
	for r, lag := range c.Lags() {
		t := c.State.TopicByID(r.Topic)
		if t == nil {
			continue
		}
		k := subject{topic: t.Name, group: r.Group}
		if c.traffic.Out.Get(r) == nil {
			k = subject{topic: othersLabel, group: othersLabel}
		}
		lags[k] = lag.Plus(lags[k])
	}
	for k, lag := range lags {
		labels := consumerLabels(k.topic, k.group)
		out.gauge(rmqLag, lag.Messages, labels...)
		out.gauge(rmqInFlight, lag.InFlight, labels...)
		out.gauge(rmqReady, lag.Messages-lag.InFlight, labels...)
		out.gauge(rmqLagLatency, lag.Age(now).Milliseconds(), labels...)
		out.gauge(rmqQueueingLatency, lag.ReadyAge(now).Milliseconds(), labels...)
	}
}

func (c *rocketMQCollector) collectRequests(out page) {
	for e, h := range c.counts.responses.all() {
		result := "success" // in RocketMQ this means that the response was written, whatever its code
		if e.Oneway {
			result = "oneway"
		}
		request, response := codeNames(e)
		out.histogram(rmqRPCLatency, h, request, response, strconv.FormatBool(e.LongPoll), result)
	}
	for k, h := range c.counts.creations.all() {
		m, status := rmqGroupCreation, "failure"
		if k.ofTopic {
			m = rmqTopicCreation
		}
		if k.succeeded {
			status = "success"
		}
		out.histogram(m, h, status)
	}
}

func (c *rocketMQCollector) collectStore(out page) {
	if total, free := c.Disk(); free >= 0 {
		out.gauge(rmqStorageSize, total-free)
	}
	out.gauge(rmqFlushBehind, int64(c.Status().Unflushed))
	out.gauge(rmqDispatchBehind, 0)
	out.gauge(rmqReserveTime, max(0, c.Now().UnixMilli()-Earliest(c.State, c.Started)))
}

func (c *rocketMQCollector) collectBrokerGroup(out page) {
	topics, _ := c.State.Topics()
	groups, _ := c.State.Groups()
	out.gauge(rmqTopics, int64(len(topics)))
	out.gauge(rmqGroups, int64(len(groups)))
	out.gauge(rmqPermission, int64(c.Permission()))
	for topic, n := range c.HalfMessages() {
		out.gauge(rmqHalf, n, cmp.Or(topic, othersLabel))
	}
	for topic, n := range c.Scheduled() {
		out.gauge(rmqTiming, n, cmp.Or(topic, othersLabel))
	}
	for k, n := range c.Clients() {
		language, version := strings.ToLower(k.Language), strings.ToLower(k.Version)
		if k.Group == "" {
			out.gauge(rmqProducers, int64(n), language, version)
		} else {
			out.gauge(rmqConsumers, int64(n), language, version, k.Group, consumeModes[k.ConsumeType], isSystem("", k.Group))
		}
	}
}

func consumerLabels(topic, group string) []string {
	return []string{topic, group, strconv.FormatBool(message.IsRetryTopic(topic)), isSystem(topic, group)}
}

func isSystem(topic, group string) string {
	return strconv.FormatBool(message.IsSystemTopic(topic) || strings.HasPrefix(group, message.SystemGroupPrefix))
}

// codeNames returns the names of the codes in lower case, or their numbers if they have none.
func codeNames(e rpc.Exchange) (request, response string) {
	info, _ := protocol.Lookup(e.Request)
	return cmp.Or(strings.ToLower(info.Name), strconv.Itoa(int(e.Request))), cmp.Or(responseNames[e.Response], strconv.Itoa(int(e.Response)))
}

// page receives the values of one scrape.
type page chan<- prometheus.Metric

func (p page) counter(m rocketMQMetric, value int64, labels ...string) {
	for _, d := range m {
		p.put(prometheus.NewConstMetric(d, prometheus.CounterValue, float64(value), labels...))
	}
}

func (p page) gauge(m rocketMQMetric, value int64, labels ...string) {
	for _, d := range m {
		p.put(prometheus.NewConstMetric(d, prometheus.GaugeValue, float64(value), labels...))
	}
}

func (p page) histogram(m rocketMQMetric, h *Histogram, labels ...string) {
	buckets, below := map[float64]uint64{}, uint64(0)
	for i, bound := range h.bounds {
		below += uint64(h.buckets[i].Load())
		buckets[float64(bound)] = below
	}
	for _, d := range m {
		p.put(prometheus.NewConstHistogram(d, uint64(h.count()), float64(h.sum.Load()), buckets, labels...))
	}
}

// put leaves out a series with a label that is not UTF-8, which a client may have chosen.
func (p page) put(m prometheus.Metric, err error) {
	if err == nil {
		p <- m
	}
}
