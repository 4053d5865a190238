package tier

import (
	"bytes"
	"fmt"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
)

// sentMessage is an acknowledged message, and where it was stored.
type sentMessage struct {
	client.Message
	client.SendResult
}

func queue(topic string, id int32) client.Queue {
	return client.Queue{Topic: topic, Broker: groupName, ID: id}
}

// putTopic creates or changes a topic. attributes has the form "+key=value,-key".
func (g *group) putTopic(name string, queues int32, attributes string) {
	g.t.Helper()
	g.must(g.client.Admin().CreateTopicAt(g.ctx, g.leader().address(), client.TopicSpec{Name: name, ReadQueues: queues, Attributes: attributes}))
	g.client.ForgetRoute(name)
}

// trySend sends one message, and remembers it in g.sent if it is acknowledged.
func (g *group) trySend(q client.Queue, m client.Message) error {
	m.Topic = q.Topic
	result, err := g.producer.SendTo(g.ctx, q, &m)
	if err == nil {
		g.sent[q] = append(g.sent[q], sentMessage{m, result})
	}
	return err
}

// newMessage returns the next message of a queue: a body of size random bytes, the tag "even" or "odd", and the key
// TOPIC-QUEUE-NUMBER.
func (g *group) newMessage(q client.Queue, size int) client.Message {
	body, n := make([]byte, size), len(g.sent[q])
	for i := range body {
		body[i] = byte(g.rng.Uint32())
	}
	return client.Message{Body: body, Tags: [...]string{"even", "odd"}[n%2], Keys: []string{fmt.Sprintf("%s-%d-%d", q.Topic, q.ID, n)}}
}

// send sends count messages of size bytes to a queue.
func (g *group) send(q client.Queue, count, size int) {
	g.t.Helper()
	for range count {
		g.must(g.trySend(q, g.newMessage(q, size)))
	}
}

// pull pulls once from the leader.
func (g *group) pull(q client.Queue, at offset.Queue) (client.PullResult, error) {
	r := client.NewPullRequest(q, at)
	r.LeaderOnly = true
	return g.client.NewPullConsumer("reader").Pull(g.ctx, r)
}

// pullAll returns the messages of a queue from its first offset to its end. It retries for a virtual minute.
func (g *group) pullAll(q client.Queue) (all []*message.Message) {
	g.t.Helper()
	var at offset.Queue
	for end := time.Now().Add(time.Minute); ; {
		result, err := g.pull(q, at)
		switch {
		case err == nil && result.Next > at:
			all, at = append(all, result.Messages...), result.Next
		case err == nil && at >= result.Bounds.Max:
			return all
		case time.Now().After(end):
			g.t.Fatalf("%v at %d: %+v, %v", q, at, result, err)
		default:
			g.run(100 * time.Millisecond)
		}
	}
}

// checkMessages fails the test unless a queue has exactly the given messages, in order.
func (g *group) checkMessages(q client.Queue, want []sentMessage) {
	g.t.Helper()
	got := g.pullAll(q)
	if len(got) != len(want) {
		g.t.Fatalf("%v has %d messages, want %d", q, len(got), len(want))
	}
	for i, m := range got {
		if !bytes.Equal(m.Body, want[i].Body) {
			g.t.Fatalf("%v: message %d, at offset %d, has another body", q, i, m.QueueOffset)
		}
	}
}

// checkAll fails the test unless every acknowledged message is readable, once and in order.
func (g *group) checkAll() {
	g.t.Helper()
	for q, want := range g.sent {
		g.checkMessages(q, want)
	}
}
