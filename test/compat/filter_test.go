package compat

import (
	"fmt"
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

// routePoll is the deadline for the Go client to pull from the next leader: 33 s, and 30 s more for each time that it
// asks for the route in vain.
const routePoll = 3 * time.Minute

// choose starts a consumer that wants the messages for which an SQL92 expression is true.
func (c *cluster) choose(t *testing.T, topic, expression string, s *sink) {
	t.Helper()
	push, err := rocketmq.NewPushConsumer(consumer.WithNameServer(c.namesrv), consumer.WithGroupName(unique(t, "g")),
		consumer.WithInstance(unique(t, "c")), consumer.WithCredentials(c.subscriber.credentials()), fromFirst())
	if err != nil {
		t.Fatal(err)
	}
	if err := push.Subscribe(topic, consumer.MessageSelector{Type: consumer.SQL92, Expression: expression}, s.consume); err != nil {
		t.Fatal(err)
	}
	if err := push.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { push.Shutdown() })
}

// sendPriced sends n messages with prices that go up by a quarter, and returns the bodies of those between 3 and 5.
func sendPriced(t *testing.T, p rocketmq.Producer, topic, prefix string, n int) (want []string) {
	t.Helper()
	for i := range n {
		price := float64(i%40) / 4
		m := primitive.NewMessage(topic, fmt.Appendf(nil, "%s-%d", prefix, i))
		m.WithProperty("price", fmt.Sprint(price))
		m.WithProperty("region", []string{"eu", "us", "asia"}[i%3])
		if _, err := p.SendSync(t.Context(), m); err != nil {
			t.Fatalf("message %d: %v", i, err)
		}
		if price >= 3 && price <= 5 && i%3 != 2 {
			want = append(want, string(m.Body))
		}
	}
	return want
}

const priced = "price BETWEEN 3 AND 5 AND region IN ('eu', 'us')"

func TestSQLFilter(t *testing.T) {
	t.Parallel()
	topic, s := shared.newTopic(t, 4), &sink{}
	p := shared.newProducer(t)
	want := sendPriced(t, p, topic, "before", 80)
	shared.choose(t, topic, priced, s)
	s.waitBodies(t, catchUp, want)
	s.waitBodies(t, catchUp, append(want, sendPriced(t, p, topic, "after", 80)...))
}

// What an expression leaves out does not come either when leaders die, and one of them has started anew.
func TestSQLFilterWhileTheLeaderDies(t *testing.T) {
	t.Parallel()
	c := newOwnCluster(t, clusterOptions{})
	topic, s := c.newTopic(t, 4), &sink{}
	c.choose(t, topic, priced, s)
	p := c.newProducer(t, producer.WithRetry(16))
	want := sendPriced(t, p, topic, "before", 80)
	s.waitBodies(t, catchUp, want)
	dead := c.node(0)
	c.kill(dead)
	want = append(want, sendPriced(t, p, topic, "without", 80)...)
	c.start(dead)
	c.kill(c.node(0))
	want = append(want, sendPriced(t, p, topic, "again", 80)...)
	eventually(t, routePoll, func() error {
		once := map[string]bool{} // a consumer may get again what it had when its leader died
		var got []delivery
		for _, d := range s.deliveries() {
			if !once[d.body] {
				got = append(got, d)
			}
			once[d.body] = true
		}
		return sameBodies(got, want)
	})
}
