package compat

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

// deals decides by the number in a body: every third transaction is committed, rolled back, or not known until the
// broker asks.
type deals struct {
	checked atomic.Int64

	mu       sync.Mutex
	queues   producer.QueueSelector
	attempts map[string]int // by body: how often the client has sent the half message
}

// Select implements producer.QueueSelector. The client calls it for each attempt of a send.
func (d *deals) Select(m *primitive.Message, queues []*primitive.MessageQueue, lastBroker string) *primitive.MessageQueue {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.attempts == nil {
		d.attempts, d.queues = map[string]int{}, producer.NewRoundRobinQueueSelector()
	}
	d.attempts[string(m.Body)]++
	return d.queues.Select(m, queues, lastBroker)
}

// waitCommitted waits for the wanted messages, and checks that no other came and that no transaction was committed
// twice. Each attempt to send a half message may open a transaction of its own, also in a topic with a de-duplication
// window.
func (d *deals) waitCommitted(t *testing.T, s *sink, want []string) {
	t.Helper()
	copies := map[string]int{}
	eventually(t, routePoll, func() error {
		clear(copies)
		for _, m := range s.stored() {
			copies[m.body]++
		}
		for _, body := range want {
			if copies[body] == 0 {
				return fmt.Errorf("%d messages came, %s did not", len(copies), body)
			}
		}
		return nil
	})
	d.mu.Lock()
	defer d.mu.Unlock()
	for body, n := range copies {
		if n > d.attempts[body] || !slices.Contains(want, body) {
			t.Errorf("%s was committed %d times, and sent %d times", body, n, d.attempts[body])
		}
	}
}

func (d *deals) ExecuteLocalTransaction(m *primitive.Message) primitive.LocalTransactionState {
	return []primitive.LocalTransactionState{primitive.CommitMessageState, primitive.RollbackMessageState, primitive.UnknowState}[numberOf(m.Body)%3]
}

func (d *deals) CheckLocalTransaction(m *primitive.MessageExt) primitive.LocalTransactionState {
	d.checked.Add(1)
	if numberOf(m.Body)%3 == 1 {
		return primitive.RollbackMessageState
	}
	return primitive.CommitMessageState
}

func numberOf(body []byte) (n int) {
	_, _ = fmt.Sscanf(string(body), "deal-%d", &n)
	return n
}

func (c *cluster) newTransactionProducer(t *testing.T, d *deals) rocketmq.TransactionProducer {
	t.Helper()
	p, err := rocketmq.NewTransactionProducer(d, producer.WithNameServer(c.namesrv), producer.WithGroupName(unique(t, "pg")),
		producer.WithInstanceName(unique(t, "p")), producer.WithRetry(16),
		producer.WithCredentials(c.publisher.credentials()), producer.WithQueueSelector(d))
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.Shutdown() })
	return p
}

// sendTimed sends messages that are due one after the other from 2 s on, by each of RocketMQ's properties, and returns
// when.
func (c *cluster) sendTimed(t *testing.T, topic string) map[string]time.Time {
	t.Helper()
	p, due := c.newProducer(t), map[string]time.Time{}
	for n := range 60 {
		m := primitive.NewMessage(topic, fmt.Appendf(nil, "timed-%d", n))
		at := time.Now().Add(2*time.Second + time.Duration(n)*100*time.Millisecond)
		switch n % 3 {
		case 0:
			at = time.Now().Add(3 * time.Second)
			m.WithProperty("TIMER_DELAY_SEC", "3")
		case 1:
			m.WithProperty("TIMER_DELAY_MS", strconv.FormatInt(time.Until(at).Milliseconds()+1, 10))
		case 2:
			m.WithProperty("TIMER_DELIVER_MS", strconv.FormatInt(at.UnixMilli()+1, 10))
		}
		if _, err := p.SendSync(t.Context(), m); err != nil {
			t.Fatal(err)
		}
		due[string(m.Body)] = at
	}
	return due
}

// quickChecks describes a group for fail-over tests that asks producers about open transactions after a second. It does
// not give up on a producer that is slow to answer.
var quickChecks = clusterOptions{broker: `  transaction {
    check_after    = "1s"
    check_interval = "2s"
    check_max      = 255
  }`}

// While the leader is killed, transactions are committed or rolled back once, by the producer or when the new leader
// asks it, and timed messages come once.
func TestWhatWaitsAcrossAFailOver(t *testing.T) {
	t.Parallel()
	withAndWithoutCredentials(t, quickChecks, whatWaitsAcrossAFailOver)
}

func whatWaitsAcrossAFailOver(t *testing.T, c *ownCluster) {
	topic, d, s := c.newTopic(t, 4), &deals{}, &sink{}
	p := c.newTransactionProducer(t, d)
	c.startConsumer(t, unique(t, "g"), topic, "*", s, fromFirst())
	timed, later := c.newTopic(t, 4), &sink{}
	c.startConsumer(t, unique(t, "g"), timed, "*", later, fromFirst())
	due := c.sendTimed(t, timed)
	want, open := []string{}, int64(0)
	for n := range 150 {
		if n == 75 {
			c.kill(c.node(0))
		}
		body := fmt.Sprintf("deal-%d", n)
		if _, err := p.SendMessageInTransaction(t.Context(), primitive.NewMessage(topic, []byte(body))); err != nil {
			t.Fatalf("%s: %v", body, err)
		}
		if n%3 != 1 {
			want = append(want, body)
			if n%3 == 2 {
				open++
			}
		}
	}
	d.waitCommitted(t, s, want)
	eventually(t, routePoll, func() error { return sameBodies(later.stored(), slices.Collect(maps.Keys(due))) })
	for _, m := range later.deliveries() {
		if early := due[m.body].Sub(m.at); early > 0 {
			t.Errorf("%s came %v early", m.body, early)
		}
	}
	if n := d.checked.Load(); n < open {
		t.Errorf("the producer was asked %d times about %d transactions that it did not end", n, open)
	}
}
