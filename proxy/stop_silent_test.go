package proxy

import (
	"testing"
	"time"
)

func TestSilentConnectionDoesNotHoldUpAStop(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		conn, err := c.net.Host(appHost).Dial(t.Context(), hostOf(0)+":8081")
		c.sim.Must(err)
		defer conn.Close()
		_, err = conn.Read(make([]byte, 1)) // the server's settings
		c.sim.Must(err)
		began := time.Now()
		c.members[0].stop()
		<-c.members[0].proxyEnded
		if time.Since(began) > prefaceMax+stopMax {
			t.Errorf("the stop took %v", time.Since(began))
		}
	})
}
