package state

import (
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
)

func (m *machine) applyPutTopic(e entry, payload []byte, r *raftlog.Result) {
	t, ifAbsent, ok := decodePutTopic(payload)
	if !ok {
		r.Code = Invalid
		return
	}
	r.Code = OK
	old := m.topics.get(t.Name)
	if old != nil {
		t.ID = old.ID
		if ifAbsent || t.equal(old) {
			r.Detail = old
			return
		}
	}
	if old == nil {
		t.ID = m.meta.nextTopic
	}
	m.noteTopicRetention(old, t) // first, so that whoever sees the new retention sees the former one too
	m.mu.Lock()
	if old == nil {
		m.meta.nextTopic++
	}
	m.meta.topicVersion = m.meta.topicVersion.next(e.wallTime)
	m.setTopic(t)
	m.beginAtFloor(t)
	m.beginCompaction(t)
	if old != nil && old.Compacted() && !t.Compacted() {
		survivorsOf(m).RemoveTopic(t.ID)
	}
	m.mu.Unlock()
	m.putRecord(tableTopics, topicKey(t.ID), appendTopic(nil, t))
	e.out.topics = append(e.out.topics, t.Name)
	r.Detail = t
}

func (v DataVersion) next(wallTime int64) DataVersion {
	return DataVersion{Timestamp: wallTime, Counter: v.Counter + 1}
}

func (m *machine) applyDeleteTopic(e entry, payload []byte, r *raftlog.Result) {
	name, ok := decodeDeleteTopic(payload)
	if !ok {
		r.Code = Invalid
		return
	}
	t := m.topics.get(name)
	if t == nil {
		r.Code = NoSuchTopic
		return
	}
	r.Code = OK
	next := offset.Queue(0) // above every offset that a queue of the topic had
	for _, k := range m.queues.Keys() {
		if k.Topic == t.ID {
			next = max(next, m.queues.Next(k))
			m.queues.Drop(k)
			m.removeFirstOrdinal(k)
		}
	}
	m.mu.Lock()
	m.removeTopic(t)
	m.removeEnds(t.ID)
	for group := range instancesOf(m).Table {
		m.removeInstancesLocked(group, func(_ string, q topicQueue) bool { return q.topic == name })
	}
	if t.Compacted() {
		survivorsOf(m).RemoveTopic(t.ID)
	}
	carriedOf(m).RemoveTopic(t.ID)
	m.meta.topicVersion = m.meta.topicVersion.next(e.wallTime)
	if m.meta.featureLevel >= levelFloors {
		m.leaveFloorLocked(name, next, e.wallTime)
	} else {
		m.removeOffsetsLocked(func(_ string, q topicQueue) bool { return q.topic == name })
	}
	for group := range locksOf(m) {
		m.removeLocksLocked(group, func(q topicQueue, _ *lock) bool { return q.topic == name })
	}
	m.mu.Unlock()
	m.removeRecord(tableTopics, topicKey(t.ID))
	if retentionsOf(m).Remove(t.ID) {
		m.removeRecord(tableRetentions, topicKey(t.ID))
	}
	e.out.dropAdvances(t.ID)
	e.out.outdated = append(e.out.outdated, t.ID)
	e.out.topics = append(e.out.topics, name)
}

func (m *machine) applyPutGroup(e entry, payload []byte, r *raftlog.Result) {
	g, ifAbsent, ok := decodePutGroup(payload)
	if !ok {
		r.Code = Invalid
		return
	}
	r.Code = OK
	if old := m.groups.get(g.Name); old != nil && (ifAbsent || g.equal(old)) {
		r.Detail = old
		return
	}
	m.mu.Lock()
	m.groups.set(g.Name, g)
	m.meta.groupVersion = m.meta.groupVersion.next(e.wallTime)
	m.mu.Unlock()
	m.putRecord(tableGroups, g.Name, appendGroup(nil, g))
	e.out.groups = append(e.out.groups, g.Name)
	r.Detail = g
}

func (m *machine) applyDeleteGroup(e entry, payload []byte, r *raftlog.Result) {
	name, cleanOffsets, ok := decodeDeleteGroup(payload)
	if !ok {
		r.Code = Invalid
		return
	}
	r.Code = OK
	m.mu.Lock()
	defer m.mu.Unlock()
	if cleanOffsets {
		m.removeOffsetsOfLocked(name, func(string, topicQueue) bool { return true })
		m.removeInstancesLocked(name, func(string, topicQueue) bool { return true }) // also if it has no offsets
		lightOf(m).RemoveGroup(name)
	}
	for topic := range subscriptionsOf(m)[name] {
		m.removeSubscriptionLocked(name, topic)
	}
	if m.groups.get(name) == nil {
		r.Code = NoSuchGroup
		return
	}
	m.groups.delete(name)
	m.removeLocksLocked(name, func(topicQueue, *lock) bool { return true })
	m.meta.groupVersion = m.meta.groupVersion.next(e.wallTime)
	m.removeRecord(tableGroups, name)
	e.out.groups = append(e.out.groups, name)
}

// removeOffsetsLocked removes the consumer offsets that match. It needs m.mu.
func (m *machine) removeOffsetsLocked(match func(group string, q topicQueue) bool) {
	for group := range offsetsOf(m) {
		m.removeOffsetsOfLocked(group, match)
	}
}

// removeOffsetsOfLocked removes the matching offsets of one consumer group, and their subscriptions. It needs m.mu.
func (m *machine) removeOffsetsOfLocked(group string, match func(group string, q topicQueue) bool) {
	m.removeInstancesLocked(group, match)
	of := offsetsOf(m)[group]
	for q, c := range of {
		if match(group, q) {
			delete(of, q)
			m.removeRecord(tableOffsets, c.key)
			m.removeLeasesLocked(group, q.topic, q.queue)
			m.removeSubscriptionLocked(group, q.topic)
		}
	}
	if len(of) == 0 {
		delete(offsetsOf(m), group)
	}
}
