package admin

import (
	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/topicattr"
)

// validateLight checks the name and the new attributes of a topic against the rules of light queues and lite topics. What the topic already has is accepted.
func validateLight(s *state.State, name string, attributes map[string]string) error {
	var old map[string]string
	if t := s.Topic(name); t != nil {
		old = t.Attributes
	}
	becomesParent := topicattr.IsLiteParent(attributes) && !topicattr.IsLiteParent(old)
	config := topicattr.LiteConfigOf(attributes)
	switch {
	case s.FeatureLevel() < state.LevelTopicKinds && (becomesParent || config != topicattr.LiteConfigOf(old) && config != topicattr.LiteConfig{}):
		return rpc.Refuse(rpc.ErrSystem, "%s", rpc.RemarkLightNotEnabled)
	case becomesParent && (msginfo.IsGroupTopic(name) || msginfo.IsSharedTopic(name)):
		return rpc.Refuse(rpc.ErrSystem, "a reply, retry or dead-letter topic cannot be of type %s", topicattr.TypeLite)
	}
	return topics.CheckNewName(s, name)
}
