package client

import (
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting"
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
		part, err := a.Reset(ctx, b.Name, h)
		failures = append(failures, err)
		maps.Copy(all, part)
	}
	return all, JoinFailures(len(route.Brokers), failures)
}

// MoveGroupTo lets the group go on at an offset of one queue. A broker that does not know the request's offset moves
// the group back to the first message: what it delivers again is not lost.
func (a *Admin) MoveGroupTo(ctx context.Context, group string, q Queue, to offset.Queue) error {
	_, err := a.Reset(ctx, q.Broker, &protocol.ResetOffsetHeader{
		Topic:   q.Topic,
		Group:   group,
		QueueID: q.ID,
		Offset:  int64(to),
	})
	return err
}

// Reset is SendReset to a broker group in the route of h.Topic, with the fallback that ResetOffsets describes.
func (a *Admin) Reset(ctx context.Context, broker string, h *protocol.ResetOffsetHeader) (map[Queue]offset.Queue, error) {
	moved, err := SendReset(ctx, h, func(ctx context.Context, code int32, header protocol.Header, _ []byte) (*remoting.Command, error) {
		addr, err := leaderAddr(ctx, a.client, h.Topic, broker)
		if err != nil {
			return nil, err
		}
		return invokeFor(ctx, a.client, h.Topic, addr, code, header)
	})
	if h.QueueID < 0 {
		if IsCode(err, protocol.RequestCodeNotSupported, protocol.ConsumerNotOnline) {
			moved, err = a.resetByCommit(ctx, broker, h)
		}
		if err != nil {
			return nil, fmt.Errorf("reset offsets of consumer group %s, broker %s: topic %s: %w", h.Group, broker, h.Topic, err)
		}
		return moved, nil
	}
	if is, ok := moved[Queue{h.Topic, broker, h.QueueID}]; err == nil && h.Offset >= 0 && (!ok || int64(is) != h.Offset) {
		err = fmt.Errorf("the broker cannot set offset %d, and moved it to %d", h.Offset, is)
	}
	if err != nil {
		return nil, fmt.Errorf("reset consumer group %s in queue %d of topic %s at %s: %w", h.Group, h.QueueID, h.Topic, broker, err)
	}
	return moved, nil
}

// SendReset sends an offset reset through invoke, and returns the new offsets as far as the broker reports them. It
// gives h an ID if it has none, so that the reset takes effect once, however often h is sent.
func SendReset(ctx context.Context, h *protocol.ResetOffsetHeader,
	invoke func(ctx context.Context, code int32, header protocol.Header, body []byte) (*remoting.Command, error)) (map[Queue]offset.Queue, error) {
	if h.ID == 0 {
		h.ID = 1 + rand.Int64N(math.MaxInt64)
	}
	resp, err := invoke(ctx, protocol.CodeInvokeBrokerToResetOffset, h, nil)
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

func (a *Admin) resetByCommit(ctx context.Context, broker string, h *protocol.ResetOffsetHeader) (map[Queue]offset.Queue, error) {
	route, err := a.client.Route(ctx, h.Topic)
	if err != nil {
		return nil, err
	}
	var queues int32
	for _, b := range route.Brokers {
		if b.Name == broker {
			queues = b.ReadQueues
		}
	}

	moved := map[Queue]offset.Queue{}
	for id := range queues {
		q := Queue{h.Topic, broker, id}
		to, err := a.client.OffsetAt(ctx, q, time.UnixMilli(h.Timestamp))
		if h.Timestamp < 0 {
			to, err = a.client.MaxOffset(ctx, q)
		}
		if err != nil {
			return nil, err
		}
		now, found, err := a.client.CommittedOffset(ctx, h.Group, q)
		if err != nil {
			return nil, err
		}
		if found && now < to && !h.Force {
			continue
		}
		if err := a.client.CommitOffset(ctx, h.Group, q, to); err != nil {
			return nil, err
		}
		moved[q] = to
	}
	return moved, nil
}
