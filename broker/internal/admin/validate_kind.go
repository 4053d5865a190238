package admin

import (
	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/shell"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// validateKind enforces topicattr.Table for a topic that is to become wanted. old is the zero Topic if it is new.
func validateKind(s *state.State, old, wanted *state.Topic) error {
	was, is := old.Kind(), topicattr.KindOf(wanted.Name, wanted.Order, wanted.Attributes)
	if old.Name != "" && (was ^ is).Rules().Permanent { // compaction is the only such kind that an update can name
		return rpc.Refuse(rpc.ErrSystem, "attribute [%s] of the existing topic %s cannot be changed", topicattr.AttributeCleanup, old.Name)
	}
	// The response codes differ because clients have seen them since release 0.7.
	switch first, second := is.Conflict(was); {
	case first == topicattr.Compacted && second == topicattr.Priority:
		return rpc.Refuse(rpc.ErrSystem, "a %s topic cannot be %s", second, first)
	case first == topicattr.Managed && second != topicattr.Compacted:
		return rpc.Refuse(rpc.ErrSystem, "a %s topic cannot be of type %s", first, second)
	case first != topicattr.Normal:
		return rpc.Refuse(rpc.ErrBadParameter, "a %s topic cannot be %s", first, second)
	}
	gained, lite := is&^was, topicattr.LiteConfigOf(wanted.Attributes)
	switch {
	case gained.Is(topicattr.Lite) && msginfo.IsSharedTopic(wanted.Name):
		return rpc.Refuse(rpc.ErrSystem, "a reply, retry or dead-letter topic cannot be of type %s", topicattr.TypeLite)
	case s.FeatureLevel() >= state.LevelTopicKinds:
	case gained.Is(topicattr.Lite), lite != topicattr.LiteConfigOf(old.Attributes) && lite != topicattr.LiteConfig{}:
		return rpc.Refuse(rpc.ErrSystem, "%s", rpc.RemarkLightNotEnabled)
	case gained.Is(topicattr.Compacted):
		return rpc.Refuse(rpc.ErrUnavailable, "compacted topics can be created when every member of this broker group runs release 0.7 or later")
	case gained.Is(topicattr.Priority):
		return rpc.Refuse(rpc.ErrUnavailable, "attribute [message.type] can be PRIORITY when every member of this broker group runs a release that has priorities")
	}
	return topics.CheckNewName(s, wanted.Name)
}

// validateQueueUpdate refuses an update of t to the queues of c if that would move keys, or disturb a resize.
//
// RocketMQ Streams raises the queues of its static topics by updates. As in RocketMQ, that adds no logical queues, so
// raftmq's own tools may not do it.
func validateQueueUpdate(s *state.State, r *rpc.Request, t *state.Topic, c *protocol.TopicConfig) error {
	is := t.Described()
	if is.Mapping.IsStatic() && c.ReadQueueNums == t.ReadQueues && c.WriteQueueNums == is.Mapping.LeadingHosted() && r.Language != protocol.Go {
		c.WriteQueueNums = t.WriteQueues // updateTopicPerm copies the numbers from the route
	}
	breaksLayout := is.Layout != "" && c.WriteQueueNums != t.WriteQueues
	switch {
	case is.Resizing:
		return rpc.Refuse(rpc.ErrBadParameter, "topic %s is being resized; first complete that with raftmq topic resize %[1]s, or add --cancel",
			shell.Quote(t.Name))
	case c.ReadQueueNums == t.ReadQueues && c.WriteQueueNums == t.WriteQueues:
	case is.Mapping.IsStatic() && (min(c.ReadQueueNums, c.WriteQueueNums) < is.Mapping.Queues || r.Language == protocol.Go):
		return rpc.Refuse(rpc.ErrBadParameter, "topic %s is static, with %d logical queues; only mqadmin updateStaticTopic changes its queues",
			t.Name, is.Mapping.Queues)
	case t.Compacted() && (breaksLayout || topics.HasMessages(s, t)):
		return rpc.Refuse(rpc.ErrBadParameter, "%s", topicattr.RemarkCompactedQueues(t.Name))
	case breaksLayout:
		return rpc.Refuse(rpc.ErrBadParameter, "topic %s has a fixed layout with %d write queues here; change them with raftmq topic resize",
			shell.Quote(t.Name), t.WriteQueues)
	}
	return nil
}
