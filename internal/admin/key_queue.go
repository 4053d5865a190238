package admin

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
)

// KeyQueue returns the queue to which a tool must send m, or nil if any will do. In a topic whose kind keeps keys in
// their queues, the keys of m stand in for a message group, and in one of type FIFO they are set as that. A topic of
// which no broker tells counts as compacted, because a key in the wrong queue would stay there for ever.
func KeyQueue(ctx context.Context, c *client.Client, m *client.Message) (*client.Queue, error) {
	key := client.Key{MessageGroup: m.Properties[message.PropertyShardingKey], Keys: cmp.Or(strings.Join(m.Keys, " "), m.Properties[message.PropertyKeys])}
	if key == (client.Key{}) {
		return nil, nil
	}
	var route client.Route
	err := client.Insist(ctx, func() error {
		fresh, err := c.RefreshRoute(ctx, m.Topic)
		if err == nil {
			route = *fresh
		} else if !errors.Is(err, client.ErrNoRoute) { // else the send creates the topic, or fails too
			return err
		}
		return nil
	})
	if key.MessageGroup == "" {
		key.MessageGroup = key.Keys
		switch kind, fifo := kindIn(ctx, c, &route); {
		case !kind.Is(topicattr.Compacted | topicattr.Ordered):
			return nil, err
		case fifo && !kind.Is(topicattr.Compacted):
			m.Properties = topicattr.With(m.Properties, message.PropertyShardingKey, key.Keys)
		case route.Selector == "":
			route.Selector = string(topicattr.Hash) // its other producers are 4.x clients
		}
	}
	if q, ok := route.QueueOf(key); ok {
		return &q, nil
	}
	return nil, err
}

// kindIn returns the kind of a route's topic, and whether it has the type FIFO.
func kindIn(ctx context.Context, c *client.Client, route *client.Route) (kind topicattr.Kind, fifo bool) {
	if route.FixedLayout != "" {
		kind = topicattr.Ordered
	}
	for _, b := range route.Brokers {
		if addr, ok := route.Leader(b.Name); ok {
			if t, err := c.Admin().TopicAt(ctx, addr, route.Topic); err == nil && t != nil {
				return kind | topicattr.KindOf(route.Topic, t.Order, t.Attributes), t.Attributes[topicattr.AttributeType] == topicattr.TypeFIFO
			}
		}
	}
	return topicattr.Compacted, false
}
