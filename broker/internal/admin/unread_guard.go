package admin

import (
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/catalog"
	"github.com/raftmq/raftmq/broker/internal/events"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// unreadGuard protects unread messages from one admin request. RocketMQ's libraries and dashboard check nothing before
// they send it.
type unreadGuard struct {
	request *rpc.Request
	state   *state.State
	backlog *backlog.View
	events  *events.Recorder
	unread  backlog.UnreadCounter
}

func newUnreadGuards(d *Deps) func(*rpc.Request) *unreadGuard {
	return func(r *rpc.Request) *unreadGuard {
		return &unreadGuard{
			request: r,
			state:   d.State,
			backlog: d.Backlog,
			events:  d.Events,
			unread:  d.Backlog.UnreadCounter(),
		}
	}
}

// isFromOwnTool reports whether one of raftmq's commands or its console has sent the request.
func (g *unreadGuard) isFromOwnTool() bool {
	action, _ := g.request.Ext.Get(admin.FieldAction)
	return action != ""
}

func (g *unreadGuard) mayHide() bool {
	if hide, ok := g.request.Ext.Get(protocol.HideUnreadField); ok {
		return hide == "true"
	}
	// Commands before release 0.12 send such a request only after a check of their own, or with --hide-unread.
	return g.request.Code == protocol.CodeUpdateAndCreateTopic && g.isFromOwnTool()
}

// keepReadQueues alters change so that it removes no read queue of a topic while one of them has unread messages.
//
// A queue accepts sends until it is removed. So the removed queues are examined again afterwards, and return if a
// message has arrived in between.
func (g *unreadGuard) keepReadQueues(change *catalog.Change) {
	if g.mayHide() {
		return
	}
	var eventFields [][]string
	keep := func(wanted, old *state.Topic) bool {
		messages := g.unread(old, wanted.ReadQueues, old.ReadQueues)
		if messages > 0 {
			eventFields = append(eventFields, []string{
				"topic", old.Name,
				"queues", strconv.Itoa(int(old.ReadQueues)),
				"requested", strconv.Itoa(int(wanted.ReadQueues)),
				"messages", strconv.FormatInt(messages, 10),
			})
			wanted.ReadQueues = old.ReadQueues
		}
		return messages > 0
	}

	shrunk := map[string]*state.Topic{}
	for i := range change.Topics {
		wanted := &change.Topics[i]
		if old := g.state.Topic(wanted.Name); old != nil && wanted.ReadQueues < old.ReadQueues && !keep(wanted, old) {
			shrunk[old.Name] = old
		}
	}

	change.Amend = func() []state.Topic {
		var restored []state.Topic
		for _, t := range change.Topics {
			if old := shrunk[t.Name]; old != nil && keep(&t, old) {
				restored = append(restored, t)
			}
		}
		return restored
	}
	change.Succeeded = func() {
		for _, fields := range eventFields {
			g.events.Record(events.QueuesKept, fields...)
		}
	}
}

// reportDeletion lets a deletion by another tool than raftmq's record an event if it gives up unread messages.
func (g *unreadGuard) reportDeletion(change catalog.Change) catalog.Change {
	if g.isFromOwnTool() {
		return change
	}
	var messages int64
	if t := g.state.Topic(change.DeleteTopic); t != nil {
		messages = g.unread(t, 0, t.Queues())
	} else if g.state.Group(change.DeleteGroup) != nil {
		for _, s := range g.backlog.Subscriptions(change.DeleteGroup) {
			messages += s.Unread - s.Abandoned
		}
	}

	if messages > 0 {
		change.Succeeded = func() {
			g.events.Record(events.UnreadDeleted,
				"topic", strings.Clone(change.DeleteTopic),
				"group", strings.Clone(change.DeleteGroup),
				"messages", strconv.FormatInt(messages, 10))
		}
	}
	return change
}
