package histories

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

var tenants = []string{"shop", "pay"}

const (
	sendInterval = 2 * time.Second
	delay        = 10 * time.Second // of delayed and scheduled messages
)

type topicKind struct {
	flags     string // of topic create
	consumers string // the kinds that can read it
	keyed     bool   // a key stays in one queue, and its order is promised
	prepare   func(m *client.Message, key string)
}

const anyConsumer = "push broadcast pop grpc"

var topicKinds = map[string]topicKind{
	"plain":     {consumers: anyConsumer},
	"placed":    {consumers: anyConsumer, flags: "--groups 1"},
	"kept":      {consumers: anyConsumer, flags: "--retention 2d"},
	"ordered":   {consumers: "push pop grpc", flags: "--ordered", keyed: true, prepare: keyIn(message.PropertyShardingKey)},
	"compacted": {consumers: "push", flags: "--compacted", keyed: true, prepare: func(m *client.Message, key string) { m.Keys = []string{key} }},
	"priority":  {consumers: "pop grpc", flags: "--type PRIORITY", prepare: keyIn(message.PropertyPriority)},
	"lite":      {consumers: "lite-pop", flags: "--type LITE", keyed: true, prepare: keyIn(message.PropertyLiteTopic)},
	"delayed":   {consumers: anyConsumer, prepare: func(m *client.Message, _ string) { m.DelayLevel = 3 }},
	"scheduled": {consumers: anyConsumer, prepare: func(m *client.Message, _ string) {
		m.Properties[message.PropertyTimerDelayMillis] = fmt.Sprint(delay.Milliseconds())
	}},
	"transactional": {consumers: anyConsumer, prepare: func(m *client.Message, _ string) {
		m.Properties[message.PropertyTransaction], m.Properties[message.PropertyProducerGroup] = "true", m.Topic
	}},
	"light": {consumers: "light-pop", prepare: func(m *client.Message, _ string) { m.Properties["INNER_MULTI_DISPATCH"] = lightQueueOf(m.Topic) }},
}

func keyIn(property string) func(*client.Message, string) {
	return func(m *client.Message, key string) { m.Properties[property] = key }
}

func lightQueueOf(topic string) string { return "%LMQ%" + topic }

// topic is a topic with its producer and its consumer groups.
type topic struct {
	topicKind
	ledger
	kind, name, user string
	readers          []*reader
	stopProducer     context.CancelFunc
	lastError        atomic.Value // of the producer, as a string
	failures         atomic.Int64 // of the producer
}

func (t *topic) createCommand() string { return "topic create " + t.name + " --queues 2 " + t.flags }

// startWorkload creates the plan's topics for the tenants in turn. Producers start once the consumers have subscribed.
func (h *history) startWorkload() {
	var t *topic
	for _, word := range h.plan {
		if kind, ok := topicKinds[word]; ok {
			tenant := tenants[len(h.topics)%len(tenants)]
			t = &topic{topicKind: kind, kind: word, name: tenant + "-" + word}
			if h.user != "" {
				t.user = tenant
			}
			h.topics = append(h.topics, t)
			h.must("%s", t.createCommand())
		} else if consumerKinds[word] != nil {
			t.readers = append(t.readers, h.startReader(t, word))
		}
	}
	h.Pass(6 * time.Second)
	for _, t := range h.topics {
		ctx, cancel := context.WithCancel(h.Ctx)
		c := h.NewClient(t.user, password)
		t.stopProducer = cancel
		h.Go(func() { t.produce(ctx, c) })
	}
}

// produce repeats each message until it is acknowledged.
func (t *topic) produce(ctx context.Context, c *client.Client) {
	producer := c.NewProducer(client.ProducerOptions{Group: t.name, Retries: -1, NoAutoCreate: true})
	for m, attempt := (sent{first: time.Now()}), 0; wait.Sleep(ctx, sendInterval); attempt++ {
		group, err := t.send(ctx, c, producer, m, attempt)
		if err != nil {
			t.lastError.Store(err.Error())
			t.failures.Add(1)
			c.ForgetRoute(t.name)
			continue
		}
		m.brokerGroup, m.last = group, time.Now()
		t.acknowledge(m)
		m = sent{number: m.number + 1, first: m.last.Add(sendInterval)}
	}
}

func (t *topic) send(ctx context.Context, c *client.Client, producer *client.Producer, s sent, attempt int) (brokerGroup string, err error) {
	route, err := c.Route(ctx, t.name)
	if err != nil {
		return "", err
	}
	queues := writeQueues(route)
	if len(queues) == 0 {
		return "", client.ErrNoRoute
	}
	q := queues[attempt%len(queues)]
	if t.keyed {
		q = queues[s.key()*7%len(queues)]
	}
	m := &client.Message{Topic: t.name, Body: []byte(strconv.Itoa(s.number)), Properties: map[string]string{}}
	if t.prepare != nil {
		t.prepare(m, strconv.Itoa(s.key()))
	}
	result, err := producer.SendTo(ctx, q, m)
	if err == nil && t.kind == "transactional" {
		err = endTransaction(ctx, c, result, message.FlagCommit)
	}
	return q.Broker, err
}

// writeQueues returns the queues from which a stock producer chooses: those of a fixed layout even while they are down.
func writeQueues(route *client.Route) (queues []client.Queue) {
	if route.FixedLayout == "" {
		return route.WriteQueues()
	}
	for part := range strings.SplitSeq(route.FixedLayout, ";") {
		group, text, _ := strings.Cut(part, ":")
		n, _ := strconv.Atoi(text)
		for id := range int32(n) {
			queues = append(queues, client.Queue{Topic: route.Topic, Broker: group, ID: id})
		}
	}
	return queues
}

func endTransaction(ctx context.Context, c *client.Client, half client.SendResult, outcome int32) error {
	_, position, err := message.ParseOffsetID(half.OffsetID)
	if err != nil {
		return err
	}
	_, err = c.Invoke(ctx, half.Addr, protocol.CodeEndTransaction, &protocol.EndTransactionHeader{
		Topic: half.Queue.Topic, ProducerGroup: half.Queue.Topic, HalfOffset: int64(half.QueueOffset), Position: int64(position),
		Outcome: outcome, MsgID: half.UniqueID,
	}, nil)
	return err
}
