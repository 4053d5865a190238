package tier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sort"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
)

// View reads a list of intervals through a Reader. Its methods never wait: they return a [MissError] if a page is not
// in the cache. Those of the View that Waiting returns fetch the page instead. Both may also return a [DamagedError] or
// ErrUnavailable.
type View struct {
	reader    *Reader
	archive   Archive
	intervals Intervals
	ctx       context.Context // nil if reads do not wait
	// ahead is set during read-ahead. Then a miss starts a fetch, and so does a scan for the later subtrees whose first
	// rows ahead accepts.
	ahead func(row []int64) bool
}

// Intervals is a list of intervals, oldest first, that does not change. Their Classes are those that were not dropped,
// and each has at least one. The list has gaps where intervals have none.
type Intervals interface {
	Len() int
	At(i int) *Interval
}

// View returns a View of intervals. They may be nil for the methods that are given an interval.
func (r *Reader) View(archive Archive, intervals Intervals) View {
	return View{reader: r, archive: archive, intervals: intervals}
}

// Waiting returns a View whose reads wait for the store until ctx ends. After that they return what is in the cache, or
// ErrUnavailable.
func (v View) Waiting(ctx context.Context) View {
	v.ctx = ctx
	return v
}

func (v View) page(a address) (*page, error) {
	c := &v.reader.cache
	if v.ctx != nil && v.ctx.Err() == nil {
		e := c.pin(a)
		defer c.unpin(e)
		return e.wait(v.ctx)
	}
	p, err := c.get(a)
	switch {
	case err == nil:
	case v.ahead != nil:
		c.prefetch(a)
	case v.ctx != nil && IsMiss(err):
		err = a.unavailable(context.Cause(v.ctx))
	}
	return p, err
}

// Queues calls visit with the queues of an interval, idle ones included, ordered by topic id and queue id, until visit
// returns false. The interval need not be in the View.
func (v View) Queues(in *Interval, visit func(Queue) bool) error {
	return v.scanQueues(in, fromStart, visit)
}

// Queue returns what an interval has of queue k. Its ordinals are 0 if the queue did not exist. The interval need not
// be in the View.
func (v View) Queue(in *Interval, k consumequeue.Key) (Queue, error) {
	found := Queue{Key: k}
	err := v.scanQueues(in, func(row []int64) int { return compareKeys(queueKeyOf(row), k) }, func(q Queue) bool {
		if q.Key == k {
			found = q
		}
		return false
	})
	return found, err
}

func (v View) scanQueues(in *Interval, compare func(row []int64) int, visit func(Queue) bool) error {
	tables, err := v.tables(in, queueTable)
	if err != nil {
		return err
	}
	if len(tables) != 1 {
		return &DamagedError{Object: v.archive.IndexName(in.Upload), Err: errMalformed}
	}
	return v.scanRows(tables[0], compare, func(_ *page, row []int64) bool { return visit(decodeQueue(row)) })
}

// Units calls visit with the count messages of queue k from an ordinal on, without their stored bytes, until visit
// returns false. It returns an error when it reaches a message that it cannot read, and a [GapError] at one that the
// View does not have.
func (v View) Units(k consumequeue.Key, from offset.Queue, count int, visit func(Message) bool) error {
	return v.read(k, from, from+offset.Queue(count), false, visit)
}

// Messages is Units with the stored bytes.
func (v View) Messages(k consumequeue.Key, from offset.Queue, count int, visit func(Message) bool) error {
	return v.read(k, from, from+offset.Queue(count), true, visit)
}

func (v View) read(k consumequeue.Key, from, end offset.Queue, withBytes bool, visit func(Message) bool) error {
	for low := 0; from < end; {
		i, q, err := v.findInterval(k, from, low)
		if err != nil {
			return err
		}
		if more, err := v.readInterval(v.intervals.At(i), q, from, min(end, q.Next), withBytes, visit); !more {
			return err
		}
		from, low = q.Next, i+1
	}
	return nil
}

// readInterval reads the messages [from, end) of q. more is true if visit has accepted them all.
func (v View) readInterval(in *Interval, q Queue, from, end offset.Queue, withBytes bool, visit func(Message) bool) (more bool, err error) {
	if !in.hasClass(q.Class) {
		return false, &GapError{Next: q.Next}
	}
	table, err := v.messageTable(in, q.Class)
	if err != nil {
		return false, err
	}

	blocks := blockReader{view: v, table: table}
	var failure error
	next := q.Next // the first readable message after a gap
	mayHaveGaps := len(in.Skipped) > 0
	more = true
	err = v.scanRows(table, atMessage(q.Key, messageOrdinal, int64(from)), func(leaf *page, row []int64) bool {
		m := decodeMessage(q.Class, row)
		switch {
		case m.Queue != q.Key:
			return false
		case blocks.isSkipped(leaf, row):
			mayHaveGaps = true
			return true
		case m.Ordinal != from:
			next = m.Ordinal
			return false
		case withBytes:
			if m.Stored, failure = blocks.stored(leaf, row); failure != nil {
				return false
			}
		}
		from, more = from+1, visit(m)
		return more && from < end
	})

	switch err = cmp.Or(err, failure); {
	case err != nil || !more || from == end:
		return more && err == nil, err
	case mayHaveGaps && next > from:
		return false, &GapError{Next: next}
	}
	return false, table.damaged("it lacks message %d of queue %d/%d", from, q.Key.Topic, q.Key.Queue)
}

// searchLevels is how many levels of the binary search over the intervals a miss names, so that they are fetched
// together.
const searchLevels = 3

// findInterval returns the interval that has a message. It searches from index low on, and tries that one first unless
// it is 0.
//
// A damaged index must not hide the other intervals. The search goes on among the newer ones, and comes back for the
// older ones unless it has ruled them out. So it stays logarithmic when a lifecycle rule has taken all old objects.
func (v View) findInterval(k consumequeue.Key, ordinal offset.Queue, low int) (int, Queue, error) {
	high, gap := v.intervals.Len(), offset.Queue(math.MaxInt64)
	type detour struct {
		low, damaged int
		err          error
	}
	var detours []detour
	var damage error // the damage of an interval that may have the message

	for first := low > 0; low < high || len(detours) > 0; first = false {
		if last := len(detours) - 1; low >= high {
			low, high, damage, detours = detours[last].low, detours[last].damaged, detours[last].err, detours[:last]
			continue
		}
		i := (low + high) / 2
		if first {
			i = low
		}

		q, err := v.Queue(v.intervals.At(i), k)
		if IsMiss(err) && !first {
			err = &MissError{pages: v.appendProbes(appendMissing(nil, err), k, low, high, searchLevels)}
		}
		switch {
		case IsDamage(err):
			low, detours = i+1, append(detours, detour{low, i, err})
		case err != nil:
			return 0, Queue{}, err
		case ordinal < q.First:
			high = i
			gap = q.First
			damage = nil
		case ordinal >= q.Next:
			low, detours = i+1, nil
		default:
			return i, q, nil
		}
	}

	if damage != nil {
		return 0, Queue{}, damage
	}
	return 0, Queue{}, &GapError{Next: gap}
}

// appendProbes appends the pages that are missing for the first levels of a binary search in [low, high).
func (v View) appendProbes(dst []address, k consumequeue.Key, low, high, levels int) []address {
	if levels == 0 || low >= high {
		return dst
	}
	i := (low + high) / 2
	_, err := v.Queue(v.intervals.At(i), k)
	dst = v.appendProbes(appendMissing(dst, err), k, low, i, levels-1)
	return v.appendProbes(dst, k, i+1, high, levels-1)
}

func (v View) messageTable(in *Interval, class uint8) (subtree, error) {
	tables, err := v.tables(in, messageTable)
	if err != nil {
		return subtree{}, err
	}
	i := slices.IndexFunc(tables, func(t subtree) bool { return t.class == class })
	if i < 0 {
		return subtree{}, &DamagedError{Object: v.archive.IndexName(in.Upload), Err: fmt.Errorf("it lacks class %d", class)}
	}
	return tables[i], nil
}

// blockReader finds the stored bytes for the rows of a message table. It keeps the last block.
type blockReader struct {
	view  View
	table subtree
	ref   *ref // the reference of block, in its leaf
	block []byte
}

// isSkipped reports whether the message of a row is in a skipped object, or was lost before it was archived.
func (b *blockReader) isSkipped(leaf *page, row []int64) bool {
	number := row[messageBlock]
	if row[messageLength] == 0 {
		return true
	}
	if len(b.table.skipped) == 0 {
		return false
	}
	hasBlock := number >= 0 && number < int64(len(leaf.refs))
	return hasBlock && b.table.isSkipped(leaf.refs[number])
}

func (b *blockReader) stored(leaf *page, row []int64) ([]byte, error) {
	number, start, length := row[messageBlock], row[messageStart], row[messageLength]
	if number < 0 || number >= int64(len(leaf.refs)) {
		return nil, b.table.damaged("%w", errMalformed)
	}
	if r := &leaf.refs[number]; r != b.ref {
		p, err := b.view.page(b.table.block(*r))
		if err != nil {
			return nil, err
		}
		b.ref, b.block = r, p.block
	}
	if start < 0 || length < 0 || length > int64(len(b.block))-start {
		return nil, b.table.damaged("%w", errMalformed)
	}
	return b.block[start : start+length : start+length], nil
}

// OrdinalByTime returns the ordinal of the first message of queue k that was stored at or after a time (ms). ok is
// false if all messages of the View are older. Where the queue did not exist or its class was dropped, the result may
// be below the queue's first readable ordinal, but no readable message before it is that new. Store times must not
// decrease along the log.
func (v View) OrdinalByTime(k consumequeue.Key, time int64) (ordinal offset.Queue, ok bool, err error) {
	i := sort.Search(v.intervals.Len(), func(i int) bool { return v.intervals.At(i).LastStoreTime >= time })
	if i == v.intervals.Len() {
		return 0, false, nil
	}

	in := v.intervals.At(i)
	q, err := v.Queue(in, k)
	switch {
	case err != nil:
		return 0, false, err
	case q.First == q.Next || q.LastStoreTime < time || !in.hasClass(q.Class):
		return q.Next, true, nil
	case q.FirstStoreTime >= time:
		return q.First, true, nil
	}

	table, err := v.messageTable(in, q.Class)
	if err != nil {
		return 0, false, err
	}
	_, row, err := v.seek(table, func(row []int64) int {
		return cmp.Or(compareKeys(queueKeyOf(row), k), cmp.Compare(row[messageStoreTime], time), 1)
	})
	if err != nil {
		return 0, false, err
	}
	if row == nil || queueKeyOf(row) != k { // the rest of the queue is in a skipped object
		return q.Next, true, nil
	}
	return offset.Queue(row[messageOrdinal]), true, nil
}

// UnitAt returns the message that starts at a position, without its stored bytes, or ErrNotArchived.
func (v View) UnitAt(p offset.Physical) (Message, error) { return v.at(p, false) }

// MessageAt is UnitAt with the stored bytes.
func (v View) MessageAt(p offset.Physical) (Message, error) { return v.at(p, true) }

func (v View) at(p offset.Physical, withBytes bool) (Message, error) {
	i := sort.Search(v.intervals.Len(), func(i int) bool { return v.intervals.At(i).End > p })
	if i == v.intervals.Len() || p < v.intervals.At(i).Start {
		return Message{}, fmt.Errorf("message at %d: %w", p, ErrNotArchived)
	}
	class, k, err := v.queueAt(v.intervals.At(i), p)
	if err != nil {
		return Message{}, err
	}
	table, err := v.messageTable(v.intervals.At(i), class)
	if err != nil {
		return Message{}, err
	}
	compare := atMessage(k, messagePosition, int64(p))
	leaf, row, err := v.seek(table, compare)
	if err != nil {
		return Message{}, err
	}
	blocks := blockReader{view: v, table: table}
	if row == nil || compare(row) != 0 || blocks.isSkipped(leaf, row) {
		return Message{}, fmt.Errorf("message at %d: %w", p, ErrNotArchived)
	}
	m := decodeMessage(class, row)
	if withBytes {
		m.Stored, err = blocks.stored(leaf, row)
	}
	return m, err
}

// queueAt looks for a position in all the runs of an interval. A run that cannot be read matters only if no other has
// the position.
func (v View) queueAt(in *Interval, p offset.Physical) (class uint8, k consumequeue.Key, err error) {
	tables, err := v.tables(in, positionTable)
	if err != nil {
		return 0, k, err
	}
	var failures []error
	for _, table := range tables {
		_, row, err := v.seek(table, func(row []int64) int { return cmp.Compare(row[positionPosition], int64(p)) })
		if err != nil {
			failures = append(failures, err)
		} else if row != nil && row[positionPosition] == int64(p) {
			return table.class, consumequeue.Key{Topic: uint32(row[positionTopic]), Queue: int32(row[positionQueue])}, nil
		}
	}
	return 0, k, cmp.Or(combine(failures), fmt.Errorf("message at %d: %w", p, ErrNotArchived))
}

// combine returns one miss for all the misses among failures, or else the first failure.
func combine(failures []error) error {
	if pages := appendMissing(nil, errors.Join(failures...)); len(pages) > 0 {
		return &MissError{pages: pages}
	}
	return cmp.Or(failures...)
}

// FindByKeys returns the positions of the newest limit messages of an interval that have one of the key hashes and were
// stored within [begin, end] (ms), newest first. A message is listed once for each of its matching keys.
func (v View) FindByKeys(in *Interval, hashes []uint32, begin, end int64, limit int) ([]offset.Physical, error) {
	if in.LastStoreTime < begin || in.FirstStoreTime > end || limit <= 0 {
		return nil, nil
	}
	tables, err := v.tables(in, keyTable)
	if err != nil {
		return nil, err
	}

	var found []offset.Physical
	var failures []error
	for _, table := range tables {
		for _, hash := range hashes {
			before := len(found)
			err := v.scanRows(table, func(row []int64) int {
				return cmp.Or(cmp.Compare(row[keyHash], int64(hash)), cmp.Compare(end, row[keyStoreTime]), 1)
			}, func(_ *page, row []int64) bool {
				if row[keyHash] != int64(hash) || row[keyStoreTime] < begin {
					return false
				}
				found = append(found, offset.Physical(row[keyPosition]))
				return len(found)-before < limit
			})
			if err != nil {
				failures = append(failures, err)
			}
			if len(found) > before {
				slices.SortFunc(found, func(a, b offset.Physical) int { return cmp.Compare(b, a) })
				found = found[:min(len(found), limit)]
			}
		}
	}

	if len(failures) > 0 {
		return nil, combine(failures)
	}
	return found, nil
}
