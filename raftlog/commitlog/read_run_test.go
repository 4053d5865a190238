package commitlog

import (
	"errors"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

// The entries lie in several segments and in the tail cache.
func TestEntriesKeepsToItsLimits(t *testing.T) {
	l := mustOpen(t, small(vfs.NewMem()))
	all := entriesFrom(1, 1, 100, 1000, 300, 1000, 600, 60, 100, 90_000, 30, 30, 30, 500)
	must(t, l.Append(all))
	rapid.Check(t, func(rt *rapid.T) {
		first := rapid.IntRange(1, len(all)).Draw(rt, "first")
		last, bytesMax := rapid.IntRange(first, len(all)+2).Draw(rt, "last"), rapid.Int64Range(1, 3000).Draw(rt, "bytes")
		got, err := l.Entries(offset.Index(first), offset.Index(last), bytesMax)
		if err != nil || len(got) == 0 || len(got) > last-first+1 {
			rt.Fatalf("got %d entries, %v", len(got), err)
		}
		var size int64
		for i, e := range got {
			if !sameEntry(e, all[first-1+i]) || size >= bytesMax {
				rt.Fatalf("entry %d is wrong, or follows %d bytes", e.Index, size)
			}
			size += e.recordSize()
		}
	})
	if _, err := l.Entries(l.LastIndex()+1, l.LastIndex()+1, 1); err != ErrNotFound {
		t.Errorf("beyond the end: got %v, want ErrNotFound", err)
	}
}

func TestEntriesReadsOnceAndEndsBeforeDamage(t *testing.T) {
	const damaged = 3
	for name, damage := range map[string]func(m *vfs.Mem, s *segment, data int64) error{
		"header":     func(m *vfs.Mem, s *segment, data int64) error { return m.FlipBit(s.name, (data-1)*8) },
		"data":       func(m *vfs.Mem, s *segment, data int64) error { return m.FlipBit(s.name, data*8) },
		"short file": func(_ *vfs.Mem, s *segment, data int64) error { return s.file.Truncate(data) },
	} {
		t.Run(name, func(t *testing.T) {
			m := vfs.NewMem()
			o := small(m)
			o.TailCacheBytes = 1
			l, reports := reported(t, o)
			all := entriesFrom(1, 1, 100, 200, 300, 100)
			must(t, l.Append(all))
			reads := count(m, vfs.OpRead, l.segments[0].name)
			if got, err := l.Entries(1, 4, 1<<20); !slices.EqualFunc(got, all, sameEntry) || reads() != 1 {
				t.Fatalf("got %d entries with %d reads, %v; want 4 with 1", len(got), reads(), err)
			}

			data, err := l.DataPosition(damaged)
			must(t, err)
			must(t, damage(m, l.segments[0], l.segments[0].fileOffset(data)))
			var got, run []Entry
			for err == nil {
				run, err = l.Entries(offset.Index(len(got)+1), 4, 1<<20)
				got = append(got, run...)
			}
			if !slices.EqualFunc(got, all[:damaged-1], sameEntry) || !errors.Is(err, ErrCorrupt) {
				t.Errorf("got %d entries, then %v; want %d, then ErrCorrupt", len(got), err, damaged-1)
			}
			if len(*reports) != 1 || (*reports)[0].Position != data-RecordHeaderSize {
				t.Errorf("got the reports %v, want one of position %d", *reports, data-RecordHeaderSize)
			}
		})
	}
}
