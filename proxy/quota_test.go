package proxy

import (
	"strings"
	"testing"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/internal/admin"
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
