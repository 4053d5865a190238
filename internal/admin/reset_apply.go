package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
)

// PlanReplay returns the moves that take a consumer group back to its first skipped message in each queue of a scope.
// No offset moves forward. It leaves out light queues.
func PlanReplay(ctx context.Context, a *client.Admin, group string, scope Scope) (moves []Move, err error) {
	instances, err := a.Instances(ctx, group)
	if err != nil {
		return nil, err
	}
	for _, skips := range instances.Skips {
		if skips.Light || (scope.Topic != "" && scope.Topic != skips.Topic) {
			continue
		}
		queues, err := ConsumerLag(ctx, a, group, skips.Topic)
		if err != nil {
			return nil, err
		}
		first := map[client.Queue]offset.Queue{}
		for _, q := range skips.Queues {
			first[client.Queue{Topic: skips.Topic, Broker: q.Broker, ID: q.Queue}] = offset.Queue(q.Offset)
		}
		for _, q := range queues {
			if at, ok := first[q.Queue]; ok && scope.contains(q.Queue) {
				moves = append(moves, Move{Queue: q.Queue, Before: q.Offset, After: min(at, q.Next())})
			}
		}
	}
	return moves, nil
}

// ApplyReset executes a plan, in which the queues of a topic and broker group are adjacent. Each request is repeated
// across a fail-over and takes effect once. One that fails does not keep the others from being sent.
//
// Whole topics are reset by time, which RocketMQ 4 also supports; the moves then get the offsets that the brokers
// chose.
func ApplyReset(ctx context.Context, a *client.Admin, group string, scope Scope, moves []Move, to Target) error {
	var failures []error
	failed := map[string]error{} // the broker groups that have used up their time
	done := 0
	for rest := moves; len(rest) > 0; {
		q, count := rest[0].Queue, 1
		h := ResetHeader(group, q.Topic, q.ID, Target{ByOffset: true, Offset: rest[0].After})
		if !to.ByOffset && !to.Skipped && scope.QueueID == AllQueues {
			h = ResetHeader(group, q.Topic, AllQueues, to)
			if count = slices.IndexFunc(rest, func(m Move) bool { return m.Queue.Topic != q.Topic || m.Queue.Broker != q.Broker }); count < 0 {
				count = len(rest)
			}
		}
		part := rest[:count]
		rest = rest[count:]
		if failed[q.Broker] != nil {
			continue
		}

		stepCtx, cancel := Policy{Retry: true}.limit(ctx, !slices.ContainsFunc(rest, func(m Move) bool { return m.Queue.Broker != q.Broker }))
		err := client.Insist(stepCtx, func() error {
			moved, err := a.Reset(stepCtx, q.Broker, h)
			for i := range part {
				if after, ok := moved[part[i].Queue]; ok {
					part[i].After = after
				}
			}
			return err
		})
		if err == nil {
			done += count
		} else {
			failures = append(failures, err)
			if stepCtx.Err() != nil {
				failed[q.Broker] = err
				failures = append(failures, fmt.Errorf("no further queue of broker group %s was tried", q.Broker))
			}
		}
		cancel()
	}

	if len(failures) > 0 && done > 0 {
		failures = append(failures, fmt.Errorf("the other %d of %d queues were reset; use --topic or --queue for the rest", done, len(moves)))
	}
	return errors.Join(failures...)
}
