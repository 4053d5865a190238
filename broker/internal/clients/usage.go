package clients

import (
	"cmp"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker/internal/selector"
	"github.com/raftmq/raftmq/broker/state/subscription"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// FilterOf returns a filter as a subscription record has it.
func FilterOf(s *protocol.SubscriptionData) subscription.Filter {
	switch {
	case len(s.ExpressionType)+len(s.SubString) > subscription.ExpressionBytesMax:
		return subscription.Unknown
	case selector.IsTagExpression(s.ExpressionType):
		return subscription.Filter{Type: selector.ExpressionTag, Expression: cmp.Or(s.SubString, "*")}
	}
	return subscription.Filter{Type: s.ExpressionType, Expression: s.SubString}
}

// Usage has what the connected consumers of one consumer group subscribe to, by topic, as active subscriptions.
type Usage map[string]subscription.Record

// Add includes the subscriptions of a consumer. The result does not depend on the order of the calls, except for Polls.
func (u Usage) Add(c *protocol.ConsumerData) {
	for i := range c.SubscriptionDataSet {
		s := &c.SubscriptionDataSet[i]
		rec, known := u[s.Topic]
		rec.Group = c.GroupName
		rec.Topic = s.Topic
		rec.Status = subscription.Active
		rec.Polls = c.ConsumeType == "CONSUME_ACTIVELY"
		rec.Broadcast = c.MessageModel == ModelBroadcasting && (rec.Broadcast || !known)
		f := FilterOf(s)
		at, found := slices.BinarySearchFunc(rec.Filters, f, func(a subscription.Use, b subscription.Filter) int {
			return cmp.Or(strings.Compare(a.Type, b.Type), strings.Compare(a.Expression, b.Expression))
		})
		if !found {
			rec.Filters = slices.Insert(rec.Filters, at, subscription.Use{Filter: f})
		}
		if len(rec.Filters) > subscription.FiltersMax && !rec.Has(subscription.Unknown) { // which sorts first
			rec.Filters = slices.Insert(rec.Filters, 0, subscription.Use{Filter: subscription.Unknown})
		}
		rec.Filters = rec.Filters[:min(len(rec.Filters), subscription.FiltersMax)]
		u[s.Topic] = rec
	}
}

// Declared returns what each connection of a group has said in its heartbeat. If one has yet to say what it subscribes
// to, it has the subscriptions of the group, and complete is false.
func (c Consumers) Declared(group string) (all []protocol.ConsumerData, complete bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	g := c.consumers[group]
	complete = true
	if g == nil {
		return nil, complete
	}
	for _, ch := range g.channels {
		d := protocol.ConsumerData{
			GroupName:           group,
			ConsumeType:         g.consumeType,
			ConsumeFromWhere:    g.fromWhere,
			SubscriptionDataSet: ch.subscriptionData(),
		}
		if ch.subscriptions == nil {
			d.SubscriptionDataSet, complete = g.consumerData().SubscriptionDataSet, false
		}
		if ch.broadcasts {
			d.MessageModel = ModelBroadcasting
		}
		all = append(all, d)
	}
	return all, complete
}

// Usage adds up what is Declared.
func (c Consumers) Usage(group string) (u Usage, complete bool) {
	all, complete := c.Declared(group)
	u = Usage{}
	for i := range all {
		u.Add(&all[i])
	}
	return u, complete
}

// UsesOffsets reports whether a consumer continues from its consumer group's offsets in a topic.
func (u Usage) UsesOffsets(topic string) bool {
	return u[topic].Status == subscription.Active && !u[topic].Broadcast
}

// UsesOffsets reports whether a connected consumer continues from its consumer group's offsets in a topic.
func (c Consumers) UsesOffsets(group, topic string) bool {
	u, _ := c.Usage(group)
	return u.UsesOffsets(topic)
}

// Revision returns a number that changes whenever a connection joins or leaves a consumer group, or declares other
// subscriptions. It is 0 while the consumer group has no connection.
func (c Consumers) Revision(group string) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	g := c.consumers[group]
	if g == nil {
		return 0
	}
	if g.revision == 0 {
		c.revisions++
		g.revision = c.revisions
	}
	return g.revision
}

// Broadcasters returns, by topic, one of the broadcasting consumer groups that are connected.
func (c Consumers) Broadcasters() map[string]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := map[string]string{}
	for _, g := range c.consumers {
		if !g.broadcasts() {
			continue
		}
		for topic := range g.subscriptions {
			all[topic] = max(all[topic], g.name)
		}
	}
	return all
}
