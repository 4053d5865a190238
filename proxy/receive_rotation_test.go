package proxy

import (
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/proxy/internal/consume"
)

func TestAQuietTopicDoesNotHoldUpTheOthersOfASimpleConsumer(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		const poll = 7 * time.Second
		topics := []string{"A", "B", "C"}
		c.createGroup(false, 16, topics...)
		app := c.dial(0)
		expect := func(topic string, count int, wait time.Duration) {
			t.Helper()
			req, began := receiveOf(topic, time.Hour), time.Now()
			req.LongPollingTimeout = durationpb.New(poll)
			if _, got := receives(t, app, req); len(got) != count || time.Since(began).Round(time.Second) != wait {
				t.Errorf("%d messages of %s after %v, want %d after %v", len(got), topic, time.Since(began), count, wait)
			}
		}
		for _, topic := range topics {
			expect(topic, 0, poll)
		}
		time.AfterFunc(6*time.Second, func() { send(t, app, newMessage("C", "during the wait"), pb.Code_OK) })
		expect("A", 0, 6*time.Second)
		expect("B", 0, 0)
		expect("C", 1, 0)
		expect("A", 0, poll)

		for _, topic := range topics {
			send(t, app, newMessage(topic, "in every topic"), pb.Code_OK)
		}
		pass(time.Second)
		for _, topic := range topics {
			expect(topic, 1, 0)
		}

		send(t, app, newMessage("C", "after the client has unsubscribed"), pb.Code_OK)
		for range topics {
			expect("A", 0, 0)
		}
		expect("A", 0, poll)
	})
}

func TestABusyTopicDoesNotCutOffASlowBrokerGroup(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		slow := c.otherGroup(t.Context(), "slow", "10.0.1.1")
		c.sim.Must(c.admin.Admin().CreateTopicAt(t.Context(), slow, client.TopicSpec{Name: "T"}))
		_, err := c.admin.NewProducer(client.ProducerOptions{Group: "p"}).Send(t.Context(), &client.Message{Topic: "T", Body: []byte("m")})
		c.sim.Must(err)
		c.createGroup(false, 16, "T", "busy")
		app := c.dial(0)
		receives(t, app, receiveOf("busy", time.Hour))
		send(t, app, newMessage("busy", "id"), pb.Code_OK)
		c.net.SetLatency(hostOf(0), "10.0.1.1", 2*consume.TurnMax)
		req := receiveOf("T", time.Hour)
		req.MessageQueue.Broker.Name = "slow"
		if verdict, got := receives(t, app, req); len(got) != 1 {
			t.Error(verdict)
		}
	})
}

func TestATopicIsNotWatchedAfterItsConsumerHasUnsubscribed(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		c.createGroup(false, 16, "old", "new")
		app := c.dial(0)
		for _, topic := range []string{"old", "new"} {
			telemetry(t, app, "consumer", subscribing(topic, "*"))
			receives(t, app, receiveOf(topic, time.Hour))
		}
		send(t, app, newMessage("old", "id"), pb.Code_OK)
		began := time.Now()
		receives(t, app, receiveOf("new", time.Hour))
		if time.Since(began) < time.Second {
			t.Error("a message of the old topic has ended the receive")
		}
	})
}
