package light

import (
	"bytes"
	"encoding/binary"
	"iter"

	"github.com/raftmq/raftmq/internal/offset"
)

// scanBatch is how many queues a scan examines before it lets Apply have the lock.
const scanBatch = 512

// View has the queries of a Table. Get one from state.State.Light for each request, because the installation of a
// snapshot replaces the Table. Results are the caller's.
type View struct{ t *Table }

// View returns the queries of t.
func (t *Table) View() View { return View{t} }

// Queue describes a light queue. If there is none of that name, ok is false and q is an empty queue whose offsets are
// not above those of any later message.
func (v View) Queue(name string) (q Queue, ok bool) {
	v.t.mu.RLock()
	defer v.t.mu.RUnlock()
	_, h, ok := v.t.lookup(name)
	return v.t.describe(name, &h, ok), ok
}

func (t *Table) describe(name string, h *header, exists bool) Queue {
	if exists {
		return h.describe(name)
	}
	floor := max(t.floor, h.end()) // h may be that of an orphan
	return Queue{Name: name, First: floor, Next: floor}
}

// Consumer returns a light queue as [View.Queue] does, and the progress of a consumer group in it at the same moment.
// If the group has no offset there, ok is false and c stands at the queue's First.
func (v View) Consumer(queue, group string) (q Queue, c Consumer, ok bool) {
	v.t.mu.RLock()
	defer v.t.mu.RUnlock()
	id, h, exists := v.t.lookup(queue)
	q = v.t.describe(queue, &h, exists)
	if !exists {
		return q, Consumer{Group: group, Next: q.First}, false
	}
	c, ok = v.t.consumer(id, &h, group)
	return q, c, ok
}

// Consumers returns up to limit consumers of a light queue whose group names are above after, by name.
func (v View) Consumers(queue, after string, limit int) (all []Consumer) {
	v.t.mu.RLock()
	defer v.t.mu.RUnlock()
	if id, h, ok := v.t.lookup(queue); ok && limit > 0 {
		v.t.eachConsumer(id, &h, after+"\x00", func(c Consumer) bool {
			all = append(all, c)
			return len(all) < limit
		})
	}
	return all
}

// eachConsumer visits the consumers of a queue, from the first group name that is not below from, until visit returns
// false.
func (t *Table) eachConsumer(id uint32, h *header, from string, visit func(Consumer) bool) {
	start := consumerKey(id, from)
	t.consumers.ascend(start, func(key, value []byte) bool {
		if !bytes.HasPrefix(key, start[:idBytes]) {
			return false
		}
		c, _ := decodeConsumer(string(key[idBytes:]), value, h)
		return visit(c)
	})
}

// References appends up to count references of a light queue to dst, and describes the queue at that moment. They begin
// at max(from, q.First).
func (v View) References(dst []Reference, name string, from offset.Queue, count int) (references []Reference, q Queue) {
	v.t.mu.RLock()
	defer v.t.mu.RUnlock()
	id, h, exists := v.t.lookup(name)
	for number := max(max(from, 0)-h.origin, h.first); exists && number < h.next && count > 0; {
		var buffer [runLength]Reference
		run := v.t.run(buffer[:0], id, &h, number)[number-h.runStart(number):]
		run = run[:min(len(run), count)]
		dst = append(dst, run...)
		number += offset.Queue(len(run))
		count -= len(run)
	}
	return dst, v.t.describe(name, &h, exists)
}

// Walk yields the references of a light queue in [from, end) with their offsets. No lock is held while the loop's body
// runs.
func (v View) Walk(name string, from, end offset.Queue) iter.Seq2[offset.Queue, Reference] {
	return func(yield func(offset.Queue, Reference) bool) {
		var buffer [4 * runLength]Reference
		for at := from; at < end; {
			page, q := v.References(buffer[:0], name, at, int(min(end-at, offset.Queue(len(buffer)))))
			at = max(at, q.First)
			if len(page) == 0 {
				return
			}
			for _, ref := range page {
				if at >= end || !yield(at, ref) {
					return
				}
				at++
			}
		}
	}
}

// Filter selects light queues. The zero value selects all.
type Filter struct {
	Parent uint32 // topic id; 0 is any
	Prefix string // the beginning of the name. A scan costs as much as there are names with the prefix, whatever their parent
	After  string // only names above this one, for paging
}

// Queues yields the light queues that f selects, by name. No lock is held while the loop's body runs.
func (v View) Queues(f Filter) iter.Seq[Queue] {
	return scan(v.t, f, func(name []byte, _ uint32, h *header) (Queue, bool) { return h.describe(string(name)), true })
}

// Progress is a light queue and one consumer group's progress in it.
type Progress struct {
	Queue    Queue
	Consumer Consumer
	Started  bool // the consumer group has an offset
}

// Progress yields the light queues that f selects, by name, as [View.Consumer] describes them for a consumer group.
// With unreadOnly it leaves out those in which the group has no lag. No lock is held while the loop's body runs.
func (v View) Progress(f Filter, group string, unreadOnly bool) iter.Seq[Progress] {
	return scan(v.t, f, func(name []byte, id uint32, h *header) (Progress, bool) {
		c, started := v.t.consumer(id, h, group)
		if unreadOnly && c.Offset() == h.end() {
			return Progress{}, false
		}
		return Progress{h.describe(string(name)), c, started}, true
	})
}

// ConsumerFilter selects consumers. The zero value selects all.
type ConsumerFilter struct {
	Groups map[string]bool // nil is any
	Leased bool            // only those that have a lease
}

// AllConsumers yields the consumers of all light queues that f selects, and passes over the others without decoding
// them. No lock is held while the loop's body runs.
func (v View) AllConsumers(f ConsumerFilter) iter.Seq[Progress] {
	return func(yield func(Progress) bool) {
		var batch []Progress
		for from := idKey(nil, 0); from != nil; {
			batch, from = v.t.selectConsumers(batch[:0], f, from)
			for _, p := range batch {
				if !yield(p) {
					return
				}
			}
		}
	}
}

// selectConsumers examines scanBatch consumers from a key on. next is nil after the last one.
func (t *Table) selectConsumers(dst []Progress, f ConsumerFilter, from []byte) (_ []Progress, next []byte) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	examined := 0
	t.consumers.ascend(from, func(key, value []byte) bool {
		if examined++; examined > scanBatch {
			next = bytes.Clone(key)
			return false
		}
		lacksLeases := f.Leased && !hasLeases(value)
		if lacksLeases || (f.Groups != nil && !f.Groups[string(key[idBytes:])]) {
			return true
		}
		id := binary.BigEndian.Uint32(key)
		if h, _ := t.header(id); !t.isOrphan(&h) {
			c, _ := decodeConsumer(string(key[idBytes:]), value, &h)
			dst = append(dst, Progress{h.describe(string(t.names.get(id))), c, true})
		}
		return true
	})
	return dst, next
}

func scan[T any](t *Table, f Filter, pick func(name []byte, id uint32, h *header) (T, bool)) iter.Seq[T] {
	return func(yield func(T) bool) {
		var batch []T
		var h header
		prefix, from := []byte(f.Prefix), []byte(max(f.Prefix, f.After+"\x00"))
		for more := true; more; {
			batch, more = batch[:0], false
			examined := 0
			t.mu.RLock()
			t.names.ascend(from, func(id uint32) bool {
				name := t.names.get(id)
				if !bytes.HasPrefix(name, prefix) {
					return false
				}
				if examined++; examined > scanBatch {
					from, more = bytes.Clone(name), true
					return false
				}
				if h, _ = t.header(id); (f.Parent == 0 || h.parent == f.Parent) && !t.isOrphan(&h) {
					if one, ok := pick(name, id, &h); ok {
						batch = append(batch, one)
					}
				}
				return true
			})
			t.mu.RUnlock()

			for _, one := range batch {
				if !yield(one) {
					return
				}
			}
		}
	}
}

// Count returns the number of light queues of a parent topic; for 0, of those that have had only consumer offsets.
func (v View) Count(parent uint32) int {
	v.t.mu.RLock()
	defer v.t.mu.RUnlock()
	if v.t.isOrphan(&header{parent: parent}) {
		return 0
	}
	return v.t.perParent[parent].Queues
}
