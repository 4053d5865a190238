package clients

import (
	"slices"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// contradictions returns the topics for which the group's clients have different subscriptions. Clients whose
// subscriptions are unknown are ignored.
func (g *consumerGroup) contradictions() []protocol.Contradiction {
	if len(g.clients) < 2 {
		return nil
	}
	var first []*Subscription
	differ := false
	for _, ch := range g.channels {
		if first == nil {
			first = ch.subscriptions
		}
		if !differ && ch.subscriptions != nil {
			differ = !slices.EqualFunc(first, ch.subscriptions, func(a, b *Subscription) bool {
				return a.Data.Topic == b.Data.Topic && a.Canonical == b.Canonical
			})
		}
	}
	if !differ {
		return nil
	}
	byClient := make(map[string][]protocol.SubscriptionData, len(g.clients))
	for id, conns := range g.clients {
		for _, ch := range conns {
			if ch.subscriptions != nil {
				byClient[id] = ch.subscriptionData()
			}
		}
	}
	return protocol.Contradictions(byClient)
}

// Contradictions returns the topics for which the clients of a consumer group have different subscriptions. The filters
// of a consumer group that routes by filter or broadcasts are meant to differ.
func (c Consumers) Contradictions(group string) []protocol.Contradiction {
	c.mu.Lock()
	defer c.mu.Unlock()
	if g := c.consumers[group]; g != nil && !c.filtersMayDiffer(group) {
		return g.contradictions()
	}
	return nil
}

// Contradicting returns the sorted names of the consumer groups whose clients have different subscriptions.
func (c Consumers) Contradicting() (groups []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, g := range c.consumers {
		if len(g.contradictions()) > 0 && !c.filtersMayDiffer(name) {
			groups = append(groups, name)
		}
	}
	slices.Sort(groups)
	return groups
}
