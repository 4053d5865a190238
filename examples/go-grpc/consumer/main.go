// Command consumer prints the messages of the topic "orders" until it is stopped. It connects to the gRPC endpoint in
// ROCKETMQ_ENDPOINT.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
	"github.com/apache/rocketmq-clients/golang/v5/credentials"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	config := &rmq.Config{
		Endpoint:      os.Getenv("ROCKETMQ_ENDPOINT"),
		ConsumerGroup: "billing",
		Credentials:   &credentials.SessionCredentials{},
	}
	c, err := rmq.NewPushConsumer(config,
		rmq.WithPushSubscriptionExpressions(map[string]*rmq.FilterExpression{"orders": rmq.SUB_ALL}),
		rmq.WithPushMessageListener(&rmq.FuncMessageListener{Consume: func(m *rmq.MessageView) rmq.ConsumerResult {
			fmt.Printf("received %s\n", m.GetBody())
			return rmq.SUCCESS
		}}),
	)
	if err != nil {
		return err
	}
	if err := c.Start(); err != nil {
		return err
	}
	<-ctx.Done()
	return c.GracefulStop()
}
