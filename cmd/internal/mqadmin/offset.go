package mqadmin

import (
	"context"
	"fmt"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
)

func resetOffsetByTime(ctx context.Context, c *call) error {
	t, err := c.resetTime()
	if err != nil {
		return err
	}
	if c.has('q') || c.has('o') {
		return resetQueue(ctx, c, t)
	}
	return resetTopic(ctx, c, t)
}

var errResetQueue = fmt.Errorf("%w resetOffsetByTime: -q names a queue of the broker whose address -b is, -o an offset there", ErrUsage)

// resetQueue lets the group go on in the queue -q of the broker -b: at the offset -o, or at t.
func resetQueue(ctx context.Context, c *call, t time.Time) error {
	if !c.has('b') || !c.has('q') {
		return errResetQueue
	}
	h := admin.ResetHeader(c.text('g', ""), c.text('t', ""), int32(c.number('q', 0)), admin.Target{Time: t})
	h.Offset, h.Force = c.number('o', -1), c.bool('f', true)
	moved, err := client.SendReset(ctx, h, admin.LeaderAt(c.client, c.text('b', "")).Invoke)
	if err != nil {
		return fmt.Errorf("%s: %w", c.text('b', ""), err)
	}
	for _, to := range moved {
		c.printf("reset consumer offset to %d\n", to)
	}
	return nil
}

func skipAccumulatedMessage(ctx context.Context, c *call) error {
	return resetTopic(ctx, c, time.Time{})
}

// resetTopic lets the group go on at t, or for the zero time at the end, and prints where that is.
func resetTopic(ctx context.Context, c *call, t time.Time) error {
	group, topic := c.text('g', ""), c.text('t', "")
	if err := c.admin.ResetOffsets(ctx, group, topic, t, c.bool('f', true)); err != nil {
		return err
	}
	route, err := c.client.Route(ctx, topic)
	if err != nil {
		return err
	}
	const columns = "%-40s  %-40v  %-40v\n"
	c.printf(columns, "#brokerName", "#queueId", "#offset")
	for _, q := range route.ReadQueues() {
		at, _, err := c.client.CommittedOffset(ctx, group, q)
		if err != nil {
			return err
		}
		c.printf(columns, q.Broker, q.ID, at)
	}
	return nil
}
