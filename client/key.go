package client

import (
	"cmp"

	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Key is what may bind a message to one queue.
type Key struct {
	MessageGroup string
	LiteTopic    string
	Keys         string // separated by spaces; they count only in a compacted topic
}

// KeyOf returns the key of a message with these encoded properties.
func KeyOf(properties string) (k Key) {
	k.MessageGroup, _ = message.Property(properties, message.PropertyShardingKey)
	k.LiteTopic, _ = message.Property(properties, message.PropertyLiteTopic)
	k.Keys, _ = message.Property(properties, message.PropertyKeys)
	return k
}

// QueueOf returns the queue in which the gRPC proxy and the tools store the messages with a key. With a fixed layout,
// its broker group may be down. The id is -1 where the broker derives it from the key. ok is false if any queue will
// do, or if none is writable.
func (r *Route) QueueOf(k Key) (q Queue, ok bool) {
	selector, key := topicattr.Selector(r.Selector), k.MessageGroup
	compacted := selector != topicattr.Jump && selector != topicattr.Hash
	if k.LiteTopic != "" {
		selector, key = topicattr.Jump, k.LiteTopic
	} else if compacted {
		key = cmp.Or(key, k.Keys)
	}
	if key == "" {
		return q, false
	}

	layout, _ := topicattr.ParseLayout(r.FixedLayout) // the NameServer has validated it
	if layout == nil {
		layout = topicattr.Layout{}
		for i := range r.Brokers { // also while one has no leader
			if b := &r.Brokers[i]; b.Perm&protocol.PermWrite != 0 && b.WriteQueues > 0 {
				layout[b.Name] = b.WriteQueues
			}
		}
	}
	if len(layout) == 0 {
		return q, false
	}

	q.Topic = r.Topic
	q.Broker, q.ID = selector.Queue(layout, message.HashCode(key))
	if compacted && key == k.Keys {
		q.ID = -1
	}
	return q, true
}
