package catalog

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func named(groups ...string) placement.Selection { return placement.Selection{Names: groups} }

// simulateMinutes is simulate for tests that take minutes of virtual time. The broker groups have one member each and
// are started.
func simulateMinutes(t *testing.T, groups int, test func(c *cluster, op placement.Cluster)) {
	simulateMinutesAt(t, groups, 0, test)
}

func simulateMinutesAt(t *testing.T, groups int, level uint32, test func(c *cluster, op placement.Cluster)) {
	if race.Enabled {
		t.Skip("too slow with the race detector")
	}
	simulate(t, slices.Repeat([]int{1}, groups), func(c *cluster) {
		c.runAtLevel(level)
		c.start(c.groups...)
		test(c, c.operator("", "", nil))
	})
}

func (to target) sendTo(topic string, queue int32, properties string) error {
	return to.ask(protocol.CodeSendMessage, sendHeader(topic, queue, properties), []byte("hello"))
}

func (to target) commit(group, topic string, queue, at int) error {
	return to.ask(protocol.CodeUpdateConsumerOffset,
		fields{"consumerGroup", group, "topic", topic, "queueId", fmt.Sprint(queue), "commitOffset", fmt.Sprint(at)}, nil)
}

func TestAResizeKeepsTheOrderOfEachKey(t *testing.T) {
	for name, groups := range map[string][]string{"without a catalog": {"g0"}, "in three broker groups": {"g0", "g1", "g2"}} {
		t.Run(name, func(t *testing.T) {
			if len(groups) > 1 && testing.Short() {
				t.Skip("the other tests have several broker groups")
			}
			var level uint32
			if len(groups) == 1 {
				level = levelOfCommands // later, every cluster has a catalog
			}
			simulateMinutesAt(t, len(groups), level, func(c *cluster, op placement.Cluster) {
				c.createTopic(op, orders, int32(12/len(groups)), false, groups...)
				load := c.startOrderedLoad(slowLag)
				c.run(20 * time.Second)
				c.must(resize(c.ctx, newResizer(op), placement.Target{Total: 17}))
				if load.finish() == 0 {
					c.t.Error("no key has moved")
				}
				if len(groups) == 1 && c.groups[0].status().Following {
					c.t.Error("the resize has founded a catalog")
				}
			})
		})
	}
}

func TestACancelledResizeAndAMissingGroupMoveNoKey(t *testing.T) {
	simulateMinutes(t, 3, func(c *cluster, op placement.Cluster) {
		g0, g1 := c.groups[0], c.groups[1]
		c.createTopic(op, orders, 4, true, "g0", "g1")
		load := c.startOrderedLoad(5 * time.Second)
		c.interrupt(op, placement.Target{Groups: placement.Selection{Count: 3}, PerGroup: 5}, "the write queues are now")
		c.run(routePoll + 10*time.Second)
		c.refused(g0.at().sendTo(orders, 0, ""), "is being resized")
		c.refused(g0.at().putTopic(orders, 0), "is being resized")
		if got := g1.leader().broker.Status().ResizingTopics; !slices.Equal(got, []string{orders}) {
			c.t.Errorf("the status names the topics %v", got)
		}
		c.refused(resize(c.ctx, newResizer(op), placement.Target{PerGroup: 6}), "is being resized to g0:5;g1:5;g2:5")

		g1.crash()
		_, err := newResizer(op).Cancel(c.ctx)
		c.must(err)
		c.must(g0.at().sendTo(orders, 0, "TIMER_DELAY_SEC\x0186400\x02"))
		c.run(2 * routePoll)
		c.start(g1)
		c.converge()
		c.wantQueues(orders, "5/4 5/4 5/0")
		if moved := load.finish(); moved > 0 {
			c.t.Errorf("%d keys have moved", moved)
		}
	})
}

func TestAResizeWaitsForWhatIsReleasedMeanwhile(t *testing.T) {
	simulateMinutes(t, 2, func(c *cluster, op placement.Cluster) {
		g0, g1 := c.groups[0], c.groups[1]
		c.createTopic(op, orders, 1, true, "g0", "g1")
		c.must(g1.at().subscribe(reader, orders))
		c.must(g1.at().sendTo(orders, 0, "TIMER_DELAY_SEC\x0130\x02"))
		c.must(g1.at().sendTo(orders, 0, "TIMER_DELAY_SEC\x01100\x02"))
		r, waited := newResizer(op), false
		r.Report = func(said string) {
			if strings.Contains(said, "consumer group reader has 1 messages") {
				waited = true
				c.refused(g0.at().sendTo(orders, 0, ""), "is being resized")
				c.must(g1.at().commit(reader, orders, 0, 1))
			}
		}
		c.must(resize(c.ctx, r, placement.Target{Groups: named("g0")}))
		c.run(40 * time.Second)
		c.wantQueues(orders, "2/2 1/0")
		if !waited || g1.messages(orders) != 2 {
			c.t.Errorf("waited for the first scheduled message: %t; %d of 2 were released", waited, g1.messages(orders))
		}
		c.refused(g1.at().sendTo(orders, 0, ""), "has 0 write queues since it was resized")
	})
}

func TestAResizeWaitsForPoppedMessages(t *testing.T) {
	simulateMinutes(t, 1, func(c *cluster, op placement.Cluster) {
		g0 := c.groups[0]
		c.createTopic(op, orders, 1, false)
		c.must(g0.at().send(orders))
		resp, err := g0.at().invoke(protocol.CodePopMessage, fields{"consumerGroup", reader, "topic", orders, "queueId", "0", "maxMsgNums", "1",
			"invisibleTime", "600000", "pollTime", "0", "bornTime", fmt.Sprint(time.Now().UnixMilli()), "initMode", "0", "order", "true"}, nil)
		c.must(err)
		if len(resp.Body) == 0 {
			c.t.Fatal("nothing was popped")
		}
		r := newResizer(op)
		r.Patience = 10 * time.Second
		c.refused(resize(c.ctx, r, placement.Target{Total: 2}), "consumer group reader has 1 messages to consume")
		c.wantQueues(orders, "1/1")
		c.must(g0.at().send(orders))
		r.Skip = []string{reader}
		c.must(resize(c.ctx, r, placement.Target{Total: 2}))
		c.wantQueues(orders, "2/2")
	})
}

func TestAResizeThatTimesOutIsCancelled(t *testing.T) {
	simulateMinutesAt(t, 3, levelOfCommands, func(c *cluster, op placement.Cluster) {
		g0, g1 := c.groups[0], c.groups[1]
		c.createTopic(op, orders, 2, false, "g0", "g1")
		r := newResizer(op)
		r.Patience = 10 * time.Second
		r.Report = func(said string) {
			if said == "sends are refused" {
				g1.crash()
			}
		}
		c.refused(resize(c.ctx, r, placement.Target{Groups: placement.Selection{Count: 3}}), "has its old queues and accepts sends")
		c.must(g0.at().send(orders))
		c.refused(resize(c.ctx, r, placement.Target{Total: 6}), "no member of g1 is registered")
		c.start(g1)
		c.converge()
		c.wantQueues(orders, "2/2 2/2 -")
		c.must(g1.at().send(orders))
	})
}

func TestAChangeOfAnotherVersionHasNoEffect(t *testing.T) {
	for _, groups := range []int{1, 2} {
		simulate(t, slices.Repeat([]int{1}, groups), func(c *cluster) {
			c.start(c.groups...)
			to := c.groups[groups-1].at()
			c.must(to.putTopic(orders, 0))
			results := make(chan error)
			for write := 2; write <= 3; write++ {
				go func() {
					results <- to.ask(placement.CodeChange, fields{"topic", orders}, fmt.Appendf(nil, `{"version":%d,"groups":{"g%d":{"write":%[1]d}}}`, write, groups-1))
				}()
			}
			if first, second := <-results, <-results; (first == nil) == (second == nil) {
				c.t.Errorf("%d broker groups: two changes of one version gave %v and %v", groups, first, second)
			}
			// The receiving broker refuses an older version early, but only the comparison at the commit refuses a newer one.
			ahead := fmt.Appendf(nil, `{"expected":7,"version":8,"groups":{"g%d":{"write":4}}}`, groups-1)
			c.refused(to.ask(placement.CodeChange, fields{"topic", orders}, ahead), "changed at the same time")
		})
	}
}

func TestTopicsArePlacedAndExpanded(t *testing.T) {
	simulate(t, []int{1, 1, 1}, func(c *cluster) {
		c.start(c.groups...)
		op, g0, g2 := c.operator("", "", nil), c.groups[0], c.groups[2]
		create := func(topic string, sel placement.Selection, ordered bool) error {
			_, err := op.Create(c.ctx, client.TopicChange{Name: topic}, sel, ordered)
			return err
		}
		expand := func(topic string, sel placement.Selection) error {
			_, err := op.Expand(c.ctx, topic, sel)
			return err
		}
		c.createTopic(op, "clicks", 2, false, "g0")
		c.must(create(orders, placement.Selection{Count: 2}, true))
		c.must(create(orders, placement.Selection{Count: 2}, true))
		c.wantQueues(orders, "- 8/8 8/8")
		c.must(g0.at().subscribe(reader, "clicks"))
		c.must(expand("clicks", named("g2")))
		if !g2.state().Subscribed(reader, "clicks") {
			c.t.Error("the subscription has not reached the new broker group")
		}
		c.must(g0.at().ask(protocol.CodeLockBatchMQ, nil, []byte(`{"consumerGroup":"reader","clientId":"c1","mqSet":[{"topic":"clicks","brokerName":"g0","queueId":0}]}`)))

		c.refused(expand("clicks", placement.Selection{}), "consumer group reader locks its queues")
		c.refused(expand(orders, named("g0")), "it has a fixed layout")
		c.refused(expand("nothing", named("g0")), "there is no topic nothing")
		c.refused(expand("clicks", named("g7")), "no broker group g7 is registered")
		c.refused(create("clicks", placement.Selection{Count: 4}, false), "4 broker groups are needed, but 3 are available")
		c.refused(create("clicks", named("g0"), false), "only raftmq topic resize takes a broker group away")
		c.refused(create("clicks", named("g0", "g2"), true), "only raftmq topic resize can give it a fixed layout")
		_, err := op.Create(c.ctx, client.TopicChange{Name: "clicks", Attributes: "+cleanup.policy=COMPACTION"}, placement.Selection{}, true)
		c.refused(err, "only a new topic can be compacted")
		c.refused(g0.at().putTopic(orders, 0), "has a fixed layout without broker group g0")
		c.refused(g2.at().putTopic(orders, 0), "has a fixed layout with 8 write queues")
		c.refused(resize(c.ctx, newResizer(op), placement.Target{}), "is not being resized")
		c.refused(resize(c.ctx, newResizer(op), placement.Target{Total: 1}), "1 queues are too few for 2 broker groups")
		c.refused(resize(c.ctx, newResizer(op), placement.Target{PerGroup: 20_000}), "at most 16384")
		for body, says := range map[string]string{
			`[`:                                "does not decode",
			`{"groups":{"g1":{}}}`:             "cannot follow",
			`{"version":1,"layout":"g1"}`:      "is not GROUP:QUEUES",
			`{"version":1,"groups":{"g2":{}}}`: "broker group g0 has topic clicks too",
			`{"version":1,"groups":{"g0":{},"g2":{},"g7":{}}}`: "g7 does not follow",
		} {
			c.refused(g2.at().ask(placement.CodeChange, fields{"topic", "clicks"}, []byte(body)), says)
		}
		c.wantQueues("clicks", "2/2 - 2/2")
		c.wantQueues(orders, "- 8/8 8/8")

		readOnly := int32(protocol.PermRead)
		changed, err := op.Create(c.ctx, client.TopicChange{Name: orders, Perm: &readOnly}, placement.Selection{Count: 2}, false)
		c.must(err)
		if len(changed[0].Is.Attributes) > 0 {
			c.t.Errorf("clients see the attributes %v", changed[0].Is.Attributes)
		}
		c.refused(g2.at().send(orders), "forbidden")
	})
}

func TestPlacementNeedsTheCatalogAndThisRelease(t *testing.T) {
	simulate(t, []int{1, 1}, func(c *cluster) {
		c.groups[1].alone = true
		c.runAtLevel(levelOfCommands)
		c.start(c.groups...)
		op := c.operator("", "", nil)
		c.createTopic(op, orders, 1, false)
		c.refused(resize(c.ctx, newResizer(op), placement.Target{Total: 4}), "run raftmq cluster adopt")
		c.refused(retire(c.ctx, newRetirer(op, "g1")), "follows no cluster catalog")
	})
	simulate(t, []int{1}, func(c *cluster) {
		c.groups[0].level = 10
		c.start(c.groups...)
		c.must(c.groups[0].at().putTopic(orders, 0))
		c.refused(resize(c.ctx, newResizer(c.operator("", "", nil)), placement.Target{Total: 4}), "release 0.6 or later")
	})
}

func TestARetirementLosesNothing(t *testing.T) {
	simulateMinutes(t, 3, func(c *cluster, op placement.Cluster) {
		g1, g2 := c.groups[1], c.groups[2]
		c.createTopic(op, "clicks", 1, false, "g2")
		c.createTopic(op, orders, 1, true, "g1", "g2")
		r := newRetirer(op, "g2")
		r.Patience = 10 * time.Second
		c.refused(retire(c.ctx, newRetirer(op, "g0")), "holds the cluster catalog")
		c.refused(retire(c.ctx, newRetirer(op, "g7")), "no broker group g7 is registered")
		c.refused(retire(c.ctx, r), "topic orders is ordered")
		c.refused(g1.at().ask(placement.CodeSetState, nil, []byte(`{"group":"g2","to":"draining"}`)), "the layout of topic orders includes")
		c.refused(g1.at().ask(placement.CodeSetState, nil, []byte(`{"group":"g2","to":"retired"}`)), "cannot go from")
		c.wantQueues("clicks", "- - 1/1")
		c.must(g1.at().deleteTopic(orders, true))

		c.must(g2.at().subscribe(reader, "clicks"))
		c.must(g2.at().sendTo("clicks", 0, "TIMER_DELAY_SEC\x01170\x02"))
		r.Report = func(said string) {
			if strings.Contains(said, "routes no longer offer") {
				c.must(g2.at().send("clicks")) // a producer with an old route
			}
		}
		c.refused(retire(c.ctx, r), "1 scheduled messages are not due yet; in topic clicks, consumer group reader has 1 messages to consume")
		c.wantQueues("clicks", "1/1 - 1/1")
		c.refused(g2.at().send("clicks"), "is being retired")
		if route, err := c.client.RefreshRoute(c.ctx, "clicks"); err != nil || len(route.WriteQueues()) != 1 || len(route.ReadQueues()) != 2 {
			c.t.Fatalf("the route is %+v, %v", route, err)
		}
		_, err := r.Cancel(c.ctx)
		c.must(err)
		c.must(g2.at().send("clicks"))

		r.Patience = 3 * time.Minute
		r.Report = func(said string) {
			if strings.Contains(said, "to consume") {
				c.must(g2.at().commit(reader, "clicks", 0, g2.messages("clicks")))
			}
		}
		leaders, err := c.client.Admin().Leaders(c.ctx, "")
		c.must(err)
		_, err = c.client.Admin().ChangeTopic(c.ctx, leaders, client.TopicChange{Name: "clicks", Attributes: "+retention=1d"})
		c.must(err)
		r.DiscardHistory = false
		c.refused(retire(c.ctx, r), "3 consumed messages within its retention of 1d")
		r.DiscardHistory = true
		c.must(retire(c.ctx, r))
		if at, _, _ := g2.state().ConsumerOffset(reader, "clicks", 0); at != 3 {
			c.t.Errorf("%d of 3 messages were consumed", at)
		}
		c.wantRetired(op, g2)
		c.refused(g2.at().send("%RETRY%reader"), "is retired")
		_, err = r.Cancel(c.ctx)
		c.refused(err, "which is final")
		g2.wipe()
		c.start(g2)
		c.wantRetired(op, g2)
	})
}

// wantRetired checks that a broker group is neither registered nor missed.
func (c *cluster) wantRetired(op placement.Cluster, g *group) {
	c.t.Helper()
	c.until(func() string {
		brokers, err := op.Client.Admin().Cluster(c.ctx, "")
		c.must(err)
		absent, err := op.Client.Admin().Absent(c.ctx, "")
		c.must(err)
		retired := c.groups[0].leader().broker.Status().RetiredGroups
		if len(brokers) != len(c.groups)-1 || len(absent) > 0 || !slices.Equal(retired, []string{g.name}) {
			return fmt.Sprintf("registered are %v, absent %v, retired %v", brokers, absent, retired)
		}
		return ""
	})
}

func TestAGroupThatIsGoneIsRetiredByForce(t *testing.T) {
	simulateMinutes(t, 3, func(c *cluster, op placement.Cluster) {
		g0, g2 := c.groups[0], c.groups[2]
		c.createTopic(op, orders, 2, true)
		c.must(g0.at().putUser("root", "root password"))
		root := c.operator("root", "root password", nil)
		asRoot := target{c, root.Client, g0.at().addr}
		c.must(asRoot.ask(protocol.CodeUpdateAndCreateACLConfig, &protocol.PlainAccountHeader{AccessKey: "shop", SecretKey: "shop password"}, nil))
		c.must(asRoot.set("authenticationEnabled=true"))
		g2.crash()
		c.run(15 * time.Second)

		r := newRetirer(c.operator("shop", "shop password", nil), "g2")
		r.Force = true
		c.refused(retire(c.ctx, r), "only a super user may retire")
		r = newRetirer(root, "g2")
		c.refused(retire(c.ctx, r), "retire-group --force")
		r.Force = true
		c.must(retire(c.ctx, r))
		c.wantRetired(root, g2)
		ctx, cancel := context.WithTimeout(c.ctx, 2*time.Minute)
		defer cancel()
		c.must(resize(ctx, newResizer(root), placement.Target{Total: 6}))
		c.start(g2)
		c.wantRetired(root, g2)
		c.wantQueues(orders, "3/3 3/3 2/2")
	})
}

func TestACancellationThatComesTooLateSaysSo(t *testing.T) {
	simulateMinutes(t, 1, func(c *cluster, op placement.Cluster) {
		c.createTopic(op, orders, 1, false)
		c.interrupt(op, placement.Target{Total: 2}, "the write queues are now")
		r := newResizer(op)
		r.Report = func(string) { c.must(resize(c.ctx, newResizer(op), placement.Target{})) }
		_, err := r.Revert(c.ctx)
		c.refused(err, "another command has completed the resize")
		c.wantQueues(orders, "2/2")
	})
}

// Each broker group registers the layouts of all its topics in one request, so made-up names could cost every tenant
// its routes.
func TestAPlacementNamesOnlyBrokerGroupsThatExist(t *testing.T) {
	for _, groups := range []int{1, 2} {
		simulate(t, slices.Repeat([]int{1}, groups), func(c *cluster) {
			c.start(c.groups...)
			to := c.groups[0].at()
			c.must(to.putTopic(orders, 0))
			for rest, says := range map[string]string{
				`"layout":"g0:1;g7:1"`: "does not follow",
				`"resize":{"phase":"pausing","from":{"g0":1,"g7":1},"to":{"g0":1}}`:                 "does not follow",
				`"resize":{"phase":"pausing","from":{"g0":1},"to":{"g0":1},"previous":"g0:1;g7:1"}`: "does not follow",
				`"resize":{"phase":"pausing","from":{"g0":-1},"to":{"g0":1}}`:                       "allowed are 0 to",
			} {
				c.refused(to.ask(placement.CodeChange, fields{"topic", orders}, []byte(`{"version":1,"groups":{"g0":{"write":1}},`+rest+`}`)), says)
			}
			c.must(to.send(orders))
		})
	}
}

func TestARetirementLeavesEachTopicAWritableQueue(t *testing.T) {
	simulateMinutes(t, 3, func(c *cluster, op placement.Cluster) {
		g0, g1 := c.groups[0], c.groups[1]
		c.createTopic(op, "clicks", 1, false, "g0", "g2")
		c.createTopic(op, "views", 4, false, "g1")
		c.must(g0.at().set("brokerPermission=4"))
		c.must(g1.at().set("brokerPermission=4"))
		r := newRetirer(op, "g2")
		r.Patience = 10 * time.Second
		c.refused(retire(c.ctx, r), "no other broker group can take the sends to topic clicks")
		c.must(g1.at().set("brokerPermission=6"))
		c.must(retire(c.ctx, r))
		c.wantQueues("clicks", "1/1 1/1 1/1")
	})
}

func TestForceDoesNotTakeAnElectionForALostGroup(t *testing.T) {
	simulateMinutes(t, 2, func(c *cluster, op placement.Cluster) {
		g1 := c.groups[1]
		c.createTopic(op, orders, 1, true)
		g1.crash()
		c.until(func() string {
			if absent, _ := op.Client.Admin().Absent(c.ctx, ""); len(absent) == 0 {
				return "g1 is registered"
			}
			return ""
		})
		r := newRetirer(op, "g1")
		r.Force, r.Report = true, func(string) { c.start(g1) }
		c.refused(retire(c.ctx, r), "topic orders is ordered")
	})
}
