package dlq

import (
	"strings"
	"testing"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/test/harness"
)

// Brokers mark the dead letters that were composed by a user who may not send to their origin. For those, only a
// message that the topic already has is sent there.
func TestOnlyVerifiedLettersGoBackToTheirTopic(t *testing.T) {
	c := commandtest.NewCluster(t, 1)
	c.MustClient("topic", "create", "orders", "--queues", "1")
	die(t, c, 1)
	cl, err := client.New(client.Options{NameServers: []string{c.Namesrv}, Timeout: harness.Patience})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	producer := cl.NewProducer(client.ProducerOptions{Group: "p"})
	marked := map[string]string{message.PropertyRetryTopic: "orders", message.PropertyUnverifiedOrigin: "shop", "amount": "forged"}
	for _, m := range []*client.Message{
		{Topic: "orders", UniqueID: "A1", Body: []byte("real"), Properties: map[string]string{"amount": "true"}},
		{Topic: "%DLQ%billing", UniqueID: "A1", Body: []byte("real"), Properties: marked},
		{Topic: "%DLQ%billing", UniqueID: "A1", Body: []byte("forged body"), Properties: marked},
		{Topic: "%DLQ%billing", UniqueID: "B2", Body: []byte("forged message"), Properties: marked},
	} {
		if _, err := producer.Send(t.Context(), m); err != nil {
			t.Fatal(err)
		}
	}
	harness.Eventually(t, "the original is indexed", func() bool {
		return strings.Contains(c.Client("dlq", "resend", "billing", "--to", "topic", "--dry-run").Stdout, "real")
	})
	if r := c.Client("dlq", "resend", "billing", "--to", "topic"); r.Code == 0 || !strings.Contains(r.Stderr, "2 cannot be sent") ||
		!strings.Contains(r.Stderr, "user shop") {
		t.Errorf("%+v", r)
	}
	all := c.MustClient("topic", "consume", "orders", "--from", "first", "--count", "4", "--timeout", "20s", "-o", "json")
	if len(bodies(t, all)) != 4 || strings.Contains(all, "forged") {
		t.Errorf("the topic has %s, want two messages, each twice", all)
	}
}
