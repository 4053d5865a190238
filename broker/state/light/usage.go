package light

import (
	"encoding/binary"
	"maps"
)

// Usage is what counts against the limits. It includes the queues of deleted topics until they are swept.
type Usage struct {
	Queues                    int
	QueueBytes, ConsumerBytes int64
}

func (u Usage) plus(v Usage) Usage {
	return Usage{u.Queues + v.Queues, u.QueueBytes + v.QueueBytes, u.ConsumerBytes + v.ConsumerBytes}
}

func (u Usage) negated() Usage { return Usage{-u.Queues, -u.QueueBytes, -u.ConsumerBytes} }

// Usage returns the size of the table.
func (v View) Usage() Usage {
	v.t.mu.RLock()
	defer v.t.mu.RUnlock()
	return v.t.usage()
}

// UsageByParent divides [View.Usage] among the ids of the parent topics.
func (v View) UsageByParent() map[uint32]Usage {
	v.t.mu.RLock()
	defer v.t.mu.RUnlock()
	return maps.Clone(v.t.perParent)
}

func (t *Table) usage() Usage { return Usage{t.names.count, t.queueBytes(), t.consumers.bytes} }

// chargeGrowth charges a parent topic for whatever no topic has been charged for. Every change of a queue ends with it.
func (t *Table) chargeGrowth(parent uint32) {
	if now := t.usage(); now != t.charged {
		t.charge(parent, now.plus(t.charged.negated()))
	}
}

func (t *Table) charge(parent uint32, u Usage) {
	t.charged = t.charged.plus(u)
	if sum := t.perParent[parent].plus(u); sum == (Usage{}) {
		delete(t.perParent, parent)
	} else {
		t.perParent[parent] = sum
	}
}

// chargeAll derives the usage of each parent topic from the restored records.
func (t *Table) chargeAll() {
	for id := range t.headers.end() {
		if h, ok := t.header(id); ok {
			t.charge(h.parent, t.slotUsage(id))
		}
	}
	t.runs.ascend(nil, func(key, value []byte) bool {
		t.charge(t.parentOf(key), Usage{QueueBytes: entrySize(key, value)})
		return true
	})
	t.consumers.ascend(nil, func(key, value []byte) bool {
		t.charge(t.parentOf(key), Usage{ConsumerBytes: entrySize(key, value)})
		return true
	})
}

// adopt gives a parent to a queue that has had only consumer offsets. The caller stores h, which charges the parent.
func (t *Table) adopt(id uint32, h *header, parent uint32) {
	u := t.slotUsage(id)
	t.consumers.ascend(idKey(nil, id), func(key, value []byte) bool {
		own := binary.BigEndian.Uint32(key) == id
		if own {
			u.ConsumerBytes += entrySize(key, value)
		}
		return own
	})
	t.charge(h.parent, u.negated())
	h.parent = parent
}

func (t *Table) slotUsage(id uint32) Usage {
	return Usage{Queues: 1, QueueBytes: int64(len(t.names.get(id)) + len(t.headers.get(id)))}
}

// parentOf returns the parent topic for the key of a run or a consumer.
func (t *Table) parentOf(key []byte) uint32 {
	h, _ := t.header(binary.BigEndian.Uint32(key))
	return h.parent
}

// entrySize returns the bytes that an entry takes in a page.
func entrySize(key, value []byte) int64 {
	var lengths [2 * binary.MaxVarintLen64]byte
	return int64(len(appendNumber(appendNumber(lengths[:0], len(key)), len(value))) + len(key) + len(value))
}
