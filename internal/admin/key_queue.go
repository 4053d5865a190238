package admin

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
)

// KeyQueue returns the queue to which a tool must send m, or nil if any will do. In a topic whose kind keeps keys in
// their queues, the keys of m stand in for a message group, and in one of type FIFO they are set as that. A topic of
// which no broker tells counts as compacted, because a key in the wrong queue would stay there for ever.
func KeyQueue(ctx context.Context, c *client.Client, m *client.Message) (*client.Queue, error) {
	return new(KeyRouter).Queue(ctx, c, m)
}

// KeyRouter is KeyQueue for many messages: it asks for the kind of each topic once, and then uses the client's cached
// route. It is safe for concurrent use.
type KeyRouter struct {
	kinds sync.Map // topic → keyedKind
}

type keyedKind struct {
	topicattr.Kind
	fifo bool
}

// Queue returns what KeyQueue does.
func (r *KeyRouter) Queue(ctx context.Context, c *client.Client, m *client.Message) (*client.Queue, error) {
	key := client.Key{
		MessageGroup: m.Properties[message.PropertyShardingKey],
		Keys:         cmp.Or(strings.Join(m.Keys, " "), m.Properties[message.PropertyKeys]),
	}
	if key == (client.Key{}) {
		return nil, nil
	}

	cached, _ := r.kinds.Load(m.Topic)
	kind, known := cached.(keyedKind)
	lookUp := c.RefreshRoute
	if known {
		lookUp = c.Route
	}
	var route client.Route
	err := client.Insist(ctx, func() error {
		fresh, err := lookUp(ctx, m.Topic)
		if err == nil {
			route = *fresh
		} else if !errors.Is(err, client.ErrNoRoute) { // else the send creates the topic, or fails too
			return err
		}
		return nil
	})
	if !known {
		if kind, known = kindIn(ctx, c, &route); known {
			r.kinds.Store(m.Topic, kind)
		}
	}

	if key.MessageGroup == "" {
		key.MessageGroup = key.Keys
		switch {
		case !kind.Is(topicattr.Compacted | topicattr.Ordered):
			return nil, err
		case kind.fifo && !kind.Is(topicattr.Compacted):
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

// kindIn returns the kind of a route's topic, and whether a broker has told it.
func kindIn(ctx context.Context, c *client.Client, route *client.Route) (_ keyedKind, told bool) {
	var kind topicattr.Kind
	if route.FixedLayout != "" {
		kind = topicattr.Ordered
	}
	for _, b := range route.Brokers {
		if addr, ok := route.Leader(b.Name); ok {
			if t, err := c.Admin().TopicAt(ctx, addr, route.Topic); err == nil && t != nil {
				return keyedKind{kind | topicattr.KindOf(route.Topic, t.Order, t.Attributes), t.Attributes[topicattr.AttributeType] == topicattr.TypeFIFO}, true
			}
		}
	}
	return keyedKind{Kind: topicattr.Compacted}, false
}
