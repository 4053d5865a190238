package commitlog

import (
	"errors"
	"path"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/internal/vfs"
)

// TestResetWithoutRoom has the disk refuse room at one operation of a reset after the other, with a spare segment at
// hand and without one. The log is reset, or it is what it was and goes on.
func TestResetWithoutRoom(t *testing.T) {
	for name, prepare := range map[string]func(*Log){"spare": func(*Log) {}, "no spare": (*Log).dropSpare} {
		t.Run(name, func(t *testing.T) {
			undone := 0
			for n, done := int64(0), false; !done; n++ {
				synctest.Test(t, func(t *testing.T) { done = resetWithout(t, n, prepare, &undone) })
			}
			if undone < 5 {
				t.Errorf("%d resets were refused", undone)
			}
		})
	}
}

// resetWithout has operation n of a reset refused, and reports whether there was none.
func resetWithout(t *testing.T, n int64, prepare func(*Log), undone *int) (done bool) {
	m := vfs.NewMem()
	o := small(m)
	l := mustOpen(t, o)
	old := entriesFrom(1, 1, 900, 900, 900, 900)
	must(t, l.Append(old))
	l.writeIndexes()
	synctest.Wait() // the keeper has made a spare
	prepare(l)
	fired := failNth(m, n, func(op *vfs.Op) bool {
		switch op.Kind {
		case vfs.OpCreate, vfs.OpRename, vfs.OpMkdirAll, vfs.OpPreallocate, vfs.OpWrite:
			return path.Base(op.Path) != sideName // which has its space
		}
		return false
	}, func(*vfs.Op) error { return syscall.ENOSPC })
	err := l.Reset(50, 7000)
	if !fired() {
		must(t, err)
		must(t, l.Close())
		return true
	}
	want := entriesFrom(50, 2, 100)
	if err != nil {
		*undone++
		if !errors.Is(err, ErrFull) || l.Err() != nil {
			t.Fatalf("operation %d: %v, and then %v", n, err, l.Err())
		}
		checkEntries(t, l, old)
		want = append(old, entriesFrom(5, 2, 900, 900)...)
	}
	must(t, l.Append(want[max(0, len(want)-2):]))
	o.FS = m.KillClone()
	again := mustOpen(t, o)
	checkEntries(t, again, want)
	must(t, again.Close())
	if err != nil {
		must(t, l.Reset(50, 7000))
		must(t, l.Append(entriesFrom(50, 2, 100)))
		checkEntries(t, l, entriesFrom(50, 2, 100))
	}
	must(t, l.Close())
	return false
}

// TestAnInterruptedResetNeedsNoRoom kills the process at one operation of a reset after the other, on a disk that is
// full from then on. The log opens with what the reset has reserved, and takes the entry that it was reset for.
func TestAnInterruptedResetNeedsNoRoom(t *testing.T) {
	synctest.Test(t, killResets)
}

func killResets(t *testing.T) {
	m := vfs.NewMem()
	o := small(m)
	o.SegmentBytes = 100_000
	l := mustOpen(t, o)
	old, first := entriesFrom(1, 1, 30_000, 30_000, 30_000, 30_000, 30_000), entriesFrom(50, 2, 9000)
	must(t, l.Append(old))
	fill := func(m *vfs.Mem, room int64) {
		total, free, err := m.Usage(".")
		must(t, err)
		m.SetCapacity(total - free + room)
	}
	<-time.After(2 * markInterval) // virtual time, in which the keeper writes the index file of the active segment
	synctest.Wait()                // the keeper has made a spare, and sleeps
	l.dropSpare()
	fill(m, 20_000) // not enough for a segment
	var killed []*vfs.Mem
	var mu sync.Mutex // the log makes its spare segment beside the reset
	remove := m.AddHook(func(op *vfs.Op) error {
		if op.Changes() {
			mu.Lock()
			defer mu.Unlock()
			killed = append(killed, m.KillClone())
		}
		return nil
	})
	must(t, l.ResetFor(first[0], 200_000))
	remove()
	mu.Lock()
	defer mu.Unlock()
	killed = append(killed, m.KillClone())
	resets := 0
	for n, c := range killed {
		fill(c, 0)
		c.AddHook(func(op *vfs.Op) error {
			if op.Kind == vfs.OpMkdirAll && path.Base(op.Path) != "log" {
				return syscall.ENOSPC // a directory takes a block
			}
			return nil
		})
		o.FS = c
		l, err := Open(o)
		if err != nil {
			t.Errorf("killed at operation %d: %v", n, err)
			continue
		}
		if l.LastIndex() > 0 {
			checkEntries(t, l, old)
			must(t, l.Close())
			continue
		}
		resets++
		must(t, l.ResetFor(first[0], 200_000)) // as who installs an image does
		must(t, l.Append(first))
		checkEntries(t, l, first)
		must(t, l.Close())
	}
	if resets < 16 {
		t.Errorf("%d of %d kills left a log that is reset", resets, len(killed))
	}
}
