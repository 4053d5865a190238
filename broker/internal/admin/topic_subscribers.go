package admin

import (
	"slices"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// With protocol.SubscribersField, the body of UPDATE_AND_CREATE_TOPIC lists the consumer groups that subscribe to the
// topic in other broker groups. They become subscribers here in the same Raft entry that creates the topic, and so read
// its queues from the first message.

// subscribedGroups returns the consumer groups of this broker group that subscribe to a topic, including those that
// have no offset yet.
func subscribedGroups(st *state.State, topic string) (names []string) {
	groups, _ := st.Groups()
	for _, g := range groups {
		if st.Subscribed(g.Name, topic) {
			names = append(names, g.Name)
		}
	}
	slices.Sort(names)
	return names
}

// subscribersOf returns the subscriptions that the body of a request asks for.
func subscribersOf(r *rpc.Request, topic string, featureLevel uint32) ([]state.OffsetCommit, error) {
	if _, listed := r.Ext.Get(protocol.SubscribersField); !listed {
		return nil, nil
	}
	var body protocol.GroupList
	if err := body.Decode(r.Body); err != nil {
		return nil, rpc.Refuse(rpc.ErrBadParameter, "the body is not a list of consumer groups: %s", err)
	}
	switch n := len(body.GroupList); {
	case n > listMax:
		return nil, rpc.Refuse(rpc.ErrBadParameter, "%d consumer groups in one list, at most %d", n, listMax)
	case n > 0 && featureLevel < state.LevelStarts:
		return nil, rpc.Refuse(rpc.ErrUnavailable, "subscriptions can be recorded when every member of this broker group runs a release that has them")
	}
	var all []state.OffsetCommit
	for _, group := range body.GroupList {
		if err := message.ValidateGroup(group); err != nil {
			return nil, rpc.Refuse(rpc.ErrBadParameter, "%s", err)
		}
		all = append(all, state.OffsetCommit{Group: group, Topic: topic, Queue: state.WholeTopic, Offset: state.Undecided})
	}
	return all, nil
}

// subscriberPermissions requires permission for each consumer group in the body.
func subscriberPermissions(r *rpc.Request, need rpc.Require) {
	var body protocol.GroupList
	if _, listed := r.Ext.Get(protocol.SubscribersField); !listed || body.Decode(r.Body) != nil {
		return
	}
	for _, group := range body.GroupList {
		need(rpc.GroupResource(group), access.Sub|access.Update)
	}
}
