package proxy

import (
	"context"
	"fmt"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/proxy/internal/consume"
	"github.com/raftmq/raftmq/proxy/internal/session"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// beginPoll lets req wait at the broker. The channel gets the status of its answer.
func beginPoll(client context.Context, proxy pb.MessagingServiceClient, req *pb.ReceiveMessageRequest) <-chan pb.Code {
	ended := make(chan pb.Code, 1)
	go func() {
		code, _ := pollAsJava(client, proxy, req)
		ended <- code
	}()
	pass(time.Second)
	return ended
}

func (c *cluster) sayGoodbye(client context.Context, proxy pb.MessagingServiceClient) {
	_, err := proxy.NotifyClientTermination(client, &pb.NotifyClientTerminationRequest{Group: groupG})
	c.sim.Must(err)
}

// wantFirstDelivery checks that a new instance gets one message at once, which no other has had.
func (c *cluster) wantFirstDelivery(member int) {
	c.t.Helper()
	got := c.receiveThrough(as(c.t.Context(), "new"), member, pushReceive(1))
	if len(got) != 1 || got[0].SystemProperties.GetDeliveryAttempt() != 1 {
		c.t.Errorf("the next receive gets %v", got)
	}
}

// Java up to 5.0.7 waits for its open receives when it shuts down, and its listeners stand still meanwhile.
func TestAGoodbyeEndsOnlyTheOwnReceivesOfOldJava(t *testing.T) {
	for _, kind := range []string{"unordered", "ordered", "broadcasting", "no attempt"} {
		t.Run(kind, func(t *testing.T) {
			bubble(t, 3, func(t *testing.T, c *cluster) {
				c.createGroup(kind == "ordered", 16, "T")
				req := pushReceive(1)
				switch kind {
				case "broadcasting":
					group := protocol.DefaultSubscriptionGroupConfig("g")
					group.Attributes = map[string]string{"+" + topicattr.AttributeMessageModel: topicattr.Broadcasting}
					c.sim.Must(c.admin.Admin().CreateGroup(c.sim.Ctx, "c", group))
				case "no attempt":
					req.AttemptId = nil
				}
				proxy := c.dial((c.leader() + 1) % 3)
				staying, leaving := asStockClient(t, "JAVA", "5.0.7"), asStockClient(t, "JAVA", "5.0.7")
				_, err := proxy.Heartbeat(leaving, &pb.HeartbeatRequest{Group: groupG, ClientType: pb.ClientType_PUSH_CONSUMER})
				c.sim.Must(err)
				other := beginPoll(staying, proxy, pushReceive(1)) // it is parked first
				own := beginPoll(leaving, proxy, req)
				if len(own) > 0 {
					t.Fatal("the receive has not waited for a message")
				}

				c.sayGoodbye(leaving, proxy)
				left := time.Now()
				if code, late := <-own, time.Since(left).Round(time.Second); code != pb.Code_MESSAGE_NOT_FOUND || late != 0 {
					t.Errorf("the receive ends with %v, %v after the good-bye", code, late)
				}
				pass(time.Second)
				if len(other) > 0 {
					t.Errorf("the receive of another instance ends with %v", <-other)
				}
			})
		})
	}
}

func TestOldJavaLeavesNoPopBehindWhenItHasClosed(t *testing.T) {
	for name, event := range map[string]func(c *cluster, follower int){
		"the proxy stops":      func(c *cluster, follower int) { c.members[follower].stopProxy() },
		"the proxy is cut off": func(c *cluster, follower int) { c.net.Isolate(hostOf(follower)) },
	} {
		for _, ordered := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/ordered %v", name, ordered), func(t *testing.T) {
				bubble(t, 3, func(t *testing.T, c *cluster) {
					defer c.net.HealAll()
					c.createGroup(ordered, 16, "T")
					leader := c.leader()
					follower := (leader + 1) % 3
					java, proxy := asStockClient(t, "JAVA", "5.0.7"), c.dial(follower)
					ended := beginPoll(java, proxy, pushReceive(1))
					c.sayGoodbye(java, proxy)
					<-ended

					event(c, follower)
					pass(500 * time.Millisecond)
					send(t, c.dial(leader), newMessage("T", "a"), pb.Code_OK)
					c.wantFirstDelivery(leader)
				})
			})
		}
	}
}

func TestAConsumerGroupThatIsDeletedAfterOldJavaHasClosedStaysDeleted(t *testing.T) {
	bubble(t, 3, func(t *testing.T, c *cluster) {
		c.createGroup(false, 16, "T")
		leader := c.leader()
		java, proxy := asStockClient(t, "JAVA", "5.0.7"), c.dial((leader+1)%3)
		ended := beginPoll(java, proxy, pushReceive(1))
		c.sayGoodbye(java, proxy)
		<-ended

		c.sim.Must(c.admin.Admin().DeleteGroup(c.sim.Ctx, "", "g", true))
		c.sim.Nodes[leader].Crash() // a pop that is still parked would be repeated
		pass(consume.PollMax)
		if c.sim.Groups[0].Leader().Broker().State().Group("g") != nil {
			t.Error("the deleted consumer group is back")
		}
	})
}

func TestAGoodbyeDoesNotBringBackADeletedConsumerGroup(t *testing.T) {
	bubble(t, 3, func(t *testing.T, c *cluster) {
		c.createGroup(true, 16, "T")
		java, proxy := asStockClient(t, "JAVA", "5.0.7"), c.dial((c.leader()+1)%3)
		ended := beginPoll(java, proxy, pushReceive(1))
		c.sim.Must(c.admin.Admin().DeleteGroup(c.sim.Ctx, "", "g", true))
		c.sayGoodbye(java, proxy)
		<-ended

		pass(consume.PollMax)
		if c.sim.Groups[0].Leader().Broker().State().Group("g") != nil {
			t.Error("the deleted consumer group is back")
		}
	})
}

// The leader leases an ordered message, and is cut off before its answer arrives. A proxy repeats the pop with a new
// number, and a follower forwards it again with the old one.
func TestALostAnswerIsRecoveredWheneverTheClientSaysGoodbye(t *testing.T) {
	const ms = time.Millisecond
	for _, via := range []string{"own proxy", "follower"} {
		for _, goodbye := range []time.Duration{0, 600 * ms, 1500 * ms, 2500 * ms, 3500 * ms} {
			t.Run(fmt.Sprintf("%s/%v", via, goodbye), func(t *testing.T) {
				bubble(t, 3, func(t *testing.T, c *cluster) {
					defer c.net.HealAll()
					c.createGroup(true, 16, "T")
					leader := c.leader()
					follower := (leader + 1) % 3
					proxy, host := c.dial(follower), hostOf(follower)
					if via == "own proxy" {
						proxy, host = c.ownProxy(c.sim.Ctx), "10.0.2.1"
					}
					java := asStockClient(t, "JAVA", "5.0.7")
					beginPoll(java, proxy, pushReceive(1))

					c.net.Cut(hostOf(leader), host)
					send(t, c.dial(leader), newMessage("T", "a"), pb.Code_OK)
					pass(100 * ms)
					c.net.Isolate(hostOf(leader))
					pass(goodbye)
					c.sayGoodbye(java, proxy)

					pass(session.SilenceMax + consume.PollMax) // the message may have been delivered before the good-bye
					if got := c.receiveThrough(as(t.Context(), "new"), follower, pushReceive(1)); len(got) != 1 {
						t.Errorf("the next receive gets %v", got)
					}
				})
			})
		}
	}
}
