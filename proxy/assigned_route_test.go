package proxy

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/consume"
)

// assignedQueues returns the queues of topic T for a push consumer of group g.
func (c *cluster) assignedQueues(ctx context.Context) (queues []*pb.MessageQueue) {
	resp, err := c.dial(0).QueryAssignment(ctx, &pb.QueryAssignmentRequest{
		Topic:     &pb.Resource{Name: "T"},
		Group:     &pb.Resource{Name: "g"},
		Endpoints: &pb.Endpoints{Addresses: []*pb.Address{{Host: hostOf(0), Port: 8081}}},
	})
	c.sim.Must(err)
	for _, a := range resp.Assignments {
		queues = append(queues, a.MessageQueue)
	}
	return queues
}

// withOrderedTopic runs a test with two broker groups that have the ordered topic T, with messages in both.
func withOrderedTopic(t *testing.T, test func(*testing.T, *cluster)) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		second := &secondBrokerGroup{c: c, node: c.sim.AddNode("n0", "10.0.1.1")}
		c.sim.AddGroup(secondGroup, second.node)
		second.start()
		c.createGroup(true, 16)
		_, err := placement.Cluster{Client: c.admin}.Create(c.sim.Ctx, client.TopicChange{Name: "T"}, placement.Selection{}, true)
		c.sim.Must(err)
		c.eventually("the topic has a fixed layout", func() bool { return c.route(2).FixedLayout != "" })
		for key := range strings.SplitSeq("abcdefghijklmnop", "") {
			send(t, c.dial(0), newMessage("T", key, func(s *pb.SystemProperties) {
				s.MessageType = pb.MessageType_FIFO
				s.MessageGroup = &key
			}), pb.Code_OK)
		}
		defer c.net.HealAll()
		test(t, c)
	})
}

// hideSecondGroup returns when the proxy's next route of topic T will lack the second broker group.
func (c *cluster) hideSecondGroup() {
	c.net.Cut("ns", "10.0.1.1")
	c.route(1)
	pass(brokers.RouteAge + time.Second)
}

func sortedBodies(messages []*pb.Message) (bodies []string) {
	for _, m := range messages {
		bodies = append(bodies, string(m.Body))
	}
	slices.Sort(bodies)
	return bodies
}

func TestALostAnswerIsRepeatedWhileTheNameServerLacksItsBrokerGroup(t *testing.T) {
	withOrderedTopic(t, func(t *testing.T, c *cluster) {
		java := asStockClient(t, "JAVA", "5.2.2")
		before := c.assignedQueues(java)
		req := pushReceive(32)
		req.MessageQueue = before[1]
		lost := c.receiveThrough(java, 0, req)

		c.hideSecondGroup()
		if now := c.assignedQueues(java); !slices.EqualFunc(before, now, func(a, b *pb.MessageQueue) bool { return proto.Equal(a, b) }) {
			t.Errorf("the assignments change from %v to %v", before, now)
		}
		got := c.receiveThrough(java, 0, req)
		if len(got) == 0 || !slices.Equal(sortedBodies(lost), sortedBodies(got)) {
			t.Errorf("the repeated attempt gets %v, want %v", sortedBodies(got), sortedBodies(lost))
		}
	})
}

func TestAnAbsentBrokerGroupIsDroppedAfterSomeTime(t *testing.T) {
	withOrderedTopic(t, func(t *testing.T, c *cluster) {
		expect := func(when string, want int) {
			if got := c.assignedQueues(asStockClient(t, "JAVA", "5.2.2")); len(got) != want {
				t.Errorf("%s, the assignments are %v", when, got)
			}
		}
		for range 2 {
			c.hideSecondGroup()
			expect("at first", 2)
			pass(consume.AbsenceMax)
			expect("later", 1)

			c.net.HealAll()
			c.route(2)
			pass(brokers.RouteAge + time.Second)
			expect("after its return", 2)
		}
	})
}

func TestOtherClientsDropABrokerGroupThatTheNameServerLacks(t *testing.T) {
	withOrderedTopic(t, func(t *testing.T, c *cluster) {
		c.hideSecondGroup()
		for _, language := range []string{"PYTHON", "GOLANG"} {
			if got := c.assignedQueues(asStockClient(t, language, "5.1.1")); len(got) != 1 {
				t.Errorf("%s is assigned %v", language, got)
			}
		}
	})
}
