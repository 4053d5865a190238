package state

import (
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
)

func (m *machine) applyCommitOffsets(_ entry, payload []byte, r *raftlog.Result) {
	m.applyOffsets(payload, r, (*machine).commitOffsetLocked)
}

func (m *machine) applyStartOffsets(e entry, payload []byte, r *raftlog.Result) {
	e.out.subscribed = true
	m.applyOffsets(payload, r, (*machine).startOffsetLocked)
}

// applyOffsets calls store for each consumer offset of a command. store needs m.mu.
func (m *machine) applyOffsets(payload []byte, r *raftlog.Result, store func(*machine, *offsetPayload)) {
	offsets, count, ok := decodeOffsets(payload)
	if !ok {
		r.Code = Invalid
		return
	}
	r.Code = OK
	m.mu.Lock()
	defer m.mu.Unlock()
	var c offsetPayload
	for range count {
		c = offsets.offset()
		store(m, &c)
	}
}

// commitOffsetLocked stores one offset unless it is void. It needs m.mu.
func (m *machine) commitOffsetLocked(c *offsetPayload) {
	t := m.topics.get(string(c.topic))
	if c.queue < 0 || c.offset < 0 || t == nil {
		return
	}
	c.offset = m.withinQueueLocked(t, c.queue, c.offset)
	is := offsetsOf(m).find(c.group, c.topic, c.queue)
	switch {
	case is == nil && c.generation == 0:
		is = offsetsOf(m).set(string(c.group), string(c.topic), c.queue, c.offset, 0)
	case is != nil && c.generation == is.generation && c.offset != is.offset && !ResetUntold(is.generation):
		is.offset = c.offset
	default:
		return
	}
	m.putRecord(tableOffsets, is.key, offsetValue(is.offset, is.generation))
	m.subscriptionMovedLocked(c.group, c.topic, c.queue, c.offset)
	m.offsetMovedLocked(string(c.group), string(c.topic), c.queue, is)
}

func (m *machine) applyResetOffset(e entry, payload []byte, r *raftlog.Result) {
	c, ok := decodeResetOffset(payload)
	if !ok {
		r.Code = Invalid
		return
	}
	t := m.topics.get(string(c.topic))
	if t == nil {
		r.Code = NoSuchTopic
		return
	}
	r.Code = OK
	m.mu.Lock()
	defer m.mu.Unlock()
	c.offset = m.withinQueueLocked(t, c.queue, c.offset)
	e.out.outdated = append(e.out.outdated, t.ID)
	generation := uint32(0)
	if is := offsetsOf(m).find(c.group, c.topic, c.queue); is != nil {
		generation = is.generation
	}
	m.subscriptionMovedLocked(c.group, c.topic, c.queue, c.offset)
	m.removeLeasesLocked(string(c.group), string(c.topic), c.queue)
	is := offsetsOf(m).set(string(c.group), string(c.topic), c.queue, c.offset, generation+1+generation%2)
	m.putRecord(tableOffsets, is.key, offsetValue(is.offset, is.generation))
}

func (m *machine) applyResetTold(_ entry, payload []byte, r *raftlog.Result) {
	c, ok := decodeResetTold(payload)
	if !ok {
		r.Code = Invalid
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	is := offsetsOf(m).find(c.group, c.topic, c.queue)
	if is == nil || is.generation != c.generation || !ResetUntold(c.generation) {
		r.Code = Stale
		return
	}
	r.Code = OK
	is.generation++
	m.putRecord(tableOffsets, is.key, offsetValue(is.offset, is.generation))
}

// withinQueueLocked is the offset that a group gets when a command gives it o: translated if it is from before a renumbering, and from feature level 2 on
// not beyond the end of the queue. It needs m.mu.
func (m *machine) withinQueueLocked(t *Topic, queue int32, o offset.Queue) offset.Queue {
	if m.meta.featureLevel < levelFloors {
		return o
	}
	k := consumequeue.Key{Topic: t.ID, Queue: queue}
	return min(m.numberingFor(k).translate(k, o), m.nextOffset(k))
}

// startOffsetLocked notes where a group begins, unless it has an offset. It needs m.mu.
func (m *machine) startOffsetLocked(c *offsetPayload) {
	if c.queue < WholeTopic || c.offset < Undecided || c.queue == WholeTopic && c.offset != Undecided || offsetsOf(m).find(c.group, c.topic, c.queue) != nil {
		return
	}
	if t := m.topics.get(string(c.topic)); t != nil {
		c.offset = m.withinQueueLocked(t, c.queue, c.offset)
	}
	is := offsetsOf(m).set(string(c.group), string(c.topic), c.queue, c.offset, 0)
	m.putRecord(tableOffsets, is.key, offsetValue(is.offset, 0))
}
