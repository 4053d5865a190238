package catalog

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/remoting/protocol"
)

var (
	manyGroups = flag.Int("groups", 100, "broker groups in TestAChangeReachesManyGroups")
	manyTopics = flag.Int("topics", 1500, "topics in TestALargeCatalogIsCopiedInBoundedEntries")
)

func TestASingleGroupHasACatalogUnlessItsLevelIsHeld(t *testing.T) {
	for _, held := range []bool{false, true} {
		simulate(t, []int{1}, func(c *cluster) {
			g := c.groups[0]
			if held {
				c.holdLevel()
			}
			c.start(g)
			if s := g.status(); (s.Cluster == "") != held {
				c.t.Errorf("held %v: it serves with %+v", held, s)
			}
			c.must(errors.Join(g.at().putUser("admin", "password"), g.at().putTopic("orders", 0), g.at().putGroup("billing", 1), g.at().subscribe("billing", "orders")))
			c.must(errors.Join(g.at().deleteTopic("orders", true), g.at().deleteGroup("billing")))
			c.run(10 * time.Second)
			s := g.state()
			if untouched := s.Catalog().Position().Version+s.CatalogCopy().Position().Version == 0; untouched != held ||
				s.Topic("orders") != nil || !g.hasUser("admin") {
				c.t.Errorf("held %v: catalog %+v, topic %v", held, s.Catalog().Position(), s.Topic("orders"))
			}
		})
	}
}

func TestANewGroupWaitsForTheCatalog(t *testing.T) {
	for name, hinder := range map[string]struct {
		problem string
		before  func(first, added *group)
	}{
		"the catalog group is not up yet": {"cannot be reached", func(first, added *group) {}},
		"it is at an older feature level": {"release 0.5", func(first, added *group) { first.level = state.LevelCatalog - 1; first.c.start(first) }},
		"the secret is wrong":             {"secrets differ", func(first, added *group) { added.secret = "?"; first.c.start(first) }},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, []int{1, 3}, func(c *cluster) {
				first, added := c.groups[0], c.groups[1]
				hinder.before(first, added)
				added.boot()
				c.run(10 * time.Second)
				c.checkInvariants()
				if s := added.status(); !s.Joining || !strings.Contains(s.Problem, hinder.problem) {
					c.t.Errorf("status %+v", s)
				}
				for _, m := range added.members {
					c.refused(m.at().ask(protocol.CodeGetAllTopicConfig, nil, nil), "waits for the cluster catalog")
					c.refused(m.at().send("orders"), "waits for the cluster catalog")
					if m.broker.Status().Serving {
						c.t.Errorf("%s claims to serve", m.name)
					}
				}
				first.crash()
				added.crash()
				first.level, added.secret = 0, ""
				c.start(first, added)
				c.converge()
				c.must(added.at().send("orders"))
			})
		})
	}
}

func TestAnAddedGroupIsLikeTheOthersFromItsFirstRequest(t *testing.T) {
	simulate(t, []int{1, 1}, func(c *cluster) {
		first, added := c.groups[0], c.groups[1]
		first.alone = true // its cluster file does not have the other group yet
		c.start(first)
		anonymous := added.at()
		c.must(errors.Join(first.at().putTopic("orders", 0), first.at().putGroup("billing", 3), first.at().putUser("admin", "password")))
		c.client = c.newClient("admin", "password")
		c.must(first.at().set("authorizationEnabled=true\nfileReservedTime=720\nbrokerPermission=4"))
		added.boot()
		c.refused(anonymous.send("orders"), "username cannot be null") // it waits in the gate until the group has joined
		c.converge()
		s := added.state()
		if want := map[string]string{"authorizationEnabled": "true", "fileReservedTime": "720"}; !maps.Equal(s.Settings(), want) {
			c.t.Errorf("settings %v, want %v", s.Settings(), want)
		}
		if s.Group("billing").RetryMaxTimes != 3 || s.Topic("%RETRY%billing") == nil || s.Topic("orders") != nil {
			c.t.Errorf("consumer group %+v, topic %+v", s.Group("billing"), s.Topic("orders"))
		}
		c.must(added.at().set("fileReservedTime=1"))
		c.converge()
		if kept := first.state().Settings()["fileReservedTime"]; kept != "720" {
			c.t.Errorf("the retention of one broker group has changed that of another to %s", kept)
		}
	})
}

func TestAGroupThatWasDownCatchesUp(t *testing.T) {
	simulate(t, []int{1, 1}, func(c *cluster) {
		g0, g1 := c.groups[0], c.groups[1]
		c.start(g0, g1)
		c.must(errors.Join(g1.at().putUser("shop", "password"), g1.at().putGroup("billing", 3), g0.at().putTopic("orders", 0),
			g1.at().putTopic("orders", 0), g1.at().send("orders")))
		g1.crash()
		c.must(errors.Join(g0.at().deleteUser("shop"), g0.at().deleteGroup("billing"),
			c.client.Admin().DeleteTopic(c.ctx, clusterName, "orders"), g0.at().putTopic("orders", 1)))
		c.start(g1)
		c.converge()
		if g1.hasUser("shop") || g1.state().Group("billing") != nil || g1.messages("orders") != -1 {
			c.t.Errorf("user %v, consumer group %v, %d messages", g1.hasUser("shop"), g1.state().Group("billing"), g1.messages("orders"))
		}
		c.must(errors.Join(g1.at().putTopic("orders", 1), g0.at().deleteTopic("orders", false)))
		c.converge()
		if g0.messages("orders") != -1 || g1.messages("orders") != 0 {
			c.t.Errorf("after a deletion in g0 only, it has %d messages and g1 %d", g0.messages("orders"), g1.messages("orders"))
		}
	})
}

func TestAReturningGroupSyncsBeforeItsFirstRequest(t *testing.T) {
	for _, crashed := range []int{3, 2} { // the last member either restarts too, or has been without a leader
		simulate(t, []int{1, 3}, func(c *cluster) {
			g0, g1 := c.groups[0], c.groups[1]
			c.start(g0, g1)
			c.must(g1.at().putUser("shop", "password"))
			for _, m := range g1.members[:crashed] {
				m.crash()
			}
			c.run(15 * time.Second)
			c.must(g0.at().deleteUser("shop"))
			g1.boot()
			for g1.leader().servingTerm() == 0 {
				c.run(time.Millisecond / 2)
			}
			if g1.hasUser("shop") {
				c.t.Errorf("after %d members crashed, the new leader serves with a deleted user", crashed)
			}
		})
	}
}

func TestOnlyAdminChangesNeedTheCatalog(t *testing.T) {
	simulate(t, []int{1, 3}, func(c *cluster) {
		g0, g1 := c.groups[0], c.groups[1]
		c.start(g0, g1)
		g1.cutFrom(g0)
		c.must(g0.at().putUser("shop", "password"))
		c.refused(g1.at().deleteUser("shop"), "not in sync with the cluster catalog") // g1 does not know the user, but must not call it deleted
		g0.crash()
		g1.crash()
		c.start(g1)
		c.must(errors.Join(g1.at().send("orders"), g1.at().subscribe("billing", "orders")))
		c.refused(g1.at().putTopic("payments", 0), "not in sync with the cluster catalog")
		c.run(20 * time.Second)
		if s := g1.status(); !strings.Contains(s.Problem, "cannot be reached") || s.Failing < 15*time.Second {
			c.t.Errorf("status %+v", s)
		}
		c.net.HealAll()
		c.start(g0)
		c.converge()
		if !g1.hasUser("shop") || g1.messages("payments") != -1 || g1.status().Problem != "" {
			c.t.Errorf("user %v, topic %d, status %+v", g1.hasUser("shop"), g1.messages("payments"), g1.status())
		}
	})
}

func TestTheCatalogDeletesOnlyWhatItCreated(t *testing.T) {
	simulate(t, []int{1, 1}, func(c *cluster) {
		g0, g1 := c.groups[0], c.groups[1]
		c.start(g0, g1)
		g1.cutFrom(g0)
		c.must(errors.Join(g0.at().putTopic("orders", 0), g0.at().putGroup("billing", 3), g0.at().deleteTopic("orders", true), g0.at().deleteGroup("billing")))
		c.must(errors.Join(g1.at().send("orders"), g1.at().subscribe("billing", "orders")))
		c.net.HealAll()
		c.converge()
		if g1.messages("orders") != 1 || g1.state().Group("billing") == nil {
			c.t.Fatalf("what was created on first use is gone: %d messages, consumer group %v", g1.messages("orders"), g1.state().Group("billing"))
		}
		c.must(errors.Join(g1.at().putTopic("orders", 7), g1.at().send("refunds"), g1.at().deleteTopic("refunds", false), g1.at().deleteGroup("billing")))
		if g1.messages("orders") != 1 || g1.messages("refunds") != -1 || g1.state().Group("billing") != nil {
			c.t.Errorf("the updated topic has %d messages, the deleted one %d; consumer group %v",
				g1.messages("orders"), g1.messages("refunds"), g1.state().Group("billing"))
		}
	})
}

func TestASubscribedConsumerGroupReadsLaterQueuesFromTheStart(t *testing.T) {
	simulate(t, []int{1, 1, 1}, func(c *cluster) {
		g0, g1, g2 := c.groups[0], c.groups[1], c.groups[2]
		c.start(g0, g1)
		c.must(errors.Join(g0.at().putTopic("old", 0), g1.at().putTopic("old", 0), g1.at().putTopic("orders", 0)))
		c.converge()
		g1.cutFrom(g0) // so the subscription reaches the catalog after the topic has grown
		c.must(errors.Join(g1.at().subscribe("billing", "old", "orders"), g0.at().putTopic("orders", 0), g0.at().send("orders")))
		c.net.HealAll()
		c.run(20 * time.Second)
		c.start(g2)
		c.must(g2.at().send("orders"))
		c.converge()
		for _, g := range []*group{g0, g2} {
			if s := g.state(); !s.Subscribed("billing", "orders") || s.HasOffset("billing", "orders", 0) {
				c.t.Errorf("invariant 3: %s does not start billing at the first message", g.name)
			}
		}
		if g0.state().Subscribed("billing", "old") {
			c.t.Error("billing would read a queue that is older than its subscription from the first message")
		}
		c.must(errors.Join(g0.at().deleteGroup("billing"), g1.at().deleteGroup("billing"), g2.at().deleteGroup("billing")))
		c.run(20 * time.Second)
		if left := g0.state().Catalog().Records("subscription"); len(left) > 0 {
			c.t.Errorf("%d subscriptions outlive their consumer group", len(left))
		}
	})
}

func TestBadInputDoesNotReachTheCatalog(t *testing.T) {
	simulate(t, []int{1, 1}, func(c *cluster) {
		c.start(c.groups...)
		to, long := c.groups[1].at(), strings.Repeat("\xff", 30_000)
		c.must(to.deleteGroup(long + long + long))
		for _, filter := range []string{long, long + long + long} { // whether these are accepted or not, every broker group must be able to go on
			_ = to.ask(protocol.CodeUpdateAndCreateTopic,
				fields{"topic", "odd", "defaultTopic", "TBW102", "readQueueNums", "1", "writeQueueNums", "1", "perm", "6", "topicFilterType", filter}, nil)
		}
		c.must(to.putTopic("orders", 0))
		c.converge()
	})
}

func TestConcurrentChangesOfRulesAreAllKept(t *testing.T) {
	simulate(t, []int{1, 1, 1}, func(c *cluster) {
		c.start(c.groups...)
		c.must(c.groups[0].at().putUser("shop", "password"))
		errs := make([]error, 9)
		var wg sync.WaitGroup
		for i := range errs {
			wg.Go(func() { errs[i] = c.groups[i%3].at().allow("shop", fmt.Sprint("topic", i)) })
		}
		wg.Wait()
		c.must(errors.Join(errs...))
		c.converge()
		for i := range errs {
			if rules := c.groups[0].state().Access().Texts["Rules:shop"]; !strings.Contains(rules, fmt.Sprint("topic", i)) {
				c.t.Errorf("rule %d is lost: %s", i, rules)
			}
		}
	})
}

func TestAUserCanChangeTheirOwnPasswordInAllGroups(t *testing.T) {
	simulate(t, []int{1, 1, 1}, func(c *cluster) {
		c.start(c.groups...)
		c.must(c.groups[0].at().putUser("admin", "password"))
		c.client = c.newClient("admin", "password")
		c.must(c.groups[0].at().set("authenticationEnabled=true"))
		change := func(ctx context.Context, leader admin.Leader) error {
			_, err := leader.Invoke(ctx, protocol.CodeUpdateAndCreateACLConfig,
				&protocol.PlainAccountHeader{AccessKey: "admin", SecretKey: "another password", Admin: true}, nil)
			return err
		}
		c.must(admin.ChangeAll(c.ctx, c.client, "", change))
		if err := admin.ChangeAll(c.ctx, c.client, "", change); !client.IsUnauthorized(err) {
			c.t.Errorf("with the old password: %v", err)
		}
	})
}

func TestAGroupThatMissedCollectedTombstonesCatchesUp(t *testing.T) {
	simulate(t, []int{1, 1}, func(c *cluster) {
		g0, g1 := c.groups[0], c.groups[1]
		c.start(g0, g1)
		c.must(errors.Join(g1.at().putUser("shop", "password"), g1.at().putTopic("orders", 0), g1.at().putTopic("kept", 0),
			g1.at().send("kept"), g1.at().send("automatic")))
		g1.crash()
		c.must(errors.Join(g0.at().deleteUser("shop"), g0.at().deleteTopic("orders", true)))
		for i := range 11 { // each deletion leaves a tombstone for each subscription
			var topics []string
			for n := range 1000 {
				topics = append(topics, fmt.Sprint("t", n))
			}
			c.must(errors.Join(g0.at().subscribe(fmt.Sprint("c", i), topics...), g0.at().deleteGroup(fmt.Sprint("c", i))))
		}
		if p := g0.state().Catalog().Position(); p.Horizon == 0 {
			c.t.Fatalf("no tombstones were collected: %+v", p)
		}
		c.start(g1)
		c.converge()
		if g1.hasUser("shop") || g1.messages("orders") != -1 || g1.messages("kept") != 1 || g1.messages("automatic") != 1 {
			c.t.Errorf("user %v; messages %d, %d and %d", g1.hasUser("shop"), g1.messages("orders"), g1.messages("kept"), g1.messages("automatic"))
		}
	})
}

func TestALargeCatalogIsCopiedInBoundedEntries(t *testing.T) {
	simulate(t, []int{1, 1}, func(c *cluster) {
		g0, g1 := c.groups[0], c.groups[1]
		c.start(g0, g1)
		var list protocol.TopicConfigList
		for i := range *manyTopics {
			list.TopicConfigList = append(list.TopicConfigList, protocol.TopicConfig{TopicName: fmt.Sprint("t", i), ReadQueueNums: 1, WriteQueueNums: 1, Perm: 6})
			if len(list.TopicConfigList) == 10_000 || i == *manyTopics-1 {
				c.must(g1.at().ask(protocol.CodeUpdateAndCreateTopicList, nil, list.Encode()))
				list.TopicConfigList = nil
			}
		}
		g1.wipe()
		g1.boot()
		for s := g1.state(); s == nil || len(s.CatalogCopy().Records("topic")) == 0; s = g1.state() {
			c.run(step / 2)
		}
		if p := g1.state().CatalogCopy().Position(); p.Revision != 0 || !g1.status().Joining {
			c.t.Fatalf("after the first entry the copy is at %+v, and the status is %+v", p, g1.status())
		}
		g1.crash()
		c.start(g1)
		c.converge()
		if n := len(g1.state().CatalogCopy().Records("topic")); n != *manyTopics {
			c.t.Errorf("%d of %d topics", n, *manyTopics)
		}
	})
}

// The time is virtual: each network hop and each fsync takes 1 ms, and computing takes none.
func TestAChangeReachesManyGroups(t *testing.T) {
	sizes := make([]int, *manyGroups)
	if testing.Short() {
		sizes = sizes[:min(len(sizes), 10)]
	}
	for i := range sizes {
		sizes[i] = 1
	}
	sizes[0] = 3
	simulate(t, sizes, func(c *cluster) {
		c.start(c.groups...)
		begin := time.Now()
		c.must(c.groups[1].at().putUser("shop", "password"))
		for _, g := range c.groups {
			for !g.hasUser("shop") {
				c.run(step)
				if time.Since(begin) > 2*time.Second {
					c.t.Fatalf("%s lacks the user after 2 s", g.name)
				}
			}
		}
		c.t.Logf("%d broker groups in %v", len(c.groups), time.Since(begin))
	})
}
