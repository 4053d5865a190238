package client_test

import (
	"context"
	"fmt"
	"log"

	"github.com/raftmq/raftmq/broker/brokertest"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/test/exampletb"
)

// startCluster starts a cluster whose topic "orders" has one queue with the given messages.
func startCluster(bodies ...string) (nameServer string, stop func()) {
	t := new(exampletb.T)
	mq := brokertest.Start(t, brokertest.Options{})
	mq.CreateTopic(t, "orders", 1)

	c, err := client.New(client.Options{NameServers: []string{mq.NameServerAddr}})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	producer := c.NewProducer(client.ProducerOptions{})
	for _, body := range bodies {
		if _, err := producer.Send(context.Background(), &client.Message{Topic: "orders", Body: []byte(body)}); err != nil {
			log.Fatal(err)
		}
	}
	return mq.NameServerAddr, t.Close
}

func ExampleProducer_Send() {
	nameServer, stopCluster := startCluster() // an address such as "127.0.0.1:9876"
	defer stopCluster()

	c, err := client.New(client.Options{NameServers: []string{nameServer}})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	producer := c.NewProducer(client.ProducerOptions{})
	sent, err := producer.Send(context.Background(), &client.Message{Topic: "orders", Body: []byte("order 1017")})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("stored at offset", sent.QueueOffset)
	// Output: stored at offset 0
}

// A push consumer shares a topic's queues with the other instances of its consumer group, and commits its offsets.
func ExamplePushConsumer() {
	nameServer, stopCluster := startCluster("order 1017") // an address such as "127.0.0.1:9876"
	defer stopCluster()

	c, err := client.New(client.Options{NameServers: []string{nameServer}})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	consumer, err := c.NewPushConsumer(client.ConsumerOptions{
		Group:         "billing",
		Subscriptions: []client.Subscription{{Topic: "orders"}},
		Handle: func(_ context.Context, _ client.Queue, messages []*message.Message) client.Result {
			for _, m := range messages {
				fmt.Println(string(m.Body))
			}
			stop() // an application would go on
			return client.Consumed
		},
	})
	if err != nil {
		log.Fatal(err)
	}

	if err := consumer.Run(ctx); err != nil {
		log.Print(err)
	}
	// Output: order 1017
}

// An application that keeps its offsets itself resumes from the one that it has saved.
func ExamplePullConsumer_Pull() {
	nameServer, stopCluster := startCluster("order 1016", "order 1017") // an address such as "127.0.0.1:9876"
	defer stopCluster()

	c, err := client.New(client.Options{NameServers: []string{nameServer}})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	var saved int64 = 1
	queue := client.Queue{Topic: "orders", Broker: "RaftNode00", ID: 0}
	request := client.NewPullRequest(queue, client.QueueOffset(saved))
	result, err := c.NewPullConsumer("billing").Pull(context.Background(), request)
	if err != nil {
		log.Fatal(err)
	}

	for _, m := range result.Messages {
		fmt.Println(string(m.Body))
	}
	fmt.Println("the offset to save is", int64(result.Next))
	// Output:
	// order 1017
	// the offset to save is 2
}
