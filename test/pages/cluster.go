package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	atOnce   = 32
	queues   = 4
	messages = 8 // of each topic
)

func topic(i int) string { return fmt.Sprintf("topic-%04d", i) }
func group(i int) string { return fmt.Sprintf("group-%04d", i) }

func dial() (*client.Client, error) {
	return client.New(client.Options{NameServers: []string{os.Getenv("NAMESRV_ADDR")}, Timeout: time.Minute})
}

// fill makes topics, and groups that have read the first message of each queue of one of them.
func fill(ctx context.Context, topics, groups int) error {
	c, err := dial()
	if err != nil {
		return err
	}
	defer c.Close()
	admin, producer := c.Admin(), c.NewProducer(client.ProducerOptions{Group: "pages", RetryFor: time.Minute})
	leaders, err := admin.Leaders(ctx, "")
	if err != nil {
		return err
	}
	err = each(ctx, topics, func(ctx context.Context, i int) error {
		return admin.CreateTopicAt(ctx, leaders[0], client.TopicSpec{Name: topic(i), ReadQueues: queues, WriteQueues: queues, Perm: 6})
	})
	if err != nil {
		return err
	}
	err = each(ctx, topics, func(ctx context.Context, i int) error {
		return client.Insist(ctx, func() error { // until the NameServers know the topic
			for range messages {
				if _, err := producer.Send(ctx, &client.Message{Topic: topic(i), Body: []byte("a message")}); err != nil {
					return err
				}
			}
			return nil
		})
	})
	if err != nil {
		return err
	}
	return each(ctx, groups, func(ctx context.Context, i int) error {
		config := protocol.SubscriptionGroupConfig{GroupName: group(i), ConsumeEnable: true, ConsumeBroadcastEnable: true, RetryQueueNums: 1, RetryMaxTimes: 16}
		if err := admin.CreateGroup(ctx, "", config); err != nil {
			return err
		}
		route, err := c.Route(ctx, topic(i%topics))
		if err != nil {
			return err
		}
		for _, q := range route.ReadQueues() {
			if err := c.CommitOffset(ctx, group(i), q, offset.Queue(1)); err != nil {
				return err
			}
		}
		return nil
	})
}

func each(ctx context.Context, count int, do func(ctx context.Context, i int) error) error {
	all, ctx := errgroup.WithContext(ctx)
	all.SetLimit(atOnce)
	for i := range count {
		all.Go(func() error { return do(ctx, i) })
	}
	return all.Wait()
}

// connect keeps consumers of as many groups connected until ctx ends. All have queues when it says so.
func connect(ctx context.Context, count int) error {
	all, ctx := errgroup.WithContext(ctx)
	consumers := make([]*client.PushConsumer, count)
	for i := range consumers {
		c, err := dial()
		if err != nil {
			return err
		}
		done := func(context.Context, client.Queue, []*message.Message) client.Result { return client.Consumed }
		consumers[i], err = c.NewPushConsumer(client.ConsumerOptions{Group: group(i),
			Subscriptions: []client.Subscription{{Topic: topic(i), Tags: "*"}}, Handle: done})
		if err != nil {
			return err
		}
		all.Go(func() error { return consumers[i].Run(ctx) })
	}
	for i := 0; i < count && ctx.Err() == nil; {
		if len(consumers[i].Queues()) > 0 {
			i++
			continue
		}
		time.Sleep(10 * time.Millisecond)
	}
	fmt.Println(count, "are connected")
	return all.Wait()
}
