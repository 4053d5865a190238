package client

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// ResetOffsets sets the group's offsets of a topic to the first messages stored at or after t, or with the zero time to
// the end, on all brokers of the topic; force also moves them forward. A broker that cannot do it by itself (code 3),
// or not while no consumer is connected, is told each queue's offset, which a member of the group that is running
// overwrites with its own.
func (a *Admin) ResetOffsets(ctx context.Context, group, topic string, t time.Time, force bool) error {
	_, err := a.MoveGroup(ctx, group, topic, t, force)
	return err
}

// MoveGroup is ResetOffsets, and returns where the group goes on in each queue. Brokers that fail do not keep the
// others from it.
func (a *Admin) MoveGroup(ctx context.Context, group, topic string, t time.Time, force bool) (map[Queue]offset.Queue, error) {
	route, err := a.client.RefreshRoute(ctx, topic)
	if err != nil {
		return nil, err
	}
	h := &protocol.ResetOffsetHeader{Topic: topic, Group: group, QueueID: -1, Offset: -1, Timestamp: -1, Force: force}
	if !t.IsZero() {
		h.Timestamp = t.UnixMilli()
	}
	all := map[Queue]offset.Queue{}
	var failures []error
	for _, b := range route.Brokers {
		addr, _ := route.Replica(b.Name, leaderID)
		part, err := a.reset(ctx, addr, h)
		if IsCode(err, protocol.RequestCodeNotSupported, protocol.ConsumerNotOnline) {
			part, err = a.resetByCommit(ctx, group, topic, b, t, force)
		}
		if err != nil {
			failures = append(failures, fmt.Errorf("reset offsets of consumer group %s, broker %s: %w", group, b.Name, err))
		}
		maps.Copy(all, part)
	}
	return all, JoinFailures(len(route.Brokers), failures)
}

// MoveGroupTo lets the group go on at an offset of one queue. A broker that does not know the request's offset moves
// the group back to the first message: what it delivers again is not lost.
func (a *Admin) MoveGroupTo(ctx context.Context, group string, q Queue, to offset.Queue) error {
	addr, err := leaderAddr(ctx, a.client, q.Topic, q.Broker)
	if err != nil {
		return err
	}
	h := &protocol.ResetOffsetHeader{Topic: q.Topic, Group: group, QueueID: q.ID, Offset: int64(to)}
	moved, err := a.reset(ctx, addr, h)
	if err != nil {
		return fmt.Errorf("reset consumer group %s in queue %d of topic %s at %s: %w", group, q.ID, q.Topic, q.Broker, err)
	}
	if is, ok := moved[q]; !ok || is != to {
		return fmt.Errorf("reset consumer group %s in queue %d of topic %s: broker %s cannot set offset %d, and moved it to %d", group, q.ID, q.Topic, q.Broker, to, is)
	}
	return nil
}

func (a *Admin) reset(ctx context.Context, addr string, h *protocol.ResetOffsetHeader) (map[Queue]offset.Queue, error) {
	resp, err := invokeFor(ctx, a.client, h.Topic, addr, protocol.CodeInvokeBrokerToResetOffset, h)
	if err != nil {
		return nil, err
	}
	moved := map[Queue]offset.Queue{}
	var body protocol.ResetOffsetBody
	if len(resp.Body) == 0 { // it does not say
		return moved, nil
	}
	if err := body.Decode(resp.Body); err != nil {
		return nil, err
	}
	for q, to := range body.OffsetTable {
		moved[queueOf(q)] = offset.Queue(to)
	}
	return moved, nil
}

func (a *Admin) resetByCommit(ctx context.Context, group, topic string, b RouteBroker, t time.Time, force bool) (map[Queue]offset.Queue, error) {
	moved := map[Queue]offset.Queue{}
	for id := range b.ReadQueues {
		q := Queue{topic, b.Name, id}
		to, err := a.client.OffsetAt(ctx, q, t)
		if t.IsZero() {
			to, err = a.client.MaxOffset(ctx, q)
		}
		if err != nil {
			return nil, err
		}
		now, found, err := a.client.CommittedOffset(ctx, group, q)
		if err != nil {
			return nil, err
		}
		if found && now < to && !force {
			continue
		}
		if err := a.client.CommitOffset(ctx, group, q, to); err != nil {
			return nil, err
		}
		moved[q] = to
	}
	return moved, nil
}
