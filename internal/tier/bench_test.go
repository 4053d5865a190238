package tier

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/race"
)

const storeLatency = 50 * time.Millisecond

// uniformHistory has intervals with count messages of random bytes in one queue.
func uniformHistory(b testing.TB, intervals, count, size int) *history {
	h, random := newHistory(), rand.NewChaCha8([32]byte{})
	for range intervals {
		messages := make([]Message, count)
		for i := range messages {
			messages[i] = h.message(firstQueue, make([]byte, size))
			_, _ = random.Read(messages[i].Stored)
		}
		h.write(b, defaultLimits, messages)
		h.messages = nil
	}
	return h
}

// pull reads as the broker does: up to 32 messages, fewer after a miss, and with read-ahead.
func pull(b testing.TB, v View, from offset.Queue) (next offset.Queue) {
	must(b, v.reader.Await(b.Context(), func() error {
		got, err := readAll(v, firstQueue, from, 32)
		next = from + offset.Queue(len(got))
		v.ReadAhead(firstQueue, next, nil)
		if len(got) > 0 {
			return nil
		}
		return err
	}))
	return next
}

// Time is virtual, so the rate depends on the latency of the store and on read-ahead, not on the machine.
func TestReadAheadHidesTheLatencyOfTheStore(t *testing.T) {
	race.SkipSlow(t)
	if testing.Short() {
		t.Skip("writes and reads 100 MiB")
	}
	const intervals, intervalBytes = 3, 16 << 20
	for _, size := range []int{256, 1 << 10} {
		synctest.Test(t, func(t *testing.T) {
			h := uniformHistory(t, intervals, intervalBytes/size, size)
			h.slowDown(storeLatency, nil)
			v := h.view(t, 256<<20)
			at := pull(t, v, 0)
			began := time.Now()
			for at < h.next[firstQueue] {
				at = pull(t, v, at)
			}
			rate := intervals * intervalBytes / time.Since(began).Seconds() / (1 << 20)
			t.Logf("messages of %d bytes: %.0f MiB/s", size, rate)
			if rate < 50 {
				t.Fail()
			}
		})
	}
}

func liveMiB() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc) / (1 << 20)
}

// BenchmarkFirstColdRead reads a random message of 10,000 intervals with an empty cache.
func BenchmarkFirstColdRead(b *testing.B) {
	h := uniformHistory(b, 10_000, 1, 100)
	requests, slowest := h.slowDown(storeLatency, nil), time.Duration(0)
	for b.Loop() {
		began := time.Now()
		pull(b, h.view(b, 256<<20), offset.Queue(rand.IntN(len(h.intervals))))
		slowest = max(slowest, time.Since(began))
	}
	b.ReportMetric(slowest.Seconds(), "slowest-s")
	b.ReportMetric(float64(requests.Load())/float64(b.N), "GETs/op")
}

// BenchmarkReplay reads a queue of 1 KiB messages from an archive and from one that is ten times as large, with a cache
// of 64 MiB. It reports the memory that the reader holds at the end.
func BenchmarkReplay(b *testing.B) {
	const count, size = 16 << 10, 1 << 10
	for _, intervals := range []int{5, 50} {
		b.Run(fmt.Sprint(intervals*count*size>>20, "MiB"), func(b *testing.B) {
			h := uniformHistory(b, intervals, count, size)
			h.slowDown(storeLatency, nil)
			b.SetBytes(int64(intervals * count * size))
			before := liveMiB()
			var v View
			for b.Loop() {
				v = NewReader(ReaderOptions{Store: h.store, CacheBytes: 64 << 20}).View(testArchive, intervalList(h.intervals))
				for at := offset.Queue(0); at < h.next[firstQueue]; {
					at = pull(b, v, at)
				}
				v.reader.Close()
			}
			b.ReportMetric(liveMiB()-before, "held-MiB")
			runtime.KeepAlive(v)
		})
	}
}

// heapMeter is a store that keeps nothing, and notes the largest live heap during a Put.
type heapMeter struct {
	objectstore.Store
	peakMiB float64
}

func (s *heapMeter) Put(_ context.Context, _ string, data []byte) error {
	s.peakMiB = max(s.peakMiB, liveMiB())
	runtime.KeepAlive(data)
	return nil
}

// BenchmarkWriter writes intervals of 400 MiB that do not compress, with one key for each message.
func BenchmarkWriter(b *testing.B) {
	const total = 400 << 20
	for _, shape := range []struct{ queues, size int }{{100_000, 100}, {1, 100}, {1, 4 << 20}} {
		b.Run(fmt.Sprintf("queues=%d,bytes=%d", shape.queues, shape.size), func(b *testing.B) {
			store, random, count := &heapMeter{}, rand.NewChaCha8([32]byte{}), total/shape.size/shape.queues
			m := Message{Class: 1, Stored: make([]byte, shape.size), KeyHashes: []uint32{0}}
			b.SetBytes(total)
			for b.Loop() {
				w := NewWriter(store, testArchive, Interval{End: total})
				for i := range shape.queues * count {
					_, _ = random.Read(m.Stored)
					m.Queue.Queue, m.Ordinal, m.KeyHashes[0] = int32(i/count), offset.Queue(i%count), uint32(random.Uint64())
					m.Unit = consumequeue.Unit{Position: offset.Physical((i%count*shape.queues + i/count) * shape.size), Size: uint32(shape.size)}
					if err := w.Add(b.Context(), m); err != nil {
						b.Fatal(err)
					}
				}
				_, err := w.Finish(b.Context())
				must(b, err)
			}
			b.ReportMetric(store.peakMiB, "peak-MiB")
		})
	}
}
