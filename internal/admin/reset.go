package admin

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

var (
	// ErrManyTopics is a reset to an offset that covers several topics. The user must name one.
	ErrManyTopics = Definite(errors.New("resetting to an offset requires a topic"))
	// ErrNoOffset is a reset to an offset that none of the selected queues contains.
	ErrNoOffset = Definite(errors.New("no queue has this offset; raftmq topic describe shows the offset ranges"))
)

// QueueIndex looks up offsets in queues. A *client.Client asks the leaders; the console reads the state of a local
// member.
type QueueIndex interface {
	MinOffset(ctx context.Context, q client.Queue) (offset.Queue, error)
	MaxOffset(ctx context.Context, q client.Queue) (offset.Queue, error)
	OffsetAt(ctx context.Context, q client.Queue, t time.Time) (offset.Queue, error)
}

// Position is a consumer group's offset in one queue.
type Position struct {
	Queue  client.Queue
	Offset offset.Queue
}

// AllQueues is the QueueID of a Scope that selects every queue.
const AllQueues = -1

// Scope selects the queues of a reset.
type Scope struct {
	Topic   string // "": every topic except retry topics, whose messages were consumed once already
	Broker  string // "": every broker group
	QueueID int32  // or AllQueues
}

func (s Scope) contains(q client.Queue) bool {
	hasTopic := s.Topic == q.Topic || (s.Topic == "" && !message.IsRetryTopic(q.Topic))
	hasBroker := s.Broker == "" || s.Broker == q.Broker
	hasQueue := s.QueueID == AllQueues || s.QueueID == q.ID
	return hasTopic && hasBroker && hasQueue
}

// Move is a consumer group's offset in one queue before and after a reset.
type Move struct {
	Queue         client.Queue
	Before, After offset.Queue
}

// Redelivered returns the number of messages that the move delivers again.
func (m Move) Redelivered() int64 { return max(0, int64(m.Before-m.After)) }

// Skipped returns the number of messages that the move skips.
func (m Move) Skipped() int64 { return max(0, int64(m.After-m.Before)) }

// PlanReset returns the moves that reset a consumer group from its current positions to a target, in the order of the
// positions. It leaves out queues that do not contain a target offset, and returns ErrNoOffset if none does. The plan
// is empty if the scope selects no queue.
func PlanReset(ctx context.Context, index QueueIndex, current []Position, scope Scope, to Target) ([]Move, error) {
	selected := slices.DeleteFunc(slices.Clone(current), func(p Position) bool { return !scope.contains(p.Queue) })
	if to.ByOffset && slices.ContainsFunc(selected, func(p Position) bool { return p.Queue.Topic != selected[0].Queue.Topic }) {
		return nil, ErrManyTopics
	}
	var moves []Move
	for _, p := range selected {
		after, ok, err := resolve(ctx, index, p.Queue, to)
		if err != nil {
			return nil, err
		}
		if ok {
			moves = append(moves, Move{Queue: p.Queue, Before: p.Offset, After: after})
		}
	}
	if len(selected) > 0 && len(moves) == 0 {
		return nil, ErrNoOffset
	}
	return moves, nil
}

// resolve returns the offset of a target in one queue. ok is false if the target is an offset outside the queue.
func resolve(ctx context.Context, index QueueIndex, q client.Queue, to Target) (at offset.Queue, ok bool, err error) {
	if !to.ByOffset && !to.Time.IsZero() {
		at, err = index.OffsetAt(ctx, q, to.Time)
		return at, true, err
	}
	end, err := index.MaxOffset(ctx, q)
	if err != nil || !to.ByOffset {
		return end, true, err
	}
	first, err := index.MinOffset(ctx, q)
	return to.Offset, first <= to.Offset && to.Offset <= end, err
}

// ResetHeader returns the request for client.SendReset that moves a consumer group to a target in one queue, or by time
// in AllQueues of a topic.
func ResetHeader(group, topic string, queueID int32, to Target) *protocol.ResetOffsetHeader {
	h := &protocol.ResetOffsetHeader{Topic: topic, Group: group, QueueID: queueID, Offset: -1, Timestamp: -1, Force: true}
	if to.ByOffset {
		h.Offset, h.Timestamp = int64(to.Offset), 0 // a broker that ignores the offset goes to the start, and skips nothing
	} else if !to.Time.IsZero() {
		h.Timestamp = to.Time.UnixMilli()
	}
	return h
}
