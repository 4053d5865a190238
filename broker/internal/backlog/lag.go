package backlog

import (
	"maps"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/internal/stats"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
)

// QueueLag is how far a consumer group is behind in one queue. Metrics, the console and the answer to GET_CONSUME_STATS
// all use it.
type QueueLag struct {
	Next     offset.Queue // the first message that the consumer group has not consumed
	End      offset.Queue // the offset that the next stored message will get
	Messages int64        // from Next to End, without holes and those that pop consumers have acknowledged out of order
	InFlight int64        // the part of Messages that is popped and not acknowledged
	Acked    int64        // messages after Next that are acknowledged
	Failed   int64        // the part of InFlight that awaits its next delivery
	Delayed  int64        // retries that are not in this queue yet, and so not among Messages
}

// Split divides the lag in a queue of the given topic into its parts.
func (l QueueLag) Split(topic string) offset.Backlog {
	return offset.SplitLag(l.Messages, l.InFlight, l.Failed, l.Delayed, message.IsRetryTopic(topic))
}

// Failed counts the popped messages in r that await their next delivery. A simple consumer that changes the
// invisibility timeout may still be working on the message.
func (v *View) Failed(q state.GroupQueue, r offset.Range) int64 {
	rec, _ := v.state.Subscription(q.Group, q.Topic)
	return v.state.FailedLeases(q, r, v.leaseTime(), !rec.Polls)
}

// leaseTime estimates the leader's group time. A follower's own stands still between log entries.
func (v *View) leaseTime() int64 {
	now := v.groupTime()
	if now == v.state.GroupTime() {
		now += max(0, time.Now().UnixMilli()-v.state.WallTime())
	}
	return now
}

// QueueLag returns the lag of a consumer group in a queue. It is zero while the clients have yet to decide where the
// group starts, except in a retry topic, which is always read from its first message.
func (v *View) QueueLag(group string, t *state.Topic, queue int32) QueueLag {
	if v.ReadsLight(group, t.Name) {
		return v.lightLag(group, t, queue)
	}
	k := consumequeue.Key{Topic: t.ID, Queue: queue}
	retained := v.state.Range(k)
	next, known := Next(v.state, group, t.Name, queue)
	if !known && !message.IsRetryTopic(t.Name) {
		next = retained.Max
	}
	inFlight, acked := v.state.LeaseCount(state.GroupQueue{Group: group, Topic: t.Name, Queue: queue})
	messages := offset.Lag(retained, next, int64(acked))
	if holes := v.state.HolesFrom(k, next); holes > 0 { // pops settle holes too, so some are among acked
		popped := min(next+offset.Queue(inFlight+acked), retained.Max)
		messages = max(messages-v.state.HolesFrom(k, popped), int64(inFlight))
	}
	lag := QueueLag{Next: next, End: retained.Max, Messages: messages, InFlight: int64(inFlight), Acked: int64(acked)}
	if inFlight > 0 {
		lag.Failed = v.Failed(state.GroupQueue{Group: group, Topic: t.Name, Queue: queue}, retained)
	}
	if message.IsRetryTopic(t.Name) && t.Name == message.RetryTopic(group) {
		lag.Delayed = v.backOffs.count(v.state, retryQueue{t.Name, queue})
	}
	return lag
}

// Next returns the offset at which a consumer group continues in a queue. ok is false if the topic does not exist, or
// if no offset is decided yet.
func Next(s *state.State, group, topic string, queue int32) (o offset.Queue, ok bool) {
	t := s.Topic(topic)
	if t == nil {
		return 0, false
	}
	k := consumequeue.Key{Topic: t.ID, Queue: queue}
	first := s.Range(k).Min
	if o, _, ok := s.ConsumerOffset(group, topic, queue); ok {
		return s.SkipHole(k, max(o, first)), true // skip what retention or compaction has removed
	}
	return s.SkipHole(k, first), !s.HasOffset(group, topic, queue) && s.Subscribed(group, topic)
}

// TopicsWithOffsets returns the topics in which a consumer group has offsets, sorted by name. The parent topic of a
// lite group is one of them.
func TopicsWithOffsets(s *state.State, group string) (names []string) {
	for _, c := range s.ConsumerOffsets(group) { // sorted by topic
		if n := len(names); n == 0 || names[n-1] != c.Topic {
			names = append(names, c.Topic)
		}
	}
	if g := s.Group(group); g != nil && topics.LiteParent(g) != "" {
		if at, found := slices.BinarySearch(names, topics.LiteParent(g)); !found {
			names = slices.Insert(names, at, topics.LiteParent(g))
		}
	}
	return names
}

// Topics returns the topics in which a consumer group has a lag to show, sorted: those with offsets, those to which it
// subscribed before they existed, and the parents of the light queues that it reads.
func (v *View) Topics(group string) []string {
	names := TopicsWithOffsets(v.state, group)
	for _, topic := range v.state.SubscribedTopics(group) {
		if v.readsFromFirst(group, topic) {
			names = append(names, topic)
		}
	}
	for id := range v.lightQueueLags()[group] {
		if t := v.state.TopicByID(id); t != nil {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// readsFromFirst reports whether a consumer group that subscribes to a topic has lag there even without offsets.
func (v *View) readsFromFirst(group, topic string) bool {
	_, known := Next(v.state, group, topic, 0)
	return known && !message.IsRetryTopic(topic)
}

// Lost returns how many messages retention has removed that consumer groups had not consumed. A message counts until
// the consumer offset passes it or its light queue is swept. Removals after the log index asOf may be missing.
func (v *View) Lost() (lost map[stats.GroupTopic]int64, asOf offset.Index) {
	v.lightLost.current(v.state, v.measureLightLost)
	lost, asOf = v.lightLost.last()
	lost = maps.Clone(lost)
	groups, _ := v.state.Groups()
	for _, g := range groups {
		for _, c := range v.state.ConsumerOffsets(g.Name) {
			t := v.state.Topic(c.Topic)
			if t == nil || c.Queue == state.WholeTopic || c.Offset == state.Undecided || v.HasLeft(g.Name, c.Topic) {
				continue
			}
			_, done := v.state.LeaseCount(state.GroupQueue{Group: g.Name, Topic: c.Topic, Queue: c.Queue})
			if n := int64(v.state.Range(keyOf(t, c.Queue)).Min-c.Offset) - int64(done); n > 0 {
				lost[stats.GroupTopic{Group: g.Name, Topic: t.ID}] += n
			}
		}
	}
	return lost, asOf
}
