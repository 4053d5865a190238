package catalog

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/test/simcluster"
)

// restore replaces the data of a broker group of one member, and leaves it stopped.
func (g *group) restore(file []byte, asCopy bool) {
	g.wipe()
	reader, err := raftlog.OpenBackup(bytes.NewReader(file))
	g.c.must(err)
	reader.Copy = asCopy
	_, err = reader.Restore(g.Members[0].RaftOptions())
	g.c.must(err)
}

// snapshot returns a function that stops a broker group of one member, and returns it to its present disk.
func (g *group) snapshot() (revert func()) {
	g.crash()
	disk := g.members[0].Node.Snapshot()
	g.c.start(g)
	return func() {
		g.crash()
		g.members[0].Node.Storage = disk
	}
}

// losses are the ways in which a catalog group loses changes. Each returns a function that loses the later ones.
var losses = map[string]func(g *group) (lose func()){
	"reverted": func(g *group) func() {
		revert := g.snapshot()
		return func() {
			revert()
			g.boot() // to use up the lost term, in which the NameServer refuses older topics
			g.Leader()
			g.crash()
		}
	},
	"recovered": func(g *group) func() {
		revert := g.snapshot()
		return func() { revert(); g.recover() }
	},
	"restored": func(g *group) func() {
		file := g.Backup()
		return func() { g.restore(file, false) }
	},
	"emptied": func(g *group) func() {
		g.c.cached.ClusterID = g.status().Cluster
		return g.wipe
	},
	"emptied on new nodes": func(g *group) func() { return g.wipe },
}

func eachLoss(t *testing.T, sizes []int, test func(c *cluster, lose func())) {
	for name, prepare := range losses {
		t.Run(name, func(t *testing.T) {
			if testing.Short() && name != "restored" {
				t.Skip("one kind of loss is enough for -short")
			}
			simulate(t, sizes, func(c *cluster) {
				c.start(c.groups...)
				c.must(errors.Join(c.groups[0].at().putUser("admin", "password"), c.groups[0].at().putUser("revoked", "password")))
				c.converge()
				test(c, prepare(c.groups[0]))
			})
		})
	}
}

func TestALostCatalogContinuesFromTheNewestCopy(t *testing.T) {
	eachLoss(t, []int{1, 1}, func(c *cluster, lose func()) {
		g0, g1 := c.groups[0], c.groups[1]
		id := g1.status().Cluster
		c.must(errors.Join(g1.at().deleteUser("revoked"), g1.at().putUser("new", "password"), g1.at().putTopic("orders", 0), g1.at().send("orders")))
		c.must(g0.at().putTopic("own", 0))
		c.run(time.Second)
		lose()
		c.start(g0)
		c.converge()
		c.must(errors.Join(g1.at().putTopic("orders", 1), g0.at().putTopic("payments", 0)))
		if g0.hasUser("revoked") || !g0.hasUser("new") || g1.messages("orders") != 1 || g0.messages("own") != 0 || id == "" || g0.status().Cluster != id {
			c.t.Errorf("users %v, messages %d and %d, %+v", g0.state().Access().Texts, g1.messages("orders"), g0.messages("own"), g0.status())
		}
	})
}

// Three broker groups stop at different revisions, and return in the worst order, after the catalog has gone on.
func TestTheChangesOfLatecomersAreMerged(t *testing.T) {
	eachLoss(t, []int{1, 1, 1, 1}, func(c *cluster, lose func()) {
		g0, g1, g2, g3 := c.groups[0], c.groups[1], c.groups[2], c.groups[3]
		g1.crash()
		c.must(errors.Join(g2.at().putUser("brief", "password"), g2.at().putGroup("billing", 1), g2.at().putTopic("orders", 0), g2.at().send("orders")))
		g2.crash()
		c.must(errors.Join(g3.at().deleteUser("brief"), g3.at().deleteUser("revoked"), g3.at().putGroup("audit", 2),
			g3.at().putTopic("orders", 0), g3.at().send("orders")))
		g3.crash()
		lose()
		c.start(g0, g1)
		c.converge()
		c.must(errors.Join(g0.at().putGroup("billing", 7), g0.at().putUser("later", "password"), g0.at().putUser("revoked", "another password")))
		for i := range 8 { // the catalog overtakes their revisions
			c.must(g0.at().putTopic(fmt.Sprint("t", i), 0))
		}
		for _, g := range []*group{g2, g3} {
			c.start(g)
			c.converge()
		}
		c.must(errors.Join(g2.at().putTopic("orders", 1), g3.at().putTopic("orders", 1)))
		if s := g1.state(); g1.hasUser("brief") || g1.hasUser("revoked") || !g1.hasUser("later") || s.Group("billing").RetryMaxTimes != 7 || s.Group("audit") == nil {
			c.t.Errorf("users %v, consumer groups %v and %v", s.Access().Texts, s.Group("billing"), s.Group("audit"))
		}
		if g2.messages("orders") != 1 || g3.messages("orders") != 1 || g0.messages("t0") != 0 {
			c.t.Errorf("%d, %d and %d messages", g2.messages("orders"), g3.messages("orders"), g0.messages("t0"))
		}
	})
}

func TestTheCatalogMovesWithTheClusterFile(t *testing.T) {
	simulate(t, []int{1, 1}, func(c *cluster) {
		c.start(c.groups...)
		id := c.groups[0].status().Cluster
		for i := range 2 {
			from, to, name := c.groups[0], c.groups[1], fmt.Sprint("name", i)
			to.crash()
			c.must(errors.Join(from.at().putUser(name, "password"), from.at().putTopic(name, 0), from.at().send(name)))
			from.crash()
			c.groups, c.Groups = []*group{to, from}, []*simcluster.Group{to.Group, from.Group}
			c.start(to, from)
			if !to.hasUser(name) || to.status().Cluster != id {
				c.t.Errorf("%s serves with %v and %+v", to.name, to.state().Access().Texts, to.status())
			}
			c.converge()
			if from.messages(name) != 1 {
				c.t.Errorf("%d messages", from.messages(name))
			}
		}
	})
}

func TestAnEmptyCatalogGroupServesNobodyWithoutTheUsers(t *testing.T) {
	for _, secured := range []bool{true, false} {
		simulate(t, []int{1, 1}, func(c *cluster) {
			g0, g1 := c.groups[0], c.groups[1]
			c.start(g0, g1)
			c.cached.ClusterID, c.cached.AccessControl = g0.status().Cluster, secured
			g0.wipe()
			g1.wipe()
			g0.boot()
			c.run(20 * time.Second)
			c.refused(g0.at().send("orders"), "waits for the cluster catalog")
			c.refused(errors.New(g0.status().Problem), "copies of the catalog in g1")
			g1.boot()
			c.run(time.Minute)
			if secured {
				c.refused(g0.at().send("orders"), "waits for the cluster catalog")
				c.refused(g1.at().send("orders"), "waits for the cluster catalog")
				c.refused(errors.New(g0.status().Problem), "raftmq backup restore")
				return
			}
			c.must(g0.at().send("orders"))
			if g1.status().Cluster != c.cached.ClusterID {
				c.t.Errorf("the cluster has another id: %+v", g1.status())
			}
		})
	}
}

func TestAnEmptiedGroupIssuesNoOffsetAgain(t *testing.T) {
	simulate(t, []int{1, 1}, func(c *cluster) {
		c.start(c.groups...)
		for _, g := range []*group{c.groups[1], c.groups[1], c.groups[0]} {
			c.must(errors.Join(g.at().putTopic("orders", 0), g.at().send("orders")))
			c.converge()
			before := g.state().Range(queueKey(g.state().Topic("orders")))
			c.run(time.Minute)
			g.wipe()
			c.start(g)
			c.converge()
			if after := g.state().Range(queueKey(g.state().Topic("orders"))); after.Min < before.Max {
				c.t.Errorf("%s had the offsets %v, and now has %v", g.name, before, after)
			}
		}
	})
}

func TestACopyIsAnotherCluster(t *testing.T) {
	simulate(t, []int{1, 1}, func(c *cluster) {
		g0, g1 := c.groups[0], c.groups[1]
		c.start(g0, g1)
		c.must(errors.Join(g0.at().putTopic("orders", 0), g0.at().send("orders"), g1.at().putTopic("orders", 0), g1.at().send("orders")))
		original, first, second := g0.status().Cluster, g0.Backup(), g1.Backup()
		isRefused := func() {
			c.t.Helper()
			g1.boot()
			c.run(10 * time.Second)
			c.refused(g1.at().deleteTopic("orders", true), "restored as a copy")
			if g0.messages("orders") != 1 || g1.status().Cluster != "" {
				c.t.Fatalf("%d messages, %+v", g0.messages("orders"), g1.status())
			}
			g1.crash()
		}
		g1.restore(second, true)
		isRefused()
		g1.recover()
		isRefused()

		g0.restore(first, true)
		c.run(3 * time.Minute) // the NameServer forgets the original
		c.start(g0, g1)
		c.converge()
		c.must(g1.at().putTopic("orders", 1))
		if id := g1.status().Cluster; id == "" || id == original || id != g0.status().Cluster || g0.messages("orders") != 1 || g1.messages("orders") != 1 {
			c.t.Errorf("%+v and %+v; %d and %d messages", g0.status(), g1.status(), g0.messages("orders"), g1.messages("orders"))
		}
		g1.restore(second, true) // a second copy is no part of the first
		isRefused()
	})
}

func TestASingleGroupNeedsNoCommandAfterARestoreUnderAnotherName(t *testing.T) {
	simulate(t, []int{1}, func(c *cluster) {
		g := c.groups[0]
		c.start(g)
		c.must(errors.Join(g.at().set("fileReservedTime=720"), g.at().putTopic("orders", 0), g.at().send("orders")))
		g.restoreAs("g5")
		c.start(g)
		c.must(g.at().putTopic("orders", 1))
		if s := g.state(); g.messages("orders") != 1 || s.Settings()["fileReservedTime"] != "720" || len(s.Catalog().Records("brokerGroup")) != 1 {
			c.t.Errorf("%d messages, settings %v", g.messages("orders"), s.Settings())
		}
	})
}

func TestACrashAtEveryStepOfAMerge(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts dozens of clusters")
	}
	sweep(t, func(c *cluster, crash func()) bool {
		g0, g1 := c.groups[0], c.groups[1]
		c.start(g0, g1)
		c.must(g0.at().putUser("revoked", "password"))
		file := g0.Backup()
		c.must(errors.Join(g1.at().putUser("admin", "password"), g1.at().deleteUser("revoked"), g1.at().putTopic("orders", 0), g1.at().send("orders")))
		g1.crash()
		g0.restore(file, false)
		c.start(g0)
		for g1.boot(); g1.members[0].broker.Status().Raft.State != "leader" || g1.state() == nil; {
			c.run(step / 2)
		}
		held, epoch := g1.state().CatalogCopy(), g0.state().Catalog().Position().Epoch
		crash()
		interrupted := held.Position().Epoch != epoch
		c.start(g0, g1)
		c.converge()
		c.must(g1.at().putTopic("orders", 1))
		if g0.hasUser("revoked") || !g0.hasUser("admin") || g1.messages("orders") != 1 {
			c.t.Errorf("users %v, %d messages", g0.state().Access().Texts, g1.messages("orders"))
		}
		return interrupted
	})
}

func TestAGroupOfAnotherClusterNeedsAnAdoption(t *testing.T) {
	simulate(t, []int{1, 1}, func(c *cluster) {
		g0, g1 := c.groups[0], c.groups[1]
		g1.alone = true
		c.start(g1)
		c.start(g0)
		c.must(errors.Join(g0.at().putTopic("orders", 0), g1.at().putTopic("orders", 0), g1.at().send("orders")))
		g1.crash()
		g1.alone = false
		c.start(g1)
		c.refused(g1.at().deleteTopic("orders", true), "belongs to cluster")
		_, err := c.adopt("")
		c.must(err)
		c.start(g1)
		c.converge()
		if g0.messages("orders") != 0 || g1.messages("orders") != 1 || g1.status().Cluster != g0.status().Cluster {
			c.t.Errorf("%d and %d messages, %+v", g0.messages("orders"), g1.messages("orders"), g1.status())
		}
	})
}
