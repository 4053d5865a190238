package declare

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Brokers create retry topics, dead-letter topics and RocketMQ's system consumer groups when they are needed, but an
// administrator can change their settings. Such implicit objects are exported only if that has happened, are compared
// only if the file declares them, and are never pruned.

func belongsToGroup(topic string) bool {
	return message.IsRetryTopic(topic) || message.IsDLQTopic(topic)
}

// isImplicitTopic also covers names such as RMQ_SYS_TRACE_shop, which tools hide although brokers do not reserve them.
func isImplicitTopic(name string) bool {
	return belongsToGroup(name) || (strings.HasPrefix(name, "RMQ_SYS_") && !message.IsSystemTopic(name))
}

// usualQueues returns the number of queues with which a broker creates a topic that belongs to a consumer group.
func (c *cluster) usualQueues(topic string) int32 {
	name, isRetry := strings.CutPrefix(topic, message.RetryPrefix)
	g, found := c.groups.first(name)
	if !found {
		g, _ = c.implicitGroups.first(name)
	}
	if isRetry {
		return max(g.RetryQueueNums, 1)
	}
	return 1
}

// includeChanged adds the implicit objects to the others, in the broker groups in which they have been changed.
func (c *cluster) includeChanged() {
	for name, holders := range c.implicitTopics {
		usual := topicOf(protocol.TopicConfig{
			TopicName:      name,
			ReadQueueNums:  c.usualQueues(name),
			WriteQueueNums: c.usualQueues(name),
			Perm:           protocol.PermRead | protocol.PermWrite,
		})
		for g, t := range holders {
			if !belongsToGroup(name) || !reflect.DeepEqual(topicOf(t), usual) {
				c.topics.put(name, g, t)
			}
		}
	}
	for name, holders := range c.implicitGroups {
		usual := groupOf(protocol.DefaultSubscriptionGroupConfig(name))
		for g, settings := range holders {
			if c.popModes[name] != nil || !reflect.DeepEqual(groupOf(settings), usual) {
				c.groups.put(name, g, settings)
			}
		}
	}
}

// includeDeclared adds the implicit objects of a file to the others. The key broker_groups of a consumer group's topic
// only says where its settings apply, because brokers create it wherever it is needed.
func (c *cluster) includeDeclared(f *file) {
	for _, t := range f.Topics {
		for g, settings := range c.implicitTopics[t.Name] {
			if !belongsToGroup(t.Name) || t.BrokerGroups == nil || slices.Contains(t.BrokerGroups, g) {
				c.topics.put(t.Name, g, settings)
			}
		}
	}
	for _, g := range f.Groups {
		if holders := c.implicitGroups[g.Name]; holders != nil {
			c.groups[g.Name] = maps.Clone(holders)
		}
	}
}
