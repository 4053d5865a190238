package backlog

import (
	"iter"
	"slices"

	"github.com/raftmq/raftmq/broker/internal/stats"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
)

// The readers of lite topics and light queues have an offset in each of those, and none in the queues of the parent
// topic. Their progress is nevertheless reported by those queues, so that retention, metrics and tools need no row for
// each light queue: a message counts in the queue that stores it.

// IsLiteGroupOf reports whether a consumer group reads the lite topics of a topic.
func IsLiteGroupOf(s *state.State, group, topic string) bool {
	g := s.Group(group)
	return g != nil && topic != "" && topics.LiteParent(g) == topic
}

// ReadsLight reports whether a consumer group reads a topic only through its lite topics or light queues.
func (v *View) ReadsLight(group, topic string) bool {
	if IsLiteGroupOf(v.state, group, topic) {
		return true
	}
	t := v.state.Topic(topic)
	return t != nil && v.state.Light().Count(t.ID) > 0 && v.lightQueueLags()[group][t.ID] != nil &&
		!slices.Contains(TopicsWithOffsets(v.state, group), topic)
}

// LightProgress yields a consumer group's progress in the light queues that topic stands for: in one light queue, in
// those of a parent topic, or in all if topic is empty. A lite group reads every lite topic of its parent, and another
// consumer group the light queues in which it has an offset.
func (v *View) LightProgress(group, topic string) iter.Seq[light.Progress] {
	if g := v.state.Group(group); g != nil && topic == "" {
		topic = topics.LiteParent(g)
	}
	view, parent := v.state.Light(), v.state.Topic(topic)
	if parent != nil && IsLiteGroupOf(v.state, group, topic) {
		return view.Progress(liteTopicsOf(parent), group, false)
	}
	return func(yield func(light.Progress) bool) {
		if parent == nil && topic != "" {
			if q, c, started := view.Consumer(topic, group); q.Parent != 0 {
				yield(light.Progress{Queue: q, Consumer: c, Started: started})
			}
			return
		}
		for p := range view.AllConsumers(light.ConsumerFilter{Groups: map[string]bool{group: true}}) {
			if (parent == nil || p.Queue.Parent == parent.ID) && !yield(p) {
				return
			}
		}
	}
}

// WithoutRemoved returns the progress of c in q as if it had consumed the messages before the first retained one. The
// table lists those until the next sweep, but they are no lag.
func WithoutRemoved(s *state.State, q light.Queue, c light.Consumer) light.Consumer {
	first := min(s.LightRange(q.Name).Min, q.Next)
	for len(c.Leases) > 0 && c.Leases[0].Offset < first {
		c.Leases = c.Leases[1:]
	}
	c.Next = min(max(c.Next, first), q.Next) // c may be newer than q
	return c
}

func liteTopicsOf(parent *state.Topic) light.Filter {
	return light.Filter{Parent: parent.ID, Prefix: topicattr.LiteQueue(parent.Name, "")}
}

// unreadLiteTopics yields, for every lite group, the lite topics in which it has lag.
func (v *View) unreadLiteTopics(yield func(light.Progress) bool) {
	groups, _ := v.state.Groups()
	for _, g := range groups {
		if parent := v.state.Topic(topics.LiteParent(g)); parent != nil {
			for p := range v.state.Light().Progress(liteTopicsOf(parent), g.Name, true) {
				if !yield(p) {
					return
				}
			}
		}
	}
}

// LightMessage is a message of a light queue that a consumer group has not consumed.
type LightMessage struct {
	Key    consumequeue.Key // the queue of the parent topic that stores it
	Offset offset.Queue     // in that queue
	Lease  *light.Lease     // nil if it has not been popped
	isGone bool
}

// locator finds the messages of light queues in their parent topics. It serves one scan.
type locator struct {
	state  *state.State
	queues map[consumequeue.Key]parentQueue
}

type parentQueue struct{ origin, first offset.Queue }

func newLocator(s *state.State) locator { return locator{s, map[consumequeue.Key]parentQueue{}} }

// unconsumed yields the messages before end that the consumer of p has not consumed.
func (l locator) unconsumed(p light.Progress, end offset.Queue) iter.Seq[LightMessage] {
	return func(yield func(LightMessage) bool) {
		for at, ref := range l.state.Light().Walk(p.Queue.Name, p.Consumer.Offset(), end) {
			m := LightMessage{Key: consumequeue.Key{Topic: p.Queue.Parent, Queue: ref.Queue}, Lease: p.Consumer.Lease(at)}
			q, known := l.queues[m.Key]
			if !known {
				q = parentQueue{l.state.Origin(m.Key), l.state.Range(m.Key).Min}
				l.queues[m.Key] = q
			}
			m.Offset = ref.Ordinal + q.origin
			m.isGone = m.Offset < q.first
			if (m.Lease != nil || at >= p.Consumer.Next) && !yield(m) {
				return
			}
		}
	}
}

// lightLags has lags by consumer group, parent topic id and queue id, without End and Acked.
type lightLags map[string]map[uint32]map[int32]lightLag

type lightLag struct {
	QueueLag
	leaseEnds []int64 // in group time, of the leases that are not among Failed
}

func (v *View) lightLag(group string, t *state.Topic, queue int32) QueueLag {
	var all lightLags
	if IsLiteGroupOf(v.state, group, t.Name) {
		all = v.liteLags.current(v.state, func() lightLags { return v.measureLags(v.unreadLiteTopics) })
	} else {
		all = v.lightQueueLags()
	}
	lag, now := all[group][t.ID][queue].QueueLag, v.leaseTime()
	for _, end := range all[group][t.ID][queue].leaseEnds {
		if end <= now {
			lag.Failed++
		}
	}
	lag.End = v.state.Range(keyOf(t, queue)).Max
	if lag.Messages == 0 {
		lag.Next = lag.End
	}
	lag.Messages = min(lag.Messages, int64(lag.End-lag.Next)) // a message may have counted in several light queues
	lag.InFlight, lag.Acked = min(lag.InFlight, lag.Messages), int64(lag.End-lag.Next)-lag.Messages
	return lag
}

func (v *View) lightQueueLags() lightLags {
	if v.state.Light().Usage().ConsumerBytes == 0 {
		return nil
	}
	return v.queueLags.current(v.state, func() lightLags { return v.measureLags(v.lightQueueReaders) })
}

// lightQueueReaders leaves out lite groups, and the consumer groups that were never created, which may be millions.
func (v *View) lightQueueReaders(yield func(light.Progress) bool) {
	groups, _ := v.state.Groups()
	filter := light.ConsumerFilter{Groups: map[string]bool{}}
	for _, g := range groups {
		filter.Groups[g.Name] = topics.LiteParent(g) == ""
	}
	v.state.Light().AllConsumers(filter)(yield)
}

func (v *View) measureLags(consumers iter.Seq[light.Progress]) lightLags {
	all, locator := lightLags{}, newLocator(v.state)
	for p := range consumers {
		lags := ensure(ensure(all, p.Consumer.Group), p.Queue.Parent)
		for m := range locator.unconsumed(p, p.Queue.Next) {
			if m.isGone {
				continue
			}
			lag := lags[m.Key.Queue]
			if lag.Messages++; lag.Messages == 1 || m.Offset < lag.Next {
				lag.Next = m.Offset
			}
			if m.Lease != nil {
				lag.InFlight++
				if m.Lease.Suspended {
					lag.Failed++
				} else {
					lag.leaseEnds = append(lag.leaseEnds, m.Lease.End)
				}
			}
			lags[m.Key.Queue] = lag
		}
	}
	return all
}

// ensure returns the inner map of a key, which it adds if necessary.
func ensure[K, L comparable, V any](outer map[K]map[L]V, key K) map[L]V {
	if outer[key] == nil {
		outer[key] = map[L]V{}
	}
	return outer[key]
}

// measureLightLost counts the removed messages at which the readers of light queues stand.
func (v *View) measureLightLost() map[stats.GroupTopic]int64 {
	lost, locator := map[stats.GroupTopic]int64{}, newLocator(v.state)
	count := func(p light.Progress) {
		for m := range locator.unconsumed(p, p.Queue.Next) {
			if !m.isGone {
				return
			}
			lost[stats.GroupTopic{Group: p.Consumer.Group, Topic: p.Queue.Parent}]++
		}
	}
	for p := range v.state.Light().AllConsumers(light.ConsumerFilter{}) {
		count(p)
	}
	for p := range v.unreadLiteTopics {
		if !p.Started {
			count(p)
		}
	}
	return lost
}

// LightLeases yields the leased messages of all light queues that retention has not removed.
func (v *View) LightLeases(yield func(light.Progress, LightMessage) bool) {
	locator := newLocator(v.state)
	for p := range v.state.Light().AllConsumers(light.ConsumerFilter{Leased: true}) {
		for m := range locator.unconsumed(p, p.Consumer.Next) {
			if !m.isGone && !yield(p, m) {
				return
			}
		}
	}
}

// FirstLightLeased returns, for the queues of parent topics, the first message that is leased through a light queue.
func (v *View) FirstLightLeased() map[consumequeue.Key]offset.Queue {
	first := map[consumequeue.Key]offset.Queue{}
	for _, m := range v.LightLeases {
		if other, ok := first[m.Key]; !ok || m.Offset < other {
			first[m.Key] = m.Offset
		}
	}
	return first
}

// RecentLightLeased returns a recent result of FirstLightLeased, which must not be modified. It may be called often.
func (v *View) RecentLightLeased() map[consumequeue.Key]offset.Queue {
	return v.lightLeased.current(v.state, v.FirstLightLeased)
}
