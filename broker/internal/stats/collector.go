package stats

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/health"
	"github.com/raftmq/raftmq/internal/metric"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Sources supplies the values that the collector reads at each scrape. All fields must be set.
type Sources struct {
	Status      func() raftlog.Status
	Connections func() int
	LongPolls   func() int
	Serving     func() bool
	Disk        func() (total, free int64) // in bytes; free is -1 if unknown
	Reserve     int64                      // bytes of disk space that sends must leave free
	State       *state.State
	Lags        func() map[GroupTopic]Lag
	IsLeader    func() bool
	LastBackup  func() time.Time
	LastFile    func() time.Time        // the time of the last backup that was not continuous
	Denied      func() map[string]int64 // refused requests by reason
	Now         func() time.Time
	Catalog     func() (revision uint64, failing time.Duration)
	Throttled   func() []Throttled
	Tier        func() Tier
	Outlook     func(total, free int64) DiskOutlook
	Holder      func() LogHolder
	Skips       func(group string) []protocol.Skips // the recent ones

	SetAside   func() int64 // see raftlog.Node.SetAsideBytes
	Repairs    func() int64 // of damaged data
	Mismatched func() int   // the servers outside the broker group that refuse this member's credentials
}

// DiskOutlook says how far the disk is from full. broker.DiskOutlook documents the fields.
type DiskOutlook struct {
	Held, Room, FreeMin int64
	Deletes             bool
}

// LogHolder names what keeps retention from removing the oldest part of the log. It is zero on followers.
type LogHolder struct{ Kind, ConsumerGroup, Topic string }

// Throttled counts the requests that one quota has delayed or refused in one direction.
type Throttled struct {
	Subject          string // empty for all subjects without counts of their own
	Direction        string
	Delayed, Refused int64
}

// collector exports metrics and gauges.
type collector struct {
	counts  *Metrics
	sources Sources
	descs   map[*metric.Info]*prometheus.Desc
}

// NewCollector returns the Prometheus collector of a member.
func NewCollector(counts *Metrics, sources Sources) prometheus.Collector {
	c := &collector{counts: counts, sources: sources, descs: map[*metric.Info]*prometheus.Desc{}}
	for _, m := range declaredMetrics {
		c.descs[m] = prometheus.NewDesc(m.Name, m.Help, m.Labels, nil)
	}
	return c
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range c.descs {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(ch chan<- prometheus.Metric) {
	c.counts.PutLatency.Collect(ch)
	c.counts.pullLatency.Collect(ch)
	c.counts.applyLatency.Collect(ch)
	c.counts.fsyncs.Collect(ch)

	out := output{c.descs, ch}
	for m, meter := range map[*metric.Info]*Meter{metricPuts: &c.counts.puts, metricPutBytes: &c.counts.putBytes, metricGets: &c.counts.gets,
		metricGetBytes: &c.counts.getBytes, metricReleased: &c.counts.Released} {
		out.put(m, float64(meter.total.Load()))
	}
	for reason, count := range c.sources.Denied() {
		out.put(metricDenied, float64(count), reason)
	}
	for _, t := range c.sources.Throttled() {
		out.put(metricQuotaDelayed, float64(t.Delayed), cmp.Or(t.Subject, othersLabel), t.Direction)
		out.put(metricQuotaRefused, float64(t.Refused), cmp.Or(t.Subject, othersLabel), t.Direction)
	}

	entries, evicted := c.sources.State.DedupEntries()
	out.put(metricDuplicates, float64(c.counts.Duplicates.Load()))
	out.put(metricDedupEntries, float64(entries))
	out.put(metricDedupEvicted, float64(evicted))

	revision, failing := c.sources.Catalog()
	out.put(metricCatalogRevision, float64(revision))
	out.put(metricCatalogFailing, failing.Seconds())

	c.collectStatus(out)
	c.collectTraffic(out)
	c.collectLags(out)
	c.collectTier(out)
	c.collectLight(out)
	if c.sources.IsLeader() {
		c.collectSkips(out)
		out.put(metricHalf, float64(msginfo.PendingCount(c.sources.State, message.HalfTopic, state.HalfMessages)))
		out.put(metricScheduled, float64(msginfo.PendingCount(c.sources.State, message.TimerTopic, state.TimedMessages)))
	}
}

func (c *collector) collectSkips(out output) {
	label := func(clients []string) string {
		return strings.ToValidUTF8(rpc.Truncate(strings.Join(clients, ", ")), "")
	}
	for _, group := range c.sources.State.GroupsWithInstanceRows() {
		for _, s := range c.sources.Skips(group) {
			out.put(metricSkipped, float64(s.Count), group, s.Topic, label(s.By), label(s.For))
		}
	}
}

// topicName returns the name of a topic, or "" if it was deleted.
func (c *collector) topicName(id uint32) string {
	if t := c.sources.State.TopicByID(id); t != nil {
		return t.Name
	}
	return ""
}

// inLabelOrder yields the keys whose topic exists, with its name, by consumer group and topic. The registry sorts all
// series by their labels, which costs little if they arrive in that order.
func (c *collector) inLabelOrder(keys iter.Seq[GroupTopic]) iter.Seq2[GroupTopic, string] {
	sorted := slices.SortedFunc(keys, func(a, b GroupTopic) int {
		if a.Group != b.Group {
			return strings.Compare(a.Group, b.Group)
		}
		return strings.Compare(c.topicName(a.Topic), c.topicName(b.Topic))
	})
	return func(yield func(GroupTopic, string) bool) {
		for _, r := range sorted {
			if topic := c.topicName(r.Topic); topic != "" && !yield(r, topic) {
				return
			}
		}
	}
}

// output sends metric values to Prometheus during one scrape.
type output struct {
	descs map[*metric.Info]*prometheus.Desc
	ch    chan<- prometheus.Metric
}

func (o output) put(m *metric.Info, value float64, labels ...string) {
	kind := prometheus.GaugeValue
	if m.Kind == metric.Counter {
		kind = prometheus.CounterValue
	}
	o.ch <- prometheus.MustNewConstMetric(o.descs[m], kind, value, labels...)
}

// raftStates lists the values of raftlog.Status.State.
var raftStates = []string{"leader", "follower", "candidate", "waiting", "installing", "shutdown", "stopped"}

func (c *collector) collectStatus(out output) {
	s := c.sources.Status()
	stuck, refused := countUnhealthy(s.Members)
	for _, state := range raftStates {
		out.put(metricState, boolValue(s.State == state), state)
	}

	for m, v := range map[*metric.Info]float64{
		metricScrubbed:    float64(s.Scrub.Bytes),
		metricScrubPasses: float64(s.Scrub.Passes),
		metricConnections: float64(c.sources.Connections()),
		metricLongPolls:   float64(c.sources.LongPolls()),
		metricTerm:        float64(s.Term),
		metricCommit:      float64(s.CommitIndex),
		metricApplied:     float64(s.AppliedIndex),
		metricLastIndex:   float64(s.LastIndex),
		metricFirstIndex:  float64(s.FirstIndex),
		metricRaftLag:     float64(max(s.LeaderCommit, s.AppliedIndex) - s.AppliedIndex),
		metricLogBytes:    float64(s.NextPosition - s.FirstPosition),
		metricDamaged:     boolValue(s.Damage != ""),
		metricRepairs:     float64(c.sources.Repairs()),
		metricScrubbedAt:  unixSeconds(s.Scrub.LastPass),
		metricBackupAt:    unixSeconds(c.sources.LastBackup()),
		metricFileAt:      unixSeconds(c.sources.LastFile()),
		metricStalled:     s.Stalled.Seconds(),
		metricStuck:       float64(stuck),
		metricUnfit:       float64(countUnfit(s.Members)),
		metricSilent:      float64(countSilent(s)),
		metricMismatched:  float64(countMismatched(s.Members) + c.sources.Mismatched()),
		metricRefused:     float64(refused),
		metricReady:       boolValue(c.sources.Serving()),
		metricKeyIndexLag: float64(c.sources.State.KeysBehind()),
		metricDiskFull:    boolValue(s.DiskFull != ""),
		metricDiskReserve: float64(c.sources.Reserve),
	} {
		out.put(m, v)
	}

	if total, free := c.sources.Disk(); free >= 0 {
		out.put(metricDiskSize, float64(total))
		out.put(metricDiskFree, float64(free))
		o := c.sources.Outlook(total, free)
		out.put(metricDiskSetAside, float64(c.sources.SetAside()))
		out.put(metricDiskHeld, float64(o.Held))
		out.put(metricDiskRoom, float64(o.Room))
		out.put(metricDiskFreeMin, float64(o.FreeMin))
	}
	if h := c.sources.Holder(); h.Kind != "" {
		out.put(metricLogHolder, 1, h.Kind, h.ConsumerGroup, h.Topic)
	}
}

// othersLabel is the label value for all topics and consumer groups without a counter of their own. It is not a valid
// name for either.
const othersLabel = "(others)"

func (c *collector) collectTraffic(out output) {
	t := &c.counts.Traffic
	t.In.each(func(id uint32, in *Counter) {
		if topic := c.topicName(id); topic != "" {
			out.topic(topic, in.count())
		}
	})
	if n := t.In.Others.count(); n.requests > 0 {
		out.topic(othersLabel, n)
	}
	delivered := map[GroupTopic]count{}
	t.Out.each(func(r GroupTopic, counter *Counter) { delivered[r] = counter.count() })
	for r, topic := range c.inLabelOrder(maps.Keys(delivered)) {
		out.consumer(r.Group, topic, delivered[r])
	}
	if n := t.Out.Others.count(); n.requests > 0 {
		out.consumer(othersLabel, othersLabel, n)
	}
}

func (o output) topic(topic string, in count) {
	o.put(metricTopicIn, float64(in.messages), topic)
	o.put(metricTopicInBytes, float64(in.bytes), topic)
	if group, is := strings.CutPrefix(topic, message.RetryPrefix); is {
		o.put(metricRetries, float64(in.messages), group)
	}
	if group, is := strings.CutPrefix(topic, message.DLQPrefix); is {
		o.put(metricDeadLetters, float64(in.messages), group)
	}
}

func (o output) consumer(group, topic string, delivered count) {
	o.put(metricOut, float64(delivered.messages), group, topic)
	o.put(metricOutBytes, float64(delivered.bytes), group, topic)
}

func (c *collector) collectLags(out output) {
	now := c.sources.Now()
	rest := Lag{}
	anyRest := false
	lags, lastGroup := c.sources.Lags(), ""
	for r, topic := range c.inLabelOrder(maps.Keys(lags)) {
		lag := lags[r]
		if c.counts.Traffic.Out.Get(r) == nil {
			rest, anyRest = rest.Plus(lag), true
			continue
		}
		out.lag(r.Group, topic, lag, now)
		if r.Group != lastGroup {
			out.put(metricConsumers, float64(lag.Clients), r.Group)
			lastGroup = r.Group
		}
	}
	if anyRest {
		out.lag(othersLabel, othersLabel, rest, now)
	}
}

func (o output) lag(group, topic string, lag Lag, now time.Time) {
	o.put(metricConsumerLag, float64(lag.Messages), group, topic)
	o.put(metricInFlight, float64(lag.InFlight), group, topic)
	o.put(metricBacklog, float64(lag.Split.InFlight), group, topic, "in_flight")
	o.put(metricBacklog, float64(lag.Split.Ready), group, topic, "ready")
	o.put(metricBacklog, float64(lag.Split.Retrying), group, topic, "retrying")
	o.put(metricConsumerLagAge, lag.Age(now).Seconds(), group, topic)
}

// countSilent counts the members that this leader does not hear from. It is 0 on other members.
func countSilent(s raftlog.Status) (silent int) {
	for _, m := range s.Members {
		if s.State == "leader" && time.Since(m.LastContact) >= health.ContactMax {
			silent++
		}
	}
	return silent
}

// countUnfit leaves out full disks and lost object stores, which their members report themselves.
func countUnfit(members []raftlog.Member) (unfit int) {
	for _, m := range members {
		if m.Fitness.Defect == raftlog.SlowDisk || m.Fitness.Defect == raftlog.WrongClock {
			unfit++
		}
	}
	return unfit
}

// countMismatched counts the members whose secret or certificates do not match those of this member.
func countMismatched(members []raftlog.Member) (mismatched int) {
	for _, m := range members {
		if m.CredentialsError != "" {
			mismatched++
		}
	}
	return mismatched
}

// countUnhealthy counts the members that are stuck and those that this member refuses.
func countUnhealthy(members []raftlog.Member) (stuck, refused int) {
	for _, m := range members {
		if m.Stuck > 0 {
			stuck++
		}
		if m.Refused != "" {
			refused++
		}
	}
	return stuck, refused
}

// unixSeconds returns t in seconds since the Unix epoch, or 0 for the zero time.
func unixSeconds(t time.Time) float64 {
	if t.IsZero() {
		return 0
	}
	return float64(t.UnixMilli()) / 1000
}

func boolValue(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
