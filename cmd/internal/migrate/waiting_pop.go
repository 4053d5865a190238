package migrate

import (
	"context"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
)

const (
	// reviveGroup is the consumer group whose offset in the revive topic is that of the last checkpoint that RocketMQ has
	// handled.
	reviveGroup = message.SystemGroupPrefix + "REVIVE_GROUP"
	// checkpointTag is the tag of a checkpoint in the revive topic.
	checkpointTag = "ck"
)

func (s *source) reviveTopic() string { return message.SystemPrefix + "REVIVE_LOG_" + s.cluster }

// popLeases counts the records of popped messages that RocketMQ has not settled. Each pop writes a checkpoint, which
// waits in the timer wheel for the invisibility timeout, as do the acknowledgements, and then in the revive topic until
// what was not acknowledged is in a pop retry topic. Source: PopReviveService.
//
// raftmq keeps a popped message ahead of the group's offset until it is acknowledged, so the copy of the queue covers
// it.
func (s *source) popLeases(ctx context.Context) (int64, error) {
	if s.isRaftmq() {
		return 0, nil
	}
	if err := s.uncountable("popConsumerKVServiceEnable"); err != nil {
		return 0, err
	}
	held, err := s.queues(ctx, s.reviveTopic())
	if err != nil {
		return 0, err
	}
	n := s.popTimers
	for id, r := range held {
		if handled, ok := s.offsets[s.reviveTopic()+"@"+reviveGroup][id]; ok {
			r.Min = max(r.Min, offset.Queue(handled+1))
		}
		err := scan(ctx, s.reader, s.queue(s.reviveTopic(), id), r.Min, r.Max, func(m *message.Message) bool {
			if tag, _ := message.Property(m.Properties, message.PropertyTags); tag == checkpointTag {
				n++
			}
			return true
		})
		if err != nil {
			return 0, err
		}
	}
	return n, nil
}
