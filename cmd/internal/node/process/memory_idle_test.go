package process

import (
	"runtime"
	"slices"
	"testing"
)

func TestWhenIdleMemoryIsReleased(t *testing.T) {
	const MiB = 1 << 20
	for _, c := range []struct {
		name       string
		live, held uint64 // MiB, after a burst
		rate       uint64 // MiB allocated between two looks
		want       []int  // the looks that release
	}{
		{"an idle node", 200, 400, 0, []int{idleLooks}},
		{"a slow allocator waits for a quarter of its live data", 200, 400, 10, []int{idleLooks, idleLooks + 6, idleLooks + 12}},
		{"a busy node", 200, 400, 20, nil},
		{"a small heap", 6, 12, 0, nil},
		{"a small heap after a burst", 6, 400, 0, []int{idleLooks}},
	} {
		var heap idleHeap
		var got []int
		use := heapUse{allocated: 1 << 40, live: c.live * MiB, held: c.held * MiB}
		for look := range 20 {
			heap.look(func() heapUse { return use }, func() { got, use.held = append(got, look), use.live })
			use.allocated, use.held = use.allocated+c.rate*MiB, use.held+c.rate*MiB
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: released at looks %v, want %v", c.name, got, c.want)
		}
	}
}

func TestTheRuntimeReportsItsHeap(t *testing.T) {
	runtime.GC()
	if got := readHeapUse(); got.allocated == 0 || got.live == 0 || got.held == 0 {
		t.Errorf("got %+v, want no zero", got)
	}
}
