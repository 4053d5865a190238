package topics

import (
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/topicattr"
)

// HasPriorities reports whether t is a priority topic. The type, which an earlier release may have stored, has no
// effect while a member ignores it.
func HasPriorities(s *state.State, t *state.Topic) bool {
	return t.Kind().Is(topicattr.Priority) && s.FeatureLevel() >= state.LevelTopicKinds
}
