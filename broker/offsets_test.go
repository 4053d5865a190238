package broker

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// TestEveryWayOfACommit takes each way on which a consumer's offset comes, and holds it against what may happen
// meanwhile.
func TestEveryWayOfACommit(t *testing.T) {
	update := func(at int64) protocol.Fields {
		return fields("consumerGroup", "g", "topic", "T", "queueId", 0, "commitOffset", at)
	}
	pull := func(at int64) protocol.Fields {
		return pullFields("g", "T", 0, 9, "sysFlag", protocol.PullCommitOffset|protocol.PullSubscription, "commitOffset", at)
	}
	for _, tt := range []struct {
		name   string
		late   bool // it may be older than what the consumer has said to the leader, and only raises
		commit func(g *testGroup, leader int, at int64)
	}{
		{"answered", false, func(g *testGroup, leader int, at int64) { g.commit(leader, at, protocol.Success) }},
		{"answered, through a follower", false, func(g *testGroup, leader int, at int64) { g.commit((leader+1)%3, at, protocol.Success) }},
		{"one way", false, func(g *testGroup, leader int, at int64) { g.oneway(leader, 15, update(at), nil) }},
		{"one way, through a follower", true, func(g *testGroup, leader int, at int64) { g.oneway((leader+1)%3, 15, update(at), nil) }},
		{"with a pull", false, func(g *testGroup, leader int, at int64) { g.call(leader, 11, pull(at), nil) }},
		{"with a pull, through a follower", true, func(g *testGroup, leader int, at int64) { g.call((leader+1)%3, 11, pull(at), nil) }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := newTestGroup(t, 3, func(o *Options) { o.FollowerReads = false })
				leader := g.leader()
				for range 10 {
					g.send(leader, "T", 0, "", "x", protocol.Success)
				}
				g.call(leader, 34, nil, consumerHeartbeat("c", "g", "T"))
				g.alike()
				want := func(what string, want int64) {
					t.Helper()
					g.pass(time.Second)
					if o, _, _ := g.members[leader].broker.State().ConsumerOffset("g", "T", 0); int64(o) != want {
						t.Errorf("%s: offset %d, want %d", what, o, want)
					}
				}
				tt.commit(g, leader, 6)
				want("a commit", 6)
				tt.commit(g, leader, 4)
				if tt.late {
					want("an old one", 6)
				} else {
					want("the consumer went back", 4)
				}
				for at := int64(7); at < 10; at++ { // at different moments between two flushes
					g.pass(37 * time.Millisecond)
					tt.commit(g, leader, at)
					g.pass(time.Millisecond)
					if err := g.members[leader].broker.Node().TransferLeadership(t.Context(), ""); err != nil {
						t.Fatal(err)
					}
					leader = g.leader(leader)
					want("leadership moved just after it", at)
				}
				g.reset(leader, "map[{RaftNode00 0 T}:2]", "queueId", 0, "offset", 2)
				tt.commit(g, leader, 8)
				want("before the group has heard of a reset", 2)
				g.call(leader, 11, pullFields("g", "T", 0, 2), nil) // now it has
				g.pass(time.Second)
				tt.commit(g, leader, 5)
				g.pass(time.Millisecond)
				if resp := g.administer(leader, 207, fields("groupName", "g", "cleanOffset", true)); resp.Code != protocol.Success {
					t.Fatal(resp.Code, resp.Remark)
				}
				g.pass(time.Second)
				if o, _, ok := g.members[leader].broker.State().ConsumerOffset("g", "T", 0); ok {
					t.Errorf("the group was deleted just after the commit, and has offset %d", o)
				}
			})
		})
	}
}

// TestCommitsWhileTheirGroupIsDeleted: what comes between the proposal of the deletion and its end does not bring
// offsets back.
func TestCommitsWhileTheirGroupIsDeleted(t *testing.T) {
	for _, connected := range []bool{true, false} {
		one(t, nil, func(t *testing.T, g *testGroup) {
			g.send(0, "T", 0, "", "x", protocol.Success)
			m := g.members[0].broker.member.Load()
			if _, err := rpc.ProposeAndWait(t.Context(), m.Proposer.Propose, state.AppendPutGroup(nil, state.DefaultGroup("g"), false), 1); err != nil {
				t.Fatal(err)
			}
			if connected {
				g.call(0, 34, nil, consumerHeartbeat("c", "g", "T"))
			}
			g.members[0].fs.AddHook(func(op *vfs.Op) error {
				if op.Kind == vfs.OpSync {
					g.pass(150 * time.Millisecond) // longer than commits are gathered
				}
				return nil
			})
			deleted := make(chan int32, 1)
			go func() { deleted <- g.administer(0, 207, fields("groupName", "g", "cleanOffset", true)).Code }()
			for len(deleted) == 0 { // the deletion may wait long before it is proposed
				g.pass(3 * time.Millisecond)
				g.oneway(0, 15, fields("consumerGroup", "g", "topic", "T", "queueId", 0, "commitOffset", 1), nil)
			}
			if code := <-deleted; code != protocol.Success {
				t.Fatal(code)
			}
			g.pass(time.Second)
			if o, _, ok := m.State.ConsumerOffset("g", "T", 0); ok {
				t.Errorf("connected %t: the group is gone, its offset is %d", connected, o)
			}
		})
	}
}

// TestALeaderThatStopsHandsOnWhatItGathered: a consumer says one way how far it is while leadership is handed over.
func TestALeaderThatStopsHandsOnWhatItGathered(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.send(leader, "T", 0, "", "x", protocol.Success)
		g.call(leader, 34, nil, consumerHeartbeat("c", "g", "T"))
		g.pass(time.Second)
		for i := range 3 {
			g.net.SetLatency(g.members[i].name, g.members[(i+1)%3].name, 10*time.Millisecond)
		}
		time.AfterFunc(20*time.Millisecond, func() {
			g.oneway(leader, 15, fields("consumerGroup", "g", "topic", "T", "queueId", 0, "commitOffset", 1), nil)
		})
		g.stop(leader)
		next := g.leader(leader)
		g.pass(time.Second)
		if at, _, _ := g.members[next].broker.State().ConsumerOffset("g", "T", 0); at != 1 {
			t.Errorf("offset %d", at)
		}
	})
}

// A leader that is cut off still proposes the one-way commits that it has gathered. They fail when it steps down, and
// must reach its successor.
func TestACommitThatADeposedLeaderProposedReachesTheNextOne(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.send(leader, "T", 0, "", "x", protocol.Success)
		g.call(leader, 34, nil, consumerHeartbeat("c", "g", "T"))
		g.pass(time.Second)
		for _, follower := range []int{(leader + 1) % 3, (leader + 2) % 3} {
			g.net.Cut(g.members[leader].name, g.members[follower].name)
		}
		g.oneway(leader, 15, fields("consumerGroup", "g", "topic", "T", "queueId", 0, "commitOffset", 1), nil)
		next := g.leader(leader)
		for _, follower := range []int{(leader + 1) % 3, (leader + 2) % 3} {
			g.net.Reset(g.members[leader].name, g.members[follower].name) // drops the entry that waits in the cut link
		}
		g.net.HealAll()
		g.eventually("the next leader has the offset", func() bool {
			at, _, _ := g.members[next].broker.State().ConsumerOffset("g", "T", 0)
			return at == 1
		})
	})
}

func commitFields(at int64) protocol.Fields {
	return fields("consumerGroup", "g", "topic", "T", "queueId", 0, "commitOffset", at)
}

// withCommittedOffset runs test with ten messages in a queue, of which the consumer group has committed five.
func withCommittedOffset(t *testing.T, test func(t *testing.T, g *testGroup, leader int)) {
	patient := func(o *Options) {
		o.Raft.HeartbeatTimeout, o.Raft.ElectionTimeout, o.Raft.LeaderLeaseTimeout = 1500*time.Millisecond, 1500*time.Millisecond, 1500*time.Millisecond
	}
	threeWith(t, patient, func(t *testing.T, g *testGroup, leader int) {
		for range 10 {
			g.send(leader, "T", 0, "", "x", protocol.Success)
		}
		g.call(leader, 34, nil, consumerHeartbeat("c", "g", "T"))
		g.commit(leader, 5, protocol.Success)
		g.pass(time.Second)
		test(t, g, leader)
	})
}

// Repeated offsets reach the log only to keep the group time, from which a new leader continues.
func TestRepeatedOffsetsAreNotReplicated(t *testing.T) {
	withCommittedOffset(t, func(t *testing.T, g *testGroup, leader int) {
		st := g.members[leader].broker.State()
		applied, groupTime := st.Applied(), st.GroupTime()
		for range 30 {
			for member := range 3 {
				g.commit(member, 5, protocol.Success)
				g.oneway(member, 15, commitFields(5), nil)
				g.call(member, 11, pullFields("g", "T", 0, 9, "sysFlag", protocol.PullCommitOffset|protocol.PullSubscription, "commitOffset", 5), nil)
			}
			g.pass(time.Second)
		}
		if entries, kept := st.Applied()-applied, st.GroupTime()-groupTime; entries > 4 || kept < 20_000 {
			t.Errorf("30 s of repeated commits made %d entries, which advanced the group time by %d ms", entries, kept)
		}
		g.wantOffset(leader, 5)
	})
}

// Some consumers make only two-way commits.
func TestRepeatedTwoWayCommitsKeepTheGroupTime(t *testing.T) {
	withCommittedOffset(t, func(t *testing.T, g *testGroup, leader int) {
		g.pass(30 * time.Second) // the entries that follow from the heartbeat are written by now
		st := g.members[leader].broker.State()
		applied, groupTime := st.Applied(), st.GroupTime()
		for range 30 {
			g.commit(leader, 5, protocol.Success)
			g.pass(time.Second)
		}
		if entries, kept := st.Applied()-applied, st.GroupTime()-groupTime; entries > 4 || kept < 20_000 {
			t.Errorf("30 s of repeated commits made %d entries, which advanced the group time by %d ms", entries, kept)
		}
	})
}

// A commit of the stored offset is no repetition while another one is buffered or proposed.
func TestTheLastCommitWinsOnASlowLink(t *testing.T) {
	withCommittedOffset(t, func(t *testing.T, g *testGroup, leader int) {
		for i := range 3 {
			g.net.SetLatency(g.members[i].name, g.members[(i+1)%3].name, 150*time.Millisecond)
		}
		random := rand.New(rand.NewPCG(1, 2))
		for round := range 60 {
			var last int64
			for n := 2 + random.IntN(6); n > 0; n-- {
				last = 5 + random.Int64N(2)
				if n == 1 && round%2 == 0 {
					g.commit(leader, last, protocol.Success)
				} else {
					g.oneway(leader, 15, commitFields(last), nil)
				}
				g.pass(time.Duration(1+random.IntN(160)) * time.Millisecond)
			}
			g.pass(2 * time.Second)
			if at, _, _ := g.members[leader].broker.State().ConsumerOffset("g", "T", 0); int64(at) != last {
				t.Fatalf("round %d: offset %d, but the last commit was %d", round, at, last)
			}
		}
	})
}

// The offset that a cut-off leader has stored may be outdated.
func TestACutOffLeaderDoesNotAcknowledgeARepeatedOffset(t *testing.T) {
	withCommittedOffset(t, func(t *testing.T, g *testGroup, leader int) {
		for _, follower := range []int{(leader + 1) % 3, (leader + 2) % 3} {
			g.net.Cut(g.members[leader].name, g.members[follower].name)
		}
		if resp, err := g.try(leader, 15, commitFields(5), nil); err == nil && resp.Code == protocol.Success {
			t.Error("the commit succeeded without a quorum")
		}
		g.net.HealAll()
	})
}
