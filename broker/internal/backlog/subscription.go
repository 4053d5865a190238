package backlog

import (
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/subscription"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
)

// Subscription returns the record of a subscription, corrected by what the leader has yet to note, or cannot note below
// feature level 13. Its status is Idle if nothing is known.
func (v *View) Subscription(group, topic string) subscription.Record {
	rec, recorded := v.state.Subscription(group, topic)
	switch live := v.consumers.Subscription(group, topic); {
	case live.Subscription != nil && (!recorded || rec.Obsolete()):
		rec.Status, rec.Broadcast = subscription.Active, live.Broadcasting
	case rec.Status == subscription.Deleted && v.state.CatalogCopy().Get(catalogserver.SubscriptionKey(topic, group)) != nil:
		rec.Status = subscription.Idle // only this broker group had lost the topic, or a consumer has returned to another
	case rec.Obsolete() && v.ReadsLight(group, topic):
		rec.Status, rec.Broadcast = subscription.Idle, false
	case live.Subscription != nil && live.Broadcasting:
		usage, _ := v.consumers.Usage(group)
		rec.Broadcast = usage[topic].Broadcast
	case recorded && rec.Status == subscription.Idle && v.RunsWithout(group, topic):
		rec.Status = subscription.Abandoned
	}
	return rec
}

// LatestSubscription returns an active record of a consumer group, or else the one that was used last. It is the zero
// Record if none has recorded a use.
func (v *View) LatestSubscription(group string) (latest subscription.Record) {
	for _, topic := range v.state.KnownTopics(group) {
		rec, _ := v.state.Subscription(group, topic)
		if rec.Status == subscription.Active {
			return rec
		}
		if rec.LastUsed > latest.LastUsed {
			latest = rec
		}
	}
	return latest
}

// RunsWithout reports whether a consumer group has connected consumers, none of which reads a topic.
func (v *View) RunsWithout(group, topic string) bool {
	return v.consumers.AllHaveUnsubscribed(group, topic) && !v.ReadsLight(group, topic)
}

// Subscriptions describes the subscriptions of a consumer group, sorted by topic, without that to its retry topic.
func (v *View) Subscriptions(group string) (all []admin.Subscription) {
	usage, _ := v.consumers.Usage(group)
	for _, topic := range v.state.KnownTopics(group) {
		rec := v.Subscription(group, topic)
		if rec.Status == subscription.Deleted || topic == message.RetryTopic(group) {
			continue
		}
		if live, isLive := usage[topic]; isLive {
			rec.Status = live.Status
			rec.Broadcast = live.Broadcast
			rec.Filters = live.Filters
			rec.LastUsed = 0
		} else if rec.Status == subscription.Active { // the leader has yet to note that its consumers have left
			rec.Status, rec.LastUsed = subscription.Idle, max(v.state.WallTime(), time.Now().UnixMilli())
		}
		s := describe(rec)
		s.InUse = usage.UsesOffsets(topic)
		s.Unread = v.unread(group, topic)
		if v.HasLeft(group, topic) {
			s.Abandoned = s.Unread
		}
		all = append(all, s)
	}
	return all
}

// Abandoned returns how many messages a consumer group has not read in the topics that it has left.
func (v *View) Abandoned(group string) (messages int64) {
	for _, topic := range v.state.KnownTopics(group) {
		if topic != message.RetryTopic(group) && v.HasLeft(group, topic) && v.Subscription(group, topic).Status != subscription.Deleted {
			messages += v.unread(group, topic)
		}
	}
	return messages
}

func (v *View) unread(group, topic string) (messages int64) {
	for t, queue := v.state.Topic(topic), int32(0); t != nil && queue < t.ReadQueues; queue++ {
		messages += v.QueueLag(group, t, queue).Messages
	}
	return messages
}

func describe(rec subscription.Record) admin.Subscription {
	s := admin.Subscription{Topic: rec.Topic, Status: rec.Status.String(), Model: "CLUSTERING", Start: rec.Start}
	if rec.Broadcast {
		s.Model = clients.ModelBroadcasting
	}
	if rec.LastUsed > 0 {
		s.LastUsed = time.UnixMilli(rec.LastUsed)
	}
	for _, f := range rec.Current() {
		if f != subscription.Unknown {
			s.Filters = append(s.Filters, admin.Filter(f))
		}
	}
	return s
}

// Filters returns the filters that decide whether a consumer group gets the message at o, or that did so if it has
// passed the message. For a message from before the record, it assumes the current ones.
func (v *View) Filters(group, topic string, queue int32, o offset.Queue, passed bool) []subscription.Filter {
	rec, _ := v.state.Subscription(group, topic)
	if applied := rec.AppliedTo(queue, o); passed && len(applied) > 0 {
		return applied
	}
	if usage, _ := v.consumers.Usage(group); len(usage[topic].Filters) > 0 {
		rec = usage[topic]
	}
	current := rec.Current()
	for _, f := range v.state.Filters(group, topic) { // with routing by filter, they outlive their consumers
		current = append(current, subscription.Filter(f))
	}
	return current
}

// HasLeft reports whether a consumer group's offsets in a topic are obsolete, so that what it has not read there
// counts as Abandoned instead of lag.
func (v *View) HasLeft(group, topic string) bool {
	return v.Subscription(group, topic).Obsolete() || v.RunsWithout(group, topic)
}

// Consumed returns the topics whose lag adds up to that of a consumer group. Its retry topic is always among them: pop
// consumers read that without subscribing, and retries count before the first commit.
func (v *View) Consumed(group string) (all []*state.Topic) {
	names, retry := v.Topics(group), message.RetryTopic(group)
	if !slices.Contains(names, retry) {
		names = append(names, retry)
	}
	for _, name := range names {
		if t := v.state.Topic(name); t != nil && (name == retry || !v.HasLeft(group, name)) {
			all = append(all, t)
		}
	}
	return all
}

// Awaited returns those of a topic's subscribers that are expected to continue from their offsets.
func (v *View) Awaited(topic string, subscribers []string) []string {
	return slices.DeleteFunc(slices.Clone(subscribers), func(group string) bool { return v.Subscription(group, topic).Obsolete() })
}
