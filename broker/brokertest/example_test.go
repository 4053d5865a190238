package brokertest_test

import (
	"context"
	"fmt"

	"github.com/raftmq/raftmq/broker/brokertest"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/test/exampletb"
)

// This is the body of a test that sends a message after a fail-over.
func ExampleStart() {
	t := new(exampletb.T) // in a test, use its *testing.T
	defer t.Close()

	mq := brokertest.Start(t, brokertest.Options{Members: 3, Topics: []string{"orders"}})
	mq.Restart(t, mq.KillLeader(t))

	c, err := client.New(client.Options{NameServers: []string{mq.NameServerAddr}})
	if err != nil {
		t.Fatalf("connect: %v", err)
	}
	defer c.Close()

	order := &client.Message{Topic: "orders", Body: []byte("order 1017")}
	sent, err := c.NewProducer(client.ProducerOptions{}).Send(context.Background(), order)
	if err != nil {
		t.Fatalf("send: %v", err)
	}
	fmt.Println("stored at offset", sent.QueueOffset)
	// Output: stored at offset 0
}
