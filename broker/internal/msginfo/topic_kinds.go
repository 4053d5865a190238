package msginfo

import (
	"strings"

	"github.com/raftmq/raftmq/remoting/message"
)

// IsGroupTopic reports whether a topic is the retry or dead-letter topic of a consumer group.
func IsGroupTopic(topic string) bool { return message.IsRetryTopic(topic) || message.IsDLQTopic(topic) }

// IsSharedTopic reports whether the clients of all applications share a topic: a system topic or a reply topic.
func IsSharedTopic(topic string) bool {
	return message.IsSystemTopic(topic) || strings.HasSuffix(topic, message.ReplyTopicPostfix)
}

// IsStagingTopic reports whether a topic is one in which the broker keeps delayed, scheduled or half messages of other
// topics. No client can send to it.
func IsStagingTopic(topic string) bool {
	return topic == message.ScheduleTopic || topic == message.TimerTopic || topic == message.HalfTopic || topic == message.CheckMaxTimeTopic
}

// OwningTopic returns the topic whose permissions apply to a stored message: its real topic if it is in a staging
// topic, else the topic in which it is stored. REAL_TOPIC is trusted only in a staging topic: elsewhere a producer may
// have set it.
func OwningTopic(m *message.Message) string {
	if topic, _ := message.Property(m.Properties, message.PropertyRealTopic); topic != "" && IsStagingTopic(m.Topic) {
		return topic
	}
	return m.Topic
}
