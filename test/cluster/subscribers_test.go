//go:build linux

package cluster

import (
	"context"
	"testing"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/test/history"
)

// A request for one queue is executed after a request for two, and after a message was stored in the second queue.
func TestAMessageInAQueueThatALateRequestRemovedIsDelivered(t *testing.T) {
	Require(t, base...)
	t.Parallel()
	c := New(t, Options{})
	l := c.StartLoad(paced(LoadOptions{}))
	patient := c.NewClient(client.Options{Timeout: progressWithin})
	defer patient.Close()
	setQueues := func(queues int32) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), progressWithin)
		defer cancel()
		spec := client.TopicSpec{Name: history.Owed, ReadQueues: queues}
		if err := poll(ctx, func() error { return patient.Admin().CreateTopic(ctx, clusterName, spec) }); err != nil {
			t.Fatal(err)
		}
	}
	setQueues(1)
	for _, group := range subscribers {
		ctx, cancel := context.WithTimeout(t.Context(), owedWithin)
		go func() {
			defer cancel()
			l.awaitSubscription(ctx, group)
		}()
		l.subscribe(ctx, group, owedWithin)
	}
	setQueues(2)
	s := l.record(history.Owed, "owed", 0)
	producer := patient.NewProducer(client.ProducerOptions{RetryFor: progressWithin, NoAutoCreate: true})
	result, err := producer.SendTo(t.Context(), client.Queue{Topic: history.Owed, Broker: GroupName, ID: 1},
		&client.Message{Topic: history.Owed, Body: history.AppendBody(nil, s.Value, 0)})
	l.History.Answer(s, result, err)
	setQueues(1)
	l.unansweredCounts = []int32{1}

	h := c.Finish(l).History // checks K18
	for _, group := range subscribers {
		if owed := len(h.OwedTo(group)); owed != 1 {
			t.Errorf("%s is owed %d messages, want 1 (the send returned %v)", group, owed, err)
		}
	}
}
