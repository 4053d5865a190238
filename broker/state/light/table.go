package light

import (
	"sync"

	"github.com/raftmq/raftmq/internal/offset"
)

// Limits of what Apply accepts. They are part of the format: all members have to draw them at the same place.
const (
	// NameBytesMax bounds the name of a light queue and of a consumer group. A name is not empty.
	NameBytesMax = 1024
	// NamesMax bounds the light queues of one message.
	NamesMax = 4096
	// QueuesMax bounds the light queues of a broker group. A consumer offset creates a queue only while there are fewer
	// than half as many.
	QueuesMax = 1 << 23
	// LeasesMax bounds the unacknowledged messages of one consumer group in one light queue.
	LeasesMax = 2048
	// QueueBytesMax bounds the encoded names and references of a broker group. Above it, sends to light queues are
	// refused.
	QueueBytesMax = 1 << 30
	// ConsumerBytesMax bounds the encoded offsets and leases of a broker group. Above it, no consumer group can begin to
	// read another light queue.
	ConsumerBytesMax = 1 << 30

	// idsMax is above every id. Admitted messages may exceed QueuesMax, but not this.
	idsMax = 1 << 28
)

// Result codes of commands. The first four are those of broker/state.
const (
	codeOK          int32 = 0
	codeNoSuchTopic int32 = 1
	codeStale       int32 = 3
	codeInvalid     int32 = 4

	TooManyQueues int32 = 20 // a new queue would exceed QueuesMax or Dispatch.QueuesMax
	OtherParent   int32 = 21 // a queue holds messages of another topic
	Full          int32 = 22 // QueueBytesMax or ConsumerBytesMax is reached
	TooManyLeases int32 = 23 // LeasesMax would be exceeded
)

// The first byte of a record's key.
const (
	partFloor byte = iota
	partNames
	partHeaders
	partRuns
	partConsumers
	partReservations
)

// limits are the constants above. Only tests lower them.
type limits struct {
	queues                    int
	queueBytes, consumerBytes int64
}

// Table is the light queues of one member's state. Only broker/state uses it; others get a [View].
type Table struct {
	topicExists func(id uint32) bool
	limits      limits

	mu        sync.RWMutex // not needed for reading on the goroutine that applies
	floor     offset.Queue // where a new queue begins
	base      offset.Queue // the base of the last renumbering. The floor has a record only while it is higher, so a table that was never used has none
	names     names
	headers   slots
	runs      pages
	consumers pages

	reservations pages // by the id of the queue

	perParent map[uint32]Usage // derived; includes deleted topics
	charged   Usage            // the sum of perParent

	bookmarks bookmarks

	// Owned by the goroutine that applies.
	floorChanged bool
	admitted     []target  // the targets of the last Admit
	admission    admission // likewise
	scratch      []byte
}

// NewTable returns an empty table. topicExists must not block.
func NewTable(topicExists func(id uint32) bool) *Table {
	return &Table{
		topicExists: topicExists,
		limits:      limits{QueuesMax, QueueBytesMax, ConsumerBytesMax},
		names:       newNames(),
		perParent:   map[uint32]Usage{},
	}
}

// Restore takes a copy of one record, in the order of their keys, and reports whether it decodes. [Table.Restored]
// follows the last one.
func (t *Table) Restore(key, value []byte) bool {
	if len(key) == 0 {
		return false
	}
	switch part, rest := key[0], key[1:]; part {
	case partFloor:
		r := reader{src: value}
		t.floor = r.offset()
		return r.done() && len(rest) == 0
	case partNames:
		return t.names.restore(rest, value, func([]byte) bool { return true })
	case partHeaders:
		return t.headers.restore(rest, value, isHeader)
	case partRuns:
		return t.runs.restore(part, rest, value, isRun)
	case partConsumers:
		return t.consumers.restore(part, rest, value, isConsumer)
	case partReservations:
		return t.reservations.restore(part, rest, value, isReservation)
	}
	return false
}

// Restored builds what is derived from the records. base is that of the last [Table.Renumber], or 0.
func (t *Table) Restored(base offset.Queue) {
	t.floor, t.base = max(t.floor, base), base
	t.names.reindex()
	t.chargeAll()
}

// Records calls add with every record. An unused table has none. The values are the caller's.
func (t *Table) Records(add func(key string, value []byte)) {
	if value := t.floorRecord(); value != nil {
		add(string(partFloor), value)
	}
	t.names.records(partNames, add)
	t.headers.records(partHeaders, add)
	t.runs.records(partRuns, add)
	t.consumers.records(partConsumers, add)
	t.reservations.records(partReservations, add)
}

// Flush calls put with the records that changed since the last call, and with a nil value for removed ones. The last
// call for a key counts.
func (t *Table) Flush(put func(key string, value []byte)) {
	if t.floorChanged {
		t.floorChanged = false
		put(string(partFloor), t.floorRecord())
	}
	t.names.flush(partNames, put)
	t.headers.flush(partHeaders, put)
	t.runs.flush(partRuns, put)
	t.consumers.flush(partConsumers, put)
	t.reservations.flush(partReservations, put)
}

// UnsavedBytes estimates, rather too high, the disk space that the records of the next [Table.Flush] take in a B-tree.
func (t *Table) UnsavedBytes() int64 {
	const nodeBytes = 4096 // what is rewritten around a record
	changed := 0
	for _, s := range []*slots{&t.names.slots, &t.headers} {
		for _, number := range s.changed {
			changed += nodeBytes + len(s.blocks[number].data)
		}
	}
	for _, s := range []*pages{&t.runs, &t.consumers, &t.reservations} {
		for _, p := range s.changed {
			changed += nodeBytes + len(p.data)
		}
	}
	return min(2*int64(changed), 3*(t.queueBytes()+t.consumers.bytes+t.reservations.bytes))
}

func (t *Table) floorRecord() []byte {
	if t.floor == t.base {
		return nil
	}
	return appendNumber(nil, t.floor)
}

// header returns false for a free id. The tail is valid until the next change.
func (t *Table) header(id uint32) (header, bool) { return decodeHeader(t.headers.get(id)) }

func (t *Table) isOrphan(h *header) bool { return h.parent != 0 && !t.topicExists(h.parent) }

// lookup finds a queue that exists (invariant 3).
func (t *Table) lookup(name string) (id uint32, h header, ok bool) {
	if id, ok = t.names.find([]byte(name)); ok {
		h, _ = t.header(id)
	}
	return id, h, ok && !t.isOrphan(&h)
}

func (t *Table) queueBytes() int64 { return t.names.bytes + t.headers.bytes + t.runs.bytes }

// consumer returns false, and a consumer at the queue's first message, if the group has none.
func (t *Table) consumer(id uint32, h *header, group string) (Consumer, bool) {
	value, ok := t.consumers.get(consumerKey(id, group))
	if !ok {
		return Consumer{Group: group, Next: h.origin + h.first}, false
	}
	return decodeConsumer(group, value, h)
}

// run appends the references of the run that holds number, which begin with that of h.runStart(number).
func (t *Table) run(dst []Reference, id uint32, h *header, number offset.Queue) []Reference {
	encoded := h.tail
	if number/runLength < h.next/runLength {
		encoded, _ = t.runs.get(runKey(id, number))
	}
	dst, _ = decodeRun(dst, encoded)
	return dst
}
