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

// mayHide reports whether the request may hide unread messages when it changes the queues of old to those of wanted.
func (g *unreadGuard) mayHide(wanted, old *state.Topic) bool {
	if hide, ok := g.request.Ext.Get(protocol.HideUnreadField); ok {
		return hide == "true"
	}
	// Commands before release 0.12 ask for fewer read queues only after a check of their own, or with --hide-unread.
	return g.request.Code == protocol.CodeUpdateAndCreateTopic && g.isFromOwnTool() && wanted.ReadQueues < old.ReadQueues
}

// keepReadQueues alters change so that it removes no queue of a topic, and no read queue, while one of them has unread
// messages. They stay as read queues, also those that were only write queues.
//
// A queue accepts sends until it is removed. So the removed queues are examined again afterwards, and return if a
// message has arrived in between.
func (g *unreadGuard) keepReadQueues(change *catalog.Change) {
	var eventFields [][]string
	keep := func(wanted, old *state.Topic) bool {
		kept, messages := g.readQueuesToKeep(wanted, old)
		if messages > 0 {
			eventFields = append(eventFields, []string{
				"topic", old.Name,
				"queues", strconv.Itoa(int(kept)),
				"requested", strconv.Itoa(int(wanted.ReadQueues)),
				"messages", strconv.FormatInt(messages, 10),
			})
			wanted.ReadQueues = kept
		}
		return messages > 0
	}

	shrunk := map[string]*state.Topic{}
	for i := range change.Topics {
		wanted := &change.Topics[i]
		old := g.state.Topic(wanted.Name)
		if old == nil || g.mayHide(wanted, old) {
			continue
		}
		keep(wanted, old)
		if wanted.ReadQueues < old.ReadQueues || wanted.Queues() < old.Queues() {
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

// readQueuesToKeep returns how many read queues a topic needs so that the change from old to wanted takes no unread
// message away, and how many messages the change would hide. messages is 0 if the change is harmless.
func (g *unreadGuard) readQueuesToKeep(wanted, old *state.Topic) (kept int32, messages int64) {
	kept = old.ReadQueues
	if first := max(wanted.Queues(), kept); first < old.Queues() && g.unread(old, first, old.Queues()) > 0 {
		kept = old.Queues()
	}
	if wanted.ReadQueues >= kept {
		return wanted.ReadQueues, 0
	}
	return kept, g.unread(old, wanted.ReadQueues, kept)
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
