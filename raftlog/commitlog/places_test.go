package commitlog

import (
	"math"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

// awakeSegments is of how many segments the places of records are in memory.
func (l *Log) awakeSegments() (n int) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for _, seg := range l.segments {
		if !seg.isAsleep() {
			n++
		}
	}
	return n
}

// TestPlacesOfFewSegmentsAreInMemory: whatever is read of a long log, and whoever reads with others, also when index
// files are gone.
func TestPlacesOfFewSegmentsAreInMemory(t *testing.T) {
	m := vfs.NewMem()
	l := mustOpen(t, small(m))
	l.placesMax = 0
	want := entriesFrom(1, 1)
	for range 60 {
		next := entriesFrom(l.NextIndex(), 1, 900, 900)
		must(t, l.Append(next))
		want = append(want, next...)
	}
	l.writeIndexes()
	check := func(when string) {
		t.Helper()
		if n := l.awakeSegments(); n > awakeMin+1 || len(l.segments) < 20 {
			t.Errorf("%s: the places of %d segments of %d are in memory", when, n, len(l.segments))
		}
	}
	check("while it is written")
	must(t, l.Close())
	l = mustOpen(t, small(m))
	check("after a start")
	l.placesMax = 0
	for i, seg := range l.segments[:len(l.segments)-1] {
		if i%3 == 0 {
			must(t, m.Remove(seg.name+indexSuffix))
		}
	}
	checkEntries(t, l, want)
	check("after all of it was read")
	var reading sync.WaitGroup
	for reader := range 8 {
		rng := rand.New(rand.NewPCG(uint64(reader), 0))
		reading.Go(func() {
			for range 300 {
				i := rng.IntN(len(want))
				e, err := l.Entry(want[i].Index)
				if err != nil || e.Index != want[i].Index || len(e.Data) != len(want[i].Data) {
					t.Errorf("entry %d: %d, %v", want[i].Index, e.Index, err)
				}
			}
		})
	}
	reading.Wait()
	check("after many have read")
	must(t, l.TruncateSuffix(31)) // into a segment that sleeps
	next := entriesFrom(31, 2, 900, 900, 900, 900)
	must(t, l.Append(next))
	checkEntries(t, l, append(want[:30:30], next...))
	must(t, l.Retain(offset.Index(7)))
	must(t, l.Close())
	checkEntries(t, mustOpen(t, small(m)), append(want[6:30:30], next...))
}

// TestPlacesStayInMemoryWhileThereIsRoom: who reads many segments in turns does not have their index files read each
// time.
func TestPlacesStayInMemoryWhileThereIsRoom(t *testing.T) {
	m := vfs.NewMem()
	l := mustOpen(t, small(m))
	want := entriesFrom(1, 1)
	for range 30 {
		next := entriesFrom(l.NextIndex(), 1, 900, 900)
		must(t, l.Append(next))
		want = append(want, next...)
	}
	must(t, l.Close())
	l = mustOpen(t, small(m))
	checkEntries(t, l, want)
	if n := l.awakeSegments(); n != len(l.segments) {
		t.Errorf("the places of %d segments of %d are in memory", n, len(l.segments))
	}
	must(t, l.Retain(offset.Index(40)))
	if len(l.awake) > len(l.segments) {
		t.Errorf("%d segments have their places in memory, and there are %d", len(l.awake), len(l.segments))
	}
}

// TestADamagedIndexFileIsWrittenAnew: a start looks at its size only, and who needs the places meets the damage.
func TestADamagedIndexFileIsWrittenAnew(t *testing.T) {
	for name, harm := range map[string]func(m *vfs.Mem, name string) error{
		"a bit is wrong": func(m *vfs.Mem, name string) error { return m.FlipBit(name, 8*indexHeaderSize+1) },
		"it is gone":     func(m *vfs.Mem, name string) error { return m.Remove(name) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := vfs.NewMem()
				l := mustOpen(t, small(m))
				want := entriesFrom(1, 1, 900, 900, 900, 900, 900, 900, 900, 900)
				must(t, l.Append(want))
				synctest.Wait()
				must(t, l.Close())
				l = mustOpen(t, small(m))
				damaged := l.segments[1]
				index := damaged.name + indexSuffix
				must(t, harm(m, index))
				checkEntries(t, l, want)
				synctest.Wait()
				b, err := readIndexFile(m, index, math.MaxInt32)
				must(t, err)
				if _, err := decodeIndex(b, testGroup, damaged.first, damaged.end()); err != nil {
					t.Errorf("the index file after its places were needed: %v", err)
				}
				operations := m.Operations()
				time.Sleep(time.Minute)
				synctest.Wait()
				if more := m.Operations() - operations; more > 0 {
					t.Errorf("%d file operations while nothing happens", more)
				}
			})
		})
	}
}
