package tier

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"github.com/klauspost/compress/zstd"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/offset"
)

// limits are the sizes at which a Writer begins something new. Readers do not depend on them.
type limits struct {
	objectBytes       int
	blockBytes        int
	pendingBlockBytes int
	sharedBlockBytes  int // a block below this size goes on with the next queue
	pageRows          int
	runRows           int // positions or keys that are sorted in memory
}

var defaultLimits = limits{
	objectBytes:       64 << 20,
	blockBytes:        1 << 20,
	pendingBlockBytes: 64 << 10,
	sharedBlockBytes:  16 << 10,
	pageRows:          2048,
	runRows:           1 << 20,
}

// Writer uploads one interval. It holds one data object (64 MiB), one run of positions and keys (48 MiB) and about 100
// bytes for each queue, however many messages the interval has. One goroutine uses it. After an error it is of no
// further use.
//
// It never changes the bytes that it has passed to Put, so a store may write them in the background.
//
// The same calls produce the same objects. Since a failed write may still happen later, an Upload must not be written
// again with other content.
type Writer struct {
	store    objectstore.Store
	archive  Archive
	interval Interval
	limits   limits
	encoder  *zstd.Encoder

	queues map[consumequeue.Key]*Queue
	queue  *Queue // the queue of the last message
	index  packer
	root   page

	// Of the present class.
	data      packer
	messages  *tableWriter // nil before the first message
	block     []byte
	blockRows int
	positions [][positionColumns]int64
	keys      [][keyColumns]int64
}

// NewWriter returns a Writer for the interval with the Upload, After, Start and End of in.
func NewWriter(store objectstore.Store, archive Archive, in Interval) *Writer {
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(false),
		zstd.WithWindowSize(1<<20), zstd.WithLowerEncoderMem(true))
	if err != nil {
		panic("BUG: options of the zstd encoder: " + err.Error())
	}
	return &Writer{
		store:    store,
		archive:  archive,
		interval: Interval{Upload: in.Upload, After: in.After, Start: in.Start, End: in.End},
		limits:   defaultLimits,
		encoder:  encoder,
		index:    packer{encoder: encoder, class: Class{Objects: inIndex}},
		queues:   map[consumequeue.Key]*Queue{},
		root:     page{columns: rootColumns},
	}
}

// Add appends a message, and uploads a data object if one is full. Messages ascend by class, topic id, queue id and
// ordinal. The messages of a queue are in one class and have consecutive ordinals. Add keeps none of m's slices.
func (w *Writer) Add(ctx context.Context, m Message) error {
	if err := w.check(&m); err != nil {
		return fmt.Errorf("message %d of queue %d/%d in class %d: %w", m.Ordinal, m.Queue.Topic, m.Queue.Queue, m.Class, err)
	}
	if w.queue == nil || w.queue.Key != m.Queue {
		w.beginQueue(&m)
	}

	blockBytes := w.limits.blockBytes
	if m.Class == PendingClass {
		blockBytes = w.limits.pendingBlockBytes
	}
	if len(w.block)+len(m.Stored) > blockBytes || w.blockRows >= w.limits.pageRows {
		w.endBlock()
	}

	topic, queue, position := int64(m.Queue.Topic), int64(m.Queue.Queue), int64(m.Unit.Position)
	w.messages.add(topic, queue, int64(m.Ordinal), position, int64(m.Unit.Size), m.Unit.TagsCode, m.StoreTime, m.GroupTime,
		int64(len(w.messages.leaf().refs)), int64(len(w.block)), int64(len(m.Stored)))
	w.block = append(w.block, m.Stored...)
	if len(w.block) == 0 {
		w.block = append(w.block, 0) // a block is never empty, even if its messages are lost
	}
	w.blockRows++

	w.positions = append(w.positions, [...]int64{position, topic, queue})
	for _, hash := range m.KeyHashes {
		w.keys = append(w.keys, [...]int64{int64(hash), m.StoreTime, position})
	}
	if max(len(w.positions), len(w.keys)) >= w.limits.runRows {
		w.endRun()
	}

	w.queue.Next++
	w.queue.Bytes += int64(m.Unit.Size)
	w.queue.LastStoreTime = m.StoreTime
	w.interval.FirstStoreTime = min(w.interval.FirstStoreTime, m.StoreTime)
	w.interval.LastStoreTime = max(w.interval.LastStoreTime, m.StoreTime)
	return w.upload(ctx)
}

func (w *Writer) check(m *Message) error {
	last := w.queue
	switch {
	case (len(m.Stored) == 0) != m.Lost || len(m.Stored) > rawSizeMax:
		return fmt.Errorf("it has %d bytes", len(m.Stored))
	case m.Unit.Position < w.interval.Start || m.Unit.Position >= w.interval.End:
		return fmt.Errorf("position %d is outside [%d, %d)", m.Unit.Position, w.interval.Start, w.interval.End)
	case last != nil && last.Key == m.Queue:
		if m.Class != last.Class || m.Ordinal != last.Next {
			return fmt.Errorf("expected message %d in class %d", last.Next, last.Class)
		}
	case last != nil && cmp.Or(cmp.Compare(m.Class, last.Class), compareKeys(m.Queue, last.Key)) < 0:
		return fmt.Errorf("it comes after queue %d/%d in class %d", last.Key.Topic, last.Key.Queue, last.Class)
	case w.queues[m.Queue] != nil:
		return fmt.Errorf("its queue has ended at %d", w.queues[m.Queue].Next)
	}
	return nil
}

func (w *Writer) beginQueue(m *Message) {
	switch {
	case w.queue == nil:
		w.interval.FirstStoreTime, w.interval.LastStoreTime = m.StoreTime, m.StoreTime
		w.data = packer{encoder: w.encoder, objectBytes: w.limits.objectBytes}
		w.beginClass(m.Class)
	case w.queue.Class != m.Class:
		w.endClass()
		w.beginClass(m.Class)
	case len(w.block) >= w.limits.sharedBlockBytes:
		w.endBlock()
	}
	w.queue = &Queue{Key: m.Queue, Class: m.Class, First: m.Ordinal, Next: m.Ordinal, FirstStoreTime: m.StoreTime}
	w.queues[m.Queue] = w.queue
}

// EndQueue records the ordinal of the first message of queue k after the interval. Call it for every queue that exists
// at the end of the interval, also for idle ones: readers find a message by a binary search over these ordinals. Queues
// may come in any order, each at any time after its messages.
func (w *Writer) EndQueue(k consumequeue.Key, next offset.Queue) error {
	q := w.queues[k]
	if q == nil {
		w.queues[k] = &Queue{Key: k, First: next, Next: next}
	} else if q.Next != next {
		return fmt.Errorf("queue %d/%d ends at %d, but its messages end at %d", k.Topic, k.Queue, next, q.Next)
	}
	return nil
}

// Finish uploads the remaining data objects and then the index.
func (w *Writer) Finish(ctx context.Context) (Interval, error) {
	if w.queue != nil {
		w.endClass()
	}
	if err := w.upload(ctx); err != nil {
		return Interval{}, err
	}
	table := newTableWriter(&w.index, &w.index, queueTable, w.limits.pageRows)
	for _, k := range slices.SortedFunc(maps.Keys(w.queues), compareKeys) {
		q := w.queues[k]
		table.add(int64(k.Topic), int64(k.Queue), int64(q.Class), int64(q.First), int64(q.Next), q.Bytes, q.FirstStoreTime, q.LastStoreTime)
		table.flushFull()
	}
	w.addTable(queueTable, 0, table)
	object := appendRoot(w.index.object, &w.root)
	w.interval.IndexBytes, w.interval.IndexRoot = int64(len(object)), sha256.Sum256(object[len(w.index.object):])
	if err := w.store.Put(ctx, w.archive.IndexName(w.interval.Upload), object); err != nil {
		return Interval{}, err
	}
	return w.interval, nil
}

func (w *Writer) addTable(kind tableKind, class uint8, table *tableWriter) {
	w.root.values = append(w.root.values, int64(kind), int64(class))
	w.root.refs = append(w.root.refs, table.finish())
}

func (w *Writer) beginClass(id uint8) {
	w.data.class = Class{ID: id}
	// With the inner pages in the index, the loss of a data object takes only the messages in it, and those of one leaf.
	w.messages = newTableWriter(&w.data, &w.index, messageTable, w.limits.pageRows)
}

func (w *Writer) endClass() {
	w.endBlock()
	w.endRun()
	w.addTable(messageTable, w.data.class.ID, w.messages)
	w.data.endObject()
	w.interval.Classes = append(w.interval.Classes, w.data.class)
}

func (w *Writer) endBlock() {
	if w.blockRows == 0 {
		return
	}
	leaf := w.messages.leaf()
	leaf.refs = append(leaf.refs, w.data.add(w.block))
	w.block, w.blockRows = w.block[:0], 0
	w.messages.flushFull()
}

// endRun writes the positions and keys that were collected as one table each.
func (w *Writer) endRun() {
	if len(w.positions) > 0 {
		slices.SortFunc(w.positions, func(a, b [positionColumns]int64) int { return cmp.Compare(a[positionPosition], b[positionPosition]) })
		table := newTableWriter(&w.data, &w.data, positionTable, w.limits.pageRows)
		for i := range w.positions {
			table.add(w.positions[i][:]...)
			table.flushFull()
		}
		w.addTable(positionTable, w.data.class.ID, table)
	}
	if len(w.keys) > 0 {
		slices.SortFunc(w.keys, func(a, b [keyColumns]int64) int {
			if a[keyHash] != b[keyHash] {
				return cmp.Compare(a[keyHash], b[keyHash])
			}
			return cmp.Or(cmp.Compare(b[keyStoreTime], a[keyStoreTime]), cmp.Compare(b[keyPosition], a[keyPosition]))
		})
		table := newTableWriter(&w.data, &w.data, keyTable, w.limits.pageRows)
		for i := range w.keys {
			table.add(w.keys[i][:]...)
			table.flushFull()
		}
		w.addTable(keyTable, w.data.class.ID, table)
	}
	w.positions, w.keys = w.positions[:0], w.keys[:0]
}

// upload writes the data objects that are complete.
func (w *Writer) upload(ctx context.Context) error {
	for _, o := range w.data.complete {
		if err := w.store.Put(ctx, w.archive.DataName(w.interval.Upload, o.Class, o.Number), o.bytes); err != nil {
			return err
		}
	}
	w.data.complete = nil
	return nil
}

// packer compresses pages and blocks and packs them into objects.
type packer struct {
	encoder     *zstd.Encoder
	objectBytes int   // 0: all goes into one object
	class       Class // counts the objects that are complete
	object      []byte
	complete    []packedObject // not uploaded yet

	encoded, compressed []byte // buffers
}

type packedObject struct {
	DataObject
	bytes []byte
}

func (p *packer) addPage(node *page) ref {
	p.encoded = appendPage(p.encoded[:0], node)
	return p.add(p.encoded)
}

func (p *packer) add(raw []byte) ref {
	p.compressed = p.encoder.EncodeAll(raw, p.compressed[:0])
	b := raw
	if len(p.compressed) < len(raw) {
		b = p.compressed
	}
	if p.objectBytes > 0 && len(p.object) > 0 && len(p.object)+len(b) > p.objectBytes {
		p.endObject()
	}
	r := ref{
		object:   p.class.Objects,
		offset:   uint32(len(p.object)),
		size:     uint32(len(b)),
		rawSize:  uint32(len(raw)),
		checksum: sha256.Sum256(b),
	}
	if size := len(p.object) + len(b); size > cap(p.object) && p.objectBytes > 0 { // append would copy a large object many times
		p.object = append(make([]byte, 0, max(size, min(4*size, p.objectBytes))), p.object...)
	}
	p.object = append(p.object, b...)
	return r
}

func (p *packer) endObject() {
	p.complete = append(p.complete, packedObject{DataObject{p.class.ID, p.class.Objects}, p.object})
	p.class.Objects++
	p.class.Bytes += int64(len(p.object))
	p.object = nil
}
