package main

import (
	"context"
	"fmt"
	"strconv"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
)

func (d *driver) consume(r request) error {
	orderly := r.Do == "orderly"
	c, err := rocketmq.NewPushConsumer(consumer.WithNameServer(d.nameServers), consumer.WithCredentials(d.credentials),
		consumer.WithGroupName(r.Group), consumer.WithInstance(fmt.Sprint("consumer-", r.N)), consumer.WithConsumerOrder(orderly))
	if err != nil {
		return err
	}

	failure := consumer.ConsumeRetryLater
	if orderly {
		failure = consumer.SuspendCurrentQueueAMoment
	}
	err = c.Subscribe(r.Topic, consumer.MessageSelector{}, func(_ context.Context, batch ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
		for _, m := range batch {
			failures, _ := strconv.Atoi(word(m.Body, "fails")) // none without the word
			fails := int(m.ReconsumeTimes) < failures
			write(answer{Got: []delivery{{Group: r.Group, Body: string(m.Body), Fails: fails}}})
			if fails {
				return failure, nil
			}
		}
		return consumer.ConsumeSuccess, nil
	})
	if err != nil {
		return err
	}

	d.consumers.Store(r.Group, c)
	return c.Start()
}

func (d *driver) stop(group string) error {
	c, ok := d.consumers.LoadAndDelete(group)
	if !ok {
		return fmt.Errorf("%s does not run", group)
	}
	return c.(rocketmq.PushConsumer).Shutdown()
}
