package mqadmin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
)

// dryRunOption makes a command that deletes data or resets offsets show what it would affect. It is opt-in, because
// RocketMQ's tools act immediately and scripts rely on that.
const dryRunOption = "--dry-run"

var dryRuns = map[string]func(ctx context.Context, c *call) error{
	"deleteTopic":            topicStatus,
	"deleteSubGroup":         consumerProgress,
	"resetOffsetByTime":      showReset,
	"skipAccumulatedMessage": showReset,
}

// dry returns the dry-run variant of c and the arguments without the option. It returns c itself if the option is
// absent.
func (c *command) dry(args []string) (*command, []string, error) {
	at := slices.Index(args, dryRunOption)
	if at < 0 {
		return c, args, nil
	}
	show := dryRuns[c.name]
	if show == nil {
		return nil, nil, fmt.Errorf("%w %s has no %s\n%s", ErrUsage, c.name, dryRunOption, c.help())
	}
	dry := *c
	dry.run = show
	return &dry, slices.Delete(slices.Clone(args), at, at+1), nil
}

// resetTime parses -s in RocketMQ's syntax, in which a number is a timestamp and "now" is the end of the queue. The end
// is the zero time.
func (c *call) resetTime() (time.Time, error) {
	if text := c.text('s', "now"); text != "now" {
		return parseTime(text)
	}
	return time.Time{}, nil
}

// showReset prints the current offset of each queue, and the offset that the command would set. It ignores -f, as the
// broker does.
func showReset(ctx context.Context, c *call) error {
	t, err := c.resetTime()
	if err != nil {
		return err
	}
	route, err := c.client.Route(ctx, c.text('t', ""))
	if err != nil {
		return err
	}
	scope, err := resetScope(c, route)
	if err != nil {
		return err
	}

	to := admin.Target{Time: t}
	if o := c.number('o', -1); o != -1 {
		at, err := presentOffset(ctx, c.client, client.Queue{
			Topic:  scope.Topic,
			Broker: scope.Broker,
			ID:     scope.QueueID,
		}, offset.Queue(o))
		if err != nil {
			return err
		}
		to = admin.Target{ByOffset: true, Offset: at}
	}

	var current []admin.Position
	for _, q := range route.ReadQueues() {
		at, _, err := c.client.CommittedOffset(ctx, c.text('g', ""), q)
		if err != nil {
			return err
		}
		current = append(current, admin.Position{Queue: q, Offset: at})
	}
	moves, err := admin.PlanReset(ctx, c.client, current, scope, to)
	if err != nil {
		return err
	}
	if len(moves) == 0 && scope.QueueID != admin.AllQueues {
		return fmt.Errorf("topic %s has no queue %d on broker group %s", scope.Topic, scope.QueueID, scope.Broker)
	}

	const columns = "%-40s  %-8v  %-20v  %-20v\n"
	c.printf(columns, "#brokerName", "#queueId", "#offset", "#would be")
	for _, m := range moves {
		c.printf(columns, m.Queue.Broker, m.Queue.ID, m.Before, m.After)
	}
	return nil
}

// presentOffset translates an offset from before a restore or a recovery, as the broker does in a reset. Any other
// offset is returned unchanged. No query exposes the translation, so it is taken from a pull. A pull also accepts an
// old offset whose message retention has removed, which the reset refuses.
func presentOffset(ctx context.Context, c *client.Client, q client.Queue, o offset.Queue) (offset.Queue, error) {
	first, err := c.MinOffset(ctx, q)
	if err != nil || o < 0 || o >= first { // renumbering only raises offsets
		return o, err
	}
	request := client.NewPullRequest(q, o)
	request.Max = 1
	request.LeaderOnly = true
	request.AsStored = true
	pulled, err := c.NewPullConsumer(message.ToolsConsumerGroup).Pull(ctx, request)
	switch {
	case err != nil || pulled.Status == client.OffsetMoved:
		return o, err
	case len(pulled.Messages) > 0:
		return pulled.Messages[0].QueueOffset, nil
	}
	return pulled.Next, nil
}

// resetScope returns the queues that a reset changes: those of the topic, or the queue -q of the broker -b.
func resetScope(c *call, route *client.Route) (admin.Scope, error) {
	scope := admin.Scope{Topic: route.Topic, QueueID: admin.AllQueues}
	if !c.has('q') && !c.has('o') {
		return scope, nil
	}
	if !c.has('b') || !c.has('q') {
		return scope, errResetQueue
	}
	addr := c.text('b', "")
	for _, b := range route.Brokers {
		if len(route.Brokers) == 1 || slices.Contains(slices.Collect(maps.Values(b.Addrs)), addr) {
			scope.Broker, scope.QueueID = b.Name, int32(c.number('q', 0))
			return scope, nil
		}
	}
	return scope, fmt.Errorf("the route of topic %s has no broker at %s", route.Topic, addr)
}
