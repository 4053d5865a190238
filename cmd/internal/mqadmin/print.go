package mqadmin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
)

// pullStored pulls once. "No new message" before the end of the queue is an error: brokers answer so while the object
// store is unavailable.
func pullStored(ctx context.Context, consumer *client.PullConsumer, r client.PullRequest) (client.PullResult, error) {
	got, err := consumer.Pull(ctx, r)
	if q := r.Queue; err == nil && got.Status == client.NoNewMessage && got.Next <= r.Offset && r.Offset < got.Bounds.Max {
		err = fmt.Errorf("queue %d of topic %s on %s does not deliver offset %d; it may be archived in an object store that is unavailable", q.ID, q.Topic, q.Broker, r.Offset)
	}
	return got, err
}

func queryMsgByOffset(ctx context.Context, c *call) error {
	q := client.Queue{Topic: c.text('t', ""), Broker: c.text('b', ""), ID: int32(c.number('i', 0))}
	r := client.NewPullRequest(q, offset.Queue(c.number('o', 0)))
	r.Max = 1
	source, err := c.sourceOf(ctx, q, c.text('r', q.Topic))
	if err != nil {
		return err
	}
	got, err := source.pull(ctx, r)
	if err != nil {
		return err
	}
	if len(got.Messages) == 0 && c.has('r') {
		return fmt.Errorf("%s on %s has no message at offset %d", q.Topic, q.Broker, r.Offset)
	}
	if len(got.Messages) == 0 {
		return fmt.Errorf("queue %d of topic %s on %s has no message at offset %d; it has %d to %d",
			q.ID, q.Topic, q.Broker, r.Offset, got.Bounds.Min, got.Bounds.Max-1)
	}
	printMessage(ctx, c, got.Messages[0])
	return nil
}

// printMsg prints the messages of all queues between two times.
func printMsg(ctx context.Context, c *call) error {
	topic := c.text('t', "")
	route, err := c.client.Route(ctx, c.text('l', topic))
	if err != nil {
		return err
	}
	for _, q := range route.ReadQueues() {
		q.Topic = topic
		if route.Topic != topic && q.ID != 0 { // a light queue has one queue in each broker group
			continue
		}
		source, err := c.sourceOf(ctx, q, route.Topic)
		if err != nil {
			return err
		}
		from, end, err := c.extent(ctx, source, q, 'b')
		if err != nil {
			return err
		}
		queue := fmt.Sprintf("MessageQueue [topic=%s, brokerName=%s, queueId=%d]", q.Topic, q.Broker, q.ID)
		c.printf("minOffset=%d, maxOffset=%d, %s\n", from, end, queue)
		if err := c.walk(ctx, source, q, from, end, func(m *message.Message) { printLine(c, q.Broker, m, c.body(m, true)) }); err != nil {
			return err
		}
		c.printf("--------------------------------------------------------\n")
	}
	return nil
}

// printMsgByQueue is printMsg for one queue, and may count the messages by tag.
func printMsgByQueue(ctx context.Context, c *call) error {
	q := client.Queue{Topic: c.text('t', ""), Broker: c.text('a', ""), ID: int32(c.number('i', 0))}
	source := c.topicSource(message.ToolsConsumerGroup)
	from, end, err := c.extent(ctx, source, q, 'b')
	if err != nil {
		return err
	}
	tags := map[string]int{}
	err = c.walk(ctx, source, q, from, end, func(m *message.Message) {
		if tag, _ := message.Property(m.Properties, message.PropertyTags); tag != "" {
			tags[tag]++
		}
		if c.bool('p', false) {
			printLine(c, q.Broker, m, c.body(m, false))
		}
	})
	if err != nil || !c.bool('f', false) {
		return err
	}
	for _, tag := range slices.SortedFunc(maps.Keys(tags), func(a, b string) int { return cmp.Or(tags[b]-tags[a], cmp.Compare(a, b)) }) {
		c.printf("Tag: %-30s Count: %d\n", tag, tags[tag])
	}
	return nil
}

// body is what printMsg and printMsgByQueue print as the body. byDefault stands for a missing -d.
func (c *call) body(m *message.Message, byDefault bool) string {
	if !c.bool('d', byDefault) {
		return "NOT PRINT BODY"
	}
	return c.decoded('c', m.Body)
}

func printLine(c *call, broker string, m *message.Message, text string) {
	c.printf("MSGID: %s %s BODY: %s\n", c.shown(uniqueID(m)), c.shown(messageText(broker, m)), c.shown(text))
}

// walk calls do with the messages of a queue that pass -s, from from to below end.
func (c *call) walk(ctx context.Context, s source, q client.Queue, from, end offset.Queue, do func(m *message.Message)) error {
	for from < end && writable(ctx) {
		r := client.NewPullRequest(q, from)
		r.Tags = c.text('s', "*")
		got, err := s.pull(ctx, r)
		if err != nil {
			return err
		}
		for _, m := range got.Messages {
			if m.QueueOffset < end {
				do(m)
			}
		}
		if got.Next <= from {
			return nil
		}
		from = got.Next
	}
	return nil
}
