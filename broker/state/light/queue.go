package light

import (
	"encoding/binary"
	"math"

	"github.com/raftmq/raftmq/internal/offset"
)

// Queue describes a light queue at one moment.
type Queue struct {
	Name   string
	Parent uint32 // topic id; 0 while the queue has only had consumer offsets
	// The queue has references for the offsets [First, Next). Retention may have removed the messages of the first few;
	// state.State.LightRange leaves those out.
	First, Next offset.Queue
	LastWrite   int64 // group time (ms) of the last message, or of the queue's creation
	LastUse     int64 // group time (ms) of the last message, commit or change of a lease
}

// Reference says where a message of a light queue is stored in the parent topic.
type Reference struct {
	Queue   int32
	Ordinal offset.Queue // the queue offset minus state.State.Origin
}

// runLength is how many references are encoded together. The newest run of a queue is part of its header; full ones are
// in Table.runs.
const runLength = 32

// header is the stored form of a queue. Messages are numbered from 0 in each life of a queue, and an offset is origin
// plus that number. Runs and consumers hold numbers, so a restore changes only origin.
type header struct {
	parent             uint32
	origin             offset.Queue
	first, next        offset.Queue // numbers
	lastWrite, lastUse int64
	tail               []byte // the references of the numbers [runStart(next), next)
}

// runStart is the first number that is kept of the run that holds number.
func (h *header) runStart(number offset.Queue) offset.Queue {
	return max(h.first, number-number%runLength)
}

func (h *header) end() offset.Queue { return h.origin + h.next }

func (h *header) describe(name string) Queue {
	return Queue{
		Name:      name,
		Parent:    h.parent,
		First:     h.origin + h.first,
		Next:      h.end(),
		LastWrite: h.lastWrite,
		LastUse:   h.lastUse,
	}
}

func (h *header) append(dst []byte) []byte {
	dst = appendNumber(appendNumber(dst, h.parent), h.origin)
	dst = appendNumber(appendNumber(dst, h.first), h.next-h.first)
	dst = appendNumber(appendNumber(dst, h.lastWrite), h.lastUse-h.lastWrite)
	return append(dst, h.tail...)
}

// decodeHeader returns a header whose tail is a part of b.
func decodeHeader(b []byte) (h header, ok bool) {
	r := reader{src: b}
	h.parent = r.uint32()
	h.origin = r.offset()
	h.first = r.offset()
	h.next, h.lastWrite = h.first+r.offset(), r.number()
	h.lastUse = h.lastWrite + r.number()
	h.tail = r.src
	return h, !r.bad
}

func isHeader(b []byte) bool {
	h, ok := decodeHeader(b)
	var buffer [runLength]Reference
	tail, whole := decodeRun(buffer[:0], h.tail)
	return ok && whole && offset.Queue(len(tail)) == h.next-h.runStart(h.next)
}

// appendRun encodes each reference as its queue id and the difference of its ordinal from the one before.
func appendRun(dst []byte, run []Reference) []byte {
	var last offset.Queue
	for _, ref := range run {
		dst = binary.AppendVarint(appendNumber(dst, ref.Queue), int64(ref.Ordinal-last))
		last = ref.Ordinal
	}
	return dst
}

func decodeRun(dst []Reference, b []byte) (run []Reference, ok bool) {
	var last offset.Queue
	r := reader{src: b}
	for len(r.src) > 0 {
		queue := int32(r.upTo(math.MaxInt32))
		last += offset.Queue(r.signed())
		dst = append(dst, Reference{queue, last})
	}
	return dst, r.done()
}

// idBytes is the size of the queue's id, with which the keys of its runs and consumers begin.
const idBytes = 4

func idKey(dst []byte, id uint32) []byte { return binary.BigEndian.AppendUint32(dst, id) }

// runKey is the key of the run that holds a number.
func runKey(id uint32, number offset.Queue) []byte {
	return binary.BigEndian.AppendUint64(idKey(make([]byte, 0, idBytes+8), id), uint64(number/runLength))
}

func isRun(key, value []byte) bool {
	var buffer [runLength]Reference
	run, ok := decodeRun(buffer[:0], value)
	return ok && len(key) == idBytes+8 && len(run) > 0 && len(run) <= runLength
}
