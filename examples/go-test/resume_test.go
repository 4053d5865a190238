package orders_test

import (
	"testing"

	"github.com/raftmq/raftmq/broker/brokertest"
	"github.com/raftmq/raftmq/client"
)

// This test uses raftmq's own client, and keeps its offset in an int64, as a database would.
func TestResumeFromASavedOffset(t *testing.T) {
	mq := brokertest.Start(t, brokertest.Options{Topics: []string{"orders"}, Groups: []string{"billing"}})
	c, err := client.New(client.Options{NameServers: []string{mq.NameServerAddr}})
	check(t, err)
	defer c.Close()
	route, err := c.Route(t.Context(), "orders")
	check(t, err)
	queue := route.ReadQueues()[0]

	producer := c.NewProducer(client.ProducerOptions{})
	for _, body := range []string{"order 1016", "order 1017"} {
		_, err := producer.SendTo(t.Context(), queue, &client.Message{Topic: "orders", Body: []byte(body)})
		check(t, err)
	}

	var saved int64 = 1
	check(t, c.CommitOffset(t.Context(), "billing", queue, client.QueueOffset(saved)))
	result, err := c.NewPullConsumer("billing").Pull(t.Context(), client.NewPullRequest(queue, client.QueueOffset(saved)))
	check(t, err)
	if len(result.Messages) != 1 || string(result.Messages[0].Body) != "order 1017" || result.Bounds != (client.OffsetRange{Max: 2}) {
		t.Errorf("pulled %+v", result)
	}
}
