package raftlog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// started runs f with a started group of so many members, whose leader is known and which have all applied the same.
func started(t *testing.T, names []string, f func(t *testing.T, c *testCluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, names...)
		for _, p := range c.peers {
			c.start(p.Name)
		}
		c.waitLeader()
		c.converged(5 * time.Second)
		f(t, c)
	})
}

// TestAChangeLeavesAMajorityThatAnswers makes every change that takes a vote, of every member, in groups of which as
// many are dead as may be. What would stop the group is refused, names the dead, and leaves the group as it was;
// everything else is done.
func TestAChangeLeavesAMajorityThatAnswers(t *testing.T) {
	changes := map[string]func(*Node, context.Context, string) error{"remove": (*Node).RemoveMember, "demote": (*Node).DemoteMember}
	groups := [][]string{{"n0"}, {"n0", "n1"}, {"n0", "n1", "n2"}, {"n0", "n1", "n2", "n3"}, {"n0", "n1", "n2", "n3", "n4"}}
	for what, change := range changes {
		for _, names := range groups {
			for dead := 0; dead <= (len(names)-1)/2; dead++ {
				targets := []int{0, min(1, len(names)-1), len(names) - 1} // the leader, a follower that lives if any does, one of the dead
				for _, target := range slices.Compact(targets) {
					t.Run(fmt.Sprintf("%s %d of %d with %d dead", what, target, len(names), dead), func(t *testing.T) {
						started(t, names, func(t *testing.T, c *testCluster) {
							leader := c.leader()
							order := []string{leader.name}
							for _, f := range c.followers() {
								order = append(order, f.name)
							}
							silent := order[len(order)-dead:]
							for _, name := range silent {
								c.kill(name)
							}
							living, left := len(names)-dead, len(names)-1
							if target < living {
								living--
							}
							err := change(leader.node, t.Context(), order[target])
							if living <= left/2 {
								if !errors.Is(err, ErrNoMajority) || !errors.Is(err, ErrNotAppended) {
									t.Errorf("%d of %d voters would be left alive, and the answer is: %v", living, left, err)
								}
								for _, name := range silent {
									if !strings.Contains(err.Error(), name+"@") {
										t.Errorf("%s is dead and not named: %v", name, err)
									}
								}
							} else if err != nil {
								t.Errorf("%d of %d voters are left alive, and the change fails: %v", living, left, err)
							}
							c.sendTexts("after", 3)
						})
					})
				}
			}
		}
	}
}

// TestAGroupThatCanDoWithoutAMember asks for each member, at once after others have died: what the leader was told
// before does not count.
func TestAGroupThatCanDoWithoutAMember(t *testing.T) {
	for _, names := range [][]string{{"n0"}, {"n0", "n1", "n2"}, {"n0", "n1", "n2", "n3"}, {"n0", "n1", "n2", "n3", "n4"}} {
		for dead := range names {
			started(t, names, func(t *testing.T, c *testCluster) {
				leader := c.leader()
				var gone string
				for _, f := range c.followers()[:dead] {
					c.kill(f.name)
					gone = f.name
				}
				for _, member := range append(names, "stranger") {
					living := len(names) - dead
					if member != "stranger" && c.nodes[member].node != nil {
						living--
					}
					err := leader.node.ConfirmWithout(t.Context(), member)
					if living > len(names)/2 != (err == nil) {
						t.Errorf("%d of %d members live without %s: %v", living, len(names), member, err)
					}
					mustNameGone := errors.Is(err, ErrNoMajority) && dead > 1 && gone != member
					if (err != nil && !errors.Is(err, ErrNotAppended)) || (mustNameGone && !strings.Contains(err.Error(), gone+"@")) {
						t.Errorf("%s is dead, and the answer is: %v", gone, err)
					}
				}
			})
		}
	}
}

// TestAChangeWhoseLeaderIsLostIsUnknown: the change is in the leader's log when the others fall silent.
func TestAChangeWhoseLeaderIsLostIsUnknown(t *testing.T) {
	bubble(t, func(t *testing.T, c *testCluster) {
		leader, f := c.leader(), c.followers()
		entries := leader.node.Status().LastIndex
		answer := make(chan error, 1)
		for _, other := range f { // they answer heartbeats, and take no more entries
			_, release := other.fs.Hang(entrySync)
			defer release()
		}
		go func() { answer <- leader.node.RemoveMember(t.Context(), f[0].name) }()
		c.until("the change to be appended", 5*time.Second, func() bool { return leader.node.Status().LastIndex > entries })
		for _, other := range f {
			c.net.Cut(leader.name, other.name)
		}
		if err := <-answer; !errors.Is(err, ErrUnknown) || errors.Is(err, ErrNotAppended) {
			t.Errorf("the change may yet be committed, and the answer is: %v", err)
		}
	})
}
