package mqadmin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// updateSubGroup changes what the options name. A new consumer group has the defaults of RocketMQ's tool: reading from
// the first message and broadcasting are off.
func updateSubGroup(ctx context.Context, c *call) error {
	c.explain("retryMaxTimes=" + c.text('r', "") + ",retryQueueNums=" + c.text('q', "") + "," + c.text('A', ""))
	leaders, err := c.targets(ctx)
	if err != nil {
		return err
	}
	change := admin.GroupChange{
		Defaults: protocol.DefaultSubscriptionGroupConfig(c.text('g', "")), Attributes: map[string]string{}, Rewrite: true,
		Enabled: given(c, 's', c.bool), FromMin: given(c, 'm', c.bool), Broadcast: given(c, 'd', c.bool), Ordered: given(c, 'o', c.bool),
		Notify: given(c, 'a', c.bool), RetryQueues: c.int32('q'), RetryMax: c.int32('r'),
		BrokerID: given(c, 'i', c.number), SlowBrokerID: given(c, 'w', c.number),
	}
	change.Defaults.ConsumeFromMinEnable, change.Defaults.ConsumeBroadcastEnable = false, false
	if c.has('p') {
		change.RetryPolicy = new(json.RawMessage(c.text('p', "")))
	}
	if c.has('A') {
		for attribute := range strings.SplitSeq(c.text('A', ""), ",") {
			key, value, _ := strings.Cut(strings.TrimSpace(attribute), "=")
			change.Attributes[key] = value
		}
	}
	last := ""
	return client.JoinFailures(len(leaders.All), leaders.PutGroup(ctx, change, func(in admin.Leader, g protocol.SubscriptionGroupConfig, _ bool) {
		c.printf("create subscription group to %s success.\n", c.client.LeaderNow(in.Name))
		if text := string(g.Encode()); text != last {
			c.printf("SubscriptionGroupConfig%s\n", text)
			last = text
		}
	}).Errors())
}

// given returns the value of an option, or nil if the command line lacks it.
func given[T any](c *call, letter byte, read func(byte, T) T) *T {
	if !c.has(letter) {
		return nil
	}
	return new(read(letter, *new(T)))
}

func deleteSubGroup(ctx context.Context, c *call) error {
	c.warnIfMissing(ctx, client.ObjectGroup, c.text('g', ""))
	group, cluster, where := c.text('g', ""), c.text('c', ""), ""
	if c.has('c') {
		where = " in cluster [" + cluster + "]"
	}
	remove := admin.DeleteGroup(group, admin.Keep{Offsets: !c.bool('r', false), Topics: !c.has('c')})
	if err := c.change(ctx, remove, "delete subscription group ["+group+"] from broker [", "]"+where+" success."); err != nil || !c.has('c') {
		return err
	}
	for _, topic := range []string{message.RetryTopic(group), message.DLQTopic(group)} {
		if err := c.admin.DeleteRoutes(ctx, cluster, topic); err != nil {
			return err
		}
		c.printf(topicDeleted, topic, cluster)
	}
	return nil
}

func consumerProgress(ctx context.Context, c *call) error {
	if !c.has('g') {
		return allProgress(ctx, c)
	}
	stats, err := c.progress(ctx, c.text('g', ""), c.text('t', ""))
	if err != nil {
		return err
	}
	queues := slices.SortedFunc(maps.Keys(stats.OffsetTable), func(a, b protocol.MessageQueue) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.BrokerName, b.BrokerName), cmp.Compare(a.QueueID, b.QueueID))
	})
	const columns = "%-64s  %-32s  %-4v  %-20v  %-20v  %-20v %-20v %s\n"
	if c.bool('s', false) {
		return progressOfClients(ctx, c, stats, queues)
	}
	c.printf("%-64s  %-32s  %-4v  %-20v  %-20v  %-20v %-20v%s\n", "#Topic", "#Broker Name", "#QID", "#Broker Offset", "#Consumer Offset", "#Diff", "#Inflight", "#LastTime")
	inflight := int64(0)
	for _, q := range queues {
		at := stats.OffsetTable[q]
		last := "N/A"
		if at.LastTimestamp > 0 {
			last = time.UnixMilli(at.LastTimestamp).Format(time.DateTime)
		}
		inflight += at.PullOffset - at.ConsumerOffset
		c.printf(columns, q.Topic, q.BrokerName, q.QueueID, at.BrokerOffset, at.ConsumerOffset, lagOf(at), at.PullOffset-at.ConsumerOffset, last)
	}
	c.printf("\nConsume TPS: %.2f\nConsume Diff Total: %d\nConsume Inflight Total: %d\n", stats.ConsumeTps, behind(stats), inflight)
	return nil
}

// progress asks all brokers that have the group: those with its retry topic, or else with the topic.
func (c *call) progress(ctx context.Context, group, topic string) (*protocol.ConsumeStats, error) {
	all := &protocol.ConsumeStats{OffsetTable: map[protocol.MessageQueue]protocol.OffsetWrapper{}}
	err := c.onGroup(ctx, group, topic, func(addr string) error {
		resp, err := c.client.Invoke(ctx, addr, protocol.CodeGetConsumeStats, &protocol.ConsumeStatsHeader{ConsumerGroup: group, Topic: topic}, nil)
		if err != nil {
			return err
		}
		var part protocol.ConsumeStats
		if err := part.Decode(resp.Body); err != nil {
			return err
		}
		maps.Copy(all.OffsetTable, part.OffsetTable)
		all.ConsumeTps += part.ConsumeTps
		return nil
	})
	return all, err
}

// onGroup calls do with the leader of every broker group that has the consumer group.
func (c *call) onGroup(ctx context.Context, group, topic string, do func(addr string) error) error {
	route, err := c.client.Route(ctx, message.RetryTopic(group))
	if errors.Is(err, client.ErrNoRoute) && topic != "" {
		route, err = c.client.Route(ctx, topic)
	}
	if err != nil {
		return err
	}
	for _, b := range route.Brokers {
		if err := do(b.Addrs[0]); err != nil {
			return fmt.Errorf("consumer group %s: %w", group, err)
		}
	}
	return nil
}

// lagOf returns the lag in one queue. The answer lacks the start of the queue, so messages that retention has removed count, as in RocketMQ's tool.
func lagOf(at protocol.OffsetWrapper) int64 {
	return offset.Lag(offset.Range{Max: offset.Queue(at.BrokerOffset)}, offset.Queue(at.ConsumerOffset), at.AckedCount+at.ExcludedCount)
}

func behind(s *protocol.ConsumeStats) (total int64) {
	for _, at := range s.OffsetTable {
		total += lagOf(at)
	}
	return total
}

// allProgress prints a line for every group that has a retry topic, which is how RocketMQ finds them.
func allProgress(ctx context.Context, c *call) error {
	topics, err := c.admin.Topics(ctx)
	if err != nil {
		return err
	}
	slices.Sort(topics)
	const columns = "%-64s  %-6v  %-24s %-5s  %-14s  %-7v  %v\n"
	c.printf(columns, "#Group", "#Count", "#Version", "#Type", "#Model", "#TPS", "#Diff Total")
	for _, topic := range topics {
		group, ok := strings.CutPrefix(topic, message.RetryPrefix)
		if !ok {
			continue
		}
		stats, err := c.progress(ctx, group, "")
		if err != nil {
			return err
		}
		clients, err := c.consumers(ctx, group)
		if err != nil && !client.IsCode(err, protocol.ConsumerNotOnline) {
			return err
		}
		version, kind, model := "OFFLINE", "", ""
		if n := len(clients.ConnectionSet); n > 0 {
			version = protocol.VersionName(slices.MinFunc(clients.ConnectionSet, func(a, b protocol.Connection) int { return cmp.Compare(a.Version, b.Version) }).Version)
			kind, model = "PUSH", clients.MessageModel
			if clients.ConsumeType == "CONSUME_ACTIVELY" {
				kind, model = "PULL", ""
			}
		}
		c.printf(columns, group, len(clients.ConnectionSet), version, kind, model, int64(stats.ConsumeTps), behind(stats))
	}
	return nil
}

// consumersAt are the clients of a group that a broker knows; addr "" is any that has the group.
func (c *call) consumersAt(ctx context.Context, group, addr string) (clients protocol.ConsumerConnection, err error) {
	if addr == "" {
		return c.consumers(ctx, group)
	}
	return clients, c.ask(ctx, addr, protocol.CodeGetConsumerConnectionList, &protocol.ConsumerGroupHeader{ConsumerGroup: group}, nil, &clients)
}

// consumers are the clients of a group; they are connected to every broker that has it, so one is asked.
func (c *call) consumers(ctx context.Context, group string) (clients protocol.ConsumerConnection, err error) {
	route, err := c.client.Route(ctx, message.RetryTopic(group))
	if err != nil {
		return clients, err
	}
	resp, err := c.client.Invoke(ctx, route.Brokers[0].Addrs[0], protocol.CodeGetConsumerConnectionList, &protocol.ConsumerGroupHeader{ConsumerGroup: group}, nil)
	if err != nil {
		return clients, err
	}
	return clients, clients.Decode(resp.Body)
}

const clientColumns = "%-36s %-22s %-10s %s\n"

func printClients(c *call, all []protocol.Connection) {
	c.printf(clientColumns, "#ClientId", "#ClientAddr", "#Language", "#Version")
	for _, conn := range all {
		c.printf(clientColumns, c.shown(conn.ClientID), conn.ClientAddr, conn.Language, protocol.VersionName(conn.Version))
	}
}

func consumerConnection(ctx context.Context, c *call) error {
	clients, err := c.consumersAt(ctx, c.text('g', ""), c.text('b', ""))
	if err != nil {
		return err
	}
	printClients(c, clients.ConnectionSet)
	c.printf("\nBelow is subscription:\n%-20s %s\n", "#Topic", "#SubExpression")
	for _, topic := range slices.Sorted(maps.Keys(clients.SubscriptionTable)) {
		c.printf("%-20s %s\n", c.shown(topic), c.shown(clients.SubscriptionTable[topic].SubString))
	}
	c.printf("\nConsumeType: %s\nMessageModel: %s\nConsumeFromWhere: %s\n", clients.ConsumeType, clients.MessageModel, clients.ConsumeFromWhere)
	return nil
}

func producerConnection(ctx context.Context, c *call) error {
	route, err := c.client.Route(ctx, c.text('t', ""))
	if err != nil {
		return err
	}
	resp, err := c.client.Invoke(ctx, route.Brokers[0].Addrs[0], protocol.CodeGetProducerConnectionList, &protocol.ProducerGroupHeader{ProducerGroup: c.text('g', "")}, nil)
	if err != nil {
		return err
	}
	var clients protocol.ProducerConnection
	if err := clients.Decode(resp.Body); err != nil {
		return err
	}
	printClients(c, clients.ConnectionSet)
	return nil
}
