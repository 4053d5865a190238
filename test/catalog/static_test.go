package catalog

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

var staticSeeds = flag.Int("static-seeds", 2, "the number of seeds of TestRacingToolsKeepALogicalQueueInOneBrokerGroup")

func (to target) putMapping(group string, m topicattr.Mapping) error {
	header := &protocol.CreateTopicHeader{Topic: orders, DefaultTopic: "TBW102", ReadQueueNums: 1, WriteQueueNums: 1, Perm: 6, TopicFilterType: "SINGLE_TAG"}
	return to.ask(protocol.CodeUpdateAndCreateStaticTopic, header, m.EncodeDetail(orders, group))
}

func (g *group) putStatic(epoch int64, queues int32, hosted ...int32) error {
	return g.at().putMapping(g.name, topicattr.NewMapping(epoch, queues, hosted))
}

// updateAsJava sends request 17 as RocketMQ's tools do.
func (g *group) updateAsJava(read, write, perm int32, attributes string) error {
	cl := remoting.NewClient(remoting.ClientOptions{Dial: g.c.net.Host("10.2.0.1").Dial})
	defer cl.Close()
	header := &protocol.CreateTopicHeader{Topic: orders, DefaultTopic: "TBW102", ReadQueueNums: read, WriteQueueNums: write,
		Perm: perm, TopicFilterType: "SINGLE_TAG", Attributes: attributes}
	resp, err := cl.Invoke(g.c.ctx, g.at().addr,
		&remoting.Command{Code: protocol.CodeUpdateAndCreateTopic, Language: protocol.Java, Version: protocol.Version, Ext: header.AppendFields(nil)})
	if err == nil && resp.Code != protocol.Success {
		err = fmt.Errorf("code %d: %s", resp.Code, resp.Remark)
	}
	return err
}

// wantStaticRoute compares the route with "GROUP WRITE-QUEUES TOTAL map[LOGICAL:PHYSICAL …]" for each broker name.
func (c *cluster) wantStaticRoute(want ...string) {
	c.t.Helper()
	c.until(func() string {
		resp, err := target{c, c.newClient("", ""), nameServer}.invoke(protocol.CodeGetRouteInfoByTopic, fields{"topic", orders}, nil)
		if err != nil {
			return err.Error()
		}
		var route struct {
			QueueDatas                []protocol.QueueData
			TopicQueueMappingByBroker map[string]struct {
				TotalQueues int
				CurrIDMap   map[int]int
			}
		}
		c.must(json.Unmarshal(resp.Body, &route))
		var got []string
		for _, q := range route.QueueDatas {
			m := route.TopicQueueMappingByBroker[q.BrokerName]
			got = append(got, fmt.Sprint(q.BrokerName, " ", q.WriteQueueNums, m.TotalQueues, m.CurrIDMap))
		}
		if !slices.Equal(got, want) {
			return fmt.Sprintf("the route is %q, want %q", got, want)
		}
		return ""
	})
}

func TestAStaticTopicInTwoBrokerGroups(t *testing.T) {
	simulate(t, []int{2, 1}, func(c *cluster) {
		g0, g1 := c.groups[0], c.groups[1]
		c.start(c.groups...)
		c.must(g0.putStatic(1, 4, 0, 3))
		c.must(g1.putStatic(1, 4, 1, 2))
		c.wantStaticRoute("g0 1 4 map[0:0 3:3]", "g1 0 4 map[1:1 2:2]")
		c.restartNameServer(nameServer)
		c.wantStaticRoute("g0 1 4 map[0:0 3:3]", "g1 0 4 map[1:1 2:2]")

		c.must(g0.at().sendTo(orders, 3, ""))
		c.refused(g0.at().sendTo(orders, 1, ""), "does not host that logical queue")
		for range 4 {
			c.must(g1.at().sendTo(orders, -1, ""))
		}
		stats, err := c.client.Admin().TopicStats(c.ctx, orders)
		c.must(err)
		var got []string
		for _, q := range stats {
			got = append(got, fmt.Sprint(q.Queue.Broker, "/", q.Queue.ID, ":", q.Bounds.Max))
		}
		if want := []string{"g0/0:0", "g0/3:1", "g1/1:2", "g1/2:2"}; !slices.Equal(got, want) {
			c.t.Errorf("the queues are %v, want %v", got, want)
		}
		if route, err := c.client.RefreshRoute(c.ctx, orders); err != nil || route.StaticQueues != 4 {
			c.t.Errorf("route %+v, %v", route, err)
		}

		lock := protocol.LockBatchRequest{ConsumerGroup: reader, ClientID: "c1"}
		for id := range int32(4) {
			lock.MQSet = append(lock.MQSet, protocol.MessageQueue{Topic: orders, BrokerName: "__syslo__global__", QueueID: id})
		}
		resp, err := g1.at().invoke(protocol.CodeLockBatchMQ, nil, lock.Encode())
		c.must(err)
		var locked protocol.LockBatchResponse
		c.must(locked.Decode(resp.Body))
		if !slices.Equal(locked.LockOKMQSet, lock.MQSet[1:3]) {
			c.t.Errorf("locked %v", locked.LockOKMQSet)
		}

		c.must(g0.putStatic(2, 5, 0, 3))
		c.must(g1.putStatic(2, 5, 1, 2, 4))
		c.must(g1.at().sendTo(orders, 4, ""))
		g0.crash()
		c.wantStaticRoute("g1 0 5 map[1:1 2:2 4:4]")
	})
}

func TestUpdatesOfAStaticTopicKeepItsMapping(t *testing.T) {
	simulate(t, []int{1, 1}, func(c *cluster) {
		g0 := c.groups[0]
		c.start(c.groups...)
		c.must(g0.putStatic(1, 4, 0, 3))
		c.must(g0.updateAsJava(8, 8, 6, "+message.type=FIFO")) // as RocketMQ Streams does
		c.refused(g0.at().sendTo(orders, 5, ""), "does not host")
		c.must(g0.updateAsJava(8, 1, 4, "")) // as updateTopicPerm does
		c.refused(g0.at().sendTo(orders, 3, ""), "forbidden")
		c.refused(g0.updateAsJava(2, 2, 6, ""), "is static, with 4 logical queues")
		c.refused(g0.updateAsJava(8, 8, 6, "+message.type=PRIORITY"), "PRIORITY")
		c.refused(g0.updateAsJava(8, 8, 6, "+message.type=LITE"), "LITE")
		c.refused(g0.updateAsJava(8, 8, 6, "-"+topicattr.AttributeStatic), "unknown")
		more := int32(9)
		_, err := c.client.Admin().ChangeTopic(c.ctx, []string{g0.at().addr}, client.TopicChange{Name: orders, ReadQueues: &more, WriteQueues: &more})
		c.refused(err, "only mqadmin updateStaticTopic changes its queues")

		c.must(g0.putStatic(2, 5, 0, 3, 4))
		resp, err := g0.at().invoke(protocol.CodeGetTopicConfig, fields{"topic", orders}, nil)
		c.must(err)
		m, err := topicattr.MappingFromConfig(resp.Body, orders, "g0")
		if body := string(resp.Body); err != nil || m != topicattr.NewMapping(2, 5, []int32{0, 3, 4}) ||
			!strings.Contains(body, `"attributes":{"message.type":"FIFO"}`) {
			c.t.Errorf("the configuration is %s, %v", body, err)
		}
	})
}

func TestALogicalQueueNeverMoves(t *testing.T) {
	simulateMinutes(t, 3, func(c *cluster, op placement.Cluster) {
		g0, g1, g2 := c.groups[0], c.groups[1], c.groups[2]
		c.must(g1.at().putTopic(orders, 0))
		c.refused(g1.putStatic(1, 2, 1), "an ordinary topic of that name exists")
		c.refused(g0.putStatic(1, 2, 0), "exists in broker group g1")
		c.must(g1.at().deleteTopic(orders, true))

		c.must(g0.putStatic(5, 2, 0))
		c.must(g1.putStatic(5, 2, 1))
		c.refused(g0.putStatic(6, 2, 0, 1), "logical queue 1 is in broker group g1")
		c.refused(g1.putStatic(6, 2), "logical queue 1 would leave")
		c.refused(g0.putStatic(6, 1, 0), "cannot be lowered")
		c.refused(g0.putStatic(4, 3, 0, 2), "older")
		c.refused(g0.at().putMapping("g1", topicattr.NewMapping(6, 2, []int32{0})), "this is broker group g0")
		c.refused(g2.at().putTopic(orders, 0), "is static in broker group")
		_, err := op.Expand(c.ctx, orders, named("g2"))
		c.refused(err, "is static")
		c.refused(resize(c.ctx, newResizer(op), placement.Target{Total: 8}), "is static")
		c.refused(retire(c.ctx, newRetirer(op, "g1")), "hosts logical queues of static topic")
		c.refused(g0.at().ask(placement.CodeSetState, nil, []byte(`{"group":"g1","to":"draining"}`)), "hosts logical queues of static topic")

		c.must(g2.putStatic(5, 2))
		c.must(g0.at().ask(placement.CodeSetState, nil, []byte(`{"group":"g2","to":"draining"}`)))
		c.refused(g2.putStatic(6, 3, 2), "is being retired")
		c.must(retire(c.ctx, newRetirer(op, "g2")))
		c.wantStaticRoute("g0 1 2 map[0:0]", "g1 0 2 map[1:1]")
	})
}

func TestStaticTopicsNeedThisRelease(t *testing.T) {
	simulate(t, []int{1}, func(c *cluster) {
		g := c.groups[0]
		g.level = state.LevelTopicKinds - 1
		c.start(g)
		c.refused(g.putStatic(1, 2, 0, 1), "all members of broker group g0 to be running release 0.7")
		g.crash()
		g.level = 0

		// This stands in for a NameServer of RocketMQ or of release 0.6.
		ln, err := c.net.Host("10.1.0.2").Listen(secondNameServer)
		c.must(err)
		ctx, stop := context.WithCancel(c.ctx)
		defer stop()
		older := remoting.NewServer(remoting.ServerOptions{Handler: remoting.HandlerFunc(func(r *remoting.Request) { r.ReplyCode(protocol.Success, "") })})
		c.Go(func() { _ = older.Serve(ctx, ln) })
		c.NameServers = append(c.NameServers, secondNameServer)
		c.start(g)
		c.run(time.Second)
		c.refused(g.putStatic(1, 2, 0, 1), "upgrade "+secondNameServer)
		stop()
		c.run(time.Second)
		c.restartNameServer(secondNameServer)
		c.run(5 * time.Second)

		c.refused(g.putStatic(1, 2, 0), "does not follow a cluster catalog")
		c.must(g.putStatic(1, 2, 0, 1))
		c.wantStaticRoute("g0 2 2 map[0:0 1:1]")
	})
}

// TestRacingToolsKeepALogicalQueueInOneBrokerGroup has several tools claim queues at once, while producers send and
// leaders change. No queue ends up in two broker groups, no acknowledged claim is taken back, and every acknowledged
// message is in a hosted queue.
func TestRacingToolsKeepALogicalQueueInOneBrokerGroup(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes minutes of virtual time")
	}
	for seed := range *staticSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			simulate(t, []int{3, 3}, func(c *cluster) { c.raceForQueues(rand.New(rand.NewPCG(uint64(seed), 2))) })
		})
	}
}

func (c *cluster) raceForQueues(rng *rand.Rand) {
	const queues, tools = 24, 4
	c.start(c.groups...)
	for _, g := range c.groups {
		c.must(g.putStatic(1, queues))
	}
	mappingOf := func(g *group) topicattr.Mapping { return topicattr.MappingOf(g.state().Topic(orders).Attributes) }
	type claim struct {
		g             *group
		id            int32
		granted, sent bool
	}
	var claims []claim
	for round := range int32(queues / 2) {
		done := make(chan claim)
		for range tools {
			g, id, delay := c.groups[rng.IntN(2)], 2*round+rng.Int32N(2), time.Duration(rng.IntN(4))*step
			to, m := g.members[rng.IntN(3)].at(), topicattr.NewMapping(1, queues, append(mappingOf(g).Hosted(), id))
			go func() {
				<-time.After(delay)
				done <- claim{g, id, to.putMapping(g.name, m) == nil, to.sendTo(orders, id, "") == nil}
			}()
		}
		c.run(time.Duration(rng.IntN(30)) * step)
		switch leader := c.groups[rng.IntN(2)].leader(); rng.IntN(3) {
		case 0:
			leader.crash()
		case 1:
			_ = leader.broker.Node().TransferLeadership(c.ctx, "") // the history goes on if it fails
		}
		for range tools {
			claims = append(claims, <-done)
		}
		c.start(c.groups...)
	}
	c.converge()
	c.must(mappingOf(c.groups[0]).CheckDisjoint("g1", mappingOf(c.groups[1])))
	for _, claim := range claims {
		stored := claim.g.state().Range(consumequeue.Key{Topic: claim.g.state().Topic(orders).ID, Queue: claim.id}).Max
		mustHost := claim.granted || stored > 0
		if hosted := mappingOf(claim.g).Hosts(claim.id); (mustHost && !hosted) || (claim.sent && stored == 0) {
			c.t.Errorf("queue %d in %s: granted %t, hosted %t, sent %t, %d messages", claim.id, claim.g.name, claim.granted, hosted, claim.sent, stored)
		}
	}
	if !slices.ContainsFunc(claims, func(c claim) bool { return c.granted && c.sent }) {
		c.t.Error("no claim was granted")
	}
}
