package schedule

import (
	"container/heap"
	"testing"

	"github.com/raftmq/raftmq/internal/offset"
)

// TestTimesOfWhatHasEndedAreForgotten: a recalled message leaves its time behind, and one whose clock was wrong has
// several. The earliest of those counts.
func TestTimesOfWhatHasEndedAreForgotten(t *testing.T) {
	h := &timerHeap{}
	for at := range offset.Queue(1000) {
		for _, late := range []int64{7, 3, 5} {
			heap.Push(h, timer{int64(1000-at) * late, at})
		}
	}
	h.prune(func(at offset.Queue) bool { return at%4 == 0 })
	all, _ := h.popDue(nil, 1<<40)
	for i, e := range all {
		if want := (timer{int64(i+1) * 12, offset.Queue(1000 - 4*(i+1))}); e != want {
			t.Fatalf("entry %d is %+v, want %+v", i, e, want)
		}
	}
	if len(all) != 250 {
		t.Errorf("%d are kept, want 250", len(all))
	}
}
