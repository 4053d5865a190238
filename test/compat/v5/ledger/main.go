// Command ledger is the application with a sidecar in scripts/kubernetes.sh: a producer and a push consumer of the
// stock Go client, with its defaults. It sends four messages a second, and prints "TIME sent|failed|got BODY" for each
// one that is acknowledged, fails or is consumed.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
	"github.com/apache/rocketmq-clients/golang/v5/credentials"
)

const topic = "orders"

func main() {
	user := &credentials.SessionCredentials{AccessKey: "shop", AccessSecret: os.Getenv("SHOP_PASSWORD")}
	config := &rmq.Config{Endpoint: "127.0.0.1:8081", ConsumerGroup: "shipping", Credentials: user}
	consumer, err := rmq.NewPushConsumer(config,
		rmq.WithPushSubscriptionExpressions(map[string]*rmq.FilterExpression{topic: rmq.SUB_ALL}),
		rmq.WithPushMessageListener(&rmq.FuncMessageListener{Consume: func(m *rmq.MessageView) rmq.ConsumerResult {
			fmt.Println(time.Now().UnixMilli(), "got", string(m.GetBody()))
			return rmq.SUCCESS
		}}))
	must(err)
	must(consumer.Start())
	producer, err := rmq.NewProducer(config, rmq.WithTopics(topic))
	must(err)
	must(producer.Start())
	for n, start := 1, time.Now().UnixMilli(); ; n++ {
		body := fmt.Sprintf("sidecar-%d-%d", start, n)
		if _, err := producer.Send(context.Background(), &rmq.Message{Topic: topic, Body: []byte(body)}); err != nil {
			fmt.Println(time.Now().UnixMilli(), "failed", body, err)
		} else {
			fmt.Println(time.Now().UnixMilli(), "sent", body)
		}
		time.Sleep(250 * time.Millisecond)
	}
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
