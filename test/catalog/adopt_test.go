package catalog

import (
	"errors"
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/admin"
)

// holdLevel keeps all broker groups below the feature level from which on the catalog looks after itself.
func (c *cluster) holdLevel() {
	for _, g := range c.groups {
		g.level = state.LevelSafeguards - 1
	}
}

// upgrade starts the broker groups without a catalog, calls fill, and restarts them with a catalog group.
func (c *cluster) upgrade(fill func()) {
	level := c.groups[0].level
	c.holdLevel()
	for _, g := range c.groups {
		g.alone = true
	}
	c.start(c.groups...)
	fill()
	for _, g := range c.groups {
		g.crash()
		g.alone, g.level = false, level
	}
	c.start(c.groups...)
}

func TestGroupsThatAgreeAreAdoptedByThemselves(t *testing.T) {
	simulate(t, []int{1, 1, 1}, func(c *cluster) {
		g0, g1, g2 := c.groups[0], c.groups[1], c.groups[2]
		c.upgrade(func() {
			for _, g := range c.groups {
				c.must(errors.Join(g.at().putUser("admin", "password"), g.at().putTopic("orders", 0), g.at().send("orders"), g.at().putGroup("of-"+g.name, 1)))
			}
			c.must(errors.Join(g1.at().set("authenticationEnabled=false"), g2.at().putUser("revoked", "password")))
		})
		c.run(10 * time.Second)
		if !g1.status().Following || g2.status().Following || g0.hasUser("revoked") {
			c.t.Fatalf("%+v and %+v", g1.status(), g2.status())
		}
		c.refused(errors.New(g2.status().Problem), "disagree")
		c.must(g2.at().deleteUser("revoked"))
		c.converge()
		for _, g := range c.groups {
			if g.messages("orders") != 1 || g.state().Group("of-g2") == nil || g.status().Cluster == "" {
				c.t.Errorf("%s has %d messages, %+v", g.name, g.messages("orders"), g.status())
			}
		}
	})
}

func TestACatalogGetsAnIDAndFullCopiesWithTheFeatureLevel(t *testing.T) {
	for first := range 2 {
		simulate(t, []int{1, 1}, func(c *cluster) {
			c.holdLevel()
			c.start(c.groups...)
			for _, g := range []*group{c.groups[first], c.groups[1-first]} {
				c.must(errors.Join(g.at().putTopic("orders", 0), g.at().send("orders")))
				g.crash()
				g.level = 0
				c.start(g)
				c.run(10 * time.Second)
				c.converge()
				if hasID := c.groups[1].status().Cluster != ""; hasID != (c.groups[0].level == 0) || g.messages("orders") != 1 {
					c.t.Errorf("%+v, %d messages", c.groups[1].status(), g.messages("orders"))
				}
			}
		})
	}
}

func TestAnUpgradedClusterStaysAsItIsUntilItIsAdopted(t *testing.T) {
	simulate(t, []int{1, 1, 1}, func(c *cluster) {
		c.holdLevel()
		g0, g1, g2 := c.groups[0], c.groups[1], c.groups[2]
		c.upgrade(func() {
			for _, g := range c.groups {
				c.must(errors.Join(g.at().putUser("admin", "password"), g.at().putTopic("orders", 0), g.at().send("orders")))
			}
			c.must(errors.Join(g0.at().putUser("revoked", "password"), g2.at().putUser("revoked", "password"), g0.at().set("authenticationEnabled=false")))
			c.must(errors.Join(g0.at().putGroup("billing", 3), g1.at().putGroup("billing", 5), g2.at().putGroup("audit", 1), g2.at().set("fileReservedTime=720")))
		})
		g0.crash()
		c.must(g1.at().putTopic("payments", 0)) // it needs no other group
		c.start(g0)

		plan, err := c.adopt("")
		want := []admin.Conflict{
			{Kind: "access", Name: "Rules:revoked", Variants: [][]string{{"g0", "g2"}}, Missing: []string{"g1"}},
			{Kind: "access", Name: "User:revoked", Variants: [][]string{{"g0", "g2"}}, Missing: []string{"g1"}},
			{Kind: "consumerGroup", Name: "billing", Variants: [][]string{{"g0"}, {"g1"}}},
		}
		if !errors.Is(err, admin.ErrConflicts) || !reflect.DeepEqual(plan.Conflicts, want) {
			c.t.Fatalf("%v: %+v", err, plan)
		}
		if g0.status().Following || g1.status().Following {
			c.t.Fatal("a refused adoption has changed something")
		}
		_, err = c.adopt("g9")
		c.refused(err, "g9 is not registered")

		_, err = c.adopt("g1")
		c.must(err)
		c.converge()
		for _, g := range c.groups {
			if s := g.state(); g.hasUser("revoked") || !g.hasUser("admin") || s.Group("billing").RetryMaxTimes != 5 ||
				s.Group("audit") == nil || g.messages("orders") != 1 {
				c.t.Errorf("%s has %v, %+v and %d messages", g.name, s.Access().Texts, s.Group("billing"), g.messages("orders"))
			}
		}
		if g2.state().Settings()["fileReservedTime"] != "720" || len(g1.state().Settings()) != 0 || g0.messages("payments") != -1 {
			c.t.Errorf("settings %v and %v; topic %d", g2.state().Settings(), g1.state().Settings(), g0.messages("payments"))
		}
		if plan, err = c.adopt(""); err != nil || len(plan.Adopt) > 0 {
			c.t.Errorf("a second adoption: %v, %+v", err, plan)
		}
	})
}

func TestAGroupCannotAdoptItselfWithoutAPermit(t *testing.T) {
	simulate(t, []int{1, 1}, func(c *cluster) {
		g0, g1 := c.groups[0], c.groups[1]
		c.upgrade(func() { c.must(g0.at().putUser("admin", "password")) })
		c.must(g0.at().ask(admin.CodeCatalogAdopt, nil, []byte(`{}`)))
		c.refused(g1.at().ask(admin.CodeCatalogAdopt, nil, []byte(`{"groups":["g1"],"prefer":"g1"}`)), "no permit")
		c.refused(g1.at().ask(admin.CodeCatalogAdopt, nil, []byte(`[`)), "does not decode")
		if !g0.hasUser("admin") || g1.status().Following {
			c.t.Errorf("user %v, status %+v", g0.hasUser("admin"), g1.status())
		}
	})
}

func TestALostCatalogIsNotFollowedUntilItIsAdopted(t *testing.T) {
	for name, lose := range map[string]func(*group){"recovered": (*group).recover, "wiped": (*group).wipe} {
		t.Run(name, func(t *testing.T) {
			simulate(t, []int{1, 1}, func(c *cluster) {
				g0, g1 := c.groups[0], c.groups[1]
				c.holdLevel()
				c.start(g0, g1)
				c.must(errors.Join(g0.at().putUser("revoked", "password"), g1.at().putTopic("orders", 0), g1.at().send("orders")))
				g0.crash()
				backup := g0.members[0].Node.Snapshot()
				c.start(g0)
				c.must(errors.Join(g1.at().deleteUser("revoked"), g1.at().putUser("admin", "password")))
				g0.crash()
				g0.members[0].Node.Storage = backup
				lose(g0)
				c.start(g0)
				for i := range 5 { // if it accepted these, its revision would overtake the one that g1 has
					if err := g0.at().putTopic(fmt.Sprint("t", i), 0); name == "recovered" {
						c.refused(err, "raftmq cluster adopt")
					}
				}
				c.refused(g1.at().putTopic("payments", 0), "raftmq cluster adopt")
				c.must(g1.at().send("orders"))
				_, err := c.adopt("")
				c.refused(err, "disagree")
				_, err = c.adopt("g1")
				c.must(err)
				c.converge()
				if g0.hasUser("revoked") || !g0.hasUser("admin") || g1.messages("orders") != 2 {
					c.t.Errorf("users %v, %d messages", g0.state().Access().Texts, g1.messages("orders"))
				}
				c.must(g1.at().putTopic("payments", 0))
			})
		})
	}
}

func TestARecoveredGroupKeepsADeletedTopicButNoRevokedUser(t *testing.T) {
	simulate(t, []int{1, 1}, func(c *cluster) {
		g0, g1 := c.groups[0], c.groups[1]
		c.start(g0, g1)
		c.must(errors.Join(g1.at().putUser("revoked", "password"), g1.at().putTopic("orders", 0), g1.at().putTopic("later", 0), g1.at().send("orders")))
		g1.crash()
		c.must(errors.Join(g0.at().deleteUser("revoked"), g0.at().deleteTopic("orders", true)))
		g1.recover()
		c.start(g1)
		c.converge()
		c.must(g0.at().deleteTopic("later", true))
		c.converge()
		if g1.hasUser("revoked") || g1.messages("orders") != 1 || g1.messages("later") != -1 {
			c.t.Errorf("user %v; messages %d and %d", g1.hasUser("revoked"), g1.messages("orders"), g1.messages("later"))
		}
	})
}

func TestAGroupThatWasRestoredUnderAnotherNameMustBeAdopted(t *testing.T) {
	simulate(t, []int{1, 1}, func(c *cluster) {
		g0, g1 := c.groups[0], c.groups[1]
		c.start(g0, g1)
		c.must(errors.Join(g1.at().set("fileReservedTime=720"), g1.at().putTopic("orders", 0), g1.at().send("orders")))
		g1.restoreAs("g5")
		c.start(g1)
		c.refused(g1.at().putTopic("payments", 0), "raftmq cluster adopt")
		_, err := c.adopt("")
		c.must(err)
		c.converge()
		if g1.messages("orders") != 1 || g1.state().Settings()["fileReservedTime"] != "720" {
			c.t.Errorf("%d messages, settings %v", g1.messages("orders"), g1.state().Settings())
		}
	})
}

// sweep calls try with a crash of each of two broker groups after each number of steps, until try reports that the
// crash came too late to interrupt anything.
func sweep(t *testing.T, try func(c *cluster, crash func()) (interrupted bool)) {
	stride := 1
	if testing.Short() {
		stride = 4
	}
	for victim := range 2 {
		steps := 0
		for interrupted := true; interrupted && !t.Failed(); steps += stride {
			simulate(t, []int{1, 1}, func(c *cluster) {
				interrupted = try(c, func() {
					c.run(time.Duration(steps)*step + step/2)
					c.groups[victim].crash()
				})
			})
		}
		t.Logf("g%d crashed at up to %d steps", victim, steps)
		if steps < 8 {
			t.Errorf("only %d steps were interrupted", steps)
		}
	}
}

func TestACrashAtEveryStepOfAJoin(t *testing.T) {
	sweep(t, func(c *cluster, crash func()) bool {
		g0, g1 := c.groups[0], c.groups[1]
		c.start(g0)
		c.must(errors.Join(g0.at().putUser("admin", "password"), g0.at().set("fileReservedTime=720"), g0.at().putTopic("orders", 0), g0.at().send("orders")))
		g1.boot()
		joiner := g1.members[0].broker
		for s := joiner.Status(); s.Level < 2 || s.Catalog.Problem != ""; s = joiner.Status() { // the join begins once the level is raised
			c.run(step / 2)
		}
		crash()
		interrupted := joiner.Status().Catalog.Joining
		c.checkInvariants()
		c.start(g0, g1)
		if !g1.hasUser("admin") || g1.state().Settings()["fileReservedTime"] != "720" || g0.messages("orders") != 1 {
			c.t.Errorf("g1 serves with %v and %v; g0 has %d messages", g1.state().Access().Texts, g1.state().Settings(), g0.messages("orders"))
		}
		c.converge()
		return interrupted
	})
}

func TestACrashAtEveryStepOfAnAdoption(t *testing.T) {
	sweep(t, func(c *cluster, crash func()) bool {
		g0, g1 := c.groups[0], c.groups[1]
		c.upgrade(func() {
			c.must(errors.Join(g0.at().putUser("revoked", "password"), g1.at().putUser("admin", "password"), g1.at().putTopic("orders", 0), g1.at().send("orders")))
		})
		plan, err := admin.PlanAdoption(c.ctx, c.leaders(), "g1")
		c.must(err)
		adopted, changed := make(chan error, 1), make(chan error, 1)
		to := g0.at()
		go func() { adopted <- plan.Run(c.ctx) }()
		go func() { changed <- to.putGroup("meanwhile", 3) }()
		crash()
		interrupted, acknowledged := <-adopted != nil, <-changed == nil
		c.start(g0, g1)
		_, err = c.adopt("g1")
		c.must(err)
		c.converge()
		lostChange := acknowledged && g1.state().Group("meanwhile") == nil
		if g0.hasUser("revoked") || !g0.hasUser("admin") || g1.messages("orders") != 1 || lostChange {
			c.t.Errorf("users %v, %d messages, consumer group %v", g0.state().Access().Texts, g1.messages("orders"), g1.state().Group("meanwhile"))
		}
		return interrupted
	})
}
