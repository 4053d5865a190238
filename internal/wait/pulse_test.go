package wait

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestAPulseFollowsWhatHappens: how many ticks there are in a second.
func TestAPulseFollowsWhatHappens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPulse(100*time.Millisecond, 500*time.Millisecond)
		defer p.Stop()
		second := func(touches bool) (ticks int) {
			for end := time.After(time.Second + time.Millisecond); ; {
				select {
				case <-p.C:
					ticks++
					if touches {
						p.Touch()
					}
					p.Next()
				case <-end:
					return ticks
				}
			}
		}
		for _, c := range []struct {
			what    string
			touches bool
			min     int
			max     int
		}{{"at first", false, 5, 7}, {"while nothing happens", false, 2, 2}, {"after that", false, 2, 2}} {
			if n := second(c.touches); n < c.min || n > c.max {
				t.Errorf("%s: %d ticks in a second", c.what, n)
			}
		}
		time.Sleep(20 * time.Millisecond)
		touched := time.Now()
		p.Touch()
		if at := <-p.C; at.Sub(touched) > 150*time.Millisecond {
			t.Errorf("the first tick came %v after the touch", at.Sub(touched))
		}
		p.Next()
		if n := second(true); n != 10 {
			t.Errorf("while something happens: %d ticks in a second", n)
		}
	})
}

// TestATouchIsNeverLost: it comes at any moment between two ticks.
func TestATouchIsNeverLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPulse(100*time.Millisecond, time.Second)
		defer p.Stop()
		for i := range 300 {
			for range 12 { // until it rests
				<-p.C
				p.Next()
			}
			time.Sleep(time.Duration(i) * 3 * time.Millisecond)
			touched := time.Now()
			p.Touch()
			if at := <-p.C; at.Sub(touched) > 150*time.Millisecond {
				t.Fatalf("%d ms after a tick: the next came %v after the touch", 3*i, at.Sub(touched))
			}
			p.Next()
		}
	})
}
