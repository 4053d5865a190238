package compat

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

// goAccess does with the Go client what AccessRun.java does with others.
type goAccess struct {
	t       *testing.T
	cluster *cluster
	came    sink
	over    chan struct{}
	sent    chan []string // once it is over
}

func (g *goAccess) ask(words ...string) string {
	said, err := g.do(words)
	if err != nil {
		return err.Error()
	}
	return said
}

func (g *goAccess) do(words []string) (string, error) {
	if words[0] == "end" {
		return "all came", g.end()
	}
	as := primitive.Credentials{AccessKey: words[1], SecretKey: words[2]}
	if words[0] == "pull" {
		return g.pull(as, words[3], words[4])
	}
	p := g.cluster.newProducer(g.t, producer.WithCredentials(as))
	if words[0] == "begin" {
		g.cluster.startConsumer(g.t, words[3], words[4], "*", &g.came, fromFirst(), consumer.WithCredentials(as))
		return "it came", g.begin(p, words[4])
	}
	result, err := p.SendSync(g.t.Context(), primitive.NewMessage(words[3], []byte("one")))
	if err != nil || result.Status != primitive.SendOK {
		return fmt.Sprint(result), err
	}
	return "SEND_OK", nil
}

func (g *goAccess) pull(as primitive.Credentials, group, topic string) (string, error) {
	c, err := rocketmq.NewPullConsumer(consumer.WithNameServer(g.cluster.namesrv), consumer.WithGroupName(group),
		consumer.WithInstance(unique(g.t, "c")), consumer.WithCredentials(as))
	if err != nil {
		return "", err
	}
	if err := errors.Join(c.Subscribe(topic, consumer.MessageSelector{Type: consumer.TAG, Expression: "*"}), c.Start()); err != nil {
		return "", err
	}
	defer c.Shutdown()
	result, err := c.PullFrom(g.t.Context(), &primitive.MessageQueue{Topic: topic, BrokerName: "RaftNode00"}, 0, 1)
	if err != nil || result.Status != primitive.PullFound {
		return fmt.Sprint(result), err
	}
	return "FOUND", nil
}

// begin sends one message after the other, each until it is acknowledged, and returns when one has come.
func (g *goAccess) begin(p rocketmq.Producer, topic string) error {
	g.over, g.sent = make(chan struct{}), make(chan []string, 1)
	prefix := unique(g.t, "steady")
	go func() {
		var sent []string
		for again := time.NewTicker(20 * time.Millisecond); ; {
			select {
			case <-g.over:
				g.sent <- sent
				return
			case <-again.C:
			}
			body := fmt.Sprint(prefix, len(sent))
			if _, err := p.SendSync(g.t.Context(), primitive.NewMessage(topic, []byte(body))); err == nil {
				sent = append(sent, body)
			}
		}
	}()
	return g.comes([]string{prefix + "0"})
}

// end returns when one more message was sent and all have come.
func (g *goAccess) end() error {
	close(g.over)
	return g.comes(<-g.sent)
}

func (g *goAccess) comes(bodies []string) error {
	eventually(g.t, routePoll, func() error {
		came := map[string]bool{}
		for _, d := range g.came.deliveries() {
			came[d.body] = true
		}
		for _, body := range bodies {
			if !came[body] {
				return fmt.Errorf("%s does not come, of %d", body, len(bodies))
			}
		}
		return nil
	})
	return nil
}
