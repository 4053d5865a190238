package broker

import (
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/stats"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Sample has the counters of all topics and consumer groups at one time. They come from the replicated state, so they
// are the same on every member and continue across a fail-over.
type Sample struct {
	Topics    []TopicSample    // without system, retry and dead-letter topics
	Consumers []ConsumerSample // sorted by name
}

// TopicSample is the counter of one topic.
type TopicSample struct {
	Name   string
	ID     uint32 // differs from that of a deleted topic with the same name
	Queues int32
	Stored int64 // messages stored in these queues since the topic was created
}

// ConsumerSample is the state of one consumer group.
type ConsumerSample struct {
	Name           string
	Clients        int
	Broadcasts     bool
	Contradicts    bool            // its clients have inconsistent subscriptions
	Full           bool            // its clients are gRPC push consumers that all hold as many slow jobs as they may
	LastDeadLetter time.Time       // store time of its newest dead letter; zero if it has none
	Topics         []TopicProgress // without retry topics
	Retries        int64           // messages not yet consumed in its retry topics
	OldestRetry    time.Time       // store time of the oldest of those; zero if there is none

	Skips   []protocol.Skips // in the topics in which its clients have skipped messages in the last hour
	Backlog offset.Backlog   // in all its topics
}

// TopicProgress is the progress of a consumer group in one topic, summed over the queues.
type TopicProgress struct {
	Topic    string
	TopicID  uint32
	Position int64     // committed offsets, plus the messages acknowledged out of order
	Resets   uint32    // changes whenever an offset is reset
	Lag      int64     // messages not yet consumed
	InFlight int64     // the part of Lag that is popped and not yet acknowledged
	Oldest   time.Time // store time of the oldest message of Lag; zero if there is none
}

// Sampler measures a member. It remembers store times between samples, to avoid reading them from disk again, so Sample
// must not be called concurrently.
type Sampler struct {
	broker      *Broker
	lags        map[stats.GroupTopic]stats.Lag
	deadLetters map[string]newestMessage // by consumer group
	last        Sample
	progress    []TopicProgress // a buffer for that of one consumer group
}

type newestMessage struct {
	topic  uint32
	stored int64 // the topic's counter when at was read
	at     time.Time
}

// NewSampler returns a Sampler for a member, which need not be running yet.
func NewSampler(b *Broker) *Sampler {
	return &Sampler{broker: b, last: Sample{Topics: []TopicSample{}, Consumers: []ConsumerSample{}}}
}

// Sample reads the counters. They are empty until the member has recovered. It may wait for the disk. Successive
// samples share the memory of what has not changed, so copy a list before modifying it.
func (s *Sampler) Sample() Sample {
	m := s.broker.member.Load()
	if m == nil {
		return Sample{}
	}
	survey := m.backlog.Survey()
	s.last.Topics = s.sampleTopics(m, survey.Topics)
	s.last.Consumers = s.sampleConsumers(m, survey.Groups)
	return s.last
}

// sampleTopics also notes the newest dead letters.
func (s *Sampler) sampleTopics(m *member, all []backlog.TopicSurvey) []TopicSample {
	topics := revision[TopicSample]{last: s.last.Topics, lengthMax: len(all)}
	deadLetters := make(map[string]newestMessage, len(s.deadLetters))
	for _, t := range all {
		if group, isDLQ := strings.CutPrefix(t.Name, message.DLQPrefix); isDLQ {
			deadLetters[group] = newestDeadLetter(m.State, t, s.deadLetters[group])
		} else if !IsSystemTopic(t.Name, m.options.Cluster, m.options.Name) {
			topic := TopicSample{Name: t.Name, ID: t.ID, Queues: t.Queues(), Stored: t.Stored}
			topics.add(topic, topic == topics.former())
		}
	}
	s.deadLetters = deadLetters
	return topics.list()
}

func (s *Sampler) sampleConsumers(m *member, all []backlog.GroupSurvey) []ConsumerSample {
	consumers := revision[ConsumerSample]{last: s.last.Consumers, lengthMax: len(all)}
	lags, maySkip := make(map[stats.GroupTopic]stats.Lag, len(s.lags)), map[string]bool{}
	for _, group := range m.State.GroupsWithInstanceRows() {
		maySkip[group] = true
	}
	var pace wait.Pacer
	for _, g := range all {
		pace.Step()
		c, former := ConsumerSample{Name: g.Name, LastDeadLetter: s.deadLetters[g.Name].at}, consumers.former()
		s.progress = s.progress[:0]
		s.addProgress(&c, m, g, lags)
		if c.Topics = former.Topics; !slices.Equal(c.Topics, s.progress) {
			c.Topics = append([]TopicProgress(nil), s.progress...)
		}
		c.Clients, c.Broadcasts = m.clients.Consumers.Count(g.Name)
		c.Contradicts = c.Clients > 1 && len(m.clients.Consumers.Contradictions(g.Name)) > 0
		c.Full = c.Clients > 0 && m.clients.Consumers.AreFull(g.Name)
		if maySkip[g.Name] {
			c.Skips = clients.RecentSkips(m.State, g.Name, m.wallClock.Now())
		}
		consumers.add(c, c.repeats(&former))
	}
	s.lags = lags
	m.lagMonitor.Share(lags)
	return consumers.list()
}

// repeats reports whether c is equal to an earlier sample, and has no skips.
func (c *ConsumerSample) repeats(o *ConsumerSample) bool {
	sameClients := c.Clients == o.Clients && c.Broadcasts == o.Broadcasts && c.Contradicts == o.Contradicts && c.Full == o.Full
	sameFailures := c.Retries == o.Retries && c.OldestRetry.Equal(o.OldestRetry) && c.LastDeadLetter.Equal(o.LastDeadLetter)
	sameProgress := c.Backlog == o.Backlog && slices.Equal(c.Topics, o.Topics)
	noSkips := len(c.Skips) == 0 && len(o.Skips) == 0
	return c.Name == o.Name && sameClients && sameFailures && sameProgress && noSkips
}

// revision builds the next version of a list. It allocates nothing while the elements are those of the last version.
type revision[T any] struct {
	last      []T
	lengthMax int
	length    int
	changed   []T // nil until an element differs
}

// former returns the element that the last version has in the place of the next one, or the zero value.
func (r *revision[T]) former() (element T) {
	if r.length < len(r.last) {
		element = r.last[r.length]
	}
	return element
}

func (r *revision[T]) add(element T, equalsFormer bool) {
	if r.changed == nil && (!equalsFormer || r.length == len(r.last)) {
		r.changed = append(make([]T, 0, r.lengthMax), r.last[:r.length]...)
	}
	r.length++
	if r.changed != nil {
		r.changed = append(r.changed, element)
	}
}

func (r *revision[T]) list() []T {
	if r.changed != nil {
		return r.changed
	}
	return slices.Clip(r.last[:r.length])
}

// IsSystemTopic reports whether a topic is one that the members of a broker group create for themselves, which includes
// retry and dead-letter topics.
func IsSystemTopic(topic, cluster, brokerGroup string) bool {
	switch topic {
	case brokerGroup, cluster, cluster + message.ReplyTopicPostfix:
		return true
	}
	return message.IsSystemTopic(topic) || message.IsRetryTopic(topic) || message.IsDLQTopic(topic)
}

// addProgress fills in the retries of a consumer group, appends its progress in each topic that it consumes to
// s.progress, and adds the measurements to lags.
func (s *Sampler) addProgress(c *ConsumerSample, m *member, g backlog.GroupSurvey, lags map[stats.GroupTopic]stats.Lag) {
	for reading := range m.backlog.Readings(g) {
		t := reading.Topic
		k := stats.GroupTopic{Group: c.Name, Topic: t.ID}
		var lag stats.Lag
		if !reading.Drained {
			lag = m.lagMonitor.Measure(k, reading, s.lags[k])
			lags[k], c.Backlog = lag, c.Backlog.Plus(lag.Split)
		}
		p := TopicProgress{Topic: t.Name, TopicID: t.ID, Position: lag.Acked, Lag: lag.Messages, InFlight: lag.InFlight}
		if lag.OldestStored > 0 {
			p.Oldest = time.UnixMilli(lag.OldestStored)
		}
		switch {
		case message.IsRetryTopic(t.Name):
			c.Retries, c.OldestRetry = c.Retries+lag.Messages, earlier(c.OldestRetry, p.Oldest)
			continue
		case !reading.Drained && m.backlog.ReadsLight(c.Name, t.Name):
			p.Position = m.backlog.StoredCount(t) - lag.Messages
		default:
			p.Position, p.Resets = p.Position+reading.Position, reading.Resets
		}
		s.progress = append(s.progress, p)
	}
}

func newestDeadLetter(st *state.State, t backlog.TopicSurvey, known newestMessage) newestMessage {
	newest := newestMessage{topic: t.ID, stored: t.Stored}
	if known.topic == newest.topic && known.stored == newest.stored {
		return known
	}
	for queue := range t.Queues() {
		if last := describeQueue(st, st.NonBlocking(), consumequeue.Key{Topic: t.ID, Queue: queue}).Last; last.After(newest.at) {
			newest.at = last
		}
	}
	return newest
}

// Usage has the counters and the disk usage of one member. The member's Prometheus metrics have the same values.
type Usage struct {
	Started     time.Time       `json:"started"`      // when the counters were zero
	MessagesIn  int64           `json:"messages_in"`  // stored while this member was the leader
	MessagesOut int64           `json:"messages_out"` // delivered by this member
	SendLatency []LatencyBucket `json:"send_latency"` // cumulative, by ascending bound
	Connections int             `json:"connections"`
	LogBytes    int64           `json:"log_bytes"`
	DiskTotal   int64           `json:"disk_total_bytes"` // 0 if unknown
	DiskFree    int64           `json:"disk_free_bytes"`
	DiskReserve int64           `json:"disk_reserve_bytes"` // sends are refused when less is free
	// DiskSetAside is what sends must leave free besides the reserve, so that old log can be removed.
	DiskSetAside int64 `json:"disk_set_aside_bytes,omitempty"`
	// RefusedSends counts the send requests that this member has answered with an error.
	RefusedSends int64 `json:"refused_sends,omitempty"`

	Outlook   DiskOutlook `json:"disk_outlook,omitzero"` // zero if unknown
	LogHolder LogHolder   `json:"log_holder,omitzero"`
	// Backlogs are the largest of the unread messages that hold log. Only the leader has them.
	Backlogs []Backlog `json:"backlogs,omitempty"`
	// RetentionFitsSeconds is how long the disk keeps messages at the present rate, if that is less than their retention.
	RetentionFitsSeconds int64 `json:"retention_fits_seconds,omitempty"`
}

// LatencyBucket counts the sends that took at most Seconds. The last bucket also counts slower ones.
type LatencyBucket struct {
	Seconds float64 `json:"le"`
	Count   int64   `json:"count"`
}

// Usage returns the usage of the member. ok is false until it has recovered. Any goroutine may call it, and it may wait
// for the disk.
func (s *Sampler) Usage() (u Usage, ok bool) {
	m := s.broker.member.Load()
	if m == nil {
		return Usage{}, false
	}
	raft := m.node.Status()
	u = Usage{
		Started:      m.started,
		Connections:  m.clients.Count(),
		LogBytes:     int64(raft.NextPosition - raft.FirstPosition),
		DiskReserve:  m.options.Raft.ReserveBytes,
		DiskSetAside: m.node.SetAsideBytes(),
		RefusedSends: m.metrics.RefusedSends.Load(),
	}
	u.MessagesIn, u.MessagesOut = m.metrics.Totals()
	m.metrics.EachSendBucket(func(seconds float64, count int64) {
		u.SendLatency = append(u.SendLatency, LatencyBucket{seconds, count})
	})
	if total, free := m.diskUsage(); free >= 0 {
		u.DiskTotal, u.DiskFree = total, free
		outlook := m.forecaster.Outlook(total, free)
		u.Outlook, u.RetentionFitsSeconds = DiskOutlook(outlook), int64(m.forecaster.RetentionFits(free, outlook)/time.Second)
	}
	if u.LogHolder = LogHolder(logHolder(m)); u.LogHolder.Topic != "" {
		u.Backlogs = backlogs(m)
	}
	return u, true
}
