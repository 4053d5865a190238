package migrate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// broker is a snapshot of one broker's metadata.
type broker struct {
	name, addr     string
	cluster        string
	leads          bool // addr is that of the master, not of a slave that stands in for it
	topics         map[string]protocol.TopicConfig
	groups         map[string]protocol.SubscriptionGroupConfig
	progressGroups map[string]bool                  // the mirror's own consumer groups
	offsets        map[subscription]map[int32]int64 // the consumer offsets of the old cluster only
	broadcasts     []subscription                   // the subscriptions of broadcasting consumers, running or not; RocketMQ 5 records them among the offsets
}

// subscription is a group with one of its topics.
type subscription struct{ topic, group string }

// read asks the leader of each broker group, or with RocketMQ a slave that stands in for it.
func read(ctx context.Context, c *client.Client, old bool) ([]broker, error) {
	all, err := c.Admin().Cluster(ctx, "")
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("no broker is registered at %s", strings.Join(c.NameServers(), ";"))
	}

	out := make([]broker, 0, len(all))
	for _, b := range all {
		one := broker{
			name:    b.Name,
			cluster: b.Cluster,
			leads:   b.Leader() != "",
			addr:    b.Addrs[slices.Min(slices.Collect(maps.Keys(b.Addrs)))],
		}
		if err := one.readTables(ctx, c); err != nil {
			return nil, fmt.Errorf("broker %s: %w", b.Name, err)
		}
		for _, own := range []string{b.Cluster, b.Cluster + message.ReplyTopicPostfix, b.Name} {
			delete(one.topics, own)
		}
		if old {
			if err := one.readOffsets(ctx, c); err != nil {
				return nil, fmt.Errorf("broker %s: %w", b.Name, err)
			}
		}
		out = append(out, one)
	}
	return out, nil
}

// readTables reads topics and groups without those that brokers make for themselves.
func (b *broker) readTables(ctx context.Context, c *client.Client) error {
	var topics protocol.TopicConfigSerializeWrapper
	var groups protocol.SubscriptionGroupWrapper
	if err := ask(ctx, c, b.addr, protocol.CodeGetAllTopicConfig, nil, &topics); err != nil {
		return err
	}
	if err := ask(ctx, c, b.addr, protocol.CodeGetAllSubscriptionGroupConfig, nil, &groups); err != nil {
		return err
	}
	b.topics, b.groups = topics.TopicConfigTable, groups.SubscriptionGroupTable
	maps.DeleteFunc(b.topics, func(name string, _ protocol.TopicConfig) bool {
		group := strings.TrimPrefix(strings.TrimPrefix(name, message.RetryPrefix), message.DLQPrefix)
		return message.IsSystemTopic(name) || strings.HasPrefix(strings.ToLower(name), message.SystemPrefix) || isOwn(group)
	})
	b.progressGroups = map[string]bool{}
	for name := range b.groups {
		if name == Group || strings.HasPrefix(name, progressPrefix) {
			b.progressGroups[name] = true
		}
	}
	maps.DeleteFunc(b.groups, func(name string, _ protocol.SubscriptionGroupConfig) bool { return isOwn(name) })
	return nil
}

// isOwn reports whether a group is one of RocketMQ itself, or ours.
func isOwn(group string) bool {
	return message.IsSystemGroup(group) || group == Group || strings.HasPrefix(group, progressPrefix)
}

// readOffsets reads what groups have read, as RocketMQ's slaves do.
// After an error b.offsets is nil.
func (b *broker) readOffsets(ctx context.Context, c *client.Client) (err error) {
	b.offsets = map[subscription]map[int32]int64{}
	b.broadcasts = nil
	defer func() {
		if err != nil {
			b.offsets = nil
		}
	}()
	var offsets protocol.ConsumerOffsetTable
	err = ask(ctx, c, b.addr, protocol.CodeGetAllConsumerOffset, nil, &offsets)
	if client.IsCode(err, protocol.RequestCodeNotSupported) { // an early release of raftmq
		return b.readProgress(ctx, c)
	}
	if err != nil {
		return err
	}
	for key, queues := range offsets.OffsetTable {
		topic, group, _ := strings.Cut(key, "@")
		if _, ok := b.groups[group]; ok || group == Group { // those of deleted groups stay in the table
			b.offsets[subscription{topic, group}] = queues
		}
		group, broadcasts := strings.CutSuffix(group, "@broadcast") // Source: BroadcastOffsetManager
		if _, ok := b.groups[group]; ok && broadcasts {
			b.broadcasts = append(b.broadcasts, subscription{topic, group})
		}
	}
	return nil
}

// readProgress asks for one group after the other.
func (b *broker) readProgress(ctx context.Context, c *client.Client) error {
	for _, group := range append(slices.Collect(maps.Keys(b.groups)), Group) {
		var stats protocol.ConsumeStats
		err := ask(ctx, c, b.addr, protocol.CodeGetConsumeStats, &protocol.ConsumeStatsHeader{ConsumerGroup: group}, &stats)
		if client.IsCode(err, protocol.SubscriptionGroupNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		for q, at := range stats.OffsetTable {
			s := subscription{q.Topic, group}
			if b.offsets[s] == nil {
				b.offsets[s] = map[int32]int64{}
			}
			b.offsets[s][q.QueueID] = max(0, at.ConsumerOffset)
		}
	}
	return nil
}
