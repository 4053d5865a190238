package commitlog

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

// spread is a log with so many messages of 1,000 bytes, of which none is in the tail cache, and where they are.
func spread(t *testing.T, m *vfs.Mem, messages int) (*Log, []placed) {
	o := small(m)
	o.SegmentBytes, o.TailCacheBytes = 1<<20, 1
	l := mustOpen(t, o)
	all := entriesFrom(1, 1, slices.Repeat([]int{1000}, messages)...)
	must(t, l.Append(all))
	return l, placedIn(t, l, all)
}

// readAll reads subs as a consumer of one queue does.
func readAll(t testing.TB, l *Log, subs []placed) {
	t.Helper()
	r := l.Reader(true)
	defer r.Close()
	for _, s := range subs {
		got, err := r.SubRecord(s.pos, s.want.Size, l.NextPosition())
		if err != nil || !bytes.Equal(got.Payload, s.want.Payload) {
			t.Fatalf("sub-record at %d: %d bytes, %v", s.pos, len(got.Payload), err)
		}
	}
}

// Of what several consumers read beside each other, each byte is read once, and the messages that lie in two stretches
// once more.
func TestReadersShareStretches(t *testing.T) {
	m := vfs.NewMem()
	l, subs := spread(t, m, 900)
	read := 0
	defer m.AddHook(func(op *vfs.Op) error {
		if op.Kind == vfs.OpRead {
			read += op.Length
		}
		return nil
	})()
	for queue := range 8 {
		var own []placed
		for i := queue; i < len(subs); i += 8 {
			own = append(own, subs[i])
		}
		readAll(t, l, own)
	}
	if end := int(l.NextPosition()); read < end || read > end+end/50 {
		t.Errorf("%d bytes were read of a log of %d", read, end)
	}
}

// What a truncation took away is not shown again: other entries lie there.
func TestStretchesEndWithATruncation(t *testing.T) {
	l, subs := spread(t, vfs.NewMem(), 300)
	readAll(t, l, subs)
	must(t, l.TruncateSuffix(2))
	others := entriesFrom(2, 2, slices.Repeat([]int{1000}, 299)...)
	for i := range others {
		others[i].Data = batchOf(strings.Repeat("other", 200))
	}
	must(t, l.Append(others))
	readAll(t, l, placedIn(t, l, others))
}

func TestStretchesAreGivenBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, subs := spread(t, vfs.NewMem(), 300)
		before := stretchesHeld.Load()
		readAll(t, l, subs)
		if held := stretchesHeld.Load() - before; held != 3 {
			t.Errorf("%d stretches are held", held)
		}
		time.Sleep(2*stretchesIdle + time.Millisecond)
		synctest.Wait()
		if held := stretchesHeld.Load() - before; held != 0 || len(l.stretches.kept) != 0 {
			t.Errorf("%d stretches are held when nobody reads", held)
		}
		must(t, l.Close())
	})
}

// Many stretches: no more are kept than may be, and a reader holds its own.
func TestStretchesAreLimited(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		var s stretches
		defer s.clear()
		var held []*stretch
		for _, n := range rapid.SliceOfN(rapid.IntRange(0, 2*stretchesKept), 1, 1000).Draw(rt, "places") {
			st, _ := s.take(found{at: place{position: offset.Physical(n)}}, true)
			if held = append(held, st); len(held) > 3 {
				s.release(held[0])
				held = held[1:]
			}
			for _, h := range held {
				if h.refs < 1 {
					rt.Fatal("a stretch was given back that somebody reads")
				}
			}
			if len(s.order) > stretchesKept || len(s.order) != len(s.kept) {
				rt.Fatalf("%d kept, %d in order", len(s.kept), len(s.order))
			}
		}
	})
}
