package lightadmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// IsName reports whether text stands for a lite topic or a light queue where a topic could stand too.
func IsName(text string) bool {
	return strings.Contains(text, "/") || strings.HasPrefix(text, QueuePrefix)
}

// PlanReset is admin.PlanReset for the light queue scope.Topic, in every broker group that has it. It returns
// ErrNotFound if none does.
func PlanReset(ctx context.Context, c *client.Client, group string, scope admin.Scope, to admin.Target) (moves []admin.Move, err error) {
	sources, err := Sources(ctx, c)
	if err != nil {
		return nil, err
	}
	sources = slices.DeleteFunc(sources, func(s Source) bool { return scope.Broker != "" && s.Broker != scope.Broker })
	d, err := DescribeAll(ctx, sources, Request{Topic: scope.Topic, Limit: 1})
	if err != nil {
		return nil, err
	}
	if len(d.Missing) > 0 {
		return nil, fmt.Errorf("broker group %s: %s", d.Missing[0].Broker, d.Missing[0].Error)
	}

	for _, b := range d.Brokers {
		r, now := Reader{admin.RegisteredLeader(c, "", b.Broker)}, admin.Position{Queue: client.Queue{Topic: scope.Topic, Broker: b.Broker}}
		query := &protocol.QueryConsumerOffsetHeader{ConsumerGroup: group, Topic: scope.Topic, SetZeroIfNotFound: true}
		if now.Offset, err = r.offset(ctx, protocol.CodeQueryConsumerOffset, query); err != nil {
			return nil, err
		}
		one, err := admin.PlanReset(ctx, r, []admin.Position{now}, scope, to)
		if err != nil && !errors.Is(err, admin.ErrNoOffset) {
			return nil, err
		}
		moves = append(moves, one...)
	}
	if len(moves) == 0 {
		return nil, admin.Definite(fmt.Errorf("%s has no such queue or offset; raftmq light describe shows its offsets", FormatName(scope.Topic)))
	}
	return moves, nil
}

// PlanReplay is admin.PlanReplay for light queues.
func PlanReplay(ctx context.Context, c *client.Client, a *client.Admin, group string, scope admin.Scope) (moves []admin.Move, err error) {
	instances, err := a.Instances(ctx, group)
	if err != nil {
		return nil, err
	}
	for _, skips := range instances.Skips {
		for _, q := range skips.Queues {
			isOtherTopic := scope.Topic != "" && scope.Topic != skips.Topic
			isOtherBroker := scope.Broker != "" && scope.Broker != q.Broker
			if !skips.Light || isOtherTopic || isOtherBroker || scope.QueueID > 0 {
				continue
			}
			one, err := PlanReset(ctx, c, group, admin.Scope{Topic: skips.Topic, Broker: q.Broker}, admin.Target{ByOffset: true, Offset: offset.Queue(q.Offset)})
			if err != nil {
				return nil, err
			}
			one[0].After = min(one[0].After, one[0].Before)
			moves = append(moves, one[0])
		}
	}
	return moves, nil
}
