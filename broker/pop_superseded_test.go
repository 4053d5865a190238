package broker

import (
	"fmt"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// numberedPop returns a long poll as a proxy sends it for a push consumer.
func numberedPop(ordered bool, sequence int, attempt string) protocol.Fields {
	return popFields("g", "T", "order", ordered, "onePerMessageGroup", true, "invisibleTime", 600_000, "pollTime", 2000,
		protocol.FieldInstance, "one", protocol.FieldSeries, 1, protocol.FieldSequence, sequence, "attemptId", attempt)
}

func TestAPopThatIsSupersededWhileItsLeasesAreCommitted(t *testing.T) {
	const latency = 30 * time.Millisecond
	for name, tt := range map[string]struct {
		attempts [2]string
		want     [2]string
	}{
		"a repetition gets the message": {[2]string{"x", "x"}, [2]string{"", "a/0"}},
		// Otherwise two receives of one assignment could cancel each other's leases for ever.
		"another receive does not": {[2]string{"x", "y"}, [2]string{"a/0", ""}},
		"nor one without attempts": {[2]string{"", ""}, [2]string{"a/0", ""}},
	} {
		for _, ordered := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/ordered:%v", name, ordered), func(t *testing.T) {
				three(t, func(t *testing.T, g *testGroup, leader int) {
					g.send(leader, "T", 0, "", "creates the offsets", protocol.Success)
					g.ack(leader, "g", "T", g.pop(leader, numberedPop(ordered, 1, "w"))[0], protocol.Success)
					g.send(leader, "T", 0, "", "a", protocol.Success)
					g.net.SetDefaultLatency(latency)

					first := make(chan []popped)
					go func() { first <- g.pop(leader, numberedPop(ordered, 2, tt.attempts[0])) }()
					g.pass(latency)
					second := g.pop(leader, numberedPop(ordered, 3, tt.attempts[1]))

					g.wantPopped("the first pop", <-first, tt.want[0])
					g.wantPopped("the second pop", second, tt.want[1])
				})
			})
		}
	}
}

// The pops name different attempts, so leases that the late one took would not be cancelled.
func TestAPopThatArrivesAfterALaterOneTakesNoMessage(t *testing.T) {
	for _, ordered := range []bool{false, true} {
		t.Run(fmt.Sprintf("ordered:%v", ordered), func(t *testing.T) {
			three(t, func(t *testing.T, g *testGroup, leader int) {
				g.send(leader, "T", 0, "", "creates the offsets", protocol.Success)
				g.ack(leader, "g", "T", g.pop(leader, numberedPop(ordered, 2, "x"))[0], protocol.Success)
				g.send(leader, "T", 0, "", "a", protocol.Success)

				g.wantPopped("the late pop", g.pop(leader, numberedPop(ordered, 1, "w")), "")
				g.wantPopped("the next pop", g.pop(leader, numberedPop(ordered, 3, "y")), "a/0")
			})
		})
	}
}
