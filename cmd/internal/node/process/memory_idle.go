package process

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
)

// The garbage collector lets the heap grow to twice the live data, and keeps those pages. That saves CPU time while a
// node allocates quickly. On an idle node, it only doubles the memory.

const (
	// The heap is looked at every heapInterval. A node is idle if it has allocated less than its spare memory during the
	// last idleLooks intervals, which is long enough for the tail caches to have shrunk.
	heapInterval = 5 * time.Second
	idleLooks    = 3
	// The spare memory of an idle node is 1/spareDivisor of its live data, and at least spareBytesMin.
	spareDivisor  = 4
	spareBytesMin = 16 << 20
)

// heapUse is the state of the heap, in bytes.
type heapUse struct {
	allocated uint64 // since the process started
	live      uint64 // at the last collection
	held      uint64 // live data, garbage, and free pages that the operating system has not got back
}

func readHeapUse() heapUse {
	samples := []metrics.Sample{
		{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
	}
	metrics.Read(samples)
	return heapUse{
		allocated: samples[0].Value.Uint64(),
		live:      samples[1].Value.Uint64(),
		held:      samples[2].Value.Uint64() + samples[3].Value.Uint64(),
	}
}

// idleHeap decides when the heap is collected and its free pages are returned. That needs the heap to have grown by the
// spare memory since the last time, so the cost is in proportion to what is allocated.
type idleHeap struct {
	allocated [idleLooks]uint64 // at the last looks, oldest first
	needed    uint64            // the least live data since the last release
}

// look calls release if the node is idle and holds more than its spare memory.
func (h *idleHeap) look(read func() heapUse, release func()) {
	now := read()
	spare := max(now.live/spareDivisor, spareBytesMin)
	isIdle := now.allocated-h.allocated[0] < spare
	copy(h.allocated[:], h.allocated[1:])
	h.allocated[idleLooks-1], h.needed = now.allocated, min(h.needed, now.live)
	if isIdle && now.held > h.needed+spare {
		release()
		h.needed = read().live
	}
}

// releaseIdleMemory returns the unused memory of an idle node to the operating system, until ctx ends.
func (p *process) releaseIdleMemory(ctx context.Context) error {
	if p.machine.Dial != nil { // simulated nodes share one heap
		<-ctx.Done()
		return nil
	}
	var heap idleHeap
	for wait.Sleep(ctx, heapInterval) {
		heap.look(readHeapUse, debug.FreeOSMemory)
	}
	return nil
}
