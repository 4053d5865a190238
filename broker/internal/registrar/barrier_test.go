package registrar

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	_ "github.com/raftmq/raftmq/internal/bubble"
)

func TestWaitingForNameServers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		told := barrierOf("a", "b")
		called := 0
		then := func() { called++ }
		expect := func(what string, want int) {
			t.Helper()
			if called != want {
				t.Errorf("%s: %d calls, want %d", what, called, want)
			}
		}
		told.after(then)
		expect("nothing changed yet", 1)
		told.change()
		told.after(then)
		expect("nobody was told", 1)
		told.tell("a", 1)
		expect("one was told", 1)
		told.change()
		told.tell("b", 1)
		expect("both were told what there was then", 2)
		told.after(then)
		if wait := told.release(time.Now()); wait != BarrierTimeout {
			t.Errorf("the next look is in %s", wait)
		}
		time.Sleep(BarrierTimeout)
		told.release(time.Now())
		expect("they do not answer", 3)
		told.after(then)
		told.close()
		expect("the end", 4)
		told.change()
		told.after(then)
		expect("after the end", 5)
	})
}

func TestWaitersAreReleasedInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, start := barrierOf("a"), time.Now()
		var released []int
		for i := range 4 {
			b.change()
			b.after(func() { released = append(released, i) })
			time.Sleep(BarrierTimeout / 10)
		}
		b.tell("a", 2)
		if !slices.Equal(released, []int{0, 1}) {
			t.Errorf("released %v after two changes were sent", released)
		}
		next := b.release(start.Add(BarrierTimeout + BarrierTimeout/5))
		if !slices.Equal(released, []int{0, 1, 2}) || next != BarrierTimeout/10 {
			t.Errorf("released %v at the third deadline, and the next is in %v", released, next)
		}
	})
}

func barrierOf(nameServers ...string) *barrier {
	b := newBarrier()
	for _, addr := range nameServers {
		b.tell(addr, 0)
	}
	return b
}
