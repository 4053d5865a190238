package compaction

import (
	"strings"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/compacted"
	"github.com/raftmq/raftmq/remoting/message"
)

// SurvivorsMax limits the survivors of one topic in one broker group. At the limit, only tombstones are accepted. Each
// survivor takes memory on every member. Messages that are stored already still survive, so retention never waits for
// this limit.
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
