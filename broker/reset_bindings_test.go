package broker

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func (a *attached) unregister(member int) {
	a.g.t.Helper()
	if resp := a.ask(member, protocol.CodeUnregisterClient, fields("clientID", a.id, "consumerGroup", "g"), nil); resp.Code != protocol.Success {
		a.g.t.Fatalf("unregister %s: %d %q", a.id, resp.Code, resp.Remark)
	}
	_ = a.conn.Close()
	a.g.pass(time.Second)
}

// The first instance follows a rewind and stops. Every later process has the same host.
func TestAProcessThatStartsAfterAResetSeeksAndCommits(t *testing.T) {
	unregisters := func(g *testGroup, first *attached, leader int) { first.unregister(leader) }
	crashes := func(pause time.Duration) func(*testGroup, *attached, int) {
		return func(g *testGroup, first *attached, _ int) { _ = first.conn.Close(); g.pass(pause) }
	}
	for name, tt := range map[string]struct {
		stop func(g *testGroup, first *attached, leader int)
		id   string // of the later process; "" if it sends no heartbeat
	}{
		"beside the first":                {func(*testGroup, *attached, int) {}, "second"},
		"right after a crash":             {crashes(time.Second), "second"},
		"with the same id":                {unregisters, "first"},
		"without a heartbeat":             {unregisters, ""},
		"with the same id, after a crash": {crashes(130 * time.Second), "first"},
	} {
		t.Run(name, func(t *testing.T) {
			if testing.Short() && name != "with the same id" {
				t.Skip("one case is enough for -short")
			}
			resetGroup(t, func(t *testing.T, g *testGroup, leader int) {
				first := instance(g, "first").declare("CLUSTERING", "*", 1, leader)
				g.reset(leader, "map[{RaftNode00 0 T}:3]", "queueId", 0, "offset", 3)
				first.wantPull(leader, 3, protocol.Success, 5)
				tt.stop(g, first, leader)
				later := instance(g, tt.id)
				if tt.id != "" {
					later.declare("CLUSTERING", "*", 1, leader)
				}
				for _, at := range []int64{9, 1} {
					later.commitOneway(leader, at)
					g.wantOffset(leader, at)
				}
				later.wantPull(leader, 7, protocol.Success, 9)
			})
		})
	}
}

// As in RocketMQ, the first pull after a reset is redirected, whoever sends it.
func TestAProcessThatStartsAfterAResetIsRedirectedOnce(t *testing.T) {
	resetGroup(t, func(t *testing.T, g *testGroup, leader int) {
		g.reset(leader, "map[{RaftNode00 0 T}:3]", "queueId", 0, "offset", 3)
		later := instance(g, "later").declare("CLUSTERING", "*", 1, leader)
		later.wantPull(leader, 8, protocol.PullOffsetMoved, 3)
		g.pass(time.Second)
		later.wantPull(leader, 8, protocol.Success, 10)
	})
}

// A lite pull consumer follows a reset with its pulls, but repeats its old commit until its application gets a message.
func TestAResetBindsAnInstanceHoweverLongItRuns(t *testing.T) {
	if testing.Short() {
		t.Skip("lets minutes pass")
	}
	resetGroup(t, func(t *testing.T, g *testGroup, leader int) {
		owner, idle := instance(g, "owner"), instance(g, "idle")
		stay := func(heartbeats int) {
			for range heartbeats {
				owner.declare("CLUSTERING", "*", 1, 0, 1, 2)
				idle.declare("CLUSTERING", "*", 1, 0, 1, 2)
				g.pass(30 * time.Second)
			}
		}
		stay(1)
		g.reset(leader, "map[{RaftNode00 0 T}:6]", "queueId", 0, "offset", 6)
		owner.wantPull(leader, 2, protocol.PullOffsetMoved, 6)
		owner.wantPull(leader, 6, protocol.Success, 8)
		leader = g.replaceLeader(leader)
		stay(5)
		owner.commitOneway(leader, 2)
		g.wantOffset(leader, 6)
		owner.wantPull(leader, 8, protocol.Success, 10)
		owner.commitOneway(leader, 10)
		idle.commitOneway(leader, 2)
		g.wantOffset(leader, 10)
		idle.wantPull(leader, 2, protocol.PullOffsetMoved, 10)

		owner.commitOneway(leader, 1) // it has shown that it knows of the reset, and may go back
		g.wantOffset(leader, 1)
	})
}

// After a rebalance, the new owner of a queue is given the former owner's last commit, which may not be applied yet.
func TestABoundInstanceTakesAQueueOverAtABufferedCommit(t *testing.T) {
	if testing.Short() {
		t.Skip("lets a minute pass")
	}
	resetGroup(t, func(t *testing.T, g *testGroup, leader int) {
		owner, next := instance(g, "owner").declare("CLUSTERING", "*", 1, leader), instance(g, "next").declare("CLUSTERING", "*", 1, leader)
		g.reset(leader, "map[{RaftNode00 0 T}:3]", "queueId", 0, "offset", 3)
		owner.wantPull(leader, 3, protocol.Success, 5)
		owner.commitOneway(leader, 5)
		g.pass(70 * time.Second)
		owner.wantPull(leader, 5, protocol.Success, 7)
		owner.ask(leader, protocol.CodePullMessage, pullFields("g", "T", 0, 7, "sysFlag", protocol.PullCommitOffset, "commitOffset", 7), nil)
		g.wantOffset(leader, 7)
		next.wantPull(leader, 7, protocol.Success, 9)
	})
}

// A lite pull consumer repeats its old commit until its application gets a message, also during an upgrade.
func TestAnInstanceThatHasFollowedAResetIsBoundBelowFeatureLevel14(t *testing.T) {
	one(t, func(o *Options) { o.Raft.Level = state.LevelSafeguards }, func(t *testing.T, g *testGroup) {
		for range 3 {
			g.send(0, "T", 0, "", "m", protocol.Success)
		}
		owner := instance(g, "owner").declare("CLUSTERING", "*", 1, 0)
		g.reset(0, "map[{RaftNode00 0 T}:3]", "queueId", 0, "offset", 3)
		owner.wantPull(0, 1, protocol.PullOffsetMoved, 3)
		owner.wantPull(0, 3, protocol.PullNotFound, 3)
		g.pass(70 * time.Second)
		owner.commitOneway(0, 1)
		g.wantOffset(0, 3)
		instance(g, "later").declare("CLUSTERING", "*", 1, 0).commitOneway(0, 2)
		g.wantOffset(0, 2)
	})
}

// An offset that nobody commits to would show a lag that grows for ever.
func TestASubscriberThatKeepsItsOwnOffsetsGetsNone(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, "", "m", protocol.Success)
		job := instance(g, "job")
		job.ask(0, protocol.CodeHeartBeat, nil, protocol.HeartbeatData{ClientID: job.id, ConsumerDataSet: []protocol.ConsumerData{{
			GroupName: "g", ConsumeType: "CONSUME_ACTIVELY", MessageModel: "CLUSTERING", ConsumeFromWhere: "CONSUME_FROM_LAST_OFFSET",
			SubscriptionDataSet: []protocol.SubscriptionData{{Topic: "T", SubString: "*", ExpressionType: "TAG"}},
		}}}.Encode())
		job.wantPull(0, 0, protocol.Success, 1)
		g.pass(time.Second)
		if at, _, stored := g.members[0].broker.State().ConsumerOffset("g", "T", 0); stored {
			t.Errorf("offset %d is stored", at)
		}
	})
}
