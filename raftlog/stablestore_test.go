package raftlog

import (
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog/internal/stable"
)

// TestAFailedTermWriteStopsOnlyTheMember covers each way in which raft comes to write a term. Raft panics if that
// fails, which would also end the other broker groups of the process.
func TestAFailedTermWriteStopsOnlyTheMember(t *testing.T) {
	// Each case breaks the stable store of a member, causes a new term, and returns that member.
	for name, newTerm := range map[string]func(c *testCluster) *testNode{
		"a leader is asked for its vote": func(c *testCluster) *testNode {
			leader := c.leader()
			leader.node.store.stable.Close()
			c.followers()[0].node.engine.running().trans.TimeoutSelf()
			return leader
		},
		"a follower is asked for its vote": func(c *testCluster) *testNode {
			followers := c.followers()
			followers[0].node.store.stable.Close()
			before, _ := followers[1].node.Leadership()
			followers[1].node.engine.running().trans.TimeoutSelf()
			c.until("a leader of a new term", 5*time.Second, func() bool { // the old one would lose the next proposal
				leader := c.leader()
				return leader != nil && leader.node.Status().Term > before.Term
			})
			return followers[0]
		},
		"a follower starts an election": func(c *testCluster) *testNode {
			follower := c.followers()[0]
			follower.node.store.stable.Close()
			follower.node.engine.running().trans.TimeoutSelf()
			return follower
		},
		"a follower hears from a new leader": func(c *testCluster) *testNode {
			followers := c.followers()
			broken, next := followers[0], followers[1]
			broken.node.store.stable.Close()
			c.net.Refuse(next.name, broken.name)
			c.net.Reset(next.name, broken.name)
			next.node.engine.running().trans.TimeoutSelf()
			c.until("a new leader", 5*time.Second, func() bool { return c.leader() == next })
			c.net.HealAll()
			return broken
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, c *testCluster) {
				want := c.sendTexts("before", 10)
				c.converged(5 * time.Second)
				broken := newTerm(c)
				began := time.Now()
				if err := <-broken.ended; err == nil || !strings.Contains(err.Error(), "stable store: CurrentTerm") {
					t.Errorf("the member ended with %v", err)
				}
				if took := time.Since(began); took >= abandonMax {
					t.Errorf("the member stopped after %v, so something hung", took)
				}
				broken.node = nil
				broken.host.Kill()
				want = append(want, c.sendTexts("without it", 10)...)
				c.start(broken.name)
				contains(t, c.converged(10*time.Second), want)
			})
		})
	}
}

// TestAFailedFirstTermWriteIsAnError covers the term that raft writes while it is constructed, on the goroutine of its
// caller.
func TestAFailedFirstTermWriteIsAnError(t *testing.T) {
	store, err := stable.Open(vfs.MemDir(t), func(error) {})
	if err != nil {
		t.Fatal(err)
	}
	store.Close()
	if _, err := newStableStore(store); err == nil || !strings.Contains(err.Error(), "stable store: CurrentTerm") {
		t.Errorf("got %v", err)
	}
}
