package migrate

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	// remarkForeignRetries is how RocketMQ 5.5.1 with access control refuses to let a consumer group pull the retry
	// topic of another, even for a super user.
	remarkForeignRetries = "retry topic does not match consumer group"
	// lookUpEvery is how often an idle retry queue is read then, because no admin request waits for a message.
	lookUpEvery = time.Second
)

// reader reads the queues of a cluster as they are stored, without a filter, and commits nothing.
//
// Where a retry topic cannot be pulled, it uses the admin requests that list a queue and return a message, for which
// the broker checks its own rights. Pulling as the topic's consumer group would not do: that can use up a reset that
// waits for its consumers, and the name of a pop retry topic is that of no consumer group.
type reader struct {
	client   *client.Client
	consumer *client.PullConsumer

	looksUpRetries atomic.Bool // a broker has refused such a pull
}

func newReader(c *client.Client, group string) *reader {
	return &reader{client: c, consumer: c.NewPullConsumer(group)}
}

// Pull reads once. It may find no new message before the request's wait is over.
func (r *reader) Pull(ctx context.Context, request client.PullRequest) (client.PullResult, error) {
	if r.looksUpRetries.Load() && message.IsRetryTopic(request.Queue.Topic) {
		return r.lookUp(ctx, request)
	}
	got, err := r.consumer.Pull(ctx, request)
	if refused, ok := errors.AsType[*client.ResponseError](err); ok && strings.Contains(refused.Remark, remarkForeignRetries) {
		r.looksUpRetries.Store(true)
		return r.lookUp(ctx, request)
	}
	return got, err
}

// lookUp returns what a pull from the master would.
func (r *reader) lookUp(ctx context.Context, request client.PullRequest) (got client.PullResult, err error) {
	q, at := request.Queue, request.Offset
	got.Bounds, err = r.bounds(ctx, q)
	if err == nil && at == got.Bounds.Max && request.Wait > 0 {
		select {
		case <-ctx.Done():
			return got, ctx.Err()
		case <-time.After(min(request.Wait, lookUpEvery)):
		}
		got.Bounds, err = r.bounds(ctx, q)
	}
	if err != nil {
		return got, err
	}
	if got.Addr, err = r.master(ctx, q); err != nil {
		return got, err
	}

	switch {
	case at < got.Bounds.Min:
		got.Status, got.Next = client.OffsetMoved, got.Bounds.Min
	case at > got.Bounds.Max:
		got.Status, got.Next = client.OffsetMoved, got.Bounds.Max
	case at == got.Bounds.Max:
		got.Status, got.Next = client.NoNewMessage, at
	default:
		count := min(offset.Queue(request.Max), got.Bounds.Max-at)
		got.Messages, err = r.messages(ctx, got.Addr, q, at, int32(count))
		got.Status, got.Next = client.Found, at+offset.Queue(len(got.Messages))
	}
	return got, err
}

func (r *reader) bounds(ctx context.Context, q client.Queue) (held offset.Range, err error) {
	if held.Min, err = r.client.MinOffset(ctx, q); err == nil {
		held.Max, err = r.client.MaxOffset(ctx, q)
	}
	return held, err
}

func (r *reader) master(ctx context.Context, q client.Queue) (string, error) {
	route, err := r.client.Route(ctx, q.Topic)
	if err != nil {
		return "", err
	}
	addr, ok := route.Leader(q.Broker)
	if !ok {
		return "", fmt.Errorf("%w: broker %s of topic %s has no master", client.ErrNoRoute, q.Broker, q.Topic)
	}
	return addr, nil
}

// messages returns at least one and at most count messages from an offset on, without a gap.
func (r *reader) messages(ctx context.Context, addr string, q client.Queue, from offset.Queue, count int32) ([]*message.Message, error) {
	header := &protocol.ConsumeQueueHeader{Topic: q.Topic, QueueID: q.ID, Index: int64(from), Count: count}
	resp, err := r.client.Invoke(ctx, addr, protocol.CodeQueryConsumeQueue, header, nil)
	var units protocol.ConsumeQueueUnits
	if err == nil && len(resp.Body) > 0 {
		err = units.Decode(resp.Body)
	}
	if err == nil && len(units.QueueData) == 0 {
		err = errors.New("it has no entry there")
	}
	if err != nil {
		return nil, fmt.Errorf("list %v from offset %d: %w", q, from, err)
	}

	var all []*message.Message
	for i, unit := range units.QueueData {
		at := from + offset.Queue(i)
		m, err := r.message(ctx, addr, q.Topic, unit.PhysicOffset)
		if err == nil && m.QueueOffset != at {
			err = fmt.Errorf("the broker returned that at offset %d", m.QueueOffset)
		}
		if err != nil {
			return nil, fmt.Errorf("look up the message of %v at offset %d: %w", q, at, err)
		}
		all = append(all, m)
	}
	return all, nil
}

func (r *reader) message(ctx context.Context, addr, topic string, position int64) (*message.Message, error) {
	resp, err := r.client.Invoke(ctx, addr, protocol.CodeViewMessageByID, &protocol.ViewMessageHeader{Topic: topic, Offset: position}, nil)
	if err != nil {
		return nil, err
	}
	m, _, err := message.DecodeStored(resp.Body)
	return &m, err
}
