package proxy

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/proxy/internal/consume"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const secondGroup = "broker-b"

// priorityGroups is a priority topic in two broker groups.
type priorityGroups struct {
	*cluster
	app   pb.MessagingServiceClient
	route *client.Route
	sent  int
}

func withPriorityGroups(t *testing.T, factor string, test func(*testing.T, *priorityGroups)) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		ctx, stopOther := context.WithCancel(t.Context())
		defer stopOther()
		for _, addr := range []string{hostOf(0) + ":10911", c.otherGroup(ctx, secondGroup, "10.0.1.1")} {
			if err := c.admin.Admin().CreateTopicAt(ctx, addr, client.TopicSpec{Name: "T", Attributes: "+message.type=PRIORITY"}); err != nil {
				t.Fatal(err)
			}
		}
		group := protocol.DefaultSubscriptionGroupConfig("g")
		group.Attributes = map[string]string{"+" + topicattr.AttributePriorityFactor: factor}
		if err := c.admin.Admin().CreateGroup(ctx, "c", group); err != nil {
			t.Fatal(err)
		}
		route, err := c.admin.RefreshRoute(ctx, "T")
		if err != nil {
			t.Fatal(err)
		}
		test(t, &priorityGroups{cluster: c, app: c.dial(0), route: route})
	})
}

// sendTo stores a message of each priority in a broker group.
func (g *priorityGroups) sendTo(broker string, priorities ...int32) {
	for len(priorities) > 0 {
		g.sent++
		id := fmt.Sprint("id ", g.sent)
		if brokerOfID(g.route, id) == broker {
			send(g.t, g.app, newMessage("T", id, func(s *pb.SystemProperties) { s.MessageType, s.Priority = pb.MessageType_PRIORITY, &priorities[0] }), pb.Code_OK)
			priorities = priorities[1:]
		}
	}
}

// receive returns the priorities of the messages of one receive.
func (g *priorityGroups) receive(named string, most int32) (priorities []int32) {
	req := receiveOf("T", time.Hour)
	req.MessageQueue.Broker.Name, req.BatchSize, req.LongPollingTimeout = named, most, durationpb.New(0)
	_, got := receives(g.t, g.app, req)
	for _, m := range got {
		priorities = append(priorities, m.SystemProperties.GetPriority())
	}
	return priorities
}

func TestASimpleConsumerGetsTheMostUrgentMessagesOfAllBrokerGroups(t *testing.T) {
	withPriorityGroups(t, "100", func(t *testing.T, g *priorityGroups) {
		expect := func(named string, want ...int32) {
			t.Helper()
			if got := g.receive(named, 32); !slices.Equal(got, want) {
				t.Fatalf("priorities %v, want %v", got, want)
			}
		}
		g.sendTo(groupName, 0, 0, 5, 2)
		g.sendTo(secondGroup, 1, 7, 3, 6)
		for _, want := range [][]int32{{7, 6}, {5}, {3}, {2}, {1}, {0, 0}, nil} {
			expect(groupName, want...)
		}

		g.sendTo(groupName, 1, 2, 3)
		g.sendTo(secondGroup, 7)
		g.net.Isolate("10.0.1.1")
		begin := time.Now()
		for _, want := range []int32{3, 2, 1} {
			if got := g.receive(groupName, 1); !slices.Equal(got, []int32{want}) {
				t.Fatalf("while the other group is down: priorities %v, want %d", got, want)
			}
			pass(time.Millisecond)
		}
		if took := time.Since(begin); took > consume.TurnMax+200*time.Millisecond {
			t.Errorf("three receives took %v; only the first may wait for the group that is down", took)
		}
		g.net.HealAll()
		g.eventually("the other group counts again", func() bool {
			g.sendTo(groupName, 0)
			return slices.Equal(g.receive(groupName, 1), []int32{7})
		})
	})
}

// A receive gets the low priority with a probability of 1/2, so 60 that all miss it are as good as impossible.
func TestTheFactorAppliesAcrossBrokerGroups(t *testing.T) {
	withPriorityGroups(t, "50", func(t *testing.T, g *priorityGroups) {
		g.sendTo(groupName, 0)
		for range 60 {
			g.sendTo(secondGroup, 7)
			if slices.Contains(g.receive(groupName, 1), 0) {
				return
			}
		}
		t.Error("the low priority starved")
	})
}

func TestWhatAPriorityTopicAccepts(t *testing.T) {
	withPriorityGroups(t, "100", func(t *testing.T, g *priorityGroups) {
		route, err := g.app.QueryRoute(as(t.Context(), "producer"),
			&pb.QueryRouteRequest{Topic: topicNamed("T"), Endpoints: &pb.Endpoints{Addresses: []*pb.Address{{Host: "h", Port: 1}}}})
		if err != nil || !slices.Equal(route.MessageQueues[0].AcceptMessageTypes, []pb.MessageType{pb.MessageType_PRIORITY, pb.MessageType_NORMAL}) {
			t.Fatal(route, err)
		}
		negative, messageGroup := int32(-1), "k"
		send(t, g.app, newMessage("T", "normal"), pb.Code_OK)
		send(t, g.app, newMessage("T", "negative", func(s *pb.SystemProperties) { s.Priority = &negative }), pb.Code_BAD_REQUEST)
		send(t, g.app, newMessage("T", "FIFO", func(s *pb.SystemProperties) { s.MessageGroup = &messageGroup }), pb.Code_MESSAGE_PROPERTY_CONFLICT_WITH_TYPE)
	})
}
