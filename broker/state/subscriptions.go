package state

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/raftmq/raftmq/broker/state/subscription"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
	"github.com/raftmq/raftmq/remoting/message"
)

// The subscriptions of consumer groups to topics. Their rules and encoding are in package subscription.

const (
	kindNoteSubscription Kind  = 74
	kindEndSubscription  Kind  = 75
	tableSubscriptions   uint8 = 37
)

func init() {
	registerCommands(
		commandSpec{
			kind:      kindNoteSubscription,
			name:      "noteSubscription",
			level:     LevelSafeguards,
			apply:     (*machine).applyNoteSubscription,
			priority:  diskspace.Consuming,
			serves:    inGroupAndTopic,
			payload:   "string group, string topic, subscription",
			onlyIf:    "there is one with this last use; or it is active, and its last use is 0",
			otherwise: "0, nothing changed",
		},
		commandSpec{
			kind:      kindEndSubscription,
			name:      "endSubscription",
			level:     LevelSafeguards,
			apply:     (*machine).applyEndSubscription,
			priority:  diskspace.Administrative,
			payload:   "string group, string topic, i64 time (ms), u8 offsets too",
			onlyIf:    "its last use is not after that time",
			otherwise: "0, nothing changed",
		},
	)
}

// subscriptionTable has the records by consumer group, then topic. They are pointers because even a map with one entry
// has room for eight.
type subscriptionTable map[string]map[string]*subscription.Record

var subscriptionsOf = registerTable(
	tableSpec{table: tableSubscriptions, name: "subscriptions", key: "string group, string topic", value: "subscription"},
	func() subscriptionTable { return subscriptionTable{} })

func subscriptionKey(group, topic string) string {
	return string(appendString(appendString(nil, group), topic))
}

func (t subscriptionTable) restore(k, v reader) bool {
	rec, ok := subscription.Decode(string(k.name()), string(k.name()), v.src)
	t.set(rec)
	return ok && k.ok()
}

func (t subscriptionTable) records(add func(key string, value []byte)) {
	for _, of := range t {
		for _, rec := range of {
			add(subscriptionKey(rec.Group, rec.Topic), subscription.Append(nil, *rec))
		}
	}
}

func (t subscriptionTable) get(group, topic string) (rec subscription.Record, ok bool) {
	if found := t[group][topic]; found != nil {
		return *found, true
	}
	return rec, false
}

func (t subscriptionTable) set(rec subscription.Record) {
	if t[rec.Group] == nil {
		t[rec.Group] = map[string]*subscription.Record{}
	}
	t[rec.Group][rec.Topic] = &rec
}

// putSubscriptionLocked stores rec, except for a retry topic, which its consumer group always reads. It needs m.mu.
func (m *machine) putSubscriptionLocked(group, topic string, rec subscription.Record) {
	if m.meta.featureLevel >= LevelSafeguards && !message.IsRetryTopic(topic) {
		rec.Group, rec.Topic = group, topic
		subscriptionsOf(m).set(rec)
		m.putRecord(tableSubscriptions, subscriptionKey(group, topic), subscription.Append(nil, rec))
	}
}

// removeSubscriptionLocked needs m.mu.
func (m *machine) removeSubscriptionLocked(group, topic string) {
	t := subscriptionsOf(m)
	if _, ok := t[group][topic]; ok {
		m.removeRecord(tableSubscriptions, subscriptionKey(group, topic))
		delete(t[group], topic)
		if len(t[group]) == 0 {
			delete(t, group)
		}
	}
}

// subscriptionMovedLocked is called when a consumer offset has been set. It needs m.mu.
func (m *machine) subscriptionMovedLocked(group, topic []byte, queue int32, o offset.Queue) {
	if m.meta.featureLevel < LevelSafeguards {
		return
	}
	var old subscription.Record
	if found := subscriptionsOf(m)[string(group)][string(topic)]; found != nil { // get would allocate the names
		old = *found
	}
	if rec, changed := old.Moved(queue, o, m.meta.wallTime); changed {
		m.putSubscriptionLocked(string(group), string(topic), rec)
	}
}

// AppendNoteSubscription encodes what the leader knows of a subscription's consumers; see subscription.Record.Noted.
func AppendNoteSubscription(dst []byte, note subscription.Record) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(kindNoteSubscription), kindVersion, 0)
	dst = subscription.Append(append(dst, subscriptionKey(note.Group, note.Topic)...), note)
	commitlog.FinishSubRecord(dst, start)
	return dst
}

func (m *machine) applyNoteSubscription(e entry, payload []byte, r *raftlog.Result) {
	p := reader{src: payload}
	group, topic := string(p.name()), string(p.name())
	note, ok := subscription.Decode(group, topic, p.src)
	r.Code = Invalid
	if !ok || p.bad {
		return
	}
	r.Code = OK
	m.mu.Lock()
	defer m.mu.Unlock()
	rec, exists := subscriptionsOf(m).get(group, topic)
	var offsets []offset.Queue
	for t, queue := m.topics.get(topic), int32(0); t != nil && queue < t.Queues(); queue++ {
		offsets = append(offsets, 0)
		if c := offsetsOf(m).get(group, topic, queue); c != nil {
			offsets[queue], exists = max(c.offset, 0), true
		}
	}
	isInUse := note.Status == subscription.Active && note.LastUsed == 0
	if exists || isInUse || offsetsOf(m).get(group, topic, WholeTopic) != nil {
		e.out.subscribed = e.out.subscribed || rec.Status == subscription.Deleted
		m.putSubscriptionLocked(group, topic, rec.Noted(note, e.wallTime, offsets))
	}
}

// AppendEndSubscription deletes a subscription unless it was used after the given time (ms). withOffsets also removes
// its offsets, leases and locks. Otherwise it ends as if its topic had been deleted.
func AppendEndSubscription(dst []byte, group, topic string, unusedAfter int64, withOffsets bool) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(kindEndSubscription), kindVersion, 0)
	dst = appendBool(binary.BigEndian.AppendUint64(append(dst, subscriptionKey(group, topic)...), uint64(unusedAfter)), withOffsets)
	commitlog.FinishSubRecord(dst, start)
	return dst
}

func (m *machine) applyEndSubscription(_ entry, payload []byte, r *raftlog.Result) {
	p := reader{src: payload}
	group := string(p.name())
	topic := string(p.name())
	unusedAfter := p.int64()
	withOffsets := p.bool()
	r.Code = Invalid
	if !p.ok() {
		return
	}
	r.Code = OK
	m.mu.Lock()
	defer m.mu.Unlock()
	switch rec, _ := subscriptionsOf(m).get(group, topic); {
	case rec.LastUsed > unusedAfter:
	case withOffsets:
		m.removeSubscriptionLocked(group, topic)
		m.removeOffsetsOfLocked(group, func(_ string, q topicQueue) bool { return q.topic == topic })
		m.removeLocksLocked(group, func(q topicQueue, _ *lock) bool { return q.topic == topic })
	case offsetsOf(m).get(group, topic, WholeTopic) != nil:
		m.putSubscriptionLocked(group, topic, subscription.Record{Status: subscription.Deleted})
	}
}

// Subscription returns the record of a subscription. There is none for a retry topic, and none for a subscription that
// has not been used at feature level 13; rec then has only the names.
func (s *State) Subscription(group, topic string) (rec subscription.Record, ok bool) {
	m := s.live.Load()
	m.mu.RLock()
	defer m.mu.RUnlock()
	rec, ok = subscriptionsOf(m).get(group, topic)
	rec.Group, rec.Topic = group, topic
	return rec, ok
}

// KnownTopics returns the topics for which a consumer group has a subscription record or any offset, sorted.
func (s *State) KnownTopics(group string) []string {
	m := s.live.Load()
	m.mu.RLock()
	topics := slices.Collect(maps.Keys(subscriptionsOf(m)[group]))
	for q := range offsetsOf(m)[group] {
		if _, listed := subscriptionsOf(m)[group][q.topic]; !listed {
			topics = append(topics, q.topic)
		}
	}
	m.mu.RUnlock()
	slices.Sort(topics)
	return slices.Compact(topics)
}
