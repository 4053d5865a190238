package catalog

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/simcluster"
)

// A sync of several entries leaves changes in the copy that its revision does not tell of.
func TestAnInterruptedSyncSurvivesARevertedCatalog(t *testing.T) {
	if testing.Short() {
		t.Skip("it creates more topics than fit into one log entry")
	}
	for _, changesSince := range []int{0, 5} {
		simulate(t, []int{1, 1}, func(c *cluster) {
			g0, g1 := c.groups[0], c.groups[1]
			c.start(g0, g1)
			c.converge()
			g0.crash()
			disk := g0.members[0].Node.Snapshot()
			c.start(g0)
			c.run(20 * time.Second)
			before := g1.status().Revision
			var list protocol.TopicConfigList
			for i := range 2100 {
				list.TopicConfigList = append(list.TopicConfigList, protocol.TopicConfig{TopicName: fmt.Sprint("t", i), ReadQueueNums: 1, WriteQueueNums: 1, Perm: 6})
			}
			to := g1.at()
			c.Go(func() { _ = to.ask(protocol.CodeUpdateAndCreateTopicList, nil, list.Encode()) })
			c.UntilEvery(step/4, func() string { return simcluster.Unless(g1.messages("t0") == 0, "the sync has not begun") })
			g1.crash()
			g0.crash()
			g0.members[0].Node.Storage = disk
			g1.cutFrom(g0)
			c.start(g0, g1)
			if now := g1.status().Revision; now != before || g1.messages("t0") != 0 {
				c.t.Fatalf("the sync was not interrupted: revision %d after %d", now, before)
			}
			c.must(g1.at().send("t0"))
			for i := range changesSince {
				c.must(g0.at().putGroup("billing", int32(i)))
			}
			c.must(g0.at().putUser("admin", "password"))
			c.net.HealAll()
			c.Retry(func() error { return g1.at().putTopic("t0", 1) })
			if n := g1.messages("t0"); n != 1 {
				c.t.Fatalf("after an update the topic has %d messages", n)
			}
			c.converge()
		})
	}
}

func TestAMissedDeletionLosesNoLaterMessage(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for a delayed message")
	}
	for name, returns := range map[string]bool{"cut off": false, "returning": true} {
		t.Run(name, func(t *testing.T) {
			simulate(t, []int{1, 1}, func(c *cluster) {
				g0, g1 := c.groups[0], c.groups[1]
				c.start(g0, g1)
				want := map[string]int{"idle": -1, "used": 2, "delayed": 2, "ordered": 2, "again": 2, "idleAgain": 0}
				for topic := range want {
					h := &protocol.CreateTopicHeader{Topic: topic, ReadQueueNums: 1, WriteQueueNums: 1, Perm: 6, TopicFilterType: "SINGLE_TAG", Order: topic == "ordered"}
					c.must(errors.Join(g1.at().ask(protocol.CodeUpdateAndCreateTopic, h, nil), g1.at().send(topic)))
				}
				c.run(time.Second)
				g1.cutFrom(g0)
				if returns {
					g1.crash()
				}
				for topic := range want {
					c.must(g0.at().deleteTopic(topic, true))
				}
				c.run(time.Second)
				c.start(g1)
				c.must(errors.Join(g1.at().send("used"), g1.at().send("ordered"), g1.at().send("again"), g1.at().sendTo("delayed", 0, "DELAY\x014\x02")))
				c.run(time.Second)
				c.must(errors.Join(g0.at().send("again"), g0.at().send("idleAgain"))) // the catalog places them in g1 too
				c.net.HealAll()
				c.converge()
				c.run(31 * time.Second)
				for topic, n := range want {
					if got := g1.messages(topic); got != n {
						c.t.Errorf("topic %s has %d messages, want %d", topic, got, n)
					}
				}
				if t := g1.state().Topic("ordered"); t == nil || t.Perm != protocol.PermRead {
					c.t.Error("a deleted ordered topic must stay in the routes of consumers only")
				}
				for topic := range want {
					c.must(g1.at().deleteTopic(topic, true))
					if g1.messages(topic) != -1 {
						c.t.Errorf("topic %s outlives a second deletion", topic)
					}
				}
			})
		})
	}
}

func TestSendsDoNotHoldUpADeletionThatArrivesInTime(t *testing.T) {
	simulate(t, []int{1, 1}, func(c *cluster) {
		g0, g1 := c.groups[0], c.groups[1]
		c.start(g0, g1)
		c.must(errors.Join(g1.at().putTopic(orders, 0), g1.at().set("autoCreateTopicEnable=false")))
		deleted := make(chan error, 1)
		c.Go(func() { deleted <- g0.at().deleteTopic(orders, true) })
		for n := 0; g1.at().send(orders) == nil; n++ {
			if n == 100 {
				c.t.Fatal("the topic is still there")
			}
		}
		c.must(<-deleted)
	})
}

func TestRevokedUsersWorkOnlyForALimitedTime(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for minutes of virtual time")
	}
	simulate(t, []int{1, 3}, func(c *cluster) {
		g0, g1 := c.groups[0], c.groups[1]
		limit := func(d time.Duration) {
			c.Configure = func(o *broker.Options) { c.configureMember(o); o.Catalog.StaleUsersMax = d }
		}
		limit(time.Minute)
		c.start(g0, g1)
		c.must(errors.Join(g1.at().putUser("admin", "password"), g1.at().putUser("revoked", "password"), g1.at().putTopic(orders, 0)))
		c.client = c.newClient("admin", "password")
		c.must(g1.at().set("authenticationEnabled=true"))
		revoked := c.newClient("revoked", "password")
		send := func() error { return target{c, revoked, g1.at().addr}.send(orders) }
		g1.cutFrom(g0)
		c.must(g0.at().deleteUser("revoked"))
		c.run(50 * time.Second)
		c.must(send())
		g1.crash() // which must not start the time anew
		c.start(g1)
		c.run(35 * time.Second)
		c.refused(send(), "admin.stale_users_max")
		for _, m := range g1.members {
			c.refused(m.at().subscribe("billing", orders), "admin.stale_users_max")
			c.must(m.at().ask(protocol.CodeGetAllTopicConfig, nil, nil))
		}
		limit(time.Hour)
		c.Reload()
		c.must(send())
		limit(time.Minute)
		c.Reload()
		c.run(time.Second)
		c.refused(send(), "admin.stale_users_max")
		c.net.HealAll()
		c.Retry(func() error { return g1.at().send(orders) })
		if err := send(); !client.IsUnauthorized(err) {
			c.t.Errorf("after the sync, the revoked user gets %v", err)
		}
	})
}

func TestAMissedDeletionFinishesOnceItsMessagesAreConsumed(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for minutes of virtual time")
	}
	for _, autoCreate := range []bool{false, true} {
		simulate(t, []int{1, 1}, func(c *cluster) {
			g0, g1 := c.groups[0], c.groups[1]
			c.start(g0, g1)
			c.must(g1.at().set(fmt.Sprint("autoCreateTopicEnable=", autoCreate)))
			all := []string{"consumed", "unread", "recreated"}
			for _, topic := range all {
				c.must(errors.Join(g1.at().putTopic(topic, 0), g1.at().subscribe(reader+topic, topic)))
			}
			c.converge()
			g1.cutFrom(g0)
			for _, topic := range all {
				c.must(g0.at().deleteTopic(topic, true))
			}
			c.run(2 * time.Second)
			for _, topic := range all {
				c.must(g1.at().send(topic))
			}
			c.net.HealAll()
			c.converge()
			c.run(30 * time.Second)
			if err := g1.at().send("unread"); (err == nil) != autoCreate {
				c.t.Errorf("with autoCreateTopicEnable=%v, a send to a deleted topic gives: %v", autoCreate, err)
			}
			c.must(g1.at().putTopic("recreated", 0))
			c.must(errors.Join(g1.at().commit(reader+"consumed", "consumed", 0, 1), g1.at().commit(reader+"recreated", "recreated", 0, 1)))
			g1.crash() // the next leader goes on
			c.start(g1)
			c.run(90 * time.Second)
			if consumed, unread := g1.messages("consumed"), g1.messages("unread"); consumed != -1 || unread < 1 || g1.messages("recreated") != 1 {
				c.t.Errorf("with autoCreateTopicEnable=%v the topics have %d, %d and %d messages", autoCreate, consumed, unread, g1.messages("recreated"))
			}
			c.must(g1.at().send("recreated"))
		})
	}
}
