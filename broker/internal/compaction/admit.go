package compaction

import (
	"strings"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/compacted"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/remoting/message"
)

// SurvivorsMax is the number of survivors of one topic in one broker group from which on only tombstones are accepted. Each takes memory on every member.
// Messages that are stored already still survive, so retention never waits for this limit.
const SurvivorsMax = 10_000_000

// CheckSend refuses a new message, with the given encoded properties, that the compacted topic t cannot take.
func CheckSend(s *state.State, t *state.Topic, properties string) error {
	return checkSend(t.Name, s.Survivors().TopicCount(t.ID), properties)
}

func checkSend(topic string, survivors int64, properties string) error {
	if strings.TrimSpace(compacted.Key(properties)) == "" {
		return rpc.Refuse(rpc.ErrIllegalMessage, "Required message key is missing: topic %s is compacted", topic)
	}
	for _, name := range []string{message.PropertyPriority, message.PropertyMultiDispatch, message.PropertyLiteTopic} {
		if value, _ := message.Property(properties, name); strings.TrimSpace(value) != "" {
			return rpc.Refuse(rpc.ErrIllegalMessage, "property %s is refused: topic %s is compacted", name, topic)
		}
	}
	if survivors >= SurvivorsMax && !compacted.IsTombstone(properties) {
		return rpc.Refuse(rpc.ErrIllegalMessage, "compacted topic %s has reached the limit of %d keys in this broker group, and accepts only tombstones", topic, SurvivorsMax)
	}
	return nil
}

// CheckTopic refuses to create or change a topic if that breaks a rule of compaction. wanted is the topic as it would be afterwards.
func CheckTopic(s *state.State, wanted *state.Topic) error {
	old, is := s.Topic(wanted.Name), compacted.Is(wanted.Attributes)
	switch kind := wanted.Attributes[topics.AttributeType]; {
	case old != nil && old.Compacted() != is:
		return rpc.Refuse(rpc.ErrSystem, "attribute [%s] of the existing topic %s cannot be changed", compacted.Attribute, wanted.Name)
	case !is:
		return nil
	case old == nil && s.FeatureLevel() < state.LevelTopicKinds:
		return rpc.Refuse(rpc.ErrUnavailable, "compacted topics can be created when every member of this broker group runs release 0.7 or later")
	case message.IsRetryTopic(wanted.Name) || message.IsDLQTopic(wanted.Name):
		return rpc.Refuse(rpc.ErrBadParameter, "a retry or dead-letter topic cannot be compacted")
	case kind == "PRIORITY" || kind == "LITE":
		return rpc.Refuse(rpc.ErrBadParameter, "a topic of type %s cannot be compacted", kind)
	case old != nil && (wanted.ReadQueues != old.ReadQueues || wanted.WriteQueues != old.WriteQueues) && hasMessages(s, old):
		return RefuseResize(old)
	}
	return nil
}

// RefuseResize returns the error for a change of the queues of the compacted topic t.
func RefuseResize(t *state.Topic) error {
	return rpc.Refuse(rpc.ErrBadParameter, "the queues of compacted topic %s cannot be changed: its keys would move, and their old values would stay for ever; copy it to a new topic", t.Name)
}

func hasMessages(s *state.State, t *state.Topic) bool {
	for queue := range t.Queues() {
		if r := s.Range(consumequeue.Key{Topic: t.ID, Queue: queue}); r.Min < r.Max {
			return true
		}
	}
	return false
}
