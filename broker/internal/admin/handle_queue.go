package admin

import (
	"errors"
	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The units of a consume queue: 321 QUERY_CONSUME_QUEUE.
//
// Source: AdminBrokerProcessor#queryConsumeQueue. Each member serves its own copy, which equals the others up to its
// applied index. Differences: the min and max offsets are returned even for an index outside the queue, and every unit
// says whether the consumer group's filter matches it.

// unitsMax is the maximum number of units in one response.
const unitsMax = 16_384

// queueInspection serves 321.
type queueInspection struct {
	state     *state.State
	consumers clients.Consumers
	hasLease  func() bool
	forward   func(r *rpc.Request) bool // to the leader; false if no leader is known
	gate      *rpc.Gate
}

func newQueueInspection(d *Deps) *queueInspection {
	return &queueInspection{
		state:     d.State,
		consumers: d.Consumers,
		hasLease:  d.Self.HasLease,
		forward:   d.Forward,
		gate:      d.Gate,
	}
}

func (h *queueInspection) Rules() []rpc.Rule {
	return []rpc.Rule{{Code: protocol.CodeQueryConsumeQueue, Class: protocol.Query, Needs: rpc.AllOf(rpc.OnTopic(access.Get),
		rpc.IfNamed(rpc.GroupResource, access.Sub|access.Get, "consumerGroup")), Follower: rpc.FollowerServes, ReadsDisk: true, Handle: h.query,
		Note: "eval is correct for tag and SQL92 filters, even without a bloom filter"}}
}

func (h *queueInspection) query(r *rpc.Request) error {
	var q protocol.ConsumeQueueHeader
	if err := q.Decode(r.Ext); err != nil {
		return err
	}
	if q.Count < 0 || q.Count > unitsMax {
		return rpc.Refuse(rpc.ErrBadParameter, "count is %d, allowed are 0 to %d", q.Count, unitsMax)
	}
	t := h.state.Topic(q.Topic)
	if t == nil || q.QueueID < 0 || q.QueueID >= t.Queues() {
		if !h.hasLease() {
			return h.gate.LeaveToLeader(r, h.forward)
		}
		return rpc.Refuse(rpc.ErrSystem, "%d@%s is not exist!", q.QueueID, q.Topic)
	}

	k := consumequeue.Key{Topic: t.ID, Queue: q.QueueID}
	bounds := h.state.Range(k)
	body := protocol.ConsumeQueueUnits{MinQueueIndex: int64(bounds.Min), MaxQueueIndex: int64(bounds.Max)}
	var subscription *clients.Subscription
	if q.ConsumerGroup != "" {
		if subscription = h.consumers.Subscription(q.ConsumerGroup, t.Name).Subscription; subscription == nil {
			body.FilterData = q.ConsumerGroup + "@" + t.Name + " is not online!"
		} else {
			body.SubscriptionData = &subscription.Data
		}
	}

	if from := offset.Queue(q.Index); from >= bounds.Min && from < bounds.Max && q.Count > 0 {
		messages := r.Messages(h.state)
		from = h.state.SkipHole(k, from)
		units, err := messages.Units(nil, k, from, int(q.Count))
		if hole, ok := errors.AsType[*state.GivenUpError](err); err != nil && (!ok || !hole.Compacted) { // the answer has no offsets, so it ends at a hole
			return err
		}
		for i, u := range units {
			shown := protocol.ConsumeQueueUnit{PhysicOffset: int64(u.Position), PhysicSize: int32(u.Size), TagsCode: u.TagsCode}
			if subscription != nil {
				if shown.Eval, err = unitMatches(messages, subscription, k, from+offset.Queue(i), u); err != nil {
					return err
				}
			}
			body.QueueData = append(body.QueueData, shown)
		}
	}
	return r.SucceedWith(body)
}

// unitMatches reports whether the message of unit u passes the filter of subscription s.
func unitMatches(messages state.MessageReader, s *clients.Subscription, k consumequeue.Key, at offset.Queue, u consumequeue.Unit) (bool, error) {
	if s.Err != nil || !s.Filter.MayMatch(u.TagsCode) {
		return false, nil
	}
	_, _, taken, err := messages.AppendWanted(nil, k, at, []consumequeue.Unit{u}, 0, s.Filter.StoredFilter())
	return taken > 0, err
}
