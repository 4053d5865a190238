package proxy

import (
	"context"
	"strings"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func (c *cluster) setQuota(subject, limit string, rate float64) {
	c.t.Helper()
	c.tell(admin.CodeSetQuota, &admin.QuotaHeader{Subject: subject, Limits: admin.QuotaLimits{limit: rate}}, nil)
}

// Both users share one gRPC connection to each member, so the sends pass through the leader and through followers.
func TestSendOverQuotaGetsTooManyRequests(t *testing.T) {
	bubble(t, 3, func(t *testing.T, c *cluster) {
		c.withTenants()
		c.enforce()
		c.setQuota("User:shop", admin.LimitSendBytes, 1000)
		send := func(to pb.MessagingServiceClient, user, topic, id string, want pb.Code) string {
			t.Helper()
			m := newMessage(topic, id)
			m.Body = make([]byte, 60_000) // a minute of the quota
			resp, err := to.SendMessage(asUser(t.Context(), user+"@1", user, user+"-password"), &pb.SendMessageRequest{Messages: []*pb.Message{m}})
			if err != nil || resp.Status.GetCode() != want {
				t.Fatalf("send %s of %s: %v, %v, want %v", id, user, resp, err, want)
			}
			return resp.Status.Message
		}
		for i, m := range c.members {
			to := c.dial(i)
			send(to, "pay", "payroll", m.name, pb.Code_OK)
			send(to, "shop", "orders", "first", pb.Code_OK) // stored once; its retries are not charged
			if text := send(to, "shop", "orders", m.name, pb.Code_TOO_MANY_REQUESTS); !strings.Contains(text, "send quota of User:shop") {
				t.Errorf("through %s: %q", m.name, text)
			}
		}
	})
}

// Tools pull without a wait, and take a result that does not advance for the end of the queue. The test is here because
// package client has no real broker.
func TestPullOverQuotaIsNotTheEndOfTheQueue(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		c.withTenants()
		send(t, c.dial(0), newMessage("orders", "A"), pb.Code_OK)
		c.setQuota("Topic:orders", admin.LimitConsumeBytes, 1)
		reader, r := c.admin.NewPullConsumer("billing"), client.NewPullRequest(client.Queue{Topic: "orders", Broker: groupName}, 0)
		if got, err := reader.Pull(t.Context(), r); err != nil || len(got.Messages) != 1 {
			t.Fatalf("%+v, %v", got, err)
		}
		if got, err := reader.Pull(t.Context(), r); !client.IsCode(err, protocol.FlowControl) || !strings.Contains(err.Error(), "consume quota of Topic:orders") {
			t.Errorf("without a wait: %+v, %v", got, err)
		}
		r.Wait = time.Second
		if got, err := reader.Pull(t.Context(), r); err != nil || got.Status != client.NoMatch || got.Next != 0 {
			t.Errorf("long poll: %+v, %v", got, err)
		}
	})
}

func TestDeadLettersOverQuotaAreRefusedAndNotLost(t *testing.T) {
	bubble(t, 3, func(t *testing.T, c *cluster) {
		c.withTenants()
		c.enforce()
		shop := func() context.Context { return asUser(t.Context(), "shop@1", "shop", "shop-password") }
		n := subject{topic: &pb.Resource{Name: "orders"}, group: &pb.Resource{Name: "billing"}}
		receive := func(to pb.MessagingServiceClient) []*pb.Message {
			got, _ := messagesFor(shop(), to, receiveFor(n, time.Minute))
			return got
		}
		receive(c.dial(0)) // the consumer group starts here
		for _, id := range []string{"a", "b", "c", "d"} {
			if _, err := c.dial(0).SendMessage(shop(), &pb.SendMessageRequest{Messages: []*pb.Message{newMessage("orders", id)}}); err != nil {
				t.Fatal(err)
			}
		}
		c.setQuota("User:shop", admin.LimitSendMessages, 0.5)
		giveUp := func(i int, m *pb.Message, want pb.Code) {
			t.Helper()
			resp, err := c.dial(i).ForwardMessageToDeadLetterQueue(shop(), &pb.ForwardMessageToDeadLetterQueueRequest{
				Group: n.group, Topic: n.topic, MessageId: m.SystemProperties.MessageId, ReceiptHandle: m.SystemProperties.GetReceiptHandle(),
			})
			if err != nil || resp.Status.GetCode() != want {
				t.Fatalf("through member %d: %v, %v, want %v", i, resp, err, want)
			}
		}
		held := receive(c.dial(0))
		if len(held) != 4 {
			t.Fatalf("received %d messages", len(held))
		}
		giveUp(0, held[0], pb.Code_OK)
		for i, m := range held[1:] {
			giveUp(i, m, pb.Code_TOO_MANY_REQUESTS)
			pass(2 * time.Second)
			giveUp(i, m, pb.Code_OK)
		}
		if end, err := c.admin.MaxOffset(t.Context(), client.Queue{Topic: "%DLQ%billing", Broker: groupName}); err != nil || end != 4 {
			t.Errorf("%d dead letters, %v", end, err)
		}
	})
}
