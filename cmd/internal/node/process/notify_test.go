package process

import (
	"net"
	"slices"
	"testing"

	"github.com/raftmq/raftmq/test/harness"
)

// TestACrashDoesNotStopTheUnit: systemd kills a unit that has said STOPPING=1 when its time to stop is over, though it
// serves again.
func TestACrashDoesNotStopTheUnit(t *testing.T) {
	environ, said := harness.SystemdSocket(t)
	_, stop, _ := supervised(t, "fails while it serves", environ)
	starts := 0
	for starts < 3 {
		states := said()
		if len(states) == 0 || slices.Contains(states, "STOPPING=1") {
			t.Fatalf("after %d starts a supervised child says %q", starts, states)
		}
		starts += len(states)
	}
	stop()

	environ, said = harness.SystemdSocket(t)
	address, stop, _ := supervised(t, "child", environ)
	harness.Eventually(t, "the child answers", func() bool {
		c, err := net.Dial("tcp", address)
		if err != nil {
			return false
		}
		c.Close()
		return childPID(t, address) != 0
	})
	stop()
	if states := said(); !slices.Equal(states, []string{"STOPPING=1"}) {
		t.Errorf("a supervisor that is told to stop says %q", states)
	}
}
