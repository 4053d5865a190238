package client_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
)

func ExampleProducer_Send() {
	c, err := client.New(client.Options{NameServers: []string{"127.0.0.1:9876"}})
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
}

// A push consumer shares a topic's queues with the other instances of its consumer group, and commits its offsets.
func ExamplePushConsumer() {
	c, err := client.New(client.Options{NameServers: []string{"127.0.0.1:9876"}})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	consumer, err := c.NewPushConsumer(client.ConsumerOptions{
		Group:         "billing",
		Subscriptions: []client.Subscription{{Topic: "orders"}},
		Handle: func(_ context.Context, _ client.Queue, messages []*message.Message) client.Result {
			for _, m := range messages {
				fmt.Println(string(m.Body))
			}
			return client.Consumed
		},
	})
	if err != nil {
		log.Fatal(err)
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := consumer.Run(ctx); err != nil {
		log.Print(err)
	}
}

// An application that keeps its offsets itself resumes from the one that it has saved.
func ExamplePullConsumer_Pull() {
	c, err := client.New(client.Options{NameServers: []string{"127.0.0.1:9876"}})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	var saved int64 = 42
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
}
