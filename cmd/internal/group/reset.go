package group

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/lightadmin"
	"github.com/raftmq/raftmq/internal/shell"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// reset resets a consumer group's offsets, or only plans that in a dry run. A retry after a fail-over reuses the plan,
// so that the output shows the offsets from before the first attempt. If the scope names a topic, a missing consumer
// group is created, and isNew is true.
func (c *cluster) reset(ctx context.Context, group string, scope admin.Scope, to admin.Target, dry bool) (moves []admin.Move, isNew bool, err error) {
	if to.Skipped {
		moves, err = c.replay(ctx, group, scope, dry)
		return moves, false, err
	}
	if lightadmin.IsName(scope.Topic) {
		if _, err := c.client.Route(ctx, scope.Topic); err != nil { // an earlier release may have created a topic of that name
			moves, err = c.resetLight(ctx, group, scope, to, dry)
			return moves, false, err
		}
	}

	err = admin.Retry(ctx, c.client, func() (err error) {
		moves, err = c.plan(ctx, group, scope, to)
		if isNew = errors.Is(err, client.ErrNoGroup) && scope.Topic != ""; isNew {
			moves, err = c.planNew(ctx, scope, to)
		}
		return err
	})
	switch {
	case err != nil:
		return nil, false, err
	case len(moves) == 0 && scope.QueueID != admin.AllQueues:
		return nil, false, errors.New("there is no such queue; raftmq group lag shows the existing queues")
	case len(moves) == 0 && scope.Topic != "":
		return nil, false, admin.NoTopic(scope.Topic)
	case len(moves) == 0:
		return nil, false, fmt.Errorf("%s has not consumed any topic yet; specify one with --topic", group)
	case isNew && message.ValidateGroup(group) != nil:
		return nil, false, command.Usagef("%w", message.ValidateGroup(group))
	case dry:
		return moves, isNew, nil
	case isNew:
		if _, err := c.create(ctx, group, admin.GroupChange{}); err != nil {
			return nil, false, fmt.Errorf("%w\nno offsets were set; finish with raftmq group create %s, then reset it again", err, shell.Quote(group))
		}
	}

	if err := admin.PreflightMoves(ctx, c.client, moves); err != nil {
		return nil, false, err
	}
	return moves, isNew, admin.ApplyReset(ctx, c.admin, group, scope, moves, to)
}

// replay is reset to the first skipped message of each queue that has one.
func (c *cluster) replay(ctx context.Context, group string, scope admin.Scope, dry bool) (moves []admin.Move, err error) {
	var light []admin.Move
	err = admin.Retry(ctx, c.client, func() (err error) {
		if _, err = c.admin.Group(ctx, group); err == nil {
			moves, err = admin.PlanReplay(ctx, c.admin, group, scope)
		}
		if err == nil {
			light, err = lightadmin.PlanReplay(ctx, c.client, c.admin, group, scope)
		}
		return err
	})
	switch {
	case err != nil:
		return nil, err
	case len(moves)+len(light) == 0:
		return nil, fmt.Errorf("%s has no skipped messages to replay; raftmq group describe %[1]s lists them", shell.Quote(group))
	case !dry:
		if err := admin.PreflightMoves(ctx, c.client, append(moves, light...)); err != nil {
			return nil, err
		}
		err = errors.Join(admin.ApplyReset(ctx, c.admin, group, scope, moves, admin.Target{Skipped: true}), c.applyLight(ctx, group, light))
	}
	return append(moves, light...), err
}

// resetLight is reset for one lite topic or light queue.
func (c *cluster) resetLight(ctx context.Context, group string, scope admin.Scope, to admin.Target, dry bool) (moves []admin.Move, err error) {
	scope.Topic = lightadmin.ParseName(scope.Topic)
	err = admin.Retry(ctx, c.client, func() (err error) {
		if !strings.HasPrefix(group, lightadmin.QueuePrefix) { // those need no creation
			_, err = c.admin.Group(ctx, group)
		}
		if err == nil {
			moves, err = lightadmin.PlanReset(ctx, c.client, group, scope, to)
		}
		return err
	})
	if errors.Is(err, lightadmin.ErrNotFound) {
		return nil, fmt.Errorf("there is no lite topic or light queue %s; raftmq light list shows the existing ones", lightadmin.FormatName(scope.Topic))
	}
	if err != nil || dry {
		return moves, err
	}
	return moves, c.applyLight(ctx, group, moves)
}

// applyLight executes a plan for lite topics or light queues.
func (c *cluster) applyLight(ctx context.Context, group string, moves []admin.Move) (err error) {
	for i := 0; i < len(moves) && err == nil; i++ {
		leader, at := admin.RegisteredLeader(c.client, "", moves[i].Queue.Broker), admin.Target{ByOffset: true, Offset: moves[i].After}
		h := admin.ResetHeader(group, moves[i].Queue.Topic, 0, at)
		err = client.Insist(ctx, func() error {
			_, err := client.SendReset(ctx, h, leader.Invoke)
			return err
		})
	}
	return err
}

// planNew plans the first offsets of a consumer group that does not exist yet.
func (c *cluster) planNew(ctx context.Context, scope admin.Scope, to admin.Target) ([]admin.Move, error) {
	queues, err := c.admin.TopicStats(ctx, scope.Topic)
	if err != nil && !client.IsCode(err, protocol.TopicNotExist) {
		return nil, err
	}
	current := make([]admin.Position, len(queues))
	for i := range queues {
		current[i].Queue = queues[i].Queue
	}
	return admin.PlanReset(ctx, c.client, current, scope, to)
}

func (c *cluster) plan(ctx context.Context, group string, scope admin.Scope, to admin.Target) ([]admin.Move, error) {
	if _, err := c.admin.Group(ctx, group); err != nil {
		return nil, err
	}
	queues, err := admin.ConsumerLag(ctx, c.admin, group, scope.Topic)
	if err != nil {
		return nil, err
	}
	current := make([]admin.Position, len(queues))
	for i := range queues {
		current[i] = queues[i].Position
	}
	return admin.PlanReset(ctx, c.client, current, scope, to)
}
