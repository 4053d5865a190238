package admin

import (
	"slices"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/catalog"
	"github.com/raftmq/raftmq/broker/internal/lightqueue"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The batch deletions of RocketMQ 5.5.1: 5002 DELETE_TOPIC_IN_BROKER_LIST, 5003 DELETE_SUBSCRIPTION_GROUP_LIST.
//
// Source: AdminBrokerProcessor. As there, one bad name refuses the whole list, and the others are deleted one at a
// time, like requests 215 and 207.

func (a *topicAdmin) removeList(r *rpc.Request) error {
	var body protocol.TopicList
	if err := body.Decode(r.Body); err != nil {
		return rpc.Refuse(rpc.ErrSystem, "request does not decode: %s", err)
	}
	return deleteAll(a.catalog, a.guard(r), r, "topic", body.TopicList, func(topic string) (catalog.Change, error) {
		if lightqueue.IsLight(a.State, topic) {
			return catalog.Change{}, rpc.Refuse(rpc.ErrBadParameter, "%s is a light queue, which cannot be deleted in a list", rpc.Truncate(topic))
		}
		return a.deletion(topic, false), validateNewTopic(topic, a.fixed)
	})
}

func (a *groupAdmin) removeList(r *rpc.Request) error {
	var body protocol.GroupDeletions
	if err := body.Decode(r.Body); err != nil {
		return rpc.Refuse(rpc.ErrSystem, "request does not decode: %s", err)
	}
	return deleteAll(a.catalog, a.guard(r), r, "group name", body.GroupNameList, func(group string) (catalog.Change, error) {
		if err := message.ValidateGroup(group); err != nil {
			return catalog.Change{}, rpc.Refuse(rpc.ErrBadParameter, "%s", err)
		}
		return a.deletion(group, body.CleanOffset), nil
	})
}

// deleteAll submits the deletion of each name, unless one of them is refused.
func deleteAll(c *catalog.Catalog, guard *unreadGuard, r *rpc.Request, noun string, names []string, deletion func(name string) (catalog.Change, error)) error {
	switch {
	case len(names) == 0:
		return rpc.Refuse(rpc.ErrBadParameter, "The specified %s list is blank.", noun)
	case len(names) > listMax:
		return rpc.Refuse(rpc.ErrBadParameter, "%d names in one list, at most %d", len(names), listMax)
	}
	var changes []catalog.Change
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		change, err := deletion(name)
		if err != nil {
			return err
		}
		changes = append(changes, guard.reportDeletion(change))
	}
	return c.SubmitDeletions(r, changes)
}

func deletedTopicsPermissions(r *rpc.Request, need rpc.Require) {
	var body protocol.TopicList
	if body.Decode(r.Body) == nil {
		for _, topic := range body.TopicList {
			need(rpc.TopicResource(topic), access.Delete)
		}
	}
}

func deletedGroupsPermissions(r *rpc.Request, need rpc.Require) {
	var body protocol.GroupDeletions
	if body.Decode(r.Body) == nil {
		for _, group := range body.GroupNameList {
			need(rpc.GroupResource(group), access.Delete)
		}
	}
}
