package catalog

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A power failure with store.flush = "async" takes back the end of the catalog, and so does a disk snapshot. Neither
// changes the lineage.
func TestACatalogThatLostChangesDeletesNoTopic(t *testing.T) {
	for name, overtakes := range map[string]bool{"the other group is ahead": false, "the catalog has overtaken it": true} {
		t.Run(name, func(t *testing.T) {
			simulate(t, []int{1, 1}, func(c *cluster) {
				g0, g1 := c.groups[0], c.groups[1]
				c.holdLevel()
				c.start(g0, g1)
				c.must(g0.at().putUser("revoked", "password"))
				g0.crash()
				disk := g0.members[0].Node.Snapshot()
				c.start(g0)
				c.must(errors.Join(g1.at().deleteUser("revoked"), g1.at().putTopic("orders", 0), g1.at().send("orders")))
				g0.crash()
				g0.members[0].Node.Storage = disk
				if overtakes {
					g1.cutFrom(g0)
				}
				c.start(g0)
				c.run(20 * time.Second)
				for i := range 5 {
					if err := g0.at().putTopic(fmt.Sprint("t", i), 0); overtakes {
						c.must(err)
					} else if err == nil {
						c.t.Error("the catalog accepts a change although a broker group is ahead of it")
					}
				}
				c.net.HealAll()
				c.run(20 * time.Second)
				err := g1.at().putTopic("orders", 1)
				if n := g1.messages("orders"); n != 1 {
					c.t.Fatalf("after an update the topic has %d messages", n)
				}
				c.refused(err, "raftmq cluster adopt")
				_, err = c.adopt("g1")
				c.must(errors.Join(err, g1.at().putTopic("orders", 1)))
				c.converge()
				if g0.hasUser("revoked") || g1.messages("orders") != 1 {
					c.t.Errorf("user %v, %d messages", g0.hasUser("revoked"), g1.messages("orders"))
				}
			})
		})
	}
}

// A broker group without users allows every request, even if authentication is enabled.
func TestUsersAreReplacedWithoutAMomentOfNone(t *testing.T) {
	hasUsers := func(g *group) bool {
		return slices.ContainsFunc(slices.Collect(maps.Keys(g.state().Access().Texts)), func(name string) bool { return strings.HasPrefix(name, "User:") })
	}
	for preferred := range 2 {
		simulate(t, []int{1, 1}, func(c *cluster) {
			winner, loser := c.groups[preferred], c.groups[1-preferred]
			c.upgrade(func() {
				c.must(loser.at().putUser("old", "password"))
				for i := range 5 { // their rules fill a log entry
					user := fmt.Sprint("new", i)
					c.must(winner.at().putUser(user, "password"))
					for n := 0; len(winner.state().Access().Texts["Rules:"+user]) < 53_000; {
						var entries []string
						for ; len(entries) < 50; n++ {
							entries = append(entries, fmt.Sprintf(`{"resource":"Topic:%0120d","actions":["Pub"],"decision":"Allow"}`, n))
						}
						body := fmt.Sprintf(`{"subject":"User:%s","policies":[{"policyType":"Custom","entries":[%s]}]}`, user, strings.Join(entries, ","))
						c.must(winner.at().ask(protocol.CodeAuthCreateACL, fields{"subject", "User:" + user}, []byte(body)))
					}
				}
			})
			adopted := make(chan error, 1)
			go func() {
				_, err := c.adopt(winner.name)
				adopted <- err
			}()
			always := true
			for ; len(adopted) == 0; c.run(step / 2) {
				always = always && hasUsers(loser)
			}
			c.must(<-adopted)
			c.converge()
			if !always || loser.hasUser("old") {
				c.t.Errorf("%s always had users: %v; it has the old one: %v", loser.name, always, loser.hasUser("old"))
			}
		})
	}
}

func TestACreationDuringADeletionIsNotLost(t *testing.T) {
	simulate(t, []int{1, 1}, func(c *cluster) {
		g0, g1 := c.groups[0], c.groups[1]
		c.start(g0, g1)
		for delay := range 24 {
			c.must(errors.Join(g1.at().putGroup("billing", 1), g1.at().putTopic("orders", 0)))
			for _, pair := range [][2]func() error{
				{func() error { return g1.at().deleteGroup("billing") }, func() error { return g0.at().putGroup("billing", 2) }},
				{func() error { return g1.at().deleteTopic("orders", false) }, func() error { return g1.at().putTopic("orders", 1) }},
			} {
				deleted := make(chan error, 1)
				go func() { deleted <- pair[0]() }()
				c.run(time.Duration(delay) * step / 2)
				c.must(errors.Join(pair[1](), <-deleted))
				c.converge()
			}
		}
	})
}

func TestASubscriptionDuringAnElectionReachesTheOtherGroups(t *testing.T) {
	t.Run("at the present level", func(t *testing.T) { subscribeDuringAnElection(t, 0) })
	t.Run("with the level held", func(t *testing.T) { subscribeDuringAnElection(t, levelOfCommands) })
}

func subscribeDuringAnElection(t *testing.T, level uint32) {
	simulate(t, []int{1, 3}, func(c *cluster) {
		c.runAtLevel(level)
		g0, g1 := c.groups[0], c.groups[1]
		c.start(g0, g1)
		g1.leader().crash()
		var groups []string
		for _, m := range g1.members { // one of them becomes the leader
			if m.broker != nil {
				groups = append(groups, "at-"+m.name)
				c.must(m.at().subscribe("at-"+m.name, "orders")) // the consumer's only heartbeat
			}
		}
		c.until(func() string {
			for _, group := range groups {
				if !g0.state().Subscribed(group, "orders") {
					return "g0 does not know the subscription of " + group
				}
			}
			return ""
		})
	})
}

func TestTheSubscribersInARequestNeedNoReport(t *testing.T) {
	simulate(t, []int{1, 1, 1}, func(c *cluster) {
		g0, g1, g2 := c.groups[0], c.groups[1], c.groups[2]
		c.start(g0, g1, g2)
		c.must(g1.at().putTopic("orders", 0))
		g1.cutFrom(g0)
		c.must(g1.at().subscribe("billing", "orders"))
		_, err := c.client.Admin().ChangeTopic(c.ctx, []string{g2.at().addr}, client.TopicChange{Name: "orders"})
		c.must(errors.Join(err, g2.at().send("orders")))
		check := func(when string) {
			if s := g2.state(); !s.Subscribed("billing", "orders") || s.HasOffset("billing", "orders", 0) {
				c.t.Errorf("%s, billing does not start at the first message", when)
			}
		}
		check("before the report")
		c.net.HealAll()
		c.run(20 * time.Second)
		c.converge()
		check("after the report")
		if n := len(g0.state().Catalog().Records("subscription")); n != 1 {
			c.t.Errorf("the catalog has %d subscriptions", n)
		}
	})
}
