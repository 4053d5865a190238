package raftlog

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/internal/wire"
)

// memberChange is one change of the members, proposed to raft itself, so that it may meet members that are silent.
type memberChange struct {
	name    string
	removes bool // the leader sends the member nothing more
	targets func(c *testCluster) *testNode
	propose func(r *raft.Raft, id raft.ServerID) raft.IndexFuture
}

func aFollower(c *testCluster) *testNode { return c.followers()[0] }

// theNewest is a member that was added without a vote.
func theNewest(c *testCluster) *testNode {
	c.t.Helper()
	name := fmt.Sprint("n", len(c.peers))
	c.peers = append(c.peers, Peer{Name: name, Address: name + ":" + testPort})
	tn := c.start(name)
	if err := c.leader().node.AddMember(c.t.Context(), name, name+":"+testPort, false); err != nil {
		c.t.Fatal(err)
	}
	return tn
}

func removal(r *raft.Raft, id raft.ServerID) raft.IndexFuture  { return r.RemoveServer(id, 0, 0) }
func demotion(r *raft.Raft, id raft.ServerID) raft.IndexFuture { return r.DemoteVoter(id, 0, 0) }

var memberChanges = []memberChange{
	{"promote", false, theNewest, func(r *raft.Raft, id raft.ServerID) raft.IndexFuture {
		return r.AddVoter(id, raft.ServerAddress(id), 0, 0)
	}},
	{"demote", false, aFollower, demotion},
	{"remove", true, aFollower, removal},
	{"demote the leader", false, (*testCluster).leader, demotion},
	{"remove the leader", true, (*testCluster).leader, removal},
}

var everyChange = flag.Bool("every-change", false, "try all changes of the members with all groups instead of each ninth")

// TestAGroupSurvivesItsLeaderDuringAChange: the leader dies, or everybody loses power and comes back, when any number
// of the others has the change in its log, the member that it is about among them or not. Whoever lives is a majority
// of the members before the change, and elects a leader if it is one after it, too.
func TestAGroupSurvivesItsLeaderDuringAChange(t *testing.T) {
	tried := 0
	for members := 2; members <= 5; members++ {
		for _, change := range memberChanges {
			for holders := 0; holders < members; holders++ {
				for _, told := range []bool{false, true} { // the member that the change is about
					for _, power := range []bool{false, true} {
						if members == 2 && !power {
							continue // one of two is no majority
						}
						if tried++; tried%9 != 0 && !*everyChange {
							continue
						}
						t.Run(fmt.Sprintf("%s in %d, %d have it, told %v, power cut %v", change.name, members, holders, told, power), func(t *testing.T) {
							synctest.Test(t, func(t *testing.T) { survivesAChange(t, members, change, holders, told, power) })
						})
					}
				}
			}
		}
	}
}

func survivesAChange(t *testing.T, members int, change memberChange, holders int, told, power bool) {
	c := newTestCluster(t, []string{"n0", "n1", "n2", "n3", "n4"}[:members]...)
	for _, p := range c.peers {
		c.start(p.Name)
	}
	c.waitLeader()
	want := c.sendTexts("a", 3)
	target, leader := change.targets(c), c.leader()
	c.converged(5 * time.Second)
	if target == leader && told {
		return // it always has it
	}
	var have []*testNode
	if told {
		have = append(have, target)
	}
	for _, f := range c.followers() {
		if f == target {
			continue
		}
		if holders--; holders >= 0 {
			have = append(have, f)
		}
	}
	if holders > 0 {
		return // there are no more
	}
	for _, f := range c.followers() {
		if !slices.Contains(have, f) {
			c.net.Cut(leader.name, f.name)
			c.net.Reset(leader.name, f.name)
		}
	}
	last := leader.node.Status().LastIndex
	change.propose(leader.node.engine.running().raft, raft.ServerID(target.node.ID()))
	has := func(tn *testNode) bool {
		e, err := tn.node.store.log.Header(last + 1)
		return err == nil && raft.LogType(e.Type) == raft.LogConfiguration
	}
	c.until("the change to be where it should", 200*time.Millisecond, func() bool {
		return has(leader) && !slices.ContainsFunc(have, func(f *testNode) bool { return !has(f) })
	})
	// One of them has one entry more, so that nobody else may win while it counts.
	if newest := slices.IndexFunc(have, func(f *testNode) bool { return f != target || !change.removes }); newest >= 0 && target != leader {
		for i, f := range have {
			if i != newest {
				c.net.Cut(leader.name, f.name)
				c.net.Reset(leader.name, f.name)
			}
		}
		before := have[newest].node.Status().LastIndex
		if err := leader.node.Propose(textRecord("in flight"), 1, make(outcomes, 1)); err != nil {
			t.Fatal(err)
		}
		c.until("the newest entry to be with one", 200*time.Millisecond, func() bool { return have[newest].node.Status().LastIndex > before })
	}
	after := leader.node.engine.running().voters()
	committed := 0
	for _, f := range append(have, leader) {
		if slices.Contains(after, f.node.ID()) {
			committed++
		}
	}
	if power {
		for _, p := range c.peers {
			c.end(p.Name, keepSynced)
		}
		c.net.HealAll()
		for _, p := range c.peers {
			c.start(p.Name)
		}
	} else {
		c.kill(leader.name)
		c.net.HealAll()
		living := len(after)
		if slices.Contains(after, leader.node.ID()) {
			living--
		}
		if living <= len(after)/2 && committed > len(after)/2 {
			return // the change is committed, and of two voters one is dead
		}
	}
	c.until("a leader", time.Minute, func() bool { return c.leader() != nil })
	c.pass(2 * time.Second) // a member whose timer expired during the election may still depose the winner
	want = append(want, c.sendTexts("b", 3)...)
	contains(t, c.leader().state.all(), want)
}

// TestARemovedMemberDisturbsNobody: it was away when it was removed, and comes back as if it had a vote. It neither
// wins nor deposes, whether it waits for its timer or stands for election at once, again and again.
func TestARemovedMemberDisturbsNobody(t *testing.T) {
	for _, change := range []memberChange{memberChanges[1], memberChanges[2]} {
		t.Run(change.name, func(t *testing.T) {
			started(t, []string{"n0", "n1", "n2", "n3"}, func(t *testing.T, c *testCluster) {
				leader, gone := c.leader(), c.followers()[0]
				others := c.followers()[1:]
				c.net.Isolate(gone.name)
				if err := change.propose(leader.node.engine.running().raft, raft.ServerID(gone.node.ID())).Error(); err != nil {
					t.Fatal(err)
				}
				term := leader.node.Status().Term
				for _, f := range others { // it hears of nothing, and can ask everybody
					c.net.Heal(gone.name, f.name)
				}
				c.net.HealOneWay(gone.name, leader.name)
				for range 20 {
					gone.node.engine.running().trans.TimeoutSelf()
					c.pass(300 * time.Millisecond)
					if s := leader.node.Status(); s.State != "leader" || s.Term != term {
						t.Fatalf("the leader of term %d is %s in term %d", term, s.State, s.Term)
					}
				}
				// The leader dies: its successor is one of the others.
				c.kill(leader.name)
				c.until("another leader", 10*time.Second, func() bool { return c.leader() != nil })
				if c.leader() == gone {
					t.Error("the removed member leads")
				}
			})
		})
	}
}

// TestWhatAVoterHoldsAgainstACandidate is the comparison of a member whose newest configuration has no vote for it.
func TestWhatAVoterHoldsAgainstACandidate(t *testing.T) {
	bubble(t, func(t *testing.T, c *testCluster) {
		c.sendTexts("a", 3)
		c.converged(time.Second)
		leader, f := c.leader(), c.followers()[0]
		other := c.followers()[1]
		c.net.Cut(leader.name, other.name)
		c.net.Reset(leader.name, other.name)
		last := f.node.Status().LastIndex
		memberChanges[1].propose(leader.node.engine.running().raft, raft.ServerID(f.node.ID()))
		c.until("the demotion", 100*time.Millisecond, func() bool { return f.node.Status().LastIndex > last })
		term := uint64(leader.node.Status().Term)
		for _, test := range []struct {
			index offset.Index
			term  uint64
			shown offset.Index
		}{
			{last, term, last + 1},         // it lacks the demotion only
			{last - 1, term, last - 1},     // it lacks what had this member's vote
			{last + 1, term, last + 1},     // it has all
			{last + 5, term - 1, last + 5}, // it is of an older term
		} {
			_, v := f.node.engine.Candidate(raft.ServerID(other.node.ID()), wire.Vote{Term: term + 1, LastIndex: uint64(test.index), LastTerm: test.term})
			if v.LastIndex != uint64(test.shown) {
				t.Errorf("a candidate with entry %d of term %d is shown to raft with entry %d, want %d", test.index, test.term, v.LastIndex, test.shown)
			}
		}
	})
}
