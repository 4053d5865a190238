package history

import (
	"cmp"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker"
)

// baseline has the counters of a sample, in its order. The next sample usually has the same topics, consumer groups
// and subscriptions, so the two are compared without a lookup or an allocation for those that are idle.
type baseline struct {
	topics    []broker.TopicSample
	consumers []string
	progress  []counters // the counters of all consumer groups, one after the other
}

// counters is what the next sample needs of a broker.TopicProgress.
type counters struct {
	subscription
	position, lag int64
	resets        uint32
	known         bool
}

type subscription struct {
	consumer string
	topic    uint32
}

// fits reports whether a sample has the topics, consumer groups and subscriptions of b, which may be nil.
func (b *baseline) fits(s broker.Sample) bool {
	sameTopic := func(a, b broker.TopicSample) bool { return a.ID == b.ID && a.Name == b.Name }
	if b == nil || len(b.consumers) != len(s.Consumers) || !slices.EqualFunc(b.topics, s.Topics, sameTopic) {
		return false
	}
	progress := b.progress
	for i := range s.Consumers {
		c := &s.Consumers[i]
		if c.Name != b.consumers[i] {
			return false
		}
		for _, p := range c.Topics {
			if len(progress) == 0 || progress[0].subscription != (subscription{c.Name, p.TopicID}) {
				return false
			}
			progress = progress[1:]
		}
	}
	return len(progress) == 0
}

// fittedTo returns a baseline that fits a sample, with the counters of b, which may be nil.
func (b *baseline) fittedTo(s broker.Sample) *baseline {
	b = cmp.Or(b, &baseline{})
	topics, progress := make(map[uint32]broker.TopicSample, len(b.topics)), make(map[subscription]counters, len(b.progress))
	for _, t := range b.topics {
		topics[t.ID] = t
	}
	for _, p := range b.progress {
		progress[p.subscription] = p
	}
	next := &baseline{topics: make([]broker.TopicSample, len(s.Topics)), consumers: make([]string, len(s.Consumers))}
	for i, t := range s.Topics {
		next.topics[i] = broker.TopicSample{Name: t.Name, ID: t.ID, Queues: topics[t.ID].Queues, Stored: topics[t.ID].Stored}
	}
	for i, c := range s.Consumers {
		next.consumers[i] = c.Name
		for _, p := range c.Topics {
			sub := subscription{c.Name, p.TopicID}
			next.progress = append(next.progress, cmp.Or(progress[sub], counters{subscription: sub}))
		}
	}
	return next
}

// advanceTo takes the counters of a sample that b fits.
func (b *baseline) advanceTo(s broker.Sample) {
	copy(b.topics, s.Topics)
	progress := b.progress
	for i := range s.Consumers {
		for _, p := range s.Consumers[i].Topics {
			progress[0] = counters{progress[0].subscription, p.Position, p.Lag, p.Resets, true}
			progress = progress[1:]
		}
	}
}

// traffic has the rates and the lag of one sample.
type traffic struct {
	total    row
	rows     map[key]row    // the rows of the topics and consumer groups that are not idle
	topicIDs map[key]uint64 // the ids of the topics among them
	idle     row            // the row of all others
}

// trafficUntil returns the traffic up to a sample that b fits, and that was taken so many seconds later.
func (b *baseline) trafficUntil(s broker.Sample, now time.Time, seconds float32) traffic {
	idle := row{columnIn: 0 / seconds, columnOut: 0 / seconds}
	t := traffic{total: idle, rows: map[key]row{}, topicIDs: map[key]uint64{}, idle: idle}
	arrived, topics := map[uint32]int64{}, map[uint32]row{} // without idle topics
	for i, topic := range s.Topics {
		if n := storedBetween(b.topics[i], topic); n > 0 {
			arrived[topic.ID], topics[topic.ID] = n, row{columnIn: float32(n) / seconds, columnOut: idle[columnOut]}
			t.total[columnIn] += float32(n) / seconds
		}
	}

	progress := b.progress
	for i := range s.Consumers {
		values := idle
		for _, p := range s.Consumers[i].Topics {
			in, out := arrived[p.TopicID], consumed(progress[0], p, arrived[p.TopicID])
			progress = progress[1:]
			if in == 0 && out == 0 && p.Lag == 0 {
				continue
			}
			topic, rate := cmp.Or(topics[p.TopicID], idle), float32(out)/seconds
			values[columnIn] += float32(in) / seconds
			values.addConsumption(rate, p, now)
			t.total.addConsumption(rate, p, now)
			topic.addConsumption(rate, p, now)
			topics[p.TopicID] = topic
		}
		if !values.isIdle() {
			t.rows[key{kindConsumer, s.Consumers[i].Name}] = values
		}
	}

	for _, topic := range s.Topics {
		if k, values := (key{kindTopic, topic.Name}), topics[topic.ID]; !values.isIdle() {
			t.rows[k], t.topicIDs[k] = values, uint64(topic.ID)
		}
	}
	return t
}

// storedBetween returns how many messages a topic has received between two samples. before is zero for a new topic. The
// result is 0 if queues were added, because a queue that was removed earlier comes back with its old messages.
func storedBetween(before, after broker.TopicSample) int64 {
	if before.Queues > 0 && after.Queues > before.Queues {
		return 0
	}
	return max(0, after.Stored-before.Stored)
}

// consumed returns how many messages a consumer group has consumed between two samples. Offsets that were reset, or
// that skipped messages which retention had removed, are not consumption.
func consumed(before counters, after broker.TopicProgress, arrived int64) int64 {
	if !before.known || after.Resets != before.resets {
		return 0
	}
	return max(0, min(after.Position-before.position, before.lag+arrived))
}

func (r *row) addConsumption(out float32, p broker.TopicProgress, now time.Time) {
	r[columnOut] += out
	r[columnLag] += float32(p.Lag)
	if p.Lag > 0 && !p.Oldest.IsZero() {
		r[columnLagSeconds] = max(r[columnLagSeconds], float32(now.Sub(p.Oldest)/time.Second))
	}
}
