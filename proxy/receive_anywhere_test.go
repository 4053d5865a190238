package proxy

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/consume"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestASimpleConsumerIsServedFromEveryBrokerGroup(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		const other, wait = "broker-b", 5 * time.Second
		ctx, stopOther := context.WithCancel(t.Context())
		defer stopOther()
		for _, addr := range []string{hostOf(0) + ":10911", c.otherGroup(ctx, other, "10.0.1.1")} {
			if err := c.admin.Admin().CreateTopicAt(ctx, addr, client.TopicSpec{Name: "T"}); err != nil {
				t.Fatal(err)
			}
		}
		if err := c.admin.Admin().CreateGroup(ctx, "c", protocol.DefaultSubscriptionGroupConfig("g")); err != nil {
			t.Fatal(err)
		}
		app := c.dial(0)
		route, err := c.admin.RefreshRoute(t.Context(), "T")
		if err != nil || len(route.Brokers) != 2 {
			t.Fatal(route, err)
		}
		var sent atomic.Int32
		sendTo := func(broker, tag string) {
			for {
				id := fmt.Sprint("id ", sent.Add(1))
				if brokerOfID(route, id) == broker {
					send(t, app, newMessage("T", id, func(s *pb.SystemProperties) { s.Tag = &tag }), pb.Code_OK)
					return
				}
			}
		}
		expect := func(what, named string, poll time.Duration, count int, least, most time.Duration) {
			t.Helper()
			req := receiveOf("T", time.Hour)
			req.MessageQueue.Broker.Name, req.LongPollingTimeout = named, durationpb.New(poll)
			req.FilterExpression = &pb.FilterExpression{Type: pb.FilterType_TAG, Expression: "wanted"}
			begin := time.Now()
			verdict, got := receives(t, app, req)
			if took := time.Since(begin); len(got) != count || took < least || took > most {
				t.Errorf("%s: %v, %d messages after %v", what, verdict, len(got), took)
			}
			for _, m := range got {
				if attempt := m.SystemProperties.GetDeliveryAttempt(); attempt != 1 {
					t.Errorf("%s: attempt %d", what, attempt)
				}
			}
		}
		const soon = 200 * time.Millisecond
		expect("no message", groupName, wait, 0, wait, wait+soon)
		sendTo(other, "wanted")
		expect("one waits in the other group", groupName, 0, 1, 0, soon)
		for _, broker := range []string{other, groupName} {
			time.AfterFunc(time.Second, func() {
				sendTo(broker, "unwanted")
				time.AfterFunc(time.Second, func() { sendTo(broker, "wanted") })
			})
			expect("one arrives in "+broker, groupName, wait, 1, 2*time.Second, 2*time.Second+soon)
			pass(time.Second)
		}
		sendTo(other, "wanted")
		sendTo(groupName, "wanted")
		expect("the first of two", groupName, wait, 1, 0, soon)
		expect("the second of two", groupName, wait, 1, 0, soon)

		sendTo(groupName, "wanted")
		c.net.Isolate("10.0.1.1")
		expect("the named group is down", other, wait, 1, 0, consume.TurnMax+soon)
		expect("the other group is down", groupName, wait, 0, wait, wait+2*consume.TurnMax+soon)
	})
}

func TestWithoutNotificationsTheNamedGroupGetsALongPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t) // which refuses them
		s.proxy.options.Members["c"] = s.server.ServeConn
		req, a, done := receiveRequest(""), &answerStream{ctx: s.client(t.Context())}, make(chan error)
		req.AutoRenew, req.InvisibleDuration = false, durationpb.New(time.Minute)
		go func() { done <- s.proxy.ReceiveMessage(req, a) }()
		var longPoll *remoting.Request // answered last, or the other broker group might never be asked
		for range 3 {
			var h protocol.PopMessageHeader
			r := <-s.pops
			s.decode(&h, r)
			if h.PollTime > 0 {
				longPoll = r
			} else {
				r.ReplyCode(protocol.PollingTimeout, "")
			}
		}
		if longPoll == nil {
			t.Fatal("no long poll")
		}
		s.give(longPoll, 10)
		if err := <-done; err != nil || len(a.got) != 3 {
			t.Errorf("%v, %v", a.got, err)
		}
	})
}

// A notification outlives its receive, but not its session: the bubble fails if one still waits for its next attempt
// after the proxy has stopped.
func TestNotificationsEndWithTheSession(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		ctx, stopOther := context.WithCancel(t.Context())
		defer stopOther()
		for _, addr := range []string{hostOf(0) + ":10911", c.otherGroup(ctx, "broker-b", "10.0.1.1")} {
			if err := c.admin.Admin().CreateTopicAt(ctx, addr, client.TopicSpec{Name: "T"}); err != nil {
				t.Fatal(err)
			}
		}
		if err := c.admin.Admin().CreateGroup(ctx, "c", protocol.DefaultSubscriptionGroupConfig("g")); err != nil {
			t.Fatal(err)
		}
		req := receiveOf("T", time.Hour)
		req.LongPollingTimeout = durationpb.New(time.Second)
		if _, got := receives(t, c.dial(0), req); len(got) > 0 {
			t.Errorf("%d messages", len(got))
		}
		stopOther()
		pass(brokers.RetryPause / 2)
	})
}
