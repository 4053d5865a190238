package compacted

import (
	"encoding/binary"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
)

// The record of a queue has the key u32 topic id, i32 queue id. That of a page has i64 first ordinal after those, so in
// the order of their keys a queue comes before its pages. docs/format/state.md has the values.
const (
	queueKeySize = 8
	pageKeySize  = 16
	// pageBytesMax bounds the value of a page.
	pageBytesMax = pageSize * (3*binary.MaxVarintLen64 + binary.MaxVarintLen32 + 4)
)

func queueKey(k consumequeue.Key) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(make([]byte, 0, pageKeySize), k.Topic), uint32(k.Queue))
}

func (n pageName) key() string { return string(appendInt64(queueKey(n.queue), n.first)) }

func appendInt64[T ~int64](dst []byte, v T) []byte {
	return binary.BigEndian.AppendUint64(dst, uint64(v))
}

func int64At[T ~int64](b []byte, at int) T { return T(binary.BigEndian.Uint64(b[at:])) }

func (q *queue) value() []byte {
	v := appendInt64(appendInt64(nil, q.first), q.horizon)
	for _, m := range q.marks {
		v = appendInt64(appendInt64(v, m.end), m.next)
	}
	return v
}

func (p *page) value() []byte {
	v := make([]byte, 0, 16*len(p.survivors))
	before := Survivor{Ordinal: p.first}
	for _, s := range p.survivors {
		v = binary.AppendVarint(v, int64(s.Ordinal-before.Ordinal))
		v = binary.AppendVarint(v, int64(s.Position-before.Position))
		v = binary.AppendVarint(v, s.TagsCode-before.TagsCode)
		v = binary.AppendVarint(v, int64(s.Size)-int64(before.Size))
		v, before = binary.BigEndian.AppendUint32(v, s.KeyHash), s
	}
	return v
}

// Records calls add with every record, in no order.
func (t *Table) Records(add func(key string, value []byte)) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for k, q := range t.queues {
		add(string(queueKey(k)), q.value())
		for _, p := range q.pages {
			add(pageName{k, p.first}.key(), p.value())
		}
	}
}

// Gather calls put with each record that has changed since the last call. The value is nil if the record is gone.
func (t *Table) Gather(put func(key string, value []byte)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for k := range t.changedQueues {
		var value []byte
		if q := t.queues[k]; q != nil {
			value = q.value()
		}
		put(string(queueKey(k)), value)
	}
	for name := range t.changedPages {
		var value []byte
		if q := t.queues[name.queue]; q != nil {
			if page, _ := q.seek(name.first); page < len(q.pages) && q.pages[page].first == name.first {
				value = q.pages[page].value()
			}
		}
		put(name.key(), value)
	}
	clear(t.changedQueues)
	clear(t.changedPages)
}

// UnsavedBytes bounds the size of the pages that the next Gather will return.
func (t *Table) UnsavedBytes() int64 {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return int64(len(t.changedPages)) * pageBytesMax
}

// Restore adds a record. Records must come in the order of their keys. It reports false if the record does not decode,
// or breaks invariant 1.
func (t *Table) Restore(key, value []byte) bool {
	if len(key) != queueKeySize && len(key) != pageKeySize {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	k := consumequeue.Key{Topic: binary.BigEndian.Uint32(key), Queue: int32(binary.BigEndian.Uint32(key[4:]))}

	if len(key) == queueKeySize {
		if len(value) == 0 || len(value)%16 != 0 {
			return false
		}
		q := &queue{first: int64At[offset.Queue](value, 0), horizon: int64At[offset.Queue](value, 8)}
		for at := 16; at < len(value); at += 16 {
			q.marks = append(q.marks, mark{int64At[offset.Physical](value, at), int64At[offset.Queue](value, at+8)})
		}
		t.insertLocked(k, q)
		return true
	}

	q, p := t.queues[k], decodePage(int64At[offset.Queue](key, queueKeySize), value)
	if q == nil || p == nil || p.survivors[len(p.survivors)-1].Ordinal >= q.horizon {
		return false
	}
	if overlapping, _ := q.seek(p.first); overlapping < len(q.pages) {
		return false
	}

	q.pages = append(q.pages, p)
	t.counts[k.Topic] += int64(len(p.survivors))
	for i := range p.survivors {
		t.bytes += int64(p.survivors[i].Size)
	}
	return true
}

// decodePage returns nil unless value has 1 to pageSize survivors in ascending order.
func decodePage(first offset.Queue, value []byte) *page {
	p, s := &page{first: first}, Survivor{Ordinal: first}
	for len(value) > 0 {
		var deltas [4]int64
		for i := range deltas {
			var n int
			if deltas[i], n = binary.Varint(value); n <= 0 {
				return nil
			}
			value = value[n:]
		}
		if len(value) < 4 || deltas[0] < int64(min(len(p.survivors), 1)) || len(p.survivors) == pageSize {
			return nil
		}
		s = Survivor{
			Ordinal:  s.Ordinal + offset.Queue(deltas[0]),
			Position: s.Position + offset.Physical(deltas[1]),
			TagsCode: s.TagsCode + deltas[2],
			Size:     s.Size + uint32(deltas[3]),
			KeyHash:  binary.BigEndian.Uint32(value),
		}
		p.survivors, value = append(p.survivors, s), value[4:]
	}
	if len(p.survivors) == 0 {
		return nil
	}
	p.findOldest()
	return p
}
