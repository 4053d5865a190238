package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
)

// ErrCompacted refuses to trim a compacted topic.
var ErrCompacted = errors.New("compacted, and cannot be trimmed")

// Trim is a plan to delete the oldest messages of a topic: the moves of its queues' first offsets, sorted by queue.
type Trim []Move

// PlanTrim returns the plan that makes the queues of a scope begin at a target. It is empty if the scope has no queue.
func PlanTrim(ctx context.Context, c *client.Client, scope Scope, to Target) (Trim, error) {
	queues, err := c.Admin().TopicStats(ctx, scope.Topic)
	if err != nil {
		return nil, err
	}
	var firsts []Position
	for _, q := range queues {
		firsts = append(firsts, Position{Queue: q.Queue, Offset: q.Bounds.Min})
		if q.Compacted {
			return nil, Definite(fmt.Errorf("topic %s is %w", scope.Topic, ErrCompacted))
		}
	}
	return PlanReset(ctx, c, firsts, scope, to)
}

// Ends returns the new first offsets by broker group and queue id.
func (t Trim) Ends() map[string][]offset.Queue {
	ends := map[string][]offset.Queue{}
	for _, m := range t {
		before := ends[m.Queue.Broker]
		ends[m.Queue.Broker] = append(append(before, make([]offset.Queue, int(m.Queue.ID)-len(before))...), m.After)
	}
	return ends
}

// Messages returns how many messages the plan deletes.
func (t Trim) Messages() (n int64) {
	for _, m := range t {
		n += m.Skipped()
	}
	return n
}

// Apply is the Operation that carries out the plan. It shortens the moves of the queues that were trimmed less far.
func (t Trim) Apply(topic string) Operation {
	ends := t.Ends()
	return func(ctx context.Context, leader Leader) error {
		firsts, err := TrimTopic(ctx, leader, topic, ends[leader.Name])
		for i := range t {
			if m := &t[i]; m.Queue.Broker == leader.Name && int(m.Queue.ID) < len(firsts) {
				m.After = min(m.After, firsts[m.Queue.ID])
			}
		}
		return err
	}
}
