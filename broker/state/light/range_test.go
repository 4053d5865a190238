package light

import (
	"testing"

	"github.com/raftmq/raftmq/internal/offset"
)

func TestRangeIsCheapWhateverRetentionHasRemoved(t *testing.T) {
	f := newFixture(t)
	const gone = 40_000
	for i := range gone + 2 { // with a parent queue for each message, each examined reference is one call of first
		f.dispatch(1, Dispatch{Names: []string{"q"}}, Reference{Queue: int32(i)})
	}
	examined := 0
	first := func(_ uint32, queue int32) offset.Queue {
		examined++
		if queue == gone {
			return 0
		}
		return 1
	}
	for call := range 5 {
		examined = 0
		r := f.Range("q", first)
		hasConverged := r.Min == gone && examined <= 100
		isRight := r.Min <= gone && r.Max == gone+2
		if !isRight || examined > gone/2 || (call >= 3 && !hasConverged) {
			t.Errorf("call %d: %+v after %d references", call, r, examined)
		}
	}
	command, _ := new(Sweep).Step(f.View, first)
	f.expect(codeOK, command)
	if f.offsets("q").Min != gone {
		t.Errorf("one sweep leaves %+v", f.offsets("q"))
	}
}

// The queues of a parent expire separately, so a readable message may lie among removed ones.
func TestRangePassesNoReadableMessage(t *testing.T) {
	f := newFixture(t)
	for i := range offset.Queue(1000) {
		ref := Reference{Ordinal: i}
		if i == 200 {
			ref.Queue = 1
		}
		f.dispatch(1, Dispatch{Names: []string{"q"}}, ref)
	}
	want := func(firsts [2]offset.Queue, at offset.Queue) {
		t.Helper()
		for range 2 {
			if r := f.Range("q", func(_ uint32, queue int32) offset.Queue { return firsts[queue] }); r.Min != at {
				t.Errorf("with parent queues from %v: %+v, want %d", firsts, r, at)
			}
		}
	}
	want([2]offset.Queue{900, 0}, 200)
	want([2]offset.Queue{900, 900}, 900)
	want([2]offset.Queue{800, 800}, 800) // the archive has what this member had removed
	f.Renumber(1300)
	want([2]offset.Queue{900, 0}, 500)
	want([2]offset.Queue{1000, 1000}, 1300)
}
