package topics

import (
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/topicattr"
)

// HasPriorities reports whether t is a priority topic. The type, which an earlier release may have stored, has no effect while a member ignores it.
func HasPriorities(s *state.State, t *state.Topic) bool {
	return topicattr.IsPriority(t.Attributes) && s.FeatureLevel() >= state.LevelTopicKinds
}

// PriorityCache remembers whether one version of a topic has the type PRIORITY, so that sends and pops need not read its attributes. The zero value is
// ready for use. It is not safe for concurrent use.
type PriorityCache struct {
	topic *state.Topic // immutable: a change makes a new value
	typed bool
}

// HasPriorities is the function of that name.
func (c *PriorityCache) HasPriorities(s *state.State, t *state.Topic) bool {
	if c.topic != t {
		c.topic, c.typed = t, topicattr.IsPriority(t.Attributes)
	}
	return c.typed && HasPriorities(s, t)
}
