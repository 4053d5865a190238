package offsets

import (
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
)

// QueueLag is how far a consumer group is behind in one queue. Metrics, the console and the answer to GET_CONSUME_STATS all use it.
type QueueLag struct {
	Next     offset.Queue // the first message that the consumer group has not consumed
	End      offset.Queue // the offset that the next stored message will get
	Messages int64        // from Next to End, without holes and those that pop consumers have acknowledged out of order
	InFlight int64        // of Messages, those that are popped and not acknowledged
	Acked    int64        // messages after Next that are acknowledged
}

// Lag returns the lag of a consumer group in a queue. It is zero while the clients have yet to decide where the group starts, except in a retry topic, which is
// always read from its first message.
func (in *Initial) Lag(group string, t *state.Topic, queue int32) QueueLag {
	if IsLiteGroupOf(in.State, group, t.Name) {
		return in.liteLags.lag(in.State, group, t, queue)
	}
	k := consumequeue.Key{Topic: t.ID, Queue: queue}
	retained := in.State.Range(k)
	next, known := in.Next(group, t.Name, queue)
	if !known && !message.IsRetryTopic(t.Name) {
		next = retained.Max
	}
	inFlight, acked := in.State.LeaseCount(state.GroupQueue{Group: group, Topic: t.Name, Queue: queue})
	messages := offset.Lag(retained, next, int64(acked))
	if holes := in.State.HolesFrom(k, next); holes > 0 { // pops settle holes too, so some are among acked
		popped := min(next+offset.Queue(inFlight+acked), retained.Max)
		messages = max(messages-in.State.HolesFrom(k, popped), int64(inFlight))
	}
	return QueueLag{Next: next, End: retained.Max, Messages: messages, InFlight: int64(inFlight), Acked: int64(acked)}
}
