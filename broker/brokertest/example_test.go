package brokertest_test

import (
	"testing"

	"github.com/raftmq/raftmq/broker/brokertest"
	"github.com/raftmq/raftmq/client"
)

// t stands for the parameter of the test function that contains the example.
var t *testing.T

// This is the body of a test that sends a message after a fail-over.
func ExampleStart() {
	mq := brokertest.Start(t, brokertest.Options{Members: 3, Topics: []string{"orders"}})
	mq.Restart(t, mq.KillLeader(t))

	c, err := client.New(client.Options{NameServers: []string{mq.NameServerAddr}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	order := &client.Message{Topic: "orders", Body: []byte("order 1017")}
	if _, err := c.NewProducer(client.ProducerOptions{}).Send(t.Context(), order); err != nil {
		t.Error(err)
	}
}
