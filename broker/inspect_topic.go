package broker

import (
	"context"
	"time"

	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
)

// Topic describes a topic, its queues and the consumer groups that consume it.
type Topic struct {
	Name        string            `json:"name"`
	ReadQueues  int32             `json:"read_queues"`
	WriteQueues int32             `json:"write_queues"`
	Perm        int32             `json:"perm"`                 // RocketMQ's permission bits: 4 read, 2 write, 1 inherit
	Ordered     bool              `json:"ordered,omitempty"`    // RocketMQ's order flag
	Type        string            `json:"type"`                 // NORMAL, FIFO, DELAY, TRANSACTION or MIXED; empty if the topic accepts all message types
	Attributes  map[string]string `json:"attributes,omitempty"` // shared with the broker's state: do not modify
	// StaticQueues is the number of logical queues of a static topic in all broker groups, and 0 for any other topic.
	StaticQueues int32         `json:"static_queues,omitempty"`
	Queues       []TopicQueue  `json:"queues"`
	Readers      []TopicReader `json:"readers"`
	LightQueues  int           `json:"light_queues,omitempty"` // the number of its light queues and lite topics

	Bytes  int64     `json:"bytes"`           // size of the retained messages, estimated from the oldest and the newest of each queue
	Oldest time.Time `json:"oldest,omitzero"` // store time of the oldest retained message
	// RetentionSeconds is the topic's own retention, or else that of the broker group. RetentionBytes applies to the log,
	// which all topics share. 0 means no limit.
	RetentionSeconds int64 `json:"retention_seconds"`
	RetentionBytes   int64 `json:"retention_bytes"`
	// Settings has the attributes that differ from their defaults as users write them, by their keys in raftmq apply.
	Settings map[string]string `json:"settings,omitempty"`
}

// TopicQueue describes the retained messages of one queue: those with queue offsets in [First, Next).
type TopicQueue struct {
	Queue int32     `json:"queue"`
	First int64     `json:"first"`         // queue offset of the oldest retained message
	Next  int64     `json:"next"`          // queue offset that the next stored message will get
	Last  time.Time `json:"last,omitzero"` // store time of the newest message; zero if the queue is empty
	// Holes is how many of the offsets belong to messages that compaction has removed.
	Holes int64 `json:"holes,omitempty"`
}

// TopicReader is a consumer group that consumes a topic.
type TopicReader struct {
	Group   string `json:"group"`
	Clients int    `json:"clients"` // number of connected clients of the consumer group
	Lag     int64  `json:"lag"`     // messages of this topic not yet consumed
}

// FixedLayout returns the fixed layout of a topic and its selector as routes have them, or "" if it has none.
func (i *Inspector) FixedLayout(topic string) (layout, selector string) {
	if t := i.state.Topic(topic); t != nil && t.Described().Layout != "" {
		return t.Described().Layout, string(t.Described().Selector)
	}
	return "", ""
}

// Topic returns the details of the named topic, or nil if it does not exist.
func (i *Inspector) Topic(name string) *Topic {
	t := i.state.Topic(name)
	if t == nil {
		return nil
	}

	result := &Topic{
		Name:        t.Name,
		ReadQueues:  t.ReadQueues,
		WriteQueues: t.WriteQueues,
		Perm:        t.Perm,
		Ordered:     t.Order,
		Type:        t.Attributes[topicattr.AttributeType],
		Attributes:  topics.PublicAttributes(t),
		Queues:      []TopicQueue{},
		Readers:     []TopicReader{},
		Settings:    topicattr.OfTopics.Texts(t.Attributes),
	}

	messages, done := waitingReader(context.Background(), i.state, summaryWait)
	defer done()
	mapping := t.Described().Mapping
	result.StaticQueues = mapping.Queues
	result.LightQueues = i.state.Light().Count(t.ID)
	for queue := range t.Queues() {
		if mapping.Hides(queue) {
			continue
		}
		result.Queues = append(result.Queues, describeQueue(i.state, messages, consumequeue.Key{Topic: t.ID, Queue: queue}))
	}
	result.Bytes, result.Oldest = measureTopic(i.state, messages, t)
	result.RetentionSeconds, result.RetentionBytes = int64(i.settings.TopicRetention(t).Seconds()), i.settings.Config().RetentionBytes

	groups, _ := i.state.Groups()
	for _, g := range groups {
		if i.groups.consumes(g.Name, t) {
			r := TopicReader{Group: g.Name}
			r.Clients, _ = i.clients.Consumers.Count(g.Name)
			for queue := range t.ReadQueues {
				r.Lag += i.groups.queue(g.Name, t, queue).Lag
			}
			result.Readers = append(result.Readers, r)
		}
	}
	return result
}

// consumes reports whether a consumer group has a recorded subscription to t or an offset in it, and its clients have
// not unsubscribed since. A lite group always consumes its parent topic.
func (i groupInspector) consumes(group string, t *state.Topic) bool {
	if i.backlog.ReadsLight(group, t.Name) {
		return true
	}
	if i.backlog.HasLeft(group, t.Name) {
		return false
	}
	if i.state.Subscribed(group, t.Name) {
		return true
	}
	for queue := range t.ReadQueues {
		if i.state.HasOffset(group, t.Name, queue) {
			return true
		}
	}
	return false
}

func describeQueue(s *state.State, messages state.MessageReader, k consumequeue.Key) TopicQueue {
	bounds := s.Range(k)
	q := TopicQueue{Queue: k.Queue, First: int64(bounds.Min), Next: int64(bounds.Max), Holes: s.HolesFrom(k, bounds.Min)}
	if bounds.Max > bounds.Min {
		if _, at, err := messages.UnitAndTime(k, bounds.Max-1); err == nil {
			q.Last = time.UnixMilli(at)
		}
	}
	return q
}

// sizeSampleCount is the number of messages at each end of a queue from which its size is estimated.
const sizeSampleCount = 32

// measureTopic estimates the size of a topic's retained messages, and returns the store time of the oldest. It skips
// what it cannot read.
func measureTopic(s *state.State, messages state.MessageReader, t *state.Topic) (bytes int64, oldest time.Time) {
	var first consumequeue.Unit
	units := make([]consumequeue.Unit, 0, 2*sizeSampleCount)
	for queue := range t.Queues() {
		k := consumequeue.Key{Topic: t.ID, Queue: queue}
		bounds := s.Range(k)
		units = units[:0]
		for _, from := range []offset.Queue{bounds.Min, max(bounds.Min+sizeSampleCount, bounds.Max-sizeSampleCount)} {
			if from >= bounds.Max {
				continue
			}
			from = s.SkipHole(k, from)
			units, _ = messages.Units(units, k, from, int(min(sizeSampleCount, bounds.Max-from)))
		}
		if len(units) == 0 {
			continue
		}

		var sampled int64
		for _, u := range units {
			sampled += int64(u.Size)
		}
		bytes += sampled * (int64(bounds.Max-bounds.Min) - s.HolesFrom(k, bounds.Min)) / int64(len(units))
		if first.Size == 0 || units[0].Position < first.Position {
			first = units[0]
		}
	}

	if first.Size > 0 {
		if at, err := messages.StoreTime(first); err == nil {
			oldest = time.UnixMilli(at)
		}
	}
	return bytes, oldest
}
