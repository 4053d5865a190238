//go:build linux

package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/test/history"
)

// What consumer groups are owed (checker K18): subscribed before, so delivered. A topic gets queues, is deleted and
// made again while a producer sends to it, and groups that begin at the end come and go.

const (
	owedQueues = 6
	owedWithin = 60 * time.Second // for what the groups did not get before the end
)

// subscribers are the groups that come and go.
var subscribers = []string{"owed-0", "owed-1"}

func (l *Load) startSubscribers(ctx context.Context) {
	l.done.Go(func() { l.sendOwed(ctx) })
	l.done.Go(func() { l.changeTopic(ctx) })
	for _, group := range subscribers {
		if l.opts.Released {
			l.History.Subscribed(group)
		} else {
			l.done.Go(func() { l.awaitSubscription(ctx, group) })
		}
		l.done.Go(func() {
			for l.pauseUpTo(ctx, 2*time.Second) {
				l.subscribe(ctx, group, time.Second+rand.N(3*time.Second))
			}
		})
	}
}

// pauseUpTo pauses for a random time; it is false when ctx has ended.
func (l *Load) pauseUpTo(ctx context.Context, most time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(rand.N(most)):
		return true
	}
}

func (l *Load) sendOwed(ctx context.Context) {
	p := l.client.NewProducer(client.ProducerOptions{RetryFor: 2 * time.Second, NoAutoCreate: true})
	for number := 0; l.pauseUpTo(ctx, 40*time.Millisecond); number++ {
		s := l.record(history.Owed, "owed", number)
		r, err := p.Send(context.WithoutCancel(ctx), &client.Message{Topic: history.Owed, Body: history.AppendBody(nil, s.Value, 0)})
		l.History.Answer(s, r, err)
	}
}

// changeTopic adds queues, and deletes the topic and makes it again.
func (l *Load) changeTopic(ctx context.Context) {
	for queues := int32(1); ; queues = min(queues+1, owedQueues) {
		err := l.client.Admin().CreateTopic(ctx, clusterName, client.TopicSpec{Name: history.Owed, ReadQueues: queues})
		if client.OutcomeOf(err) == client.Unknown {
			l.unansweredCounts = append(l.unansweredCounts, queues)
		}
		if !l.pauseUpTo(ctx, 3*time.Second) {
			return
		}
		if err != nil || l.opts.Released || rand.IntN(3) > 0 {
			continue
		}
		err = l.client.Admin().DeleteTopic(context.WithoutCancel(ctx), clusterName, history.Owed)
		if client.OutcomeOf(err) == client.NotSent {
			continue // the topic has its queues still
		}
		queues = 0
		l.History.Deleted(err)
	}
}

// awaitSubscription notes when a group is subscribed: it has an offset, which its first heartbeat brings.
func (l *Load) awaitSubscription(ctx context.Context, group string) {
	for l.pauseUpTo(ctx, 200*time.Millisecond) {
		if _, found, err := l.client.CommittedOffset(ctx, group, client.Queue{Topic: history.Owed, Broker: GroupName}); err == nil && found {
			l.History.Subscribed(group)
			return
		}
	}
}

// subscribe is the only member of a group for a while.
func (l *Load) subscribe(ctx context.Context, group string, d time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	o := client.ConsumerOptions{Group: group, Subscriptions: []client.Subscription{{Topic: history.Owed}}, BatchMax: 16, PullWait: time.Second,
		HeartbeatInterval: time.Second, RebalanceInterval: time.Second, CommitInterval: 500 * time.Millisecond, RetryPause: 100 * time.Millisecond}
	if l.opts.Released {
		o.From = client.FromFirst
	}
	o.Handle = func(_ context.Context, q client.Queue, messages []*message.Message) client.Result {
		read := &history.Read{Span: l.History.Begin(), Client: group, Group: group, Topic: q.Topic, Seen: seenOf(messages)}
		l.History.End(&read.Span)
		l.History.Read(read)
		l.delivered.Store(true)
		return client.Consumed
	}
	p, err := l.client.NewPushConsumer(o)
	if err == nil {
		err = p.Run(ctx)
	}
	if err != nil {
		l.group.T.Errorf("%s: %v", group, err)
	}
}

// settleSubscribers lets the groups get what is left.
func (l *Load) settleSubscribers(ctx context.Context) {
	for _, group := range subscribers {
		ctx, cancel := context.WithTimeout(ctx, owedWithin)
		l.done.Go(func() { l.subscribe(ctx, group, owedWithin) })
		poll(ctx, func() error {
			left := l.History.Missing(group)
			if len(left) == 0 {
				return nil
			}
			if err := restoreQueues(ctx, l.client.Admin(), left, l.unansweredCounts); err != nil {
				return err
			}
			return fmt.Errorf("%d messages are left", len(left)) // which K18 finds
		})
		cancel()
		l.done.Wait()
	}
}

// restoreQueues adds queues to the topic again if a late request explains why a missing message is in a queue that the
// topic no longer has. The consumer groups must then still get the message.
//
// The load never asks for fewer queues, but a request that timed out can be executed after its successors, for example
// when a partition heals. Either it lowered the count to the present one, or it raised the count of a re-created topic,
// which the next request lowered again.
func restoreQueues(ctx context.Context, admin *client.Admin, missing []*history.Send, unansweredCounts []int32) error {
	if len(unansweredCounts) == 0 {
		return nil
	}
	leaders, err := admin.Leaders(ctx, clusterName)
	if err != nil {
		return err
	}
	topic, err := admin.TopicAt(ctx, leaders[0], history.Owed)
	if err != nil || topic == nil {
		return err
	}
	hiddenByLateRequest := func(s *history.Send) bool {
		return s.Queue >= topic.ReadQueueNums && (slices.Contains(unansweredCounts, topic.ReadQueueNums) || s.Queue < slices.Max(unansweredCounts))
	}
	if !slices.ContainsFunc(missing, hiddenByLateRequest) {
		return nil
	}
	return admin.CreateTopic(ctx, clusterName, client.TopicSpec{Name: history.Owed, ReadQueues: owedQueues})
}
