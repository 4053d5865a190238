package commitlog

import (
	"bytes"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/internal/vfs"
)

func TestAnIdleLogCachesOnlyItsEnd(t *testing.T) {
	for _, size := range []int{1000, 2 * cachedBytesMin} {
		synctest.Test(t, func(t *testing.T) {
			o := small(vfs.NewMem())
			o.SegmentBytes, o.TailCacheBytes = 8<<20, 8<<20
			l := mustOpen(t, o)
			defer l.Close()
			all := entriesFrom(1, 1, slices.Repeat([]int{size}, (2<<20)/size)...)
			must(t, l.Append(all))
			cachedAfter := func(d time.Duration) (count int) {
				time.Sleep(d)
				synctest.Wait()
				for _, want := range all {
					if got, err := l.Entry(want.Index); err != nil || !bytes.Equal(got.Data, want.Data) {
						t.Fatalf("entry %d differs: %v", want.Index, err)
					}
					if _, ok := l.cachedEntry(want.Index); ok {
						count++
					}
				}
				return count
			}
			if n := cachedAfter(cachedFor - markInterval); n != len(all) {
				t.Errorf("%d of %d recent entries are cached", n, len(all))
			}
			if n := cachedAfter(2 * markInterval); n == 0 || (n-1)*size > cachedBytesMin {
				t.Errorf("%d old entries of %d bytes are cached", n, size)
			}
			if l.keeper.awake.Load() {
				t.Error("the keeper does not sleep")
			}
		})
	}
}
