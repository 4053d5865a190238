package broker

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/internal/lease"
	"github.com/raftmq/raftmq/broker/internal/pop"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestOrderedPopWaitsForTheMessageGroup(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		for i, of := range []string{"a", "a", "b", "a", "", "b", ""} {
			properties := ""
			if of != "" {
				properties = "__SHARDINGKEY\x01" + of + "\x02"
			}
			g.send(leader, "T", 0, properties, fmt.Sprint(of, i), protocol.Success)
		}
		ordered := func(most int, attempt string) protocol.Fields {
			return popFields("g", "T", "order", true, "maxMsgNums", most, "attemptId", attempt)
		}
		first := g.pop(leader, ordered(1, "x"))
		g.wantPopped("the first of a", first, "a0/0")
		g.wantPopped("the same attempt", g.pop(leader, ordered(8, "x")), "a0/0")
		rest := g.pop(leader, ordered(32, "y"))
		g.wantPopped("not a", rest, "4/0 6/0 b2/0 b5/0")
		waiting := g.popLater(leader, ordered(32, "z"))
		g.ack(leader, "g", "T", g.pop(leader, ordered(8, "x"))[0], protocol.Success)
		g.wantPopped("a goes on", <-waiting, "a1/0 a3/0")
		g.kill(leader)
		next := g.leader(leader)
		g.wantPopped("the same attempt at the next leader", g.pop(next, ordered(32, "z")), "a1/0 a3/0")
		g.wantPopped("all is taken", g.pop(next, ordered(32, "new")), "")
		g.pass(11 * time.Second)
		again := g.pop(next, ordered(32, "late"))
		slices.SortFunc(again, func(a, b popped) int { return int(a.QueueOffset - b.QueueOffset) })
		g.wantPopped("after the leases", again, "4/1 6/1 a1/1 a3/1 b2/1 b5/1")
		g.invisible(next, "g", "T", &again[0], 0)
		g.wantPopped("a3 is held by another one", g.pop(next, ordered(32, "")), "a1/2")
	})
}

// An ordered batch is as full as the queue allows, however little of it an earlier request has looked at.
func TestAnOrderedBatchIsFull(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		ordered := func(more ...any) protocol.Fields {
			return popFields("g", "T", append([]any{"order", true, "initMode", protocol.InitFromFirst, "maxMsgNums", 3}, more...)...)
		}
		send := func(n int) { g.send(0, "T", 0, "__SHARDINGKEY\x01a\x02", fmt.Sprint("m", n), protocol.Success) }
		send(0)
		notified := g.call(0, protocol.CodeNotification, ordered("pollTime", 0), nil)
		if has, _ := notified.Ext.Get("hasMsg"); has != "true" {
			t.Fatalf("the notification: %d %q %v", notified.Code, notified.Remark, notified.Ext)
		}

		const count = 150 // more than the leader reads at a time
		for n := 1; n < count; n++ {
			send(n)
		}
		for n := 0; n < count; n += 3 {
			want := []string{fmt.Sprintf("m%d/0", n), fmt.Sprintf("m%d/0", n+1), fmt.Sprintf("m%d/0", n+2)}
			slices.Sort(want)
			got := g.pop(0, ordered())
			g.wantPopped("a batch", got, strings.Join(want, " "))
			for _, one := range got {
				g.ack(0, "g", "T", one, protocol.Success)
			}
		}

		send(count)
		g.call(0, protocol.CodeNotification, ordered("pollTime", 0), nil)
		send(count + 1)
		g.wantPopped("one for each message group", g.pop(0, ordered("onePerMessageGroup", true)), "m150/0")
	})
}

// A pop stays parked when its client has given up and repeated the attempt. The two name different queues here, so that
// either may be served first.
func TestAnAbandonedPopLeavesTheMessagesOfItsRepetition(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		push := func(attempt string, queue int) protocol.Fields {
			return popFields("g", "T", "order", true, "onePerMessageGroup", true, protocol.FieldInstance, "one",
				"attemptId", attempt, "queueId", queue, "invisibleTime", 600_000)
		}
		g.send(leader, "T", 1, "", "first", protocol.Success)
		for round := range 40 {
			g.pop(leader, push("", -1)) // takes what is left
			attempt := fmt.Sprint(round)
			abandoned := g.popLater(leader, push(attempt, -1))
			repeated := g.popLater(leader, push(attempt, 0))

			g.send(leader, "T", 0, "", "job", protocol.Success)
			g.pass(time.Second)
			g.send(leader, "T", 1, "__SHARDINGKEY\x01"+attempt+"\x02", "wakes the other pop", protocol.Success)
			<-abandoned
			got := <-repeated
			g.wantPopped("the repetition", got, "job/0")
			g.ack(leader, "g", "T", got[0], protocol.Success)
		}
	})
}

// TestAnOrderedGroupGoesBack: messages that were done come again after a lower offset was committed, and after the
// group was deleted and begins anew.
func TestAnOrderedGroupGoesBack(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		for i := range 5 {
			g.send(0, "T", 0, "__SHARDINGKEY\x01a\x02", fmt.Sprint("m", i), protocol.Success)
		}
		takeAll := func(when, want string) {
			t.Helper()
			got := g.pop(0, popFields("g", "T", "order", true, "initMode", protocol.InitFromFirst))
			g.wantPopped(when, got, want)
			for _, one := range got {
				g.ack(0, "g", "T", one, protocol.Success)
			}
		}
		takeAll("at first", "m0/0 m1/0 m2/0 m3/0 m4/0")
		g.call(0, 15, fields("consumerGroup", "g", "topic", "T", "queueId", 0, "commitOffset", 3), nil)
		takeAll("after a lower offset", "m3/0 m4/0")
		if resp := g.administer(0, protocol.CodeDeleteSubscriptionGroup, fields("groupName", "g", "cleanOffset", true)); resp.Code != protocol.Success {
			t.Fatalf("%d %q", resp.Code, resp.Remark)
		}
		takeAll("of a new group", "m0/0 m1/0 m2/0 m3/0 m4/0")
	})
}

// TestALongMessageGroupBlocksNoOther: who has its first message is dead, and thousands wait behind it.
func TestALongMessageGroupBlocksNoOther(t *testing.T) {
	race.SkipLong(t)
	one(t, nil, func(t *testing.T, g *testGroup) {
		send := func(of string, count int) {
			for range count {
				g.send(0, "T", 0, "__SHARDINGKEY\x01"+of+"\x02", of, protocol.Success)
			}
		}
		ordered := func(attempt int) protocol.Fields {
			return popFields("g", "T", "order", true, "maxMsgNums", 1, "attemptId", attempt, "invisibleTime", 600_000)
		}
		send("long", 1)
		g.wantPopped("the first", g.pop(0, ordered(0)), "long/0")
		send("long", 9000)
		const others = 50
		send("other", others)
		for i := range others {
			got := <-g.popLater(0, ordered(i+1))
			g.wantPopped("another message group", got, "other/0")
			if len(got) != 1 {
				return
			}
			g.ack(0, "g", "T", got[0], protocol.Success)
		}
		g.pass(pop.OrderRecheckInterval)
		g.pop(0, ordered(others+1))
		if kept := g.pops(0).AttemptCount(state.GroupQueue{Group: "g", Topic: "T"}); kept != 1 {
			t.Errorf("%d attempts are kept, one has a message", kept)
		}
	})
}

// TestAGroupThatIsDeletedWhileItWaits: its consumers make it anew, and are woken as before.
func TestAGroupThatIsDeletedWhileItWaits(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		ordered := popFields("g", "T", "order", true, "maxMsgNums", 1)
		g.send(0, "T", 0, "", "first", protocol.Success)
		g.ack(0, "g", "T", g.pop(0, ordered)[0], protocol.Success)
		polls := make(chan bool)
		go func() {
			defer close(polls)
			_, _ = g.try(0, protocol.CodePopMessage, ordered.Set("pollTime", fmt.Sprint(lease.PollTimeMax.Milliseconds())), nil)
		}()
		g.pass(time.Second)
		g.administer(0, protocol.CodeDeleteSubscriptionGroup, fields("groupName", "g", "cleanOffset", false))
		g.pass(pop.SweepInterval)
		<-polls
		for range 2 {
			g.send(0, "T", 0, "__SHARDINGKEY\x01k\x02", "m", protocol.Success)
		}
		one := g.pop(0, ordered)
		next := g.popLater(0, ordered)
		g.ack(0, "g", "T", one[0], protocol.Success)
		began := time.Now()
		if got := <-next; len(got) != 1 || time.Since(began) > time.Second {
			t.Errorf("%d messages came after %v", len(got), time.Since(began))
		}
	})
}
