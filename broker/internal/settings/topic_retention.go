package settings

import (
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// TopicRetention returns how long the messages of topic t are kept: its own retention, or else that of the broker
// group. 0 means no limit.
func (s *Settings) TopicRetention(t *state.Topic) time.Duration {
	own := topicattr.RetentionOf(t.Attributes)
	if ofGroup, _ := s.RetentionTime(); own == 0 || s.exceedsLog(own) {
		return ofGroup
	}
	return own
}

// UnmetRetention returns the retention of topic t if the broker group cannot keep messages for that long, or else 0.
func (s *Settings) UnmetRetention(t *state.Topic) time.Duration {
	if own := topicattr.RetentionOf(t.Attributes); s.exceedsLog(own) {
		return own
	}
	return 0
}

// exceedsLog reports whether the log ends before a retention has passed, with no tier to take over.
func (s *Settings) exceedsLog(retention time.Duration) bool {
	ofLog, _ := s.RetentionTime()
	return ofLog > 0 && retention > ofLog && !s.Config().HasTier && s.state.Archive() == nil
}

// AdmitRetention returns a refusal if the broker group cannot keep the messages of a topic for the given time. 0, the
// default, is always admitted. So is unmet, a retention that the topic already has in a broker group that cannot meet
// it either.
func (s *Settings) AdmitRetention(retention, unmet time.Duration) error {
	const attributes = "attribute [" + protocol.AttributeReserveTime + "] or [" + topicattr.AttributeRetention + "]"
	if retention > 0 && s.state.FeatureLevel() < state.LevelExpire {
		return rpc.Refuse(rpc.ErrUnavailable, "%s can be set when every member of this broker group runs release 0.6 or later", attributes)
	}
	if ofLog, _ := s.RetentionTime(); s.exceedsLog(retention) && retention != unmet {
		return rpc.Refuse(rpc.ErrSystem, "%s asks for %s, but broker group %s keeps its log for %s; raise store.retention, or configure a tier to keep messages in an object store",
			attributes, topicattr.FormatRetention(retention), s.Config().Name, topicattr.FormatRetention(ofLog))
	}
	return nil
}
