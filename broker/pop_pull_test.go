package broker

import (
	"fmt"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A group that pulled goes on with pop where it was, and back.
func TestGroupsChangeBetweenPullAndPop(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		for i := range 6 {
			g.send(leader, "T", 0, "", fmt.Sprint("m", i), protocol.Success)
		}
		g.pulled(leader, pullFields("g", "T", 0, 0))
		g.call(leader, 15, fields("consumerGroup", "g", "topic", "T", "queueId", 0, "commitOffset", 2), nil)
		got := g.pop(leader, popFields("g", "T", "maxMsgNums", 3))
		g.wantPopped("from 2 on", got, "m2/0 m3/0 m4/0")
		g.ack(leader, "g", "T", got[0], protocol.Success)
		g.ack(leader, "g", "T", got[2], protocol.Success)
		if o := number(t, g.call(leader, 14, fields("consumerGroup", "g", "topic", "T", "queueId", 0), nil), "offset"); o != 3 {
			t.Errorf("a consumer that pulls goes on at %d, want 3", o)
		}
		reset := fields("topic", "T", "group", "g", "timestamp", 0, "isForce", true, "queueId", 0, "offset", 1)
		if resp := g.administer(leader, 222, reset); resp.Code != protocol.Success {
			t.Fatalf("reset: %d %q", resp.Code, resp.Remark)
		}
		g.wantPopped("after a reset", g.pop(leader, popFields("g", "T")), "m1/0 m2/0 m3/0 m4/0 m5/0")
	})
}

// TestWhoStillPullsDoesNotThrowAGroupBack: while consumers are replaced, one that pulls says every 5 s how far it is,
// and others take messages one by one.
func TestWhoStillPullsDoesNotThrowAGroupBack(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		for i := range 600 {
			g.send(leader, "T", 0, "", fmt.Sprint("m", i), protocol.Success)
		}
		persists := func(i int, at int) {
			g.oneway(i, 15, fields("consumerGroup", "g", "topic", "T", "queueId", 0, "commitOffset", at), nil)
			g.pass(5 * time.Second)
		}
		g.pulled(leader, pullFields("g", "T", 0, 0))
		persists(leader, 2)
		want := 2
		for range 18 {
			for _, one := range g.pop(leader, popFields("g", "T", "invisibleTime", 600_000)) {
				if one.QueueOffset != offset.Queue(want) {
					t.Fatalf("%s, want m%d", one, want)
				}
				g.ack(leader, "g", "T", one, protocol.Success)
				want++
			}
			if want%3 == 0 {
				persists(leader, 2)
			}
		}
		persists(leader, 2)
		g.kill(leader)
		next := g.leader(leader)
		persists(next, 2)
		g.wantPopped("the next one", g.pop(next, popFields("g", "T", "maxMsgNums", 1)), fmt.Sprintf("m%d/0", want))
		g.call(next, 15, fields("consumerGroup", "g", "topic", "T", "queueId", 0, "commitOffset", 3), nil)
		g.wantPopped("who asks for it gets them again", g.pop(next, popFields("g", "T", "maxMsgNums", 1)), "m3/0")
	})
}
