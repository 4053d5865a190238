package broker

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/internal/pull"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// TestAnOrderedGroupGoesOnWhenItsDeadLetterIsHardToWrite: the first message of a message group has had its last
// attempt.
func TestAnOrderedGroupGoesOnWhenItsDeadLetterIsHardToWrite(t *testing.T) {
	for name, c := range map[string]struct {
		obstacle func(g *testGroup)
		dead     int
	}{
		"only the reserve is free": {func(g *testGroup) { g.members[0].fs.SetCapacity(250 << 20) }, 1},
		"its only copy is bad":     {func(g *testGroup) { g.rot(0, "T", 0) }, 0},
		"no topic may be added":    {func(g *testGroup) { g.members[0].broker.member.Load().options.TopicsMax = 1 }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			one(t, func(o *Options) { o.Raft.TailCacheBytes, o.Raft.SegmentBytes = 1, 16<<10 }, func(t *testing.T, g *testGroup) {
				g.configureGroup(0, true, 0)
				for i := range 50 {
					g.send(0, "T", 0, inGroup("a", "t"), fmt.Sprintf("%02d%s", i, strings.Repeat("x", 200)), protocol.Success)
				}
				g.pop(0, popFields("g", "T", "maxMsgNums", 1))
				g.pass(5 * time.Second) // nothing of the log is cached
				c.obstacle(g)
				if got := <-g.popLater(0, popFields("g", "T", "maxMsgNums", 1)); len(got) != 1 || got[0].QueueOffset != 1 {
					t.Errorf("got %v, want the second message", got)
				}
				if dead := g.drain(0, "%DLQ%g", 0); len(dead) != c.dead {
					t.Errorf("%d dead letters, want %d", len(dead), c.dead)
				}
			})
		})
	}
}

// TestADamagedMessageStopsOnlyItsQueue: no other member has a copy. Every receive gets a message of another queue,
// wherever its search begins.
func TestADamagedMessageStopsOnlyItsQueue(t *testing.T) {
	one(t, func(o *Options) { o.Raft.TailCacheBytes, o.Raft.SegmentBytes = 1, 16<<10 }, func(t *testing.T, g *testGroup) {
		for i := range 50 {
			g.send(0, "T", min(i, 1), "", strings.Repeat("x", 200), protocol.Success)
		}
		g.pass(5 * time.Second) // nothing of the log is cached
		g.rot(0, "T", 0)
		for range 49 {
			if got := g.pop(0, popFields("g", "T", "maxMsgNums", 1)); len(got) != 1 {
				t.Fatalf("got %d messages", len(got))
			}
		}
		if resp := g.call(0, protocol.CodePopMessage, popFields("g", "T"), nil); resp.Code != protocol.SystemError || !strings.Contains(resp.Remark, "damaged") {
			t.Errorf("the damaged message: %d %q", resp.Code, resp.Remark)
		}
	})
}

// TestAMessageLargerThanAnAnswerIsDeliveredAlone: with and without order.
func TestAMessageLargerThanAnAnswerIsDeliveredAlone(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		sizes := []int{1, 2 * pull.BytesMax, 1}
		for _, size := range sizes {
			g.send(0, "T", 0, inGroup("a", "t"), strings.Repeat("x", size), protocol.Success)
		}
		for _, order := range []bool{false, true} {
			group := fmt.Sprint("g", order)
			for _, size := range sizes {
				got := g.pop(0, popFields(group, "T", "order", order))
				if len(got) != 1 || len(got[0].Body) != size {
					t.Fatalf("order %v: got %d messages, want one of %d bytes", order, len(got), size)
				}
				g.ack(0, group, "T", got[0], protocol.Success)
			}
		}
	})
}

// TestFailingMessagesDoNotStarveNewOnes: redeliveries come first and fill every answer, but only until they are dead
// letters.
func TestFailingMessagesDoNotStarveNewOnes(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.configureGroup(0, false, 2)
		for _, body := range []string{"bad", "bad", "good"} {
			g.send(0, "T", 0, "", body, protocol.Success)
		}
		for _, want := range []string{"bad/0 bad/0", "bad/1 bad/1", "bad/2 bad/2", "good/0"} {
			g.wantPopped("the next answer", g.pop(0, popFields("g", "T", "maxMsgNums", 2)), want)
			g.pass(11 * time.Second)
		}
	})
}

// TestTheLookAheadGoesOnAfterItsLimit: a message group behind lanesAhead waiting messages is served once the failing
// first one is a dead letter.
func TestTheLookAheadGoesOnAfterItsLimit(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.configureGroup(0, true, 0)
		g.send(0, "T", 0, inGroup("a", "t"), "a0", protocol.Success)
		g.send(0, "T", 0, inGroup("a", "t"), "a1", protocol.Success)
		g.wantPopped("the first", g.pop(0, popFields("g", "T", "maxMsgNums", 1)), "a0/0")
		g.pops(0).FillLookAhead(state.GroupQueue{Group: "g", Topic: "T"}) // sending as many takes seconds
		g.send(0, "T", 0, inGroup("b", "t"), "b0", protocol.Success)
		g.wantPopped("at the limit", g.pop(0, popFields("g", "T")), "")
		g.wantPopped("after the dead letter", <-g.popLater(0, popFields("g", "T")), "a1/0 b0/0")
	})
}
