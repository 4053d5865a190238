package proxy

import (
	"context"
	"fmt"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/raftmq/raftmq/proxy/internal/consume"
)

func TestAPopThatItsProxyHasGivenUpTakesNoMessage(t *testing.T) {
	// Each case begins a receive, makes its proxy give up the pop, and returns a member that still has a proxy.
	for name, abandon := range map[string]func(c *cluster, receive func(pb.MessagingServiceClient)) int{
		"the leader returns after a cut": func(c *cluster, receive func(pb.MessagingServiceClient)) int {
			receive(c.ownProxy(c.sim.Ctx))
			old := c.leader()
			others := []string{hostOf((old + 1) % 3), hostOf((old + 2) % 3), "ns"}
			for _, host := range others {
				c.net.Cut(hostOf(old), host)
			}
			c.net.Cut(hostOf(old), "10.0.2.1") // so it does not learn that the proxy closes the connection
			pass(8 * time.Second)
			send(c.t, c.dial((old+1)%3), newMessage("T", "ends the receive"), pb.Code_OK)
			pass(time.Second)

			for _, host := range others {
				c.net.Heal(hostOf(old), host)
			}
			pass(3 * time.Second)
			return c.leader()
		},
		"the proxy of a follower stops": func(c *cluster, receive func(pb.MessagingServiceClient)) int {
			follower := (c.leader() + 1) % 3
			receive(c.dial(follower))
			c.members[follower].stopProxy()
			pass(stopMax + time.Second)
			return c.leader()
		},
	} {
		for _, ordered := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/ordered %v", name, ordered), func(t *testing.T) {
				bubble(t, 3, func(t *testing.T, c *cluster) {
					defer c.net.HealAll()
					c.createGroup(ordered, 16, "T")
					java := asStockClient(t, "JAVA", "5.2.2")
					member := abandon(c, func(proxy pb.MessagingServiceClient) {
						req := pushReceive(1)
						req.LongPollingTimeout = durationpb.New(consume.PollMax)
						stream, err := proxy.ReceiveMessage(java, req)
						c.sim.Must(err)
						go acknowledgeAnswer(java, proxy, req, stream)
						pass(time.Second)
					})

					(&team{cluster: c}).offer(1)
					pass(time.Second)
					got := c.receiveThrough(java, member, pushReceive(8))
					if len(got) != 1 || string(got[0].Body) != "0" || got[0].SystemProperties.GetDeliveryAttempt() != 1 {
						t.Errorf("the next receive gets %v", got)
					}
				})
			})
		}
	}
}

func TestAStoppingProxyCreatesNoConsumerGroup(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		c.createGroup(false, 16, "T")
		req := pushReceive(1)
		req.LongPollingTimeout = durationpb.New(consume.PollMax)
		_, err := c.dial(0).ReceiveMessage(asStockClient(t, "JAVA", "5.2.2"), req)
		c.sim.Must(err)
		pass(time.Second)

		c.members[0].stopProxy()
		pass(stopMax - time.Second)
		c.sim.Must(c.admin.Admin().DeleteGroup(c.sim.Ctx, "", req.Group.Name, true))
		pass(2 * time.Second)
		if c.sim.Groups[0].Leader().Broker().State().Group(req.Group.Name) != nil {
			t.Error("the deleted consumer group is back")
		}
	})
}

// acknowledgeAnswer acknowledges the messages that req gets, if any.
func acknowledgeAnswer(ctx context.Context, proxy pb.MessagingServiceClient, req *pb.ReceiveMessageRequest,
	stream pb.MessagingService_ReceiveMessageClient) {
	for element, err := stream.Recv(); err == nil; element, err = stream.Recv() {
		if m := element.GetMessage().GetSystemProperties(); m != nil {
			_, _ = proxy.AckMessage(ctx, &pb.AckMessageRequest{
				Group:   req.Group,
				Topic:   req.MessageQueue.Topic,
				Entries: []*pb.AckMessageEntry{{MessageId: m.MessageId, ReceiptHandle: m.GetReceiptHandle()}},
			})
		}
	}
}

func TestAProxyThatStopsDuringTheCommitOfLeasesLeavesNone(t *testing.T) {
	const latency = 30 * time.Millisecond
	for _, ordered := range []bool{false, true} {
		t.Run(fmt.Sprintf("ordered %v", ordered), func(t *testing.T) {
			bubble(t, 3, func(t *testing.T, c *cluster) {
				c.createGroup(ordered, 16, "T")
				leader := c.leader()
				follower := (leader + 1) % 3
				java := asStockClient(t, "JAVA", "5.2.2")
				go pollAsJava(java, c.dial(follower), pushReceive(1))
				pass(time.Second)
				c.net.SetLatency(hostOf(leader), hostOf(follower), latency)
				c.net.SetLatency(hostOf(leader), hostOf((leader+2)%3), latency)

				// The leader learns that the proxy has given up halfway through the commit of the lease.
				c.members[follower].stopProxy()
				pass(stopMax - 4*latency)
				send(t, c.dial(leader), newMessage("T", "a"), pb.Code_OK)
				pass(time.Second)

				got := c.receiveThrough(java, leader, pushReceive(8))
				if len(got) != 1 || got[0].SystemProperties.GetDeliveryAttempt() != 1 {
					t.Errorf("the next receive gets %v", got)
				}
			})
		})
	}
}
