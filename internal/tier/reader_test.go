package tier

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
	"github.com/raftmq/raftmq/internal/offset"
)

// slowDown gives every request a latency and an error, and counts the requests.
func (h *history) slowDown(latency time.Duration, err error) *atomic.Int64 {
	var requests atomic.Int64
	h.store.SetFaults(func(memstore.Request) memstore.Fault {
		requests.Add(1)
		return memstore.Fault{Delay: latency, Err: err}
	})
	return &requests
}

var firstQueue = consumequeue.Key{Topic: 1}

func TestConcurrentReadersShareFetchesAndEndWithoutACache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := randomHistory(t, 6, 6, 40)
		requests := h.slowDown(time.Millisecond, nil)
		read := func(v View, readers int, messages []Message) int64 {
			requests.Store(0)
			var running sync.WaitGroup
			for i := range readers {
				running.Go(func() {
					want := messages[i%len(messages)]
					var got []Message
					err := v.reader.Await(t.Context(), func() (err error) { got, err = readAll(v, want.Queue, want.Ordinal, 1); return err })
					if err != nil || got[0].Unit != want.Unit {
						t.Errorf("got %v, %v, want %v", got, err, want)
					}
				})
			}
			running.Wait()
			return requests.Load()
		}
		equal(t, "requests of many readers of one message", read(h.view(t, 1<<20), 3*awaitsMax, h.messages[:1]), read(h.view(t, 1<<20), 1, h.messages[:1]))
		v := h.view(t, 0)
		read(v, 3*awaitsMax, h.messages)
		equal(t, "cached bytes", cachedBytes(v), 0)
	})
}

func TestCacheKeepsItsCapacity(t *testing.T) {
	const capacity = 20_000
	h := randomHistory(t, 7, 6, 100)
	v := h.view(t, capacity)
	for _, m := range h.messages {
		v.ReadAhead(m.Queue, m.Ordinal, nil)
		_, err := readAll(v.Waiting(t.Context()), m.Queue, m.Ordinal, 1)
		must(t, err)
		if cached := cachedBytes(v); cached > capacity {
			t.Fatalf("%d bytes are cached", cached)
		}
	}
}

func TestOutageIsRememberedBrieflyAndIsNoGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := randomHistory(t, 8, 1, 40)
		v, m := h.view(t, 1<<20), h.messages[0]
		requests := h.slowDown(0, errors.New("down"))
		read := func() error { _, err := readAll(v, m.Queue, m.Ordinal, 1); return err }
		for range 3 {
			if err := v.reader.Await(t.Context(), read); !errors.Is(err, ErrUnavailable) || errors.Is(err, ErrNotArchived) {
				t.Fatal(err)
			}
		}
		equal(t, "requests", requests.Load(), 1)
		<-time.After(RetryPause)
		h.slowDown(time.Hour, nil)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := v.reader.Await(ctx, read); !errors.Is(err, ErrUnavailable) {
			t.Fatal(err)
		}
		h.slowDown(0, nil)
		<-time.After(fetchTimeout + RetryPause)
		must(t, v.reader.Await(t.Context(), read))
	})
}

func TestVerifyNamesEveryDamagedObject(t *testing.T) {
	h := randomHistory(t, 9, 1, 30)
	for o, err := range h.store.List(t.Context(), "") {
		must(t, err)
		intact, err := h.store.Get(t.Context(), o.Name, 0, objectstore.ToEnd)
		must(t, err)
		check := func(what string) {
			_, err := Verify(t.Context(), h.store, testArchive, h.intervals[0])
			if damage, ok := errors.AsType[*DamagedError](err); !ok || damage.Object != o.Name {
				t.Fatalf("%s, %s: %v", o.Name, what, err)
			}
		}
		for at := len(intact) - 1; at >= 0; at -= 37 { // every page is larger
			changed := slices.Clone(intact)
			changed[at] ^= 1
			must(t, h.store.Put(t.Context(), o.Name, changed))
			check("a changed bit")
		}
		must(t, h.store.Put(t.Context(), o.Name, intact[:len(intact)-1]))
		check("cut short")
		must(t, h.store.Delete(t.Context(), o.Name))
		check("deleted")
		must(t, h.store.Put(t.Context(), o.Name, intact))
	}
}

func TestDamagedIndexHidesNoOtherInterval(t *testing.T) {
	for lost := range 5 {
		h := randomHistory(t, 10, 5, 20)
		in := h.intervals[lost]
		must(t, h.store.Delete(t.Context(), testArchive.IndexName(in.Upload)))
		v := h.view(t, 1<<20)
		for _, m := range h.messages {
			err := v.reader.Await(t.Context(), func() error { _, err := readAll(v, m.Queue, m.Ordinal, 1); return err })
			if inside := m.Unit.Position >= in.Start && m.Unit.Position < in.End; inside != IsDamage(err) || (!inside && err != nil) {
				t.Fatalf("interval %d is lost, message at %d: %v", lost, m.Unit.Position, err)
			}
		}
	}
}

func TestReadsPassOverDroppedClassesAndSkippedObjects(t *testing.T) {
	h := randomHistory(t, 11, 5, 200)
	removed, dropped, damaged := h.intervals[1], h.intervals[2], h.intervals[3]
	h.intervals = slices.Delete(h.intervals, 1, 2)
	dropped.Classes = slices.DeleteFunc(dropped.Classes, func(c Class) bool { return c.ID == 1 })
	damaged.Skipped = []DataObject{{Class: 1, Number: 0}}
	must(t, h.store.Delete(t.Context(), testArchive.DataName(damaged.Upload, 1, 0)))
	_, err := Verify(t.Context(), h.store, testArchive, damaged)
	must(t, err)
	v := h.view(t, 1<<20).Waiting(t.Context())
	read := map[offset.Physical]bool{}
	for k, end := range h.next {
		for from := offset.Queue(0); from < end; {
			got, err := readAll(v, k, from, int(end-from))
			for _, m := range got {
				read[m.Unit.Position] = true
			}
			from += offset.Queue(len(got))
			if gap, ok := errors.AsType[*GapError](err); ok && gap.Next > from {
				from = gap.Next
			} else {
				must(t, err)
			}
		}
	}
	var lost, kept int
	for _, m := range h.messages {
		switch in := func(in *Interval) bool { return m.Unit.Position >= in.Start && m.Unit.Position < in.End }; {
		case in(damaged) && m.Class == 1 && read[m.Unit.Position]:
			kept++
		case in(damaged) && m.Class == 1:
			lost++
		default:
			equal(t, "message is readable", read[m.Unit.Position], !in(removed) && !(in(dropped) && m.Class == 1))
		}
	}
	if lost == 0 || kept == 0 {
		t.Fatalf("of the class with the skipped object, %d messages are lost and %d kept", lost, kept)
	}
}

func TestReadAheadLeavesOutBlocksThatAreNotWanted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := randomHistory(t, 12, 1, 30)
		v, m := h.view(t, 64<<20), h.messages[0]
		readAhead := func(wanted func(int64) bool) error {
			must(t, v.Waiting(t.Context()).Units(m.Queue, 0, 1, func(Message) bool { return true }))
			for range 20 {
				v.ReadAhead(m.Queue, 0, wanted)
				synctest.Wait()
			}
			must(t, v.Units(m.Queue, 0, int(h.next[m.Queue]), func(Message) bool { return true }))
			_, err := readAll(v, m.Queue, 0, int(h.next[m.Queue]))
			return err
		}
		equal(t, "miss without wanted blocks", IsMiss(readAhead(func(int64) bool { return false })), true)
		must(t, readAhead(nil))
	})
}

func TestWriterRefusesMessagesOutOfOrder(t *testing.T) {
	first := Message{Class: 1, Queue: consumequeue.Key{Topic: 2}, Ordinal: 5, Stored: []byte("x")}
	for want, change := range map[string]func(*Message){
		"expected message 6":         func(m *Message) { m.Ordinal = 7 },
		"in class 1":                 func(m *Message) { m.Ordinal, m.Class = 6, 2 },
		"it comes after queue 2/0":   func(m *Message) { m.Queue.Topic = 1 },
		"is outside [0, 100)":        func(m *Message) { m.Ordinal, m.Unit.Position = 6, 100 },
		"it has 0 bytes":             func(m *Message) { m.Stored = nil },
		"its queue has ended at 922": func(m *Message) { m.Queue.Topic = 3 },
	} {
		w := NewWriter(&memstore.Store{}, testArchive, Interval{End: 100})
		must(t, errors.Join(w.Add(t.Context(), first), w.EndQueue(consumequeue.Key{Topic: 3}, math.MaxInt64)))
		next := first
		change(&next)
		if err := w.Add(t.Context(), next); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if w.EndQueue(first.Queue, 7) == nil {
			t.Error("a queue may end after its messages")
		}
	}
}

func TestSearchAmongUnreadableOldIntervalsIsLogarithmic(t *testing.T) {
	const intervals, firstReadable = 64, 60
	h := uniformHistory(t, intervals, 1, 100)
	v := h.view(t, 1<<20).Waiting(t.Context())
	var refused atomic.Int64
	h.store.SetFaults(func(r memstore.Request) (f memstore.Fault) {
		if r.Name <= v.archive.IndexName(v.intervals.At(firstReadable-1).Upload) {
			refused.Add(1)
			f.Err = objectstore.ErrUnreadable
		}
		return f
	})
	var k consumequeue.Key
	must(t, v.Queues(v.intervals.At(intervals-1), func(q Queue) bool { k = q.Key; return false }))
	if _, err := readAll(v, k, firstReadable, intervals-firstReadable); err != nil || refused.Load() > 6 {
		t.Errorf("%v after %d refusals", err, refused.Load())
	}
	if _, err := readAll(v, k, firstReadable-1, 1); !IsDamage(err) {
		t.Errorf("an unreadable message: %v", err)
	}
}
