package clients

import (
	"slices"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// subscriptionsOf returns the subscriptions of the client on a connection, or nil if they are unknown.
func (g *consumerGroup) subscriptionsOf(conn uint64) []protocol.SubscriptionData {
	if ch := g.channels[conn]; ch != nil {
		return ch.subscriptions
	}
	return nil
}

// internSubscriptions returns a copy of subs, or the previous copy if that is equal. Most clients of a group have the
// same subscriptions, so they share one slice.
func (g *consumerGroup) internSubscriptions(subs []protocol.SubscriptionData) []protocol.SubscriptionData {
	if subs != nil && (g.interned == nil || !protocol.SameWishes(g.interned, subs)) {
		g.interned = slices.Clip(slices.Clone(subs))
	}
	if subs == nil {
		return nil
	}
	return g.interned
}

// contradictions returns the topics for which the group's clients have different subscriptions. Clients whose
// subscriptions are unknown are ignored.
func (g *consumerGroup) contradictions() []protocol.Contradiction {
	if len(g.clients) < 2 {
		return nil
	}
	byClient := make(map[string][]protocol.SubscriptionData, len(g.clients))
	var first []protocol.SubscriptionData
	differ := false
	for id, conns := range g.clients {
		for _, ch := range conns {
			if ch.subscriptions == nil {
				continue
			}
			if byClient[id] = ch.subscriptions; first == nil {
				first = ch.subscriptions
			}
			differ = differ || !protocol.SameWishes(first, ch.subscriptions)
		}
	}
	if !differ {
		return nil
	}
	return protocol.Contradictions(byClient)
}

// Contradictions returns the topics for which the clients of a consumer group have different subscriptions.
func (c Consumers) Contradictions(group string) []protocol.Contradiction {
	c.mu.Lock()
	defer c.mu.Unlock()
	if g := c.consumers[group]; g != nil {
		return g.contradictions()
	}
	return nil
}

// Contradicting returns the sorted names of the consumer groups whose clients have different subscriptions.
func (c Consumers) Contradicting() (groups []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, g := range c.consumers {
		if len(g.contradictions()) > 0 {
			groups = append(groups, name)
		}
	}
	slices.Sort(groups)
	return groups
}
