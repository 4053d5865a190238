package msginfo

import "github.com/raftmq/raftmq/remoting/message"

// A message in a retry or dead-letter topic names its origin topic, and an administrator may resend a dead letter to
// that topic. So the origin must have been set by the broker or by a user who may publish to that topic, or else be
// marked as unverified.

// OriginTopic returns the topic to which a stored message was first sent. It trusts RETRY_TOPIC only in a retry or
// dead-letter topic: elsewhere the producer has set that property.
func OriginTopic(m *message.Message) string {
	if origin, ok := message.Property(m.Properties, message.PropertyRetryTopic); ok && IsGroupTopic(m.Topic) {
		return origin
	}
	return m.Topic
}

// WithoutClaimedOrigin returns the properties of a stored message without any origin topic that its producer has set.
// The properties of a message in a retry or dead-letter topic are returned unchanged.
func WithoutClaimedOrigin(m *message.Message) string {
	if IsGroupTopic(m.Topic) {
		return m.Properties
	}
	return message.RemoveProperty(message.RemoveProperty(m.Properties, message.PropertyRetryTopic), message.PropertyDLQOriginTopic)
}
