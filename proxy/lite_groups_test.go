package proxy

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/proxy/internal/session"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/simcluster"
)

// secondBrokerGroup is a broker group of one member that follows the catalog of the first, and keeps its data when it
// is stopped.
type secondBrokerGroup struct {
	c    *cluster
	node *simcluster.Node
	stop context.CancelFunc
}

// twoGroups runs a test with two broker groups that have the parent topic T.
func twoGroups(t *testing.T, test func(*testing.T, *cluster, *secondBrokerGroup)) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		second := &secondBrokerGroup{c: c, node: c.sim.AddNode("n0", "10.0.1.1")}
		c.sim.AddGroup(secondGroup, second.node)
		second.start()
		c.createParent()
		test(t, c, second)
	})
}

func (g *secondBrokerGroup) start() { g.stop = g.c.bootOther(g.node, func(*broker.Options) {}) }

// route waits until the route of topic T has so many broker groups.
func (c *cluster) route(brokerGroups int) (route *client.Route) {
	c.t.Helper()
	c.eventually("the route has all running broker groups", func() bool {
		var err error
		route, err = c.admin.RefreshRoute(c.t.Context(), "T")
		return err == nil && len(route.Brokers) == brokerGroups
	})
	return route
}

// homes returns the name of a lite topic in the first broker group, and of one in the second.
func (c *cluster) homes() (first, second string) {
	route := c.route(2)
	for _, name := range liteNames(20) {
		if brokers.HomeOf(route, name) == groupName {
			first = name
		} else {
			second = name
		}
	}
	return first, second
}

// Even the very first message, and a proxy that has never seen the second broker group, do not move its lite topics.
func TestALiteTopicDoesNotMoveWhileItsBrokerGroupIsDown(t *testing.T) {
	twoGroups(t, func(t *testing.T, c *cluster, second *secondBrokerGroup) {
		c.bind("g")
		here, away := c.homes()
		second.stop()
		c.route(1)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		app := c.ownProxy(ctx)
		sendLite(t, app, here, "here0")
		if resp, err := app.SendMessage(as(ctx, "producer"), &pb.SendMessageRequest{Messages: []*pb.Message{liteMessage(away, "early")}}); err != nil ||
			resp.Status.Code == pb.Code_OK {
			t.Fatalf("a send to the broker group that is down: %v, %v", resp, err)
		}
		l := newLiteClient(t, app, "simple", pb.ClientType_LITE_SIMPLE_CONSUMER)
		l.subscribe(here)
		l.ack(l.expect("here0")...)

		second.start()
		pass(time.Minute)
		sendLite(t, app, away, "away0")
		l.subscribe(away)
		pass(time.Second) // the proxy has refreshed its route beside those requests
		if got := l.expect("away0"); !strings.Contains(got[0].SystemProperties.GetReceiptHandle(), secondGroup) {
			t.Errorf("%v", got[0])
		}
	})
}

func TestALiteReceiveWaitsAtEveryBrokerGroup(t *testing.T) {
	twoGroups(t, func(t *testing.T, c *cluster, _ *secondBrokerGroup) {
		c.bind("g")
		first, second := c.homes()
		app := c.dial(0)
		l := newLiteClient(t, app, "push", pb.ClientType_LITE_PUSH_CONSUMER) // it names no broker group, as Node's may
		l.subscribe(first, second)
		for _, name := range []string{first, second, second, first} {
			sent := make(chan struct{})
			id := name + time.Now().String()
			time.AfterFunc(time.Second, func() {
				defer close(sent)
				sendLite(t, app, name, id)
			})
			got := l.expect(id)
			<-sent
			if got[0].SystemProperties.GetDeliveryAttempt() != 1 {
				t.Errorf("%v", got[0])
			}
			l.ack(got...)
		}

		// A backlog in one broker group does not starve the other.
		sendLite(t, app, first, "a0", "a1", "a2")
		sendLite(t, app, second, "b0", "b1", "b2")
		one := l.receive()
		l.ack(one...)
		if got := slices.Sorted(slices.Values(idsOf(append(one, l.receive()...)))); !slices.Equal(got, []string{"a0", "b0"}) {
			t.Errorf("two receives had %q", got)
		}
	})
}

// There are more lite topics than a telemetry stream has room for commands.
func TestOnlyTheHomeOfALiteTopicTellsItsOwnerToUnsubscribe(t *testing.T) {
	twoGroups(t, func(t *testing.T, c *cluster, _ *secondBrokerGroup) {
		c.bind("g", "lite.sub.model", "Exclusive")
		app, names := c.dial(0), liteNames(3*session.StreamQueueMax)
		old, successor := newLiteClient(t, app, "old", pb.ClientType_LITE_SIMPLE_CONSUMER), newLiteClient(t, app, "new", pb.ClientType_LITE_SIMPLE_CONSUMER)
		old.subscribe(names...)
		successor.subscribe(names...)
		old.sync(pb.LiteSubscriptionAction_COMPLETE_ADD, pb.Code_OK, names...)
		if got := old.unsubscribed(); !slices.Equal(got, names) {
			t.Errorf("%d commands for %d lite topics", len(got), len(names))
		}

		// The old owner wins a lite topic back, but only where it has no messages.
		first, _ := c.homes()
		steal := protocol.LiteSubscriptionRequest{Subscriptions: []protocol.LiteSubscription{
			{Action: protocol.LitePartialAdd, ClientID: old.id, Group: "g", Topic: "T", LiteTopics: []string{first}},
		}}
		if _, err := c.admin.Invoke(t.Context(), "10.0.1.1:10911", protocol.CodeLiteSubscriptionCtl, nil, steal.Encode()); err != nil {
			t.Fatal(err)
		}
		sendLite(t, app, first, "0")
		old.expect()
		successor.sync(pb.LiteSubscriptionAction_COMPLETE_ADD, pb.Code_OK, names...)
		successor.expect("0")
		if len(successor.unsubscribed()) > 0 {
			t.Errorf("the owner was told to unsubscribe from %q", successor.unsubscribed())
		}

		// That full sync has made it the owner in the other broker group too, where a remoting producer or a resize may put
		// messages.
		stray := protocol.SendMessageHeader{ProducerGroup: "4.x", Topic: liteMessage(first, "").Topic.Name, MaxReconsumeTimes: -1,
			Properties: message.SetProperty("UNIQ_KEY\x01stray\x02", convert.PropertyLiteTopic, first)}
		if _, err := c.admin.Invoke(t.Context(), "10.0.1.1:10911", protocol.CodeSendMessageV2, &stray, []byte("body")); err != nil {
			t.Fatal(err)
		}
		old.expect()
		successor.expect("stray")

		// A waiting receive learns of a takeover too.
		time.AfterFunc(time.Second, func() { old.subscribe(first) })
		successor.expect()
		if !slices.Equal(successor.unsubscribed(), []string{first}) {
			t.Errorf("the owner was told to unsubscribe from %q, want %s", successor.unsubscribed(), first)
		}
	})
}

// All lite topics move out of the second broker group, which is then retired. Both wait for unconsumed messages.
func TestLiteTopicsKeepTheirOrderThroughAResizeAndARetirement(t *testing.T) {
	if race.Enabled || testing.Short() {
		t.Skip("it takes minutes of virtual time")
	}
	twoGroups(t, func(t *testing.T, c *cluster, _ *secondBrokerGroup) {
		c.bind("g")
		app, operator := c.dial(0), placement.Cluster{Client: c.admin}
		_, moving := c.homes()
		sendLite(t, app, moving, "0", "1")
		resize := func() error {
			r := placement.Resizer{Cluster: operator, Topic: "T", Patience: 10 * time.Second, Report: func(string) {}}
			plan, err := r.Plan(t.Context(), placement.Target{Groups: placement.Selection{Names: []string{groupName}}})
			if err != nil {
				return err
			}
			return r.Run(t.Context(), plan)
		}
		if err := resize(); err == nil || !strings.Contains(err.Error(), "consumer group g has 2 messages") {
			t.Fatalf("a resize with unconsumed messages: %v", err)
		}

		l := newLiteClient(t, app, "simple", pb.ClientType_LITE_SIMPLE_CONSUMER)
		l.subscribe(moving)
		got := l.drain()
		if err := resize(); err != nil {
			t.Fatal(err)
		}
		sendLite(t, app, moving, "2", "3")
		retirer := placement.Retirer{Cluster: operator, Group: secondGroup, DiscardHistory: true, Patience: time.Minute, Report: func(string) {}}
		if err := retirer.Run(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.route(1)
		l.subscribe(moving)
		sendLite(t, app, moving, "4")
		got[moving] = append(got[moving], l.drain()[moving]...)
		if want := map[string][]string{moving: {"0", "1", "2", "3", "4"}}; !maps.EqualFunc(got, want, slices.Equal) {
			t.Errorf("got %q", got)
		}
	})
}

func TestLiteTopicsInSeveralBrokerGroupsNeedTheCatalog(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		c.otherGroup(ctx, secondGroup, "10.0.1.1")
		c.createParent()
		send(t, c.dial(0), liteMessage("a", "0"), pb.Code_BAD_REQUEST)
	})
}
