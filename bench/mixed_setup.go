package bench

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	setUpList     = 250 // topics or consumer groups in one request
	setUpParallel = 32  // requests in flight
	setUpTimeout  = time.Minute
	// startSpread is the time of a long poll. Consumers that started together would also commit and renew their polls
	// together, in bursts that the independent applications of a company do not cause.
	startSpread = 15 * time.Second
	startGapMax = 50 * time.Millisecond // a few consumers cause no burst
)

// setUp creates the topics and consumer groups, and sets every consumer group to the end of its topic.
func (w *mixedWork) setUp(ctx context.Context) error {
	s := w.r.settings
	c, err := w.r.target.connect(setUpTimeout)
	if err != nil {
		return err
	}
	defer c.Close()

	leaders, err := c.Admin().Leaders(ctx, w.r.target.Cluster)
	if err != nil {
		return routeError(err)
	}
	for _, addr := range leaders {
		if err := w.createTopics(ctx, c, addr); err != nil {
			return fmt.Errorf("creating topics at %s: %w", addr, err)
		}
		if err := w.createGroups(ctx, c, addr); err != nil {
			return fmt.Errorf("creating consumer groups at %s: %w", addr, err)
		}
	}

	w.queues = make([][]client.Queue, s.Topics)
	err = forEach(ctx, s.Topics, func(ctx context.Context, i int) (err error) {
		w.queues[i], err = w.awaitRoute(ctx, w.topic(i), len(leaders)*s.Queues)
		return err
	})
	if err != nil {
		return err
	}

	return forEach(ctx, s.ConsumerGroups, func(ctx context.Context, i int) error {
		queues, err := c.Admin().TopicStats(ctx, w.topic(i%s.Topics))
		for n := 0; err == nil && n < len(queues); n++ {
			err = c.CommitOffset(ctx, w.group(i), queues[n].Queue, queues[n].Bounds.Max)
		}
		return err
	})
}

// forEach calls do for 0 to count-1, several at a time, and returns the first error.
func forEach(ctx context.Context, count int, do func(context.Context, int) error) error {
	calls, callCtx := errgroup.WithContext(ctx)
	calls.SetLimit(setUpParallel)
	for i := 0; i < count && callCtx.Err() == nil; i++ {
		calls.Go(func() error { return do(callCtx, i) })
	}
	return cmp.Or(calls.Wait(), ctx.Err())
}

func (w *mixedWork) createTopics(ctx context.Context, c *client.Client, addr string) error {
	queues, all := int32(w.r.settings.Queues), make([]protocol.TopicConfig, w.r.settings.Topics)
	for i := range all {
		all[i] = protocol.TopicConfig{
			TopicName:       w.topic(i),
			ReadQueueNums:   queues,
			WriteQueueNums:  queues,
			Perm:            protocol.PermRead | protocol.PermWrite,
			TopicFilterType: "SINGLE_TAG",
			Attributes:      map[string]string{},
		}
	}
	return createInLists(all, func(list []protocol.TopicConfig) error {
		_, err := c.Invoke(ctx, addr, protocol.CodeUpdateAndCreateTopicList, nil, protocol.TopicConfigList{TopicConfigList: list}.Encode())
		return err
	}, func(t protocol.TopicConfig) error {
		return c.Admin().CreateTopicAt(ctx, addr, client.TopicSpec{Name: t.TopicName, ReadQueues: queues})
	})
}

func (w *mixedWork) createGroups(ctx context.Context, c *client.Client, addr string) error {
	all := make([]protocol.SubscriptionGroupConfig, w.r.settings.ConsumerGroups)
	for i := range all {
		all[i] = usualGroup(w.group(i))
	}
	return createInLists(all, func(list []protocol.SubscriptionGroupConfig) error {
		_, err := c.Invoke(ctx, addr, protocol.CodeUpdateAndCreateSubscriptionGroupList, nil, protocol.SubscriptionGroupList{GroupConfigList: list}.Encode())
		return err
	}, func(g protocol.SubscriptionGroupConfig) error {
		_, err := c.Invoke(ctx, addr, protocol.CodeUpdateAndCreateSubscriptionGroup, nil, g.Encode())
		return err
	})
}

// createInLists creates items in lists, or one by one at a broker that knows no such request.
func createInLists[T any](all []T, createList func([]T) error, createOne func(T) error) error {
	for list := range slices.Chunk(all, setUpList) {
		err := createList(list)
		if client.IsCode(err, protocol.RequestCodeNotSupported) {
			err = nil
			for i := 0; err == nil && i < len(list); i++ {
				err = createOne(list[i])
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// awaitRoute returns the queues of a topic once every producer's route has as many as wanted.
func (w *mixedWork) awaitRoute(ctx context.Context, topic string, want int) (queues []client.Queue, err error) {
	for _, c := range w.r.links.clients {
		err := await(ctx, func() error {
			route, err := c.RefreshRoute(ctx, topic)
			if err != nil {
				return routeError(err)
			}
			if queues = route.WriteQueues(); len(queues) < want {
				return fmt.Errorf("its route has %d of %d queues", len(queues), want)
			}
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("topic %s: %w", topic, err)
		}
	}
	return queues, nil
}

// await repeats try until it succeeds, for at most setUpTimeout.
func await(ctx context.Context, try func() error) error {
	for began := time.Now(); ; pause(ctx, pullPause) {
		if err := try(); err == nil || ctx.Err() != nil || time.Since(began) > setUpTimeout {
			return err
		}
	}
}

// startConsumers starts each consumer with connections of its own, and returns when all have their queues. They end
// with the run.
func (w *mixedWork) startConsumers(ctx context.Context) error {
	consumers, clients := make([]*client.PushConsumer, w.r.settings.Consumers), []*client.Client{}
	var running sync.WaitGroup
	runCtx, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer func() {
		w.r.goBeside(context.Background(), func(ctx context.Context) {
			<-ctx.Done()
			stop()
			running.Wait()
			for _, c := range clients {
				c.Close()
			}
		})
	}()

	for i := range consumers {
		c, err := w.r.target.connect(w.r.settings.Timeout.Duration)
		if err != nil {
			return err
		}
		clients = append(clients, c)
		consumers[i], err = c.NewPushConsumer(client.ConsumerOptions{
			Group:         w.group(i),
			Subscriptions: []client.Subscription{{Topic: w.topic(i)}},
			Handle:        w.handle,
			RepeatOffsets: true,
			Failed:        func(err error) { w.delivered.Shard(i).Failed(err) },
		})
		if err != nil {
			return err
		}
	}

	began, gap := time.Now(), min(startSpread/time.Duration(len(consumers)), startGapMax)
	return forEach(ctx, len(consumers), func(ctx context.Context, i int) error {
		pause(ctx, time.Until(began.Add(time.Duration(i)*gap)))
		running.Go(func() { _ = consumers[i].Run(runCtx) }) // it fails only if its client has another consumer
		return await(ctx, func() error {
			if have := len(consumers[i].Queues()); have < len(w.queues[i]) {
				return fmt.Errorf("the consumer of %s has %d of %d queues; another benchmark may be running", w.group(i), have, len(w.queues[i]))
			}
			return nil
		})
	})
}
