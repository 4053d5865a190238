package topics

import (
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// SingleTag is RocketMQ's default topic filter type.
const SingleTag = "SINGLE_TAG"

// New returns the definition of a topic with equal numbers of read and write queues. It does not create the topic.
func New(name string, queues, perm int32) state.Topic {
	return state.Topic{Name: name, ReadQueues: queues, WriteQueues: queues, Perm: perm, FilterType: SingleTag}
}

func replyTopic(cluster string) string { return cluster + message.ReplyTopicPostfix }

// System returns the topics that tools and clients look for by name (TopicConfigManager), as far as this broker implements them.
// levels is the number of delay levels.
func System(o *settings.Config, levels int32) []state.Topic {
	topics := []state.Topic{
		New(message.SelfTestTopic, 1, settings.PermReadWrite),
		New(message.BenchmarkTopic, 1024, settings.PermReadWrite),
		New(o.Cluster, 16, settings.PermReadWrite|protocol.PermInherit),
		New(o.Name, 1, settings.PermReadWrite|protocol.PermInherit),
		New(message.OffsetMovedTopic, 1, settings.PermReadWrite),
		New(message.ScheduleTopic, levels, settings.PermReadWrite),
		New(message.HalfTopic, 1, settings.PermReadWrite),
		New(message.TimerTopic, 1, settings.PermReadWrite),
		New(message.TraceTopic, 1, settings.PermReadWrite),
		New(replyTopic(o.Cluster), 1, settings.PermReadWrite),
	}
	if o.AutoCreateTopic {
		topics = append(topics, Template(o))
	}
	return topics
}

// Template is what topics that are created by their first message take their settings from.
func Template(o *settings.Config) state.Topic {
	return New(message.AutoCreateKey, o.DefaultQueues, settings.PermReadWrite|protocol.PermInherit)
}

// SystemNames are names that no client may create or delete: the fixed topics of this group besides those that
// message.IsSystemTopic knows.
func SystemNames(o *settings.Config) map[string]bool {
	names := map[string]bool{}
	for _, t := range System(o, 1) {
		names[t.Name] = true
	}
	names[message.AutoCreateKey] = true
	return names
}

// Retry is %RETRY%group of g, which its consumers subscribe to by themselves.
func Retry(g *state.Group) state.Topic {
	return New(message.RetryPrefix+g.Name, max(g.RetryQueueNums, 1), settings.PermReadWrite)
}

// ResizedRetry returns the retry topic of g with the queues that it should have, and whether s has it otherwise. An existing topic keeps its other settings.
func ResizedRetry(s *state.State, g *state.Group) (t state.Topic, differs bool) {
	wanted := Retry(g)
	old := s.Topic(wanted.Name)
	if old == nil {
		return wanted, g.RetryQueueNums > 0
	}
	if g.RetryQueueNums <= 0 || old.ReadQueues == wanted.ReadQueues && old.WriteQueues == wanted.WriteQueues {
		return state.Topic{}, false
	}
	changed := *old
	// Read queues never shrink with it: what is in them must stay readable.
	changed.WriteQueues, changed.ReadQueues = wanted.WriteQueues, max(old.ReadQueues, wanted.ReadQueues)
	return changed, true
}

// DeadLetter is %DLQ%group: one queue, readable so that tools can look into it.
func DeadLetter(group string) state.Topic {
	return New(message.DLQPrefix+group, 1, settings.PermReadWrite)
}
