package compat

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

// respond starts a consumer that answers each request of a topic with its own body and an exclamation mark. before is
// called with the request's body before each reply.
func (c *cluster) respond(t *testing.T, topic string, before func(request string)) {
	t.Helper()
	as := c.subscriber.credentials()
	p := c.newProducer(t, producer.WithCredentials(as))
	var replying sync.RWMutex
	push, err := rocketmq.NewPushConsumer(consumer.WithNameServer(c.namesrv), consumer.WithGroupName(unique(t, "g")),
		consumer.WithInstance(unique(t, "c")), fromFirst(),
		consumer.WithCredentials(as))
	if err != nil {
		t.Fatal(err)
	}
	err = push.Subscribe(topic, consumer.MessageSelector{Type: consumer.TAG, Expression: "*"},
		func(ctx context.Context, msgs ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
			replying.RLock()
			defer replying.RUnlock()
			for _, m := range msgs {
				reply, err := consumer.CreateReplyMessage(m, nil)
				if err != nil {
					t.Errorf("reply to %q: %v", m.Body, err)
					continue
				}
				reply.Body = append(m.Body, '!') // the function above takes a body and leaves it out
				before(string(m.Body))
				if _, err := p.SendSync(ctx, reply); err != nil {
					t.Logf("reply to %q: %v", m.Body, err) // who asks sees that none comes
				}
			}
			return consumer.ConsumeSuccess, nil
		})
	if err != nil {
		t.Fatal(err)
	}
	if err := push.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		push.Shutdown()
		replying.Lock() // for good: who asks may have the reply before its sender knows, and a test that has ended takes no log lines
	})
}

func ask(t *testing.T, p rocketmq.Producer, topic, text string, within time.Duration) error {
	t.Helper()
	reply, err := p.Request(t.Context(), within, primitive.NewMessage(topic, []byte(text)))
	if err == nil && (reply == nil || string(reply.Body) != text+"!") {
		err = fmt.Errorf("%q is answered %v", text, reply)
	}
	return err
}

// newRequester returns a producer that has got a reply. Brokers know a requester by its heartbeats. Go sends the first
// a second after its start, and only to the brokers of the topics that it has used by then. The next comes 30 s later.
func (c *cluster) newRequester(t *testing.T, topic string) rocketmq.Producer {
	t.Helper()
	p := c.newProducer(t)
	eventually(t, routePoll, func() error { return ask(t, p, topic, "hello", 3*time.Second) })
	return p
}

func TestRequestAndReply(t *testing.T) {
	t.Parallel()
	shared.requestAndReply(t)
}

func (c *cluster) requestAndReply(t *testing.T) {
	topic := c.newTopic(t, 2)
	c.respond(t, topic, func(string) {})
	p := c.newRequester(t, topic)
	for i := range 10 {
		if err := ask(t, p, topic, fmt.Sprint("ask-", i), catchUp); err != nil {
			t.Error(err)
		}
	}
}

// The leader dies when a request has been consumed. Its reply reaches who asked all the same, and so do those of later
// requests.
func TestReplyWhileTheLeaderDies(t *testing.T) {
	t.Parallel()
	withAndWithoutCredentials(t, clusterOptions{}, replyWhileTheLeaderDies)
}

func replyWhileTheLeaderDies(t *testing.T, c *ownCluster) {
	topic := c.newTopic(t, 2)
	leader, die := c.node(0), sync.Once{}
	c.respond(t, topic, func(request string) {
		if request == "first" {
			die.Do(func() { c.kill(leader) })
		}
	})
	p := c.newRequester(t, topic)
	began := time.Now()
	if err := ask(t, p, topic, "first", settle); err != nil {
		t.Error(err)
	}
	t.Logf("replied after %v", time.Since(began).Round(time.Millisecond))
	// The producer and each pull of the consumer find the next leader at their own time, and the client does not retry a
	// request. The producer takes the two queues in turn under the broker group's name and its two aliases, so six replies
	// in a row show that all have found the leader.
	eventually(t, routePoll, func() error {
		for i := range 6 {
			if err := ask(t, p, topic, fmt.Sprint("probe-", i), 3*time.Second); err != nil {
				return err
			}
		}
		return nil
	})
	for i := range 20 {
		if err := ask(t, p, topic, fmt.Sprint("then-", i), routePoll); err != nil {
			t.Error(err)
		}
	}
}
