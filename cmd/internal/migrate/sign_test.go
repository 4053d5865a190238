package migrate

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/harness"
)

func TestWhatWaitsInRaftmq(t *testing.T) {
	old, new := startTwo(t)
	old.create("orders", "billing")
	old.sendPending("orders")
	old.reads("billing", "orders", 0)
	old.send("orders", "being consumed")
	old.holdsMessages("billing", "orders")

	r := mirror(t, old, new, "--once")
	if want := []Waiting{{kindDelivering, 1}, {kindOpen, 1}, {kindTimed, 1}, {kindDelayed, 1}}; !slices.Equal(r.Waiting, want) || r.Delayed != 4 || r.Left != 0 {
		t.Errorf("%s; waiting: %v, want %v", r.line(), r.Waiting, want)
	}
}

// sendPending sends a delayed, a scheduled and a half message.
func (c *cluster) sendPending(topic string) {
	t := c.t
	t.Helper()
	send := func(properties map[string]string, level int) {
		t.Helper()
		m := &client.Message{Topic: topic, Body: []byte("later"), Properties: properties, DelayLevel: level}
		if _, err := c.NewProducer(client.ProducerOptions{}).SendTo(t.Context(), c.queue(topic), m); err != nil {
			t.Fatal(err)
		}
	}
	send(nil, 18)
	send(map[string]string{message.PropertyTimerDelaySec: "86400"}, 0)
	half := &protocol.SendMessageHeader{ProducerGroup: "shop", Topic: topic, DefaultTopic: message.AutoCreateKey, SysFlag: message.FlagPrepared,
		Properties: message.EncodeProperties(message.KeyValue{Name: message.PropertyTransaction, Value: "true"},
			message.KeyValue{Name: message.PropertyProducerGroup, Value: "shop"})}
	if _, err := c.Invoke(t.Context(), leader(t, c), protocol.CodeSendMessageV2, half, []byte("half")); err != nil {
		t.Fatal(err)
	}
}

// holdsMessages runs a consumer that finishes no message until the test ends.
func (c *cluster) holdsMessages(group, topic string) {
	c.t.Helper()
	got := make(chan struct{}, 1)
	c.consume(group, topic, func(ctx context.Context, _ *message.Message) {
		got <- struct{}{}
		<-ctx.Done()
	})
	<-got
}

// consume runs a push consumer until the test ends.
func (c *cluster) consume(group, topic string, handle func(context.Context, *message.Message)) {
	c.t.Helper()
	ctx := c.t.Context()
	consumer, err := c.NewPushConsumer(client.ConsumerOptions{Group: group, Subscriptions: []client.Subscription{{Topic: topic}},
		Handle: func(_ context.Context, _ client.Queue, messages []*message.Message) client.Result {
			handle(ctx, messages[0])
			return client.Consumed
		}})
	if err != nil {
		c.t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { consumer.Run(ctx) })
	c.t.Cleanup(running.Wait)
}

// TestLeftIsMeasuredAnew has a mirror whose copiers are stuck at the state in which they had copied everything.
func TestLeftIsMeasuredAnew(t *testing.T) {
	old, new := startTwo(t)
	old.create("orders")
	m := NewMirror(old.Client, new.Client, Options{Once: true})
	if r, err := m.Run(t.Context()); err != nil || !givesSign(r) {
		t.Fatalf("%+v, %v", r, err)
	}
	old.send("orders", "1")
	old.create("later")
	old.send("later", "1", "2")
	if err := old.Admin().CreateTopic(t.Context(), "", client.TopicSpec{Name: "orders", ReadQueues: 2}); err != nil {
		t.Fatal(err)
	}
	second := old.queue("orders")
	second.ID = 1
	if _, err := old.NewProducer(client.ProducerOptions{}).SendTo(t.Context(), second, &client.Message{Topic: "orders", Body: []byte("2")}); err != nil {
		t.Fatal(err)
	}
	if r := m.report(t.Context()); r.Left != 4 || r.Arrived != 4 {
		t.Errorf("4 messages came to an old queue, a new queue and a new topic: %s", r.line())
	}
}

func TestABrokerThatIsDownAtTheRestartIsMissed(t *testing.T) {
	old, new := startRocketMQ(t), startOne(t)
	old.change(func() { old.store("orders", 0, "1") })
	once(t, old.Client, new.Client)
	old.change(func() { old.name, old.queues = "broker-b", nil })
	if r := dryRun(t, old.Client, new.Client, Options{}); givesSign(r) || !strings.Contains(r.line(), "broker broker-a is not registered") {
		t.Errorf("the new cluster has copies from a broker that is gone: %s", r.line())
	}
	said := harness.MustRun(t, "migrate", "--from", old.addr, "--to", new.namesrv, "--dry-run", "--ignore-broker", "broker-a")
	if strings.Contains(said, "unknown") {
		t.Errorf("with --ignore-broker: %s", said)
	}
}

// A member of a DLedger group refuses pulls until it is elected. Then it holds them, because nothing is new.
func TestAPastFailureIsNotReported(t *testing.T) {
	old, new := startRocketMQ(t), startOne(t)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	old.change(func() {
		old.store("orders", 0, "1")
		pulls := 0
		old.holds = func() bool {
			if pulls++; pulls > 1 {
				interrupt()
			}
			return pulls > 1
		}
	})
	r, err := NewMirror(old.Client, new.Client, Options{}).Run(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if err := r.verdict(); err != nil || r.Copied != 1 {
		t.Errorf("%s: %v", r.line(), err)
	}
}

func TestPopRetriesReachTheirGroup(t *testing.T) {
	old, new := startRocketMQ(t), startOne(t)
	old.change(func() {
		old.groups = []string{"workers"}
		old.store("jobs", 0, "popped")
		old.commit("workers", "jobs", 1)
		for _, topic := range []string{"%RETRY%workers_jobs", "%RETRY%workers+jobs"} {
			old.store(topic, 0, "popped again")
			old.store(topic, 0, topic)
			old.commit("workers", topic, 1)
		}
	})
	if r := once(t, old.Client, new.Client, "jobs"); r.Copied != 2 {
		t.Errorf("the first run: %s", r.line())
	}
	if r := once(t, old.Client, new.Client); r.Copied != 0 || !givesSign(r) {
		t.Errorf("the second run: %s", r.line())
	}
	pop := &protocol.PopMessageHeader{ConsumerGroup: "workers", Topic: "jobs", QueueID: protocol.AnyQueue, MaxMsgNums: 32, InvisibleTime: 60_000}
	resp, err := new.Invoke(t.Context(), leader(t, new), protocol.CodePopMessage, pop, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := string(resp.Body); !strings.Contains(got, "%RETRY%workers_jobs") || !strings.Contains(got, "%RETRY%workers+jobs") ||
		strings.Contains(got, "popped") {
		t.Errorf("a pop in the new cluster got %q", got)
	}
}

// The queues of a restored raftmq cluster end near 2^51, so the sum over a few thousand of them overflows.
func TestArrivalsAreCountedInManyRenumberedQueues(t *testing.T) {
	m, copiers := &Mirror{}, make([]measured, 5000)
	for i := range copiers {
		copiers[i].end = 1 << 51
	}
	var first, second Report
	m.addTopics(&first, copiers)
	copiers[0].end += 3
	m.addTopics(&second, copiers)
	if first.Arrived != 0 || second.Arrived != 3 {
		t.Errorf("%d and %d messages have arrived, want 0 and 3", first.Arrived, second.Arrived)
	}
}
