package lease

import (
	"errors"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// Queue is a queue of a topic, or a light queue, as one consumer group pops it.
type Queue struct {
	state.GroupQueue        // Topic is the name of a light queue
	topicID          uint32 // the id of the parent of a light queue
	isLight          bool
}

// InTopic returns the Queue for a queue of the topic with the given id.
func InTopic(q state.GroupQueue, topicID uint32) Queue { return Queue{q, topicID, false} }

// InLightQueue returns the Queue for a light queue or a lite topic.
func InLightQueue(q light.Queue, group string) Queue {
	return Queue{state.GroupQueue{Group: group, Topic: q.Name}, q.Parent, true}
}

// key is not defined for a light queue.
func (q Queue) key() consumequeue.Key { return consumequeue.Key{Topic: q.topicID, Queue: q.Queue} }

// Popped is a message and its lease.
type Popped struct {
	queue Queue
	state.Lease
}

// Popped returns the message of a lease in the light queue q.
func (q Queue) Popped(l light.Lease) Popped {
	return Popped{q, state.Lease{Message: l.Offset, Fence: l.Fence, Until: l.End, Deliveries: int(l.Deliveries)}}
}

// lookup returns how often a leased message was delivered, or whether it is settled.
func (q Queue) lookup(s *state.State, at offset.Queue) (deliveries int, settled bool) {
	if !q.isLight {
		status, l := s.Standing(q.GroupQueue, at)
		return l.Deliveries, status == state.Done
	}
	_, c, _ := s.Light().Consumer(q.Topic, q.Group)
	if l := c.Lease(at); l != nil {
		return int(l.Deliveries), false
	}
	return 0, at < c.Next
}

// settle returns the command that ends the lease. If followed is set, the next command takes effect only if it does.
func (p Popped) settle(followed bool) []byte {
	if p.queue.isLight {
		return light.AppendSettle(nil, p.queue.Topic, p.queue.Group, []light.Delivery{{Offset: p.Message, Fence: p.Fence}}, followed)
	}
	return state.AppendSettleMessages(nil, p.queue.GroupQueue, []state.Delivery{{Message: p.Message, Fence: p.Fence}}, followed)
}

// appendChange appends the command that lets the lease last for d, with a new token unless that is 0.
func (p Popped) appendChange(dst []byte, token int64, d time.Duration, uncounted bool) []byte {
	if p.queue.isLight {
		return light.AppendRenewal(dst, &light.Renewal{
			Queue:    p.queue.Topic,
			Group:    p.queue.Group,
			Fence:    token,
			Lease:    d,
			Suspend:  uncounted,
			Messages: []light.Delivery{{Offset: p.Message, Fence: p.Fence}},
		})
	}
	return state.AppendChangeLeases(dst, &state.LeaseChange{
		GroupQueue: p.queue.GroupQueue,
		Fence:      token,
		Lease:      d,
		Uncounted:  uncounted,
		Messages:   []state.Delivery{{Message: p.Message, Fence: p.Fence}},
	})
}

// GiveBack ends leases in a light queue whose messages were not sent, without counting the delivery. If that fails,
// they expire.
func GiveBack(payer rpc.Payer, take *light.Take) {
	end := light.Renewal{Queue: take.Queue, Group: take.Group, Suspend: true}
	for _, at := range take.Messages {
		end.Messages = append(end.Messages, light.Delivery{Offset: at, Fence: take.Fence})
	}
	_ = payer.Unavoidable().ProposeReserved(light.AppendRenewal(nil, &end), 1, rpc.OutcomeFunc(func(raftlog.Outcome) {}))
}

// read returns the stored message, or nothing if retention has removed it.
func (p Popped) read(messages state.MessageReader) (stored []byte, err error) {
	if p.queue.isLight {
		found, err := messages.ReadLight(state.LightRead{Queue: p.queue.Topic, Count: 1}, p.Message)
		if found.Next <= p.Message {
			return nil, err
		}
		if len(found.Messages) > 0 && found.Messages[0].Offset == p.Message {
			stored = found.Messages[0].Stored
		}
		return stored, nil
	}
	units, err := messages.Units(nil, p.queue.key(), p.Message, 1)
	if err == nil {
		stored, _, _, err = messages.AppendWanted(nil, p.queue.key(), p.Message, units, 0, nil)
	}
	if errors.Is(err, consumequeue.ErrOutOfRange) || errors.Is(err, commitlog.ErrNotFound) {
		return nil, nil
	}
	return stored, err
}

// topicQueues returns the queues of existing consumer groups and topics that have a lease that expires by groupTime
// (ms).
func topicQueues(s *state.State, groupTime int64) (all []Queue) {
	for _, q := range s.QueuesWithEndedLeases(groupTime) {
		if t := s.Topic(q.Topic); t != nil && s.Group(q.ConsumerGroup()) != nil {
			all = append(all, InTopic(q, t.ID))
		}
	}
	return all
}

func (q Queue) allPopped(leases []state.Lease) (all []Popped) {
	for _, l := range leases {
		all = append(all, Popped{q, l})
	}
	return all
}
