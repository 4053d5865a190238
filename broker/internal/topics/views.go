package topics

import (
	"maps"
	"strings"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The state's records in RocketMQ's bodies, and back.

// DataVersion is RocketMQ's DataVersion with the term in stateVersion.
func DataVersion(v state.DataVersion, term uint64) protocol.DataVersion {
	return protocol.DataVersion{StateVersion: int64(term), Timestamp: v.Timestamp, Counter: v.Counter}
}

// TopicConfig converts a topic to RocketMQ's TopicConfig. The result may share the attributes of t.
func TopicConfig(t *state.Topic) protocol.TopicConfig {
	return protocol.TopicConfig{
		TopicName: t.Name, ReadQueueNums: t.ReadQueues, WriteQueueNums: t.WriteQueues, Perm: t.Perm, TopicFilterType: t.FilterType,
		TopicSysFlag: t.SysFlag, Order: t.Order, Attributes: PublicAttributes(t),
	}
}

// PublicAttributes returns the attributes of t without those of its placement. Tools copy attributes into updates, which refuse those.
func PublicAttributes(t *state.Topic) map[string]string {
	public := maps.Clone(t.Attributes)
	maps.DeleteFunc(public, topicattr.IsPlacement)
	return public
}

// isPublicGroupAttribute reports whether administrators set the consumer group attribute with this name. The others are annotations by one broker group.
func isPublicGroupAttribute(name string) bool {
	inPublicFamily := strings.HasPrefix(name, "lite.") || strings.HasPrefix(name, "priority.") || strings.HasPrefix(name, "filter.")
	return inPublicFamily || topicattr.OfGroups.Named(name) != nil
}

// PublicGroupAttributes returns the attributes of g that administrators have set, or nil if there are none.
func PublicGroupAttributes(g *state.Group) (public map[string]string) {
	for name, value := range g.Attributes {
		if isPublicGroupAttribute(name) {
			if public == nil {
				public = map[string]string{}
			}
			public[name] = value
		}
	}
	return public
}

// WithGroupAnnotations returns the attributes in public together with the annotations of old.
func WithGroupAnnotations(public map[string]string, old *state.Group) map[string]string {
	all := map[string]string{}
	maps.Copy(all, old.Attributes)
	maps.DeleteFunc(all, func(name, _ string) bool { return isPublicGroupAttribute(name) })
	maps.Copy(all, public)
	return all
}

// TopicConfigs converts topics to RocketMQ's table of TopicConfig by topic name.
func TopicConfigs(topics []*state.Topic) map[string]protocol.TopicConfig {
	table := make(map[string]protocol.TopicConfig, len(topics))
	for _, t := range topics {
		table[t.Name] = TopicConfig(t)
	}
	return table
}

// HasMessages reports whether any queue of t holds a message.
func HasMessages(s *state.State, t *state.Topic) bool {
	for queue := range t.Queues() {
		if r := s.Range(consumequeue.Key{Topic: t.ID, Queue: queue}); r.Min < r.Max {
			return true
		}
	}
	return false
}

// RoutesByFilter reports whether a consumer group has topicattr.AttributeFilterGrace. It takes no lock.
func RoutesByFilter(s *state.State, group string) bool {
	g := s.Group(group)
	return g != nil && topicattr.FilterGrace(g.Attributes) > 0
}

// RemarkBroadcasts refuses a consumer that cannot take part in a consumer group that broadcasts.
func RemarkBroadcasts(g *state.Group) string {
	return "consumer group " + g.Name + " broadcasts, and serves only broadcasting 4.x consumers, " +
		"and gRPC push and simple consumers of topics through a proxy of release 0.10 or later"
}
