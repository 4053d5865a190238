package msginfo

import (
	"strings"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/remoting/message"
)

// After a restore or a recovery, new messages get the physical offsets of lost messages. A request that changes
// something by physical offset also carries the message id, which tells the two apart. Queue offsets need no such
// check, because package state never issues one twice.

// IsOtherMessage reports whether m is at a reused physical offset and is not the message that a client identifies by
// topic and ids. Some clients give no id, or only the offset message id. Then only the topic is compared, if they give
// one.
func IsOtherMessage(s *state.State, m *message.Message, topic string, ids ...string) bool {
	if !s.PositionMayBeReused(m.PhysicalOffset) {
		return false
	}
	unique, _ := message.Property(m.Properties, message.PropertyUniqueKey)
	otherID := false
	for _, id := range ids {
		if id == "" {
			continue
		}
		if id == unique {
			return false
		}
		if _, position, err := message.ParseOffsetID(id); err != nil || position != m.PhysicalOffset {
			otherID = true
		}
	}
	return otherID || (topic != "" && !isTopicOf(m, topic))
}

// isTopicOf reports whether a client may know m under this topic name. Clients omit their namespace, and name a retried
// message by its original topic.
func isTopicOf(m *message.Message, topic string) bool {
	return strings.HasSuffix(m.Topic, topic) || strings.HasSuffix(OriginTopic(m), topic) || strings.HasSuffix(OwningTopic(m), topic)
}
