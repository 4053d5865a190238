package sim

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/test/history"
)

// successionMax is how long a majority may take to find a leader when another one has died for good.
const successionMax = 20 * time.Second

// succession kills the leader for good while it gives a member its vote, with the others at different distances: who is
// left is a majority of the new configuration and has to find a leader (checker K15), whatever each of them has heard
// of the change.
func (op *operator) succession(seed uint64) {
	c := op.c
	r := rand.New(rand.NewPCG(seed, 5))
	leader, followers := op.rest(r)
	if len(followers) < 2 {
		return
	}
	grown := c.member(followers[0])
	node := leader.node()
	done := op.change(func(ctx context.Context) error { return node.DemoteMember(ctx, string(grown.node().ID())) })
	c.until("the member has no vote", 10*time.Second, func() bool { return len(done) > 0 })
	if err := <-done; err != nil || c.Leader() != leader.name {
		c.History.Event("%s not demoted: %v", grown.name, err)
		return
	}
	c.History.Event("%s gets its vote from %s, which dies", grown.name, leader.name)
	for _, f := range followers[1:] {
		c.net.SetLatency(leader.host, c.member(f).host, time.Duration(r.Int64N(int64(300*time.Millisecond))))
	}
	op.change(func(ctx context.Context) error { return node.AddMember(ctx, grown.name, grown.RaftAddr(), true) })
	time.Sleep(time.Duration(r.Int64N(int64(60 * time.Millisecond))))
	if r.IntN(2) == 0 {
		c.Kill(leader.name)
	} else {
		c.PowerCut(leader.name)
	}
	c.Heal()
	c.Run(tick)
	if !op.majorityLives() {
		c.History.Event("the vote was not given before")
		return
	}
	c.until("the others have a leader", successionMax, func() bool { l := c.Leader(); return l != "" && l != leader.name })
}

// rest ends the load and every fault, and returns who leads a whole group and who follows, in any order.
func (op *operator) rest(r *rand.Rand) (leader *Member, followers []string) {
	c := op.c
	c.healAll()
	c.stopLoad()
	if !c.until("the group is whole", settleMax, func() bool { c.startAll(); return c.whole() }) {
		return nil, nil
	}
	followers = c.Followers()
	r.Shuffle(len(followers), func(i, j int) { followers[i], followers[j] = followers[j], followers[i] })
	return c.member(c.Leader()), followers
}

// change makes a change of the members beside the driver.
func (op *operator) change(do func(context.Context) error) <-chan error {
	done := make(chan error, 1)
	op.c.aside.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		done <- do(ctx)
	})
	return done
}

// takeOut has an operator remove a member, or take its vote, while as many are dead as may be: a group that served goes
// on to (checker K15).
func (op *operator) takeOut(seed uint64) {
	c := op.c
	r := rand.New(rand.NewPCG(seed, 6))
	leader, followers := op.rest(r)
	if len(followers) < 2 {
		return
	}
	node, other, dead := leader.node(), c.member(followers[0]), followers[1:1+len(followers)/2]
	what, do := "remove-peer", node.RemoveMember
	if r.IntN(2) == 0 {
		what, do = "demote", node.DemoteMember
	}
	id := string(other.node().ID())
	c.Kill(dead...)
	done := op.change(func(ctx context.Context) error { return do(ctx, id) })
	c.until("the operator has an answer", 20*time.Second, func() bool { return len(done) > 0 })
	err := <-done
	c.History.Event("%s %s while %v are dead: %v", what, other.name, dead, err)
	c.Run(history.Recovery)
	c.until("the group serves after "+what, successionMax, func() bool { return c.Leader() != "" })
	if err == nil {
		op.Replace(other.name)
	}
}

// majorityLives reports whether the members that run are a majority of the voters in the newest configuration that one
// of them has.
func (op *operator) majorityLives() bool {
	var newest raftlog.Status
	runs := map[raftlog.ServerID]bool{}
	for _, m := range op.c.members {
		if n := m.node(); n != nil {
			s := n.Status()
			runs[s.Self] = true
			if s.LastIndex > newest.LastIndex {
				newest = s
			}
		}
	}
	voters, running := 0, 0
	for _, m := range newest.Members {
		if m.Voter {
			voters++
			if runs[m.ID] {
				running++
			}
		}
	}
	return running > voters/2
}
