package catalog

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/admin/placement"
)

var lossHistories = flag.Int("losses", 3, "how many histories TestRepeatedLosses runs")

// simulateLosses starts broker groups of one member that have a user. lose restores the catalog group to that moment,
// and then runs only it and the given broker groups.
func simulateLosses(t *testing.T, groups int, test func(c *cluster, lose func(up ...*group))) {
	if testing.Short() {
		t.Skip("it restarts broker groups many times")
	}
	simulateMinutes(t, groups, func(c *cluster, _ placement.Cluster) {
		c.must(c.groups[0].at().putUser("admin", "password"))
		test(c, c.backUpCatalog())
	})
}

func (c *cluster) backUpCatalog() (lose func(up ...*group)) {
	c.converge()
	file := c.groups[0].Backup()
	return func(up ...*group) {
		c.converge()
		for _, g := range c.groups {
			g.crash()
		}
		c.run(time.Second)
		c.groups[0].restore(file, false)
		c.bringBack(append(up, c.groups[0])...)
	}
}

func (c *cluster) bringBack(groups ...*group) {
	c.t.Helper()
	c.start(groups...)
	c.converge()
}

// The catalog group is restored again and again, while the other broker groups come and go. Each change is made through
// one of those, so no change is lost for good, and the last one of each record must win.
func TestRepeatedLosses(t *testing.T) {
	for i := range *lossHistories {
		seed := *firstSeed + uint64(i)
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			simulateLosses(t, 4, func(c *cluster, lose func(...*group)) {
				rng, others := rand.New(rand.NewPCG(seed, 3)), c.groups[1:]
				checks, sent, user := map[string]func() bool{}, map[*group]int{}, "user0"
				var log []string
				for n := int32(1); n <= 60; n++ {
					g, action, name := others[rng.IntN(len(others))], rng.IntN(11), user
					log = append(log, fmt.Sprintf("%d: action %d in %s", n, action, g.name))
					if action > 2 {
						c.bringBack(g)
					}
					switch action {
					case 0:
						lose(g)
					case 1:
						lose()
					case 2:
						g.crash()
					case 3:
						lose = c.backUpCatalog()
					case 4, 5:
						c.must(g.at().putUser(name, password(n)))
						text := g.state().Access().Texts["User:"+name]
						checks[name] = func() bool { return g.state().Access().Texts["User:"+name] == text }
					case 6:
						c.must(g.at().deleteUser(name))
						checks[name], user = func() bool { return !g.hasUser(name) }, fmt.Sprint("user", n)
					case 7:
						c.must(g.at().putGroup("billing", n))
						checks["consumer group"] = func() bool { return g.state().Group("billing").RetryMaxTimes == n }
					case 8:
						c.must(g.at().set(fmt.Sprint("fileReservedTime=", n)))
						checks["retention of "+g.name] = func() bool { return g.state().Settings()["fileReservedTime"] == fmt.Sprint(n) }
					case 9:
						c.must(g.at().deleteTopic(orders, false))
						sent[g] = 0
						fallthrough
					case 10:
						c.must(errors.Join(g.at().putTopic(orders, n), g.at().send(orders)))
						sent[g]++
						checks["topic of "+g.name] = func() bool { return g.messages(orders) == sent[g] && g.state().Topic(orders).SysFlag == n }
					}
				}
				c.bringBack(others...)
				for name, holds := range checks {
					if !holds() {
						c.t.Errorf("the last change of %s is lost", name)
					}
				}
				if c.t.Failed() {
					c.t.Log(strings.Join(log, "; "))
				}
			})
		})
	}
}

func TestARevokedUserDoesNotReturn(t *testing.T) {
	for name, play := range map[string]func(c *cluster, lose func(...*group), stale, other *group){
		"after a second loss": func(c *cluster, lose func(...*group), stale, other *group) {
			c.must(other.at().deleteUser("revoked"))
			lose()
			c.bringBack(stale)
			lose(other)
		},
		"if the catalog did not know the user": func(c *cluster, lose func(...*group), _, _ *group) {
			lose()
			c.must(c.groups[0].at().deleteUser("revoked"))
		},
		"after many leaders": func(c *cluster, _ func(...*group), _, other *group) {
			g0, lose := c.groups[0], c.backUpCatalog()
			c.must(other.at().deleteUser("revoked"))
			lose()
			for n := range int32(34) {
				g0.crash()
				c.start(g0)
				c.must(g0.at().putGroup("billing", n))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulateLosses(t, 3, func(c *cluster, lose func(...*group)) {
				stale, other := c.groups[1], c.groups[2]
				c.must(stale.at().putUser("revoked", "password"))
				stale.crash()
				play(c, lose, stale, other)
				c.bringBack(stale, other)
				if other.hasUser("revoked") {
					c.t.Error("the user is back")
				}
			})
		})
	}
}

// The changes are from below feature level 13, so each copy has only its own topics and settings, and no deletions.
func TestCopiesFromBeforeTheUpgradeAreMerged(t *testing.T) {
	for first := range 2 {
		simulateOperations(t, []int{1, 1, 1}, levelOfCommands, func(c *cluster, _ placement.Cluster) {
			g1, g2 := c.groups[1], c.groups[2]
			c.must(errors.Join(g1.at().putUser("admin", "password"), g1.at().putUser("old", "password"), g1.at().set("fileReservedTime=1")))
			lose := c.backUpCatalog()
			c.must(errors.Join(g1.at().putUser("brief", "password"), g1.at().set("fileReservedTime=720")))
			g1.crash()
			c.must(errors.Join(g2.at().deleteUser("brief"), g2.at().deleteUser("old")))
			c.runAtLevel(0)
			lose()
			c.bringBack(c.groups[1+first])
			c.bringBack(c.groups[2-first])
			if s := g1.state(); g1.hasUser("brief") || g1.hasUser("old") || s.Settings()["fileReservedTime"] != "720" {
				c.t.Errorf("users %v, settings %v", s.Access().Texts, s.Settings())
			}
		})
	}
}

func TestAMergeLeavesASuperUser(t *testing.T) {
	simulateLosses(t, 2, func(c *cluster, lose func(...*group)) {
		g0, g1 := c.groups[0], c.groups[1]
		anonymous := g0.at()
		c.must(g1.at().deleteUser("admin"))
		lose()
		c.client = c.newClient("admin", "password")
		c.must(g0.at().set("authenticationEnabled=true"))
		c.bringBack(g1)
		c.refused(anonymous.send(orders), "username cannot be null")
		c.must(g1.at().putTopic(orders, 0))
	})
}

func TestABackupFromBeforeAuthenticationLetsNobodyIn(t *testing.T) {
	for i := range 2 {
		simulateLosses(t, 2, func(c *cluster, _ func(...*group)) {
			restored, other := c.groups[i], c.groups[1-i]
			file, anonymous := restored.Backup(), restored.at()
			c.client = c.newClient("admin", "password")
			c.must(other.at().set("authenticationEnabled=true"))
			c.cached.ClusterID, c.cached.AccessControl = other.status().Cluster, true
			c.converge()
			other.crash()
			restored.restore(file, false)
			restored.boot()
			c.run(time.Minute)
			c.refused(anonymous.send(orders), "waits for the cluster catalog")
			c.bringBack(other, restored)
			c.refused(anonymous.send(orders), "username cannot be null")
		})
	}
}

func TestACatalogWithUsersDoesNotGiveWayToAnOlderOne(t *testing.T) {
	simulateOperations(t, []int{1, 1}, 0, func(c *cluster, _ placement.Cluster) {
		g0, g1 := c.groups[0], c.groups[1]
		c.cached.ClusterID = g0.status().Cluster
		g1.crash()
		g0.wipe()
		c.start(g0) // empty, for want of a copy
		c.must(g0.at().putUser("admin", "password"))
		g0.crash()
		g0.recover()
		c.bringBack(g0, g1)
		if !g1.hasUser("admin") {
			c.t.Error("the users are gone")
		}
	})
}

func TestAMergeBringsBackABrokerGroupThatIsDown(t *testing.T) {
	if testing.Short() {
		t.Skip("it restarts broker groups many times")
	}
	simulate(t, []int{1, 1, 1}, func(c *cluster) {
		g1, added := c.groups[1], c.groups[2]
		c.start(c.groups[:2]...)
		lose := c.backUpCatalog()
		c.start(added)
		c.must(added.at().putTopic(orders, 0))
		lose()
		c.bringBack(g1)
		added.wipe()
		c.bringBack(added)
		if added.state().Topic(orders) == nil {
			c.t.Error("it has not got its topic back")
		}
	})
}

func TestAMergeKeepsEveryRetirement(t *testing.T) {
	simulateLosses(t, 4, func(c *cluster, lose func(...*group)) {
		g0 := c.groups[0]
		c.must(g0.at().ask(placement.CodeSetState, nil, []byte(`{"group":"g2","to":"retired","force":true}`)))
		lose()
		c.must(g0.at().ask(placement.CodeSetState, nil, []byte(`{"group":"g3","to":"retired","force":true}`)))
		c.bringBack(c.groups[1])
		if list := g0.state().Settings()["retiredBrokerGroups"]; list != "g2,g3" {
			c.t.Errorf("retired are %s", list)
		}
	})
}

func TestAMergeKeepsAResizeWhole(t *testing.T) {
	simulateOperations(t, []int{1, 1}, 0, func(c *cluster, op placement.Cluster) {
		c.createTopic(op, orders, 1, true)
		lose := c.backUpCatalog()
		c.must(resize(c.ctx, newResizer(op), placement.Target{Total: 4}))
		lose()
		c.must(c.groups[0].at().putTopic(orders, 1))
		c.bringBack(c.groups[1])
		c.wantQueues(orders, "2/2 2/2")
	})
}

// The new topic of that name may be compacted, or have a short retention.
func TestAMergeDoesNotTakeARestoredTopicForItsSuccessor(t *testing.T) {
	simulateOperations(t, []int{1, 1}, 0, func(c *cluster, _ placement.Cluster) {
		g0 := c.groups[0]
		c.must(errors.Join(g0.at().putTopic(orders, 1), g0.at().send(orders)))
		lose := c.backUpCatalog()
		c.must(errors.Join(g0.at().deleteTopic(orders, true), g0.at().putTopic(orders, 2)))
		lose()
		c.bringBack(c.groups[1])
		if g0.messages(orders) != 1 || g0.state().Topic(orders).SysFlag != 1 {
			c.t.Errorf("%d messages in %+v", g0.messages(orders), g0.state().Topic(orders))
		}
	})
}

func TestAnAdoptionRevivesNoOperation(t *testing.T) {
	simulateOperations(t, []int{1, 1, 1}, 0, func(c *cluster, op placement.Cluster) {
		g1, g2 := c.groups[1], c.groups[2]
		r := newRetirer(op, "g2")
		c.abandon(&r.Report, "routes no longer offer", r.Run)
		c.converge()
		file := g1.Backup()
		_, err := r.Cancel(c.ctx)
		c.must(err)
		g1.wipe()
		g1.name, g1.Name = "g5", "g5"
		g1.Restore(file)
		c.start(g1)
		plan, err := c.adopt("g5")
		c.must(err)
		if ops := c.groups[0].leader().broker.Status().Operations; len(ops) > 0 || len(plan.Conflicts) > 0 {
			c.t.Errorf("operations %+v and conflicts %+v about %s", ops, plan.Conflicts, g2.name)
		}
	})
}
