package awake

import (
	"testing"
	"testing/synctest"
	"time"

	_ "github.com/raftmq/raftmq/internal/bubble"
)

func TestAPauseCountsAsOneGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(time.Second)
		began := c.Now()
		for range 20 {
			time.Sleep(time.Second / 2)
			c.Now()
		}
		if d := c.Since(began); d != 10*time.Second {
			t.Errorf("looked at twice a second for ten seconds, it counted %v", d)
		}
		if !c.Woke().IsZero() {
			t.Errorf("it woke at %v from no pause", c.Woke())
		}
		time.Sleep(time.Hour)
		if d := c.Since(began); d != 11*time.Second {
			t.Errorf("after an hour in which nobody looked it counted %v, want 11s", d)
		}
		time.Sleep(time.Second / 2)
		if d := c.Since(c.Woke()); d != time.Second/2 {
			t.Errorf("half a second after the pause it is awake for %v", d)
		}
	})
}
