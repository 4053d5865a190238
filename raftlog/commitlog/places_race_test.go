package commitlog

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/internal/vfs"
)

// sleeping returns a log that has just started, of ten segments with three entries each, and those entries.
func sleeping(t *testing.T, m *vfs.Mem) (*Log, []Entry) {
	t.Helper()
	l := mustOpen(t, small(m))
	var want []Entry
	for range 10 {
		want = append(want, entriesFrom(l.NextIndex(), 1, 900, 900, 900)...)
		must(t, l.Append(want[len(want)-3:]))
	}
	l.writeIndexes()
	must(t, l.Close())
	return mustOpen(t, small(m)), want
}

// whenPlacesAreRead has do called once, just before an index file is opened.
func whenPlacesAreRead(m *vfs.Mem, do func()) (remove func()) {
	var begun atomic.Bool
	return m.AddHook(func(op *vfs.Op) error {
		if op.Kind == vfs.OpOpen && strings.HasSuffix(op.Path, indexSuffix) && begun.CompareAndSwap(false, true) {
			do()
		}
		return nil
	})
}

// TestChangesWhilePlacesAreRead: who reads in a segment whose places have to be read first gets the right entry,
// whatever becomes of the log meanwhile. What is no part of the log any more does not stay in memory.
func TestChangesWhilePlacesAreRead(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(l *Log) error
		want   error // of a read of entry 13
	}{
		"truncated in the segment":     {func(l *Log) error { return l.TruncateSuffix(14) }, nil},
		"truncated before the segment": {func(l *Log) error { return l.TruncateSuffix(5) }, ErrNotFound},
		"retained":                     {func(l *Log) error { return l.Retain(20) }, ErrNotFound},
		"reset":                        {func(l *Log) error { return l.Reset(100, 50_000) }, ErrNotFound},
		"closed":                       {func(l *Log) error { return l.Close() }, ErrNotFound},
	} {
		t.Run(name, func(t *testing.T) {
			m := vfs.NewMem()
			l, want := sleeping(t, m)
			l.placesMax = 0
			for _, e := range want[15:] {
				_, err := l.Entry(e.Index)
				must(t, err)
			}
			defer whenPlacesAreRead(m, func() { must(t, tt.change(l)) })()
			e, err := l.Entry(13)
			if err != tt.want || (err == nil && !sameEntry(e, want[12])) {
				t.Errorf("entry 13: %v, want %v", err, tt.want)
			}
			for _, seg := range l.awake {
				if !slices.Contains(l.segments, seg) {
					t.Errorf("the places of segment %s are still in memory", seg.name)
				}
			}
		})
	}
}

// TestDamageThatHidesPlaces: the index file of a segment is of no use, and its records cannot be followed. That is told
// like any other damage.
func TestDamageThatHidesPlaces(t *testing.T) {
	for name, fault := range map[string]func(m *vfs.Mem, segment string){
		"a damaged header": func(m *vfs.Mem, segment string) {
			f, err := m.OpenReadWrite(segment)
			must(t, err)
			_, err = f.WriteAt([]byte("xxxx"), SegmentHeaderSize+8)
			must(t, errors.Join(err, f.Close()))
		},
		"a disk that does not read": func(m *vfs.Mem, segment string) {
			m.AddHook(func(op *vfs.Op) error {
				if op.Kind == vfs.OpRead && op.Path == segment {
					return syscall.EIO
				}
				return nil
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := vfs.NewMem()
			l, _ := sleeping(t, m)
			var told []*DamageError
			l.opts.OnDamage = func(d *DamageError) { told = append(told, d) }
			segment := l.segments[4].name
			must(t, m.Remove(segment+indexSuffix))
			fault(m, segment)
			var d *DamageError
			if _, err := l.Entry(13); !errors.As(err, &d) || d.File != segment {
				t.Errorf("a read: %v", err)
			}
			if len(told) != 1 || told[0].File != segment {
				t.Errorf("the owner is told of %v", told)
			}
			if err := l.Scrub(t.Context(), 1<<40, nil); !errors.As(err, &d) || len(told) != 2 {
				t.Errorf("a scrub: %v, the owner is told of %v", err, told)
			}
		})
	}
}

// TestFollowingRecordsIsNoStall: without index file a whole segment is read, which takes long on a slow disk. Each read
// has a time of its own.
func TestFollowingRecordsIsNoStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := vfs.NewMem()
		o := small(m)
		o.SegmentBytes = 4 << 20
		l := mustOpen(t, o)
		sizes := slices.Repeat([]int{2000}, 100)
		for l.NextPosition() < 9<<20 {
			must(t, l.Append(entriesFrom(l.NextIndex(), 1, sizes...)))
		}
		must(t, l.Close())
		l = mustOpen(t, o)
		segment := l.segments[1]
		must(t, m.Remove(segment.name+indexSuffix))
		defer m.AddHook(func(op *vfs.Op) error {
			if op.Kind == vfs.OpRead && op.Path == segment.name {
				time.Sleep(100 * time.Millisecond)
			}
			return nil
		})()
		done := make(chan error)
		go func() {
			_, err := l.Entry(segment.first.index + 5)
			done <- err
		}()
		began := time.Now()
		for longest := time.Duration(0); ; {
			select {
			case err := <-done:
				must(t, err)
				if took := time.Since(began); took < 2*time.Second || longest > 200*time.Millisecond {
					t.Errorf("of %v a storage call seems to take %v", took, longest)
				}
				must(t, l.Close())
				return
			case <-time.After(50 * time.Millisecond):
				longest = max(longest, l.Stalled())
			}
		}
	})
}
