package commitlog

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/internal/vfs"
)

// TestAStartReadsLittle: how much of a log a start reads does not depend on how much there is, neither of the segment
// that is appended to nor of those before.
func TestAStartReadsLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := vfs.NewMem()
		o := Options{FS: m, Dir: "/log", Group: testGroup, Instance: testInstance, SegmentBytes: 4 << 20}
		l := mustOpen(t, o)
		sizes := make([]int, 100)
		for i := range sizes {
			sizes[i] = 1000
		}
		want := entriesFrom(1, 1)
		for l.NextPosition() < 11<<20 {
			next := entriesFrom(l.NextIndex(), 1, sizes...)
			must(t, l.Append(next))
			want = append(want, next...)
			time.Sleep(markInterval)
			synctest.Wait() // the keeper wakes at the same instant, and must finish before the next append or the kill
		}
		killed := m.KillClone()
		must(t, l.Close())
		for name, tt := range map[string]struct {
			fs   *vfs.Mem
			most int64
		}{"closed": {m, 256 << 10}, "killed": {killed, 1 << 20}} {
			var read atomic.Int64
			defer tt.fs.AddHook(func(op *vfs.Op) error {
				if op.Kind == vfs.OpRead {
					read.Add(int64(op.Length))
				}
				return nil
			})()
			o.FS = tt.fs
			l := mustOpen(t, o)
			if n := read.Load(); n > tt.most {
				t.Errorf("%s: the start has read %d bytes", name, n)
			}
			checkEntries(t, l, want)
			must(t, l.Close())
		}
	})
}
