package commitlog

import (
	"errors"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/internal/vfs"
)

// TestDiskFull: without space for another segment an append writes nothing, and goes on when there is.
func TestDiskFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := vfs.NewMem()
		o := small(m)
		o.SegmentBytes, o.ReserveBytes = 100_000, 50_000
		m.SetCapacity(400_000)
		l := mustOpen(t, o)
		synctest.Wait() // the keeper has made a spare
		if ok, remark := l.HasSpace(); !ok {
			t.Fatal(remark)
		}
		want := newModel()
		var err error
		for err == nil {
			entries := entriesFrom(want.next(), 1, 30_000, 30_000, 30_000)
			if err = l.Append(entries); err == nil {
				want = want.append(entries)
				synctest.Wait()
			}
		}
		if !errors.Is(err, ErrFull) || errors.Is(err, ErrFailed) || len(want.all) < 6 {
			t.Fatal(len(want.all), err)
		}
		must(t, want.differs(l))
		must(t, l.Err())
		time.Sleep(spaceInterval)
		if ok, remark := l.HasSpace(); ok || !strings.Contains(remark, "/log") {
			t.Fatal("HasSpace on a full disk", remark)
		}
		m.SetCapacity(10_000_000)
		time.Sleep(2 * time.Second)
		if ok, remark := l.HasSpace(); !ok {
			t.Fatal("space came back:", remark)
		}
		entries := entriesFrom(want.next(), 1, 30_000, 30_000, 30_000)
		must(t, l.Append(entries))
		must(t, want.append(entries).differs(l))
		must(t, l.Close())
	})
}

// TestResetOnAFullDisk: the segments that it replaces have the space, also when it is interrupted.
func TestResetOnAFullDisk(t *testing.T) {
	for _, interrupted := range []bool{false, true} {
		m := vfs.NewMem()
		o := small(m)
		o.SegmentBytes = 100_000
		l := mustOpen(t, o)
		must(t, l.Append(entriesFrom(1, 1, 30_000, 30_000, 30_000, 30_000, 30_000)))
		must(t, l.Close())
		m.SetCapacity(270_000) // two segments and little more
		l = mustOpen(t, o)
		if interrupted {
			m.FailNth(0, func(op vfs.Op) bool { return op.Kind == vfs.OpRename }, errors.New("the process ends"))
			if err := l.Reset(50, 200_000); !errors.Is(err, ErrFailed) {
				t.Fatal(err)
			}
			o.FS = m.KillClone()
			l = mustOpen(t, o)
		} else {
			must(t, l.Reset(50, 200_000))
		}
		must(t, l.Append(entriesFrom(50, 2, 100)))
		if !l.removeSetAside() {
			t.Fatal("the old segments are still there")
		}
		must(t, l.Append(entriesFrom(51, 2, 30_000, 30_000, 30_000, 30_000)))
		checkEntries(t, l, append(entriesFrom(50, 2, 100), entriesFrom(51, 2, 30_000, 30_000, 30_000, 30_000)...))
	}
}

// TestAFullDiskEndsNoLog: whichever call of an append finds no space first, nothing was written then, and the same
// append succeeds when there is some.
func TestAFullDiskEndsNoLog(t *testing.T) {
	for _, flush := range []Flush{FlushSync, FlushAsync} {
		met := 0
		for n := int64(0); ; n++ {
			m := vfs.NewMem()
			o := small(m)
			o.Flush = flush
			l, want := mustOpen(t, o), newModel()
			fired := failNth(m, n, func(op *vfs.Op) bool {
				startsSpare := op.Kind == vfs.OpWrite && op.Offset == 0 && strings.Contains(op.Path, sparePrefix)
				return op.Kind == vfs.OpCreate || op.Kind == vfs.OpPreallocate || op.Kind == vfs.OpRename || startsSpare
			}, func(*vfs.Op) error { return syscall.ENOSPC })
			for range 4 {
				entries := entriesFrom(want.next(), 1, 900, 900, 900, 900, 900, 900, 900)
				err := l.Append(entries)
				if errors.Is(err, ErrFull) {
					met++
					must(t, want.differs(l))
					err = l.Append(entries)
				}
				if err != nil {
					t.Fatalf("operation %d found no space: %v", n, err)
				}
				want = want.append(entries)
			}
			must(t, want.differs(l))
			if _, err := (transition{before: want, after: want}).reopened(o, m.KillClone()); err != nil {
				t.Fatalf("operation %d found no space, and after a kill: %v", n, err)
			}
			must(t, l.Close())
			if !fired() {
				break
			}
		}
		if met < 5 {
			t.Errorf("only %d appends met a full disk", met)
		}
	}
}

// TestAFullDiskThatRemovesNothing: some file systems have no room to remove a file that has content. Whatever the log
// does there goes on, and frees space.
func TestAFullDiskThatRemovesNothing(t *testing.T) {
	m := vfs.NewMem()
	m.RefuseRemovals()
	end, err := play(scenario, m, small(m), func(transition) {})
	must(t, err)
	if _, err := end.reopened(small(nil), m.KillClone()); err != nil {
		t.Error(err)
	}
}

// TestOldSegmentsStayWhereTheyMust: a backup has linked the old segments, and the full file system does not remove
// them. The log goes on without them, also after a start, the backup keeps them, and they go when there is room.
func TestOldSegmentsStayWhereTheyMust(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := vfs.NewMem()
		o := small(m)
		l, want := mustOpen(t, o), newModel()
		add := func(sizes ...int) {
			entries := entriesFrom(want.next(), 1, sizes...)
			must(t, l.Append(entries))
			want = want.append(entries)
			synctest.Wait()
		}
		add(2000, 2000, 2000, 2000, 100)
		must(t, m.MkdirAll("/backup"))
		sizes := map[string]int64{}
		for _, seg := range l.segments[:3] {
			name := segmentName("/backup", seg.first.position)
			must(t, m.Link(seg.name, name))
			sizes[name] = fileSize(t, m, name)
		}
		check := func(what string, removed bool) {
			t.Helper()
			must(t, want.differs(l))
			for name, size := range sizes {
				f, err := m.Open(name)
				must(t, err)
				if got, err := f.Size(); got != size || f.Alone() != removed {
					t.Errorf("%s: %s has %d bytes of %d, removed from the log: %t, %v", what, name, got, size, f.Alone(), err)
				}
				must(t, f.Close())
			}
		}
		room := m.RefuseRemovals()
		must(t, l.Retain(4))
		want = want.retain(4)
		add(2000, 2000)
		check("without room", false)
		again := o
		again.FS = m.KillClone()
		room()
		time.Sleep(2 * markInterval)
		synctest.Wait()
		check("with room", true)
		must(t, l.Close())

		m = again.FS.(*vfs.Mem)
		room = m.RefuseRemovals()
		l = mustOpen(t, again)
		add(2000, 2000)
		check("after a start without room", false)
		room()
		time.Sleep(2 * markInterval)
		synctest.Wait()
		must(t, l.Close())
		l = mustOpen(t, again)
		check("after a start with room", true)
		must(t, l.Close())
	})
}
