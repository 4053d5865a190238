package admin

import (
	"maps"

	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/topicattr"
)

// validatePriorityTopic refuses a change of attributes that makes a priority topic where priorities could not be honoured.
func validatePriorityTopic(s *state.State, name string, old, changed map[string]string) error {
	switch {
	case !topicattr.IsPriority(changed) || maps.Equal(old, changed):
		return nil
	case changed["cleanup.policy"] == "COMPACTION":
		return rpc.Refuse(rpc.ErrSystem, "a topic with message.type=PRIORITY cannot be compacted: the messages of one key would be in several queues")
	case topicattr.IsPriority(old): // an earlier release may have accepted it
		return nil
	case msginfo.IsGroupTopic(name):
		return rpc.Refuse(rpc.ErrSystem, "attribute [message.type] of a retry or dead-letter topic may not be PRIORITY: the broker chooses its queues")
	case s.FeatureLevel() < state.LevelTopicKinds:
		return rpc.Refuse(rpc.ErrUnavailable, "attribute [message.type] can be PRIORITY when every member of this broker group runs a release that has priorities")
	}
	return nil
}

func checkPriorityFactor(_, value string) error {
	_, err := topicattr.ParsePriorityFactor(value)
	return err
}
