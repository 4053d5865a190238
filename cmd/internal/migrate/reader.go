package migrate

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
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
	// adminRequestsAtOnce limits a reader's admin requests to one broker. RocketMQ answers them in 16 threads, which its
	// other clients need too.
	adminRequestsAtOnce = 8
)

// errNotOnDisk means that a broker does not list an offset within the bounds of a queue. With tiered storage, the
// bounds include the tier, which admin requests do not read.
var errNotOnDisk = errors.New("the broker has no entry there on its own disk; if it is in tiered storage, only its consumer group can read it")

// reader reads the queues of a cluster as they are stored, without a filter, and commits nothing.
//
// Where a retry topic cannot be pulled, it uses the admin requests that list a queue and return a message, for which
// the broker checks its own rights. Pulling as the topic's consumer group would not do: that can use up a reset that
// waits for its consumers, and the name of a pop retry topic is that of no consumer group.
type reader struct {
	client   *client.Client
	consumer *client.PullConsumer

	refusers sync.Map // the names of the brokers that have refused such a pull
	slots    sync.Map // by the name of a broker: a channel with room for adminRequestsAtOnce
}

func newReader(c *client.Client, group string) *reader {
	return &reader{client: c, consumer: c.NewPullConsumer(group)}
}

// Pull reads once.
func (r *reader) Pull(ctx context.Context, request client.PullRequest) (client.PullResult, error) {
	if _, refuses := r.refusers.Load(request.Queue.Broker); refuses && message.IsRetryTopic(request.Queue.Topic) {
		return r.lookUp(ctx, request)
	}
	got, err := r.consumer.Pull(ctx, request)
	if refused, ok := errors.AsType[*client.ResponseError](err); ok && strings.Contains(refused.Remark, remarkForeignRetries) {
		r.refusers.Store(request.Queue.Broker, true)
		return r.lookUp(ctx, request)
	}
	return got, err
}

// lookUp returns what a pull from the master would.
func (r *reader) lookUp(ctx context.Context, request client.PullRequest) (got client.PullResult, err error) {
	q, at := request.Queue, request.Offset
	got.Bounds, err = r.bounds(ctx, q)
	if err == nil && at == got.Bounds.Max && request.Wait > 0 {
		got.Bounds, err = r.awaitChange(ctx, q, got.Bounds, request.Wait)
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

// admit waits until a broker may get a further admin request.
func (r *reader) admit(broker string) (release func()) {
	shared, _ := r.slots.LoadOrStore(broker, make(chan struct{}, adminRequestsAtOnce))
	slots := shared.(chan struct{})
	slots <- struct{}{}
	return func() { <-slots }
}

// awaitChange returns the bounds of a queue when its end has moved, or the known ones after the wait.
func (r *reader) awaitChange(ctx context.Context, q client.Queue, known offset.Range, wait time.Duration) (offset.Range, error) {
	for ; wait > 0; wait -= lookUpEvery {
		select {
		case <-ctx.Done():
			return known, ctx.Err()
		case <-time.After(min(wait, lookUpEvery)):
		}
		end, err := r.end(ctx, q)
		if err != nil {
			return known, err
		}
		if end != known.Max {
			return r.bounds(ctx, q)
		}
	}
	return known, nil
}

func (r *reader) end(ctx context.Context, q client.Queue) (offset.Queue, error) {
	defer r.admit(q.Broker)()
	return r.client.MaxOffset(ctx, q)
}

func (r *reader) bounds(ctx context.Context, q client.Queue) (held offset.Range, err error) {
	defer r.admit(q.Broker)()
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
	defer r.admit(q.Broker)()
	header := &protocol.ConsumeQueueHeader{Topic: q.Topic, QueueID: q.ID, Index: int64(from), Count: count}
	resp, err := r.client.Invoke(ctx, addr, protocol.CodeQueryConsumeQueue, header, nil)
	var units protocol.ConsumeQueueUnits
	if err == nil && len(resp.Body) > 0 {
		err = units.Decode(resp.Body)
	}
	if err == nil && len(units.QueueData) == 0 {
		err = errNotOnDisk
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
