package broker

import (
	"fmt"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// configureGroup creates or changes consumer group g.
func (g *testGroup) configureGroup(i int, ordered bool, retries int32) {
	g.t.Helper()
	config := protocol.DefaultSubscriptionGroupConfig("g")
	config.ConsumeMessageOrderly, config.RetryMaxTimes = ordered, retries
	if resp := g.administer(i, protocol.CodeUpdateAndCreateSubscriptionGroup, nil, config.Encode()...); resp.Code != protocol.Success {
		g.t.Fatalf("%d %q", resp.Code, resp.Remark)
	}
}

// TestNoNewMessageOvertakesAFailingOne: the consumer acknowledges all of a batch but its first message. That one comes
// again alone, also from a new leader, until it is a dead letter. Other message groups go on.
func TestNoNewMessageOvertakesAFailingOne(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.configureGroup(leader, true, 2)
		for i := range 6 {
			g.send(leader, "T", 0, inGroup("a", "t"), fmt.Sprint("a", i), protocol.Success)
		}
		batch := popFields("g", "T", "maxMsgNums", 3)
		first := g.pop(leader, batch)
		g.wantPopped("the first batch", first, "a0/0 a1/0 a2/0")
		g.ack(leader, "g", "T", first[1], protocol.Success)
		g.ack(leader, "g", "T", first[2], protocol.Success)
		g.wantPopped("while a0 is invisible", g.pop(leader, batch), "")
		g.pass(11 * time.Second)
		g.wantPopped("the second attempt", g.pop(leader, batch), "a0/1")

		g.kill(leader)
		leader = g.leader(leader)
		g.send(leader, "T", 0, inGroup("b", "t"), "b0", protocol.Success)
		g.pass(11 * time.Second)
		last := g.pop(leader, batch)
		g.wantPopped("the last attempt", last, "a0/2 b0/0")
		g.ack(leader, "g", "T", last[len(last)-1], protocol.Success)
		g.wantPopped("after the dead letter", <-g.popLater(leader, batch), "a3/0 a4/0 a5/0")
		if dead := g.drain(leader, "%DLQ%g", 0); len(dead) != 1 || string(dead[0].Body) != "a0" {
			t.Errorf("dead letters: %+v", dead)
		}
	})
}

// TestMessagesInFlightWhenAGroupBecomesOrdered: they hold up their message group, and come again when their time is
// over. The leader may have served the consumer group in order before.
func TestMessagesInFlightWhenAGroupBecomesOrdered(t *testing.T) {
	for _, orderedBefore := range []bool{false, true} {
		one(t, nil, func(t *testing.T, g *testGroup) {
			g.configureGroup(0, orderedBefore, 16)
			g.send(0, "T", 0, "", "earlier", protocol.Success)
			g.ack(0, "g", "T", g.pop(0, popFields("g", "T"))[0], protocol.Success)
			g.configureGroup(0, false, 16)
			for _, body := range []string{"a0", "b0", "a1", "b1", "c0"} {
				g.send(0, "T", 0, inGroup(body[:1], "t"), body, protocol.Success)
			}
			inFlight := g.pop(0, popFields("g", "T", "maxMsgNums", 2))
			g.configureGroup(0, true, 16)
			free := g.pop(0, popFields("g", "T", "invisibleTime", 60_000))
			g.wantPopped("while a0 and b0 are in flight", free, "c0/0")

			next, began := g.popLater(0, popFields("g", "T", "invisibleTime", 60_000)), time.Now()
			g.ack(0, "g", "T", inFlight[0], protocol.Success)
			g.wantPopped("after a0", <-next, "a1/0")
			if took := time.Since(began); took > time.Second {
				t.Errorf("a1 came after %v", took)
			}
			g.wantPopped("after the invisibility timeout of b0", <-g.popLater(0, popFields("g", "T")), "b0/1")
		})
	}
}

// TestOnePerMessageGroup: the replicated setting of the consumer group decides whether the field has an effect. It also
// holds behind filtered messages.
func TestOnePerMessageGroup(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		for _, body := range []string{"a0", "a1", "b0", "b1"} {
			g.send(0, "T", 0, inGroup(body[:1], "wanted"), body, protocol.Success)
		}
		for i, tag := range []string{"other", "other", "wanted", "wanted"} {
			g.send(0, "U", 0, inGroup("a", tag), fmt.Sprint("a", i), protocol.Success)
		}
		g.configureGroup(0, true, 16)
		apart := []any{"onePerMessageGroup", true, "exp", "wanted"}
		g.wantPopped("an ordered group", g.pop(0, popFields("g", "T", apart...)), "a0/0 b0/0")
		g.wantPopped("behind filtered messages", g.pop(0, popFields("g", "U", apart...)), "a2/0")
		g.wantPopped("a group without order", g.pop(0, popFields("h", "T", apart...)), "a0/0 a1/0 b0/0 b1/0")
	})
}
