package admin

import (
	"cmp"
	"maps"
	"strings"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/remoting/protocol/fastjson"
)

// Static topics: 513 UPDATE_AND_CREATE_STATIC_TOPIC.
//
// Source: AdminBrokerProcessor#updateAndCreateStaticTopic. Differences: a logical queue never moves, so a remapping is
// refused, also with force. The broker chooses the physical queues (package topicattr), whatever numbers the request
// has.

func (a *topicAdmin) updateStatic(r *rpc.Request) error {
	var h protocol.CreateTopicHeader
	if err := h.Decode(r.Ext); err != nil {
		return err
	}
	if err := cmp.Or(validateNewTopic(h.Topic, a.fixed), a.checkStaticSupport()); err != nil {
		return err
	}

	body, err := fastjson.Standard(r.Body, fastjson.Limits{})
	if err != nil {
		return refuseStatic(h.Topic, "the mapping does not decode: "+err.Error())
	}
	mapping, err := topicattr.DecodeMapping(body, h.Topic, a.brokerName)
	if err != nil {
		return refuseStatic(h.Topic, err.Error())
	}
	if err := validateQueues(mapping.Queues, mapping.Queues, h.Perm); err != nil {
		return err
	}

	t := state.Topic{
		Name:        h.Topic,
		ReadQueues:  mapping.Queues,
		WriteQueues: mapping.Queues,
		Perm:        h.Perm,
		FilterType:  cmp.Or(h.TopicFilterType, topics.SingleTag),
		SysFlag:     h.TopicSysFlag,
		Order:       h.Order,
		Attributes:  map[string]string{},
	}

	old := a.State.Topic(h.Topic)
	if old != nil {
		maps.Copy(t.Attributes, old.Attributes)
	}
	switch was := topicattr.MappingOf(t.Attributes); {
	case h.Attributes != "":
		return refuseStatic(h.Topic, "set its attributes with updateTopic")
	case message.IsRetryTopic(h.Topic) || message.IsDLQTopic(h.Topic):
		return refuseStatic(h.Topic, "the brokers manage the queues of retry and dead-letter topics")
	case old != nil && !was.IsStatic():
		return refuseStatic(h.Topic, "an ordinary topic of that name exists; delete it first")
	case mapping.LeadingHosted() < mapping.Queues && a.catalog.IsAlone():
		return refuseStatic(h.Topic, "it spans several broker groups, but "+a.brokerName+" does not follow a cluster catalog with them; run raftmq cluster adopt")
	case old != nil:
		if err := mapping.CheckFollows(was); err != nil {
			return refuseStatic(h.Topic, err.Error())
		}
	}

	t.Attributes[topicattr.AttributeStatic] = mapping.String()
	return a.put(r, []state.Topic{t})
}

func refuseStatic(topic, why string) error {
	return rpc.Refuse(rpc.ErrBadParameter, "static topic %s: %s", topic, why)
}

// checkStaticSupport returns an error if a member or a NameServer would treat a static topic as an ordinary one.
func (a *topicAdmin) checkStaticSupport() error {
	if a.State.FeatureLevel() < state.LevelTopicKinds {
		return rpc.Refuse(rpc.ErrUnavailable, "static topics need all members of broker group %s to be running release 0.7 or later", a.brokerName)
	}
	if older := a.withoutStaticTopics(); len(older) > 0 {
		return rpc.Refuse(rpc.ErrUnavailable, "static topics need raftmq NameServers of release 0.7 or later; upgrade %s", strings.Join(older, ", "))
	}
	return nil
}
