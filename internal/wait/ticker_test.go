package wait

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTickersTickTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		moments := map[time.Time]int{}
		begun := time.Now()
		for range 5 {
			tick := NewTicker(100 * time.Millisecond)
			defer tick.Stop()
			for range 10 {
				moments[<-tick.C]++
			}
			time.Sleep(17 * time.Millisecond) // the next one begins at another phase
		}
		for at := range moments {
			if at.UnixNano()%int64(100*time.Millisecond) != 0 {
				t.Errorf("a tick after %v", at.Sub(begun))
			}
		}
		if len(moments) != 50 {
			t.Errorf("%d ticks at %d moments, want 50", 50, len(moments))
		}
	})
}

func TestATickerStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tick := NewTicker(time.Second)
		<-tick.C
		tick.Stop()
		tick.Stop()
		select {
		case <-tick.C:
			t.Error("it ticks on")
		case <-time.After(time.Minute):
		}
	})
}

func TestUntilTick(t *testing.T) {
	for _, c := range []struct{ now, want time.Duration }{
		{0, 100}, {1, 99}, {50, 50}, {51, 149}, {99, 101}, {100, 100},
	} {
		if got := UntilTick(time.Unix(0, int64(c.now*time.Millisecond)), 100*time.Millisecond); got != c.want*time.Millisecond {
			t.Errorf("%d ms after a tick: %v, want %d ms", c.now, got, c.want)
		}
	}
}
