package state

import (
	"cmp"
	"maps"
	"slices"

	"github.com/raftmq/raftmq/internal/offset"
)

// offsetTable holds the consumer offsets: group, then topic and queue.
type offsetTable map[string]map[topicQueue]*consumerOffset

const tableOffsets uint8 = 4

var offsetsOf = registerTable(
	tableSpec{table: tableOffsets, name: "offsets", key: "string group, string topic, i32 queue id", value: "i64 offset, u32 generation"},
	func() offsetTable { return offsetTable{} })

func (t offsetTable) restore(k, v reader) bool {
	group, topic, queue := string(k.name()), string(k.name()), k.int32()
	t.set(group, topic, queue, offset.Queue(v.int64()), v.uint32())
	return k.ok() && v.ok()
}

func (t offsetTable) records(add func(key string, value []byte)) {
	for _, of := range t {
		for _, c := range of {
			add(c.key, offsetValue(c.offset, c.generation))
		}
	}
}

type topicQueue struct {
	topic string
	queue int32
}

// consumerOffset is one consumer offset. key is its key as a record, made once.
type consumerOffset struct {
	offset     offset.Queue
	generation uint32
	key        string
}

func (t offsetTable) get(group, topic string, queue int32) *consumerOffset {
	return t[group][topicQueue{topic, queue}]
}

// find is get for names that alias a payload; it allocates nothing.
func (t offsetTable) find(group, topic []byte, queue int32) *consumerOffset {
	return t[string(group)][topicQueue{string(topic), queue}]
}

func (t offsetTable) set(group, topic string, queue int32, o offset.Queue, generation uint32) *consumerOffset {
	key := offsetKey(group, topic, queue)
	group, topic = key[2:][:len(group)], key[2+len(group)+2:][:len(topic)] // the names then take no memory of their own
	of := t[group]
	if of == nil {
		of = map[topicQueue]*consumerOffset{}
		t[group] = of
	}
	c := &consumerOffset{offset: o, generation: generation, key: key}
	of[topicQueue{topic, queue}] = c
	return c
}

// offsetsAtOnce is how many offsets are copied before Apply, if it waits, is let go on.
const offsetsAtOnce = 1024

// ConsumerOffsets returns all offsets of group ("" for every group), sorted by group, topic, queue, without those that are undecided. What changes meanwhile may
// be in it or not.
func (s *State) ConsumerOffsets(group string) []OffsetCommit {
	m := s.live.Load()
	groups := []string{group}
	if group == "" {
		m.mu.RLock()
		groups = slices.DeleteFunc(slices.Collect(maps.Keys(offsetsOf(m))), isInstanceName)
		m.mu.RUnlock()
		slices.Sort(groups)
	}
	var list []OffsetCommit
	for _, group := range groups {
		first := len(list)
		list = m.appendOffsets(list, group)
		slices.SortFunc(list[first:], func(a, b OffsetCommit) int {
			return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Queue, b.Queue))
		})
	}
	return list
}

// appendOffsets appends the offsets of a group as they come.
func (m *machine) appendOffsets(list []OffsetCommit, group string) []OffsetCommit {
	m.mu.RLock()
	of := offsetsOf(m)[group]
	n := len(of)
	m.mu.RUnlock()
	list = slices.Grow(list, n) // while nobody waits
	m.mu.RLock()
	defer m.mu.RUnlock()
	seen := 0
	for q, c := range of { // may change between two steps, never during one
		if c.offset != Undecided {
			list = append(list, OffsetCommit{Group: group, Topic: q.topic, Queue: q.queue, Offset: c.offset, Generation: c.generation})
		}
		if seen++; seen%offsetsAtOnce == 0 {
			m.mu.RUnlock()
			m.mu.RLock()
		}
	}
	return list
}

// SubscribedTopics returns the topics to which a consumer group is subscribed (see Subscribed), in no order.
func (s *State) SubscribedTopics(group string) (topics []string) {
	m := s.live.Load()
	m.mu.RLock()
	defer m.mu.RUnlock()
	for q := range offsetsOf(m)[group] {
		if q.queue == WholeTopic {
			topics = append(topics, q.topic)
		}
	}
	return topics
}
