package commitlog

import (
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

// reused returns a log whose newest segment is written over one that retention has removed, and what it holds.
func reused(t *testing.T, m *vfs.Mem, o Options) (*Log, model) {
	t.Helper()
	l, want := mustOpen(t, o), newModel()
	add := func(sizes ...int) {
		entries := entriesFrom(want.next(), 1, sizes...)
		must(t, l.Append(entries))
		want = want.append(entries)
		synctest.Wait()
	}
	add(1500, 1500, 1500, 1500, 100)
	must(t, l.Retain(4))
	want = want.retain(4)
	for add(10); l.w.active.reach == 0; {
		add(1500)
	}
	return l, want
}

// TestSegmentIsWrittenOver: the next segment is the file of one that was removed, its old records are none of the new
// one after a crash, and a log that was closed ends with its last record.
func TestSegmentIsWrittenOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, rng := vfs.NewMem(), rand.New(rand.NewPCG(3, 0))
		o := small(m)
		l, want := reused(t, m, o)
		seg := l.w.active
		if seg.written < o.SegmentBytes || l.side.state.reach != seg.first.position+reachBytes {
			t.Fatal("written", seg.written, "reach", l.side.state.reach)
		}
		for i, c := range []*vfs.Mem{m.KillClone(), m.CrashClone(nil), m.CrashClone(rng)} {
			again := o
			again.FS = c
			l := mustOpen(t, again)
			if err := want.differs(l); err != nil {
				t.Error("clone", i, err)
			}
			must(t, l.Close())
		}
		must(t, l.Close())
		r, err := Verify(m, o.Dir, nil)
		must(t, err)
		if r.TornTail || r.LastIndex != want.next()-1 {
			t.Errorf("closed in order: %+v", r)
		}
	})
}

// TestReachIsExtended: what is appended ends below the reach on disk, also when one segment is longer.
func TestReachIsExtended(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := vfs.NewMem()
		l, want := reused(t, m, small(m))
		l.w.active.reach = l.next.position + 5
		must(t, l.Append(entriesFrom(want.next(), 1, 10)))
		if reach := l.side.state.reach; reach != l.next.position+offset.Physical(reachBytes) {
			t.Error("reach", reach, "with the end at", l.next.position)
		}
	})
}

// TestLinkedSegmentIsNotWrittenOver: a copy made of hard links keeps what it has.
func TestLinkedSegmentIsNotWrittenOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := vfs.NewMem()
		o := small(m)
		l := mustOpen(t, o)
		must(t, l.Append(entriesFrom(1, 1, 2000, 2000, 100)))
		synctest.Wait()
		first := segmentName(o.Dir, 0)
		must(t, m.Link(first, "/copy"))
		must(t, l.Retain(2))
		if l.spare.Load().written != 0 {
			t.Error("the linked segment is the next one")
		}
		if names := strings.Join(files(t, m, o.Dir), " "); strings.Contains(names, "00000000000000000000") {
			t.Error("not removed:", names)
		}
		must(t, l.Append(entriesFrom(4, 1, 2000, 2000, 2000)))
		f, err := m.Open("/copy")
		must(t, err)
		b := make([]byte, SegmentHeaderSize)
		if _, err := f.ReadAt(b, 0); err != nil {
			t.Fatal(err)
		}
		if h, err := decodeSegmentHeader(b); err != nil || h.first.position != 0 {
			t.Error("the copy has changed:", h, err)
		}
	})
}

// TestAFullDiskTakesNoOtherName: retention, which is to free space, removes a segment that cannot get the name of a
// spare.
func TestAFullDiskTakesNoOtherName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := vfs.NewMem()
		o := small(m)
		l := mustOpen(t, o)
		must(t, l.Append(entriesFrom(1, 1, 2000, 2000, 100)))
		synctest.Wait()
		remove := m.AddHook(func(op *vfs.Op) error {
			if op.Kind == vfs.OpRename {
				return syscall.ENOSPC
			}
			return nil
		})
		must(t, l.Retain(2))
		remove()
		if slices.Contains(files(t, m, o.Dir), "00000000000000000000") {
			t.Error("the segment is still there")
		}
		must(t, l.Append(entriesFrom(4, 1, 2000, 2000)))
		must(t, l.Close())
	})
}

// An operator may delete old segments of a running member in the hope of freeing space.
func TestRetentionPassesDeletedSegments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := vfs.NewMem()
		o := small(m)
		l := mustOpen(t, o)
		entries := entriesFrom(1, 1, 2000, 2000, 2000, 100)
		must(t, l.Append(entries))
		synctest.Wait()
		want := newModel().append(entries)
		for _, seg := range l.segments[:len(l.segments)-1] {
			must(t, m.Remove(seg.name))
		}
		must(t, want.differs(l))
		must(t, l.Retain(4))
		must(t, l.Close())
		l = mustOpen(t, o)
		must(t, want.retain(4).differs(l))
		must(t, l.Close())
	})
}

// TestOldRecordsAreNoTornTail: wherever a process dies, what the next segment had before is not reported as an append
// that was under way.
func TestOldRecordsAreNoTornTail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := vfs.NewMem()
		o := small(m)
		var mu sync.Mutex
		var died []*vfs.Mem
		m.AddHook(func(op *vfs.Op) error {
			if op.Changes() {
				mu.Lock()
				defer mu.Unlock()
				died = append(died, m.KillClone())
			}
			return nil
		})
		l, want := reused(t, m, o)
		must(t, l.TruncateSuffix(want.next()-1))
		must(t, l.Append(entriesFrom(want.next()-1, 2, 1500, 1500, 1500, 1500)))
		mu.Lock() // the keeper may still be at work
		defer mu.Unlock()
		for i, c := range died {
			if r, err := Verify(c, o.Dir, nil); err == nil && r.TornTail {
				t.Errorf("state %d of %d: %+v", i, len(died), r)
			}
		}
	})
}
