package tier

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/raftmq/raftmq/consumequeue"
	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
	"github.com/raftmq/raftmq/internal/offset"
)

const testArchive Archive = "group/id"

// tinyLimits give a few hundred messages several objects, runs and levels.
var tinyLimits = limits{objectBytes: 2000, blockBytes: 300, pendingBlockBytes: 100, sharedBlockBytes: 60, pageRows: 3, runRows: 20}

// history is an archive and the messages that were written to it.
type history struct {
	store     *memstore.Store
	intervals []*Interval
	messages  []Message // in the order of the log
	next      map[consumequeue.Key]offset.Queue
	position  offset.Physical
	time      int64
}

func newHistory() *history {
	return &history{store: &memstore.Store{}, next: map[consumequeue.Key]offset.Queue{}, time: 1_700_000_000_000}
}

// randomHistory has queues that are busy, often idle, or created late.
func randomHistory(t testing.TB, seed uint64, intervals, messagesMax int) *history {
	h, random := newHistory(), rand.New(rand.NewPCG(seed, 0))
	for i := range intervals {
		var messages []Message
		for range 1 + random.IntN(messagesMax) {
			k := consumequeue.Key{Topic: uint32(1 + random.IntN(1+random.IntN(2+i))), Queue: int32(random.IntN(2))}
			stored := bytes.Repeat([]byte{byte(random.Uint32()), byte(random.Uint32())}, 1+random.IntN(1+random.IntN(200)))
			h.time += int64(random.IntN(3))
			m := h.message(k, stored)
			m.Class, m.Unit.TagsCode, m.GroupTime = uint8(k.Topic%3), int64(random.Uint64()), h.time/2
			for range random.IntN(3) {
				m.KeyHashes = append(m.KeyHashes, uint32(random.IntN(8))<<29)
			}
			messages = append(messages, m)
		}
		h.write(t, tinyLimits, messages)
	}
	return h
}

func (h *history) message(k consumequeue.Key, stored []byte) Message {
	m := Message{Class: 1, Queue: k, Ordinal: h.next[k], Unit: consumequeue.Unit{Position: h.position, Size: uint32(len(stored) + 40)},
		StoreTime: h.time, Stored: stored}
	h.next[k]++
	h.position += offset.Physical(m.Unit.Size)
	return m
}

// write archives messages, which are in the order of the log, as the next interval.
func (h *history) write(t testing.TB, l limits, messages []Message) {
	t.Helper()
	n := offset.Index(len(h.intervals))
	w := NewWriter(h.store, testArchive, Interval{Upload: Upload{1, 2, n + 1}, After: n, Start: messages[0].Unit.Position, End: h.position})
	w.limits = l
	h.messages = append(h.messages, messages...)
	slices.SortStableFunc(messages, func(a, b Message) int { return cmp.Or(cmp.Compare(a.Class, b.Class), compareKeys(a.Queue, b.Queue)) })
	for _, m := range messages {
		must(t, w.Add(t.Context(), m))
	}
	for k, next := range h.next {
		must(t, w.EndQueue(k, next))
	}
	in, err := w.Finish(t.Context())
	must(t, err)
	h.intervals = append(h.intervals, &in)
}

func (h *history) view(t testing.TB, cacheBytes int64) View {
	r := NewReader(ReaderOptions{Store: h.store, CacheBytes: cacheBytes})
	t.Cleanup(r.Close)
	return r.View(testArchive, intervalList(h.intervals))
}

func cachedBytes(v View) int64 {
	v.reader.cache.mu.Lock()
	defer v.reader.cache.mu.Unlock()
	return v.reader.cache.bytes
}

type intervalList []*Interval

func (l intervalList) Len() int { return len(l) }

func (l intervalList) At(i int) *Interval { return l[i] }

// queue returns the messages of a queue as reads return them.
func (h *history) queue(k consumequeue.Key) (messages []Message) {
	for _, m := range h.messages {
		if m.Queue == k {
			m.KeyHashes = nil
			messages = append(messages, m)
		}
	}
	return messages
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T any](t testing.TB, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

func readAll(v View, k consumequeue.Key, from offset.Queue, count int) (got []Message, err error) {
	err = v.Messages(k, from, count, func(m Message) bool {
		got = append(got, m)
		return true
	})
	return got, err
}

// check compares every kind of read with the messages that were written. do runs one read.
func (h *history) check(t *testing.T, v View, do func(func() error) error) {
	for k, next := range h.next {
		want := h.queue(k)
		for _, from := range []offset.Queue{0, next / 2, next - 1} {
			var got []Message
			must(t, do(func() (err error) { got, err = readAll(v, k, from, int(next-from)); return err }))
			equal(t, fmt.Sprint("messages of ", k, " from ", from), got, want[from:])
		}
		if err := do(func() error { _, err := readAll(v, k, next, 1); return err }); !errors.Is(err, ErrNotArchived) {
			t.Fatalf("read after the end of %v: %v", k, err)
		}
		for time := h.messages[0].StoreTime - 1; time <= h.time+1; time += 7 {
			var got offset.Queue
			var ok bool
			must(t, do(func() (err error) { got, ok, err = v.OrdinalByTime(k, time); return err }))
			first, _ := slices.BinarySearchFunc(want, time, func(m Message, time int64) int { return cmp.Compare(m.StoreTime, time) })
			if ok != (time <= h.time) || (ok && got != offset.Queue(first)) {
				t.Fatalf("ordinal of %v at %d: got %d, %v, want %d", k, time, got, ok, first)
			}
		}
	}
	for _, want := range h.messages {
		var got Message
		must(t, do(func() (err error) { got, err = v.MessageAt(want.Unit.Position); return err }))
		want.KeyHashes = nil
		equal(t, "message by position", got, want)
		if err := do(func() error { _, err := v.UnitAt(want.Unit.Position + 1); return err }); !errors.Is(err, ErrNotArchived) {
			t.Fatalf("read inside a message: %v", err)
		}
	}
	for _, in := range h.intervals {
		h.checkInterval(t, v, in, do)
	}
}

func (h *history) checkInterval(t *testing.T, v View, in *Interval, do func(func() error) error) {
	hashes := []uint32{1 << 29, 5, 7 << 29}
	for _, q := range []struct {
		begin, end int64
		limit      int
	}{{0, math.MaxInt64, 1000}, {0, math.MaxInt64, 2}, {in.FirstStoreTime + 3, in.LastStoreTime - 3, 5}} {
		var got, want []offset.Physical
		for _, m := range slices.Backward(h.messages) {
			for _, hash := range m.KeyHashes {
				if p := m.Unit.Position; slices.Contains(hashes, hash) && p >= in.Start && p < in.End && m.StoreTime >= q.begin &&
					m.StoreTime <= q.end && len(want) < q.limit {
					want = append(want, p)
				}
			}
		}
		must(t, do(func() (err error) { got, err = v.FindByKeys(in, hashes, q.begin, q.end, q.limit); return err }))
		equal(t, fmt.Sprint("positions by key ", q), got, want)
	}
	got, want := map[consumequeue.Key]Queue{}, map[consumequeue.Key]Queue{}
	for _, m := range h.messages {
		q := want[m.Queue]
		switch p := m.Unit.Position; {
		case p < in.Start:
			want[m.Queue] = Queue{Key: m.Queue, First: m.Ordinal + 1, Next: m.Ordinal + 1}
		case p < in.End:
			want[m.Queue] = Queue{m.Queue, q.First, m.Ordinal + 1, m.Class, q.Bytes + int64(m.Unit.Size), cmp.Or(q.FirstStoreTime, m.StoreTime), m.StoreTime}
		}
	}
	must(t, do(func() error { return v.Queues(in, func(q Queue) bool { got[q.Key] = q; return true }) }))
	equal(t, "queues", got, want)
}

func once(read func() error) error { return read() }

func TestReadsReturnWhatWasWritten(t *testing.T) {
	for seed := range uint64(3) {
		h := randomHistory(t, seed, 9, 80)
		h.check(t, h.view(t, 1<<20).Waiting(t.Context()), once)
		verified := int64(0)
		for _, in := range h.intervals {
			n, err := Verify(t.Context(), h.store, testArchive, in)
			must(t, err)
			verified += n
		}
		equal(t, "verified messages", verified, int64(len(h.messages)))
	}
}

func TestAwaitEndsWithoutACache(t *testing.T) {
	h := randomHistory(t, 4, 5, 30)
	v := h.view(t, 0)
	h.check(t, v, func(read func() error) error { return v.reader.Await(t.Context(), read) })
	equal(t, "cached bytes", cachedBytes(v), 0)
}

func TestIntervalNamesItsObjects(t *testing.T) {
	h := randomHistory(t, 5, 1, 300)
	in := h.intervals[0]
	sizes := map[string]int64{}
	for o, err := range h.store.List(t.Context(), "") {
		must(t, err)
		sizes[o.Name] = o.Size
	}
	equal(t, "size of the index", sizes[testArchive.IndexName(in.Upload)], in.IndexBytes)
	objects := 1
	for _, class := range in.Classes {
		sum := int64(0)
		for n := range class.Objects {
			sum += sizes[testArchive.DataName(in.Upload, class.ID, n)]
			objects++
		}
		equal(t, "bytes of a class", sum, class.Bytes)
	}
	equal(t, "objects", len(sizes), objects)
}

func TestIntervalWithoutMessages(t *testing.T) {
	var store objectstore.Store = &memstore.Store{}
	in, err := NewWriter(store, testArchive, Interval{End: 100}).Finish(t.Context())
	must(t, err)
	n, err := Verify(t.Context(), store, testArchive, &in)
	must(t, err)
	equal(t, "messages and classes", []int{int(n), len(in.Classes)}, []int{0, 0})
}
