package offsets

import (
	"cmp"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// requestedStart returns the starting point that a consumer asks for.
func requestedStart(c *protocol.ConsumerData) topicattr.Start {
	switch {
	case c.ConsumeFromWhere == "CONSUME_FROM_TIMESTAMP":
		return topicattr.StartClientTime
	// Pull consumers choose their own offsets. gRPC simple consumers cannot, and the proxy marks them with
	// CONSUME_FROM_MAX_OFFSET.
	case c.ConsumeType == "CONSUME_ACTIVELY" && c.ConsumeFromWhere != "CONSUME_FROM_MAX_OFFSET":
		return topicattr.StartClient
	case c.ConsumeFromWhere == fromFirst:
		return topicattr.StartFirst
	}
	return topicattr.StartDefault
}

// startOf returns the starting point of a consumer group in a topic: its setting, or else the one that its consumer
// requests.
func (in *Initial) startOf(group, topic string, requested topicattr.Start) topicattr.Start {
	switch g := in.State.Group(group); {
	case g != nil && topicattr.Broadcasts(g.Attributes): // each instance has its own starting point
		return topicattr.StartClient
	case message.IsRetryTopic(topic) && requested != topicattr.StartClient:
		return topicattr.StartFirst
	case message.IsRetryTopic(topic), g == nil:
		return requested
	default:
		return cmp.Or(topicattr.Start(g.Attributes[topicattr.AttributeStart]), requested)
	}
}

// Choose returns the initial offset of a consumer group in an existing queue, or state.Undecided if the client is to
// choose it. It may read from disk, and returns the error if it cannot read the archive.
func (in *Initial) Choose(group string, t *state.Topic, queue int32, requested topicattr.Start) (offset.Queue, error) {
	return in.offsetAt(in.startOf(group, t.Name, requested), group, t, queue)
}

func (in *Initial) offsetAt(start topicattr.Start, group string, t *state.Topic, queue int32) (offset.Queue, error) {
	k := consumequeue.Key{Topic: t.ID, Queue: queue}
	if at, isTime := start.Time(); isTime {
		return in.State.OffsetByTime(k, at.UnixMilli(), false)
	}
	switch start {
	case topicattr.StartClient, topicattr.StartClientTime:
		return state.Undecided, nil
	case topicattr.StartFirst:
		return 0, nil
	case topicattr.StartDefault:
		if isNew, err := in.isNewQueue(t, k); isNew || err != nil {
			return 0, err
		}
	}
	if began, ok := catalogserver.Beginning(in.State.CatalogCopy(), t.Name, group); ok { // in another broker group
		endThen, err := in.State.OffsetByTime(k, began.Since, false)
		return min(endThen, in.AtEnd(k)), err
	}
	return in.AtEnd(k), nil
}

// forQuery returns the answer to a client that asks for an offset which is not decided. If ok is false, the client
// chooses. It may read from disk.
func (in *Initial) forQuery(group, topic string, queue int32) (o offset.Queue, ok bool, err error) {
	t := in.State.Topic(topic)
	if t == nil {
		return 0, false, nil
	}
	k := consumequeue.Key{Topic: t.ID, Queue: queue}
	first := in.State.Range(k).Min
	if o, err = in.Choose(group, t, queue, topicattr.StartClient); o != state.Undecided || err != nil {
		return max(o, first), true, err
	}
	if in.beginsAtClientTime(group, topic) {
		return 0, false, nil
	}
	// After a recovery the client might take the end of the queue (see AtEnd). It gets the first message, because the
	// heartbeats of pull consumers do not reliably say which of the two they want.
	if _, ok = in.State.RecoveryPoint(k); !ok {
		ok, err = in.isNewQueue(t, k)
	}
	return first, ok, err
}

// beginsAtClientTime reports whether a consumer that finds no offset will search for one by time.
func (in *Initial) beginsAtClientTime(group, topic string) bool {
	if clients, _ := in.consumers.Count(group); clients > 0 {
		return in.consumers.BeginsAtTimestamp(group) && !message.IsRetryTopic(topic)
	}
	rec, _ := in.State.Subscription(group, topic) // its heartbeat has yet to reach this leader
	return topicattr.Start(rec.Start) == topicattr.StartClientTime
}
