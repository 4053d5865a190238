package topic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/shell"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	stallMax     = 30 * time.Second // how long a request may fail before a read to the end gives up
	queuesAtOnce = 16
)

var errIncomplete = errors.New("stopped before the end of the topic")

// rangeReader reads a topic up to where its queues ended when the command began, for --until-end and --last, or up to
// --until.
type rangeReader struct {
	client   *client.Client
	consumer *client.PullConsumer
	tags     string
	queues   []client.Queue
	ranges   []offset.Range // by index in queues
	end      admin.Target
	isFinal  bool // the end had passed when the ranges were looked up
}

func (o *topicConsumeCommand) newRangeReader(ctx context.Context, c *client.Client, topic string, from admin.Target) (*rangeReader, error) {
	r := &rangeReader{client: c, consumer: c.NewPullConsumer(message.ToolsConsumerGroup), tags: o.tags, end: o.end}
	var route *client.Route
	err := r.retry(ctx, func(ctx context.Context) (err error) {
		if err := requireAllBrokers(ctx, c); err != nil {
			return err
		}
		route, err = c.RefreshRoute(ctx, topic)
		return err
	})
	if err == nil {
		r.queues, err = o.selectQueues(route)
	}
	if err != nil {
		return nil, err
	} else if len(r.queues) == 0 {
		return nil, fmt.Errorf("topic %s has no queue that may be read; see: raftmq topic describe %[1]s", shell.Quote(topic))
	}
	r.ranges = make([]offset.Range, len(r.queues))
	return r, r.lookUp(ctx, func(ctx context.Context, i int) (offset.Queue, error) { return from.Nearest(ctx, c, r.queues[i]) })
}

// lookUp sets the range of each queue, from where begin says up to r.end.
func (r *rangeReader) lookUp(ctx context.Context, begin func(ctx context.Context, i int) (offset.Queue, error)) error {
	r.isFinal = !r.end.Time.After(time.Now())
	return r.eachQueue(ctx, func(ctx context.Context, i int) error {
		return r.retry(ctx, func(ctx context.Context) error {
			end, err := r.end.Nearest(ctx, r.client, r.queues[i])
			var first offset.Queue
			if err == nil {
				first, err = begin(ctx, i)
			}
			if err == nil {
				r.ranges[i] = offset.Range{Min: first, Max: end}
			}
			return err
		})
	})
}

func (r *rangeReader) retry(ctx context.Context, ask func(context.Context) error) error {
	ctx, cancel := command.WithTimeout(ctx, stallMax)
	defer cancel()
	return admin.Retry(ctx, r.client, func() error { return ask(ctx) })
}

func (r *rangeReader) eachQueue(ctx context.Context, do func(ctx context.Context, i int) error) error {
	running, ctx := errgroup.WithContext(ctx)
	running.SetLimit(queuesAtOnce)
	for i := range r.queues {
		running.Go(func() error { return do(ctx, i) })
	}
	return running.Wait()
}

// read passes the messages of a part of a queue to take. It returns errIncomplete if take returns false.
func (r *rangeReader) read(ctx context.Context, q client.Queue, part offset.Range, take func(client.Queue, *message.Message) bool) error {
	for at := part.Min; at < part.Max; {
		request := client.NewPullRequest(q, at)
		request.Tags = r.tags
		request.LeaderOnly = true
		request.Max = int32(min(part.Max-at, 256))
		var got client.PullResult
		err := r.retry(ctx, func(ctx context.Context) (err error) {
			if got, err = r.consumer.Pull(ctx, request); err == nil && got.Next <= at {
				return fmt.Errorf("queue %s/%d delivers nothing at offset %d", q.Broker, q.ID, at)
			}
			return err
		})
		if err != nil {
			return err
		}
		for _, m := range got.Messages {
			if m.QueueOffset < part.Max && !take(q, m) {
				return errIncomplete
			}
		}
		at = got.Next
	}
	return nil
}

// printUntilEnd prints the ranges. While the end is a time that is yet to come, it goes on with what arrives.
func (r *rangeReader) printUntilEnd(ctx context.Context, p *printer) error {
	for {
		err := r.eachQueue(ctx, func(ctx context.Context, i int) error { return r.read(ctx, r.queues[i], r.ranges[i], p.print) })
		if err != nil || r.isFinal {
			return err
		}
		if !pause(ctx, consumePause) {
			return errIncomplete
		}
		if err := r.lookUp(ctx, func(_ context.Context, i int) (offset.Queue, error) {
			return max(r.ranges[i].Min, r.ranges[i].Max), nil
		}); err != nil {
			return err
		}
	}
}

// timedMessage is a message with its place among those of other queues.
type timedMessage struct {
	*message.Message
	queue    client.Queue
	time     int64 // neither this nor position falls within a queue, whatever clocks and compaction have done
	position offset.Physical
}

// printLast prints the n newest messages of all queues, oldest first.
func (r *rangeReader) printLast(ctx context.Context, p *printer, n int) error {
	var mu sync.Mutex
	var newest []timedMessage
	err := r.eachQueue(ctx, func(ctx context.Context, i int) error {
		tail, err := r.tail(ctx, i, n)
		mu.Lock()
		defer mu.Unlock()
		newest = append(newest, tail...)
		slices.SortStableFunc(newest, func(a, b timedMessage) int {
			return cmp.Or(cmp.Compare(a.time, b.time), cmp.Compare(a.position, b.position))
		})
		newest = slices.Delete(newest, 0, max(len(newest)-n, 0))
		return err
	})
	for i := 0; err == nil && i < len(newest); i++ {
		if !p.print(newest[i].queue, newest[i].Message) {
			return errIncomplete
		}
	}
	return err
}

// tail returns at least the last n messages of a queue, if it has them. Tags and compaction leave gaps, so it reads
// backwards in growing steps.
func (r *rangeReader) tail(ctx context.Context, i, n int) (tail []timedMessage, _ error) {
	for left, step := r.ranges[i], offset.Queue(n); left.Min < left.Max && len(tail) < n; step *= 2 {
		var found []timedMessage
		part := offset.Range{Min: max(left.Min, left.Max-step), Max: left.Max}
		err := r.read(ctx, r.queues[i], part, func(q client.Queue, m *message.Message) bool {
			found = append(found[max(len(found)-n, 0):], timedMessage{m, q, m.StoreTimestamp, m.PhysicalOffset})
			return true
		})
		if err != nil {
			return nil, err
		}
		tail, left.Max = append(found, tail...), part.Min
	}
	for i := 1; i < len(tail); i++ {
		tail[i].time, tail[i].position = max(tail[i].time, tail[i-1].time), max(tail[i].position, tail[i-1].position)
	}
	return tail, nil
}

// runUntilEnd runs a push consumer until its consumer group has reached the end of every queue. Other members may have
// some of the queues, so the committed offsets decide.
func (r *rangeReader) runUntilEnd(ctx context.Context, options client.ConsumerOptions) error {
	var passed sync.Map // the queues that have delivered a message beyond their end
	ends, handle := map[client.Queue]offset.Queue{}, options.Handle
	for i, q := range r.queues {
		ends[q] = r.ranges[i].Max
	}

	options.CommitInterval = consumePause
	options.Handle = func(ctx context.Context, q client.Queue, messages []*message.Message) client.Result {
		if end, ok := ends[q]; ok && messages[0].QueueOffset >= end {
			passed.Store(q, true)
			return client.HandleAgain
		}
		return handle(ctx, q, messages)
	}

	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	warn := options.Failed
	options.Failed = func(err error) {
		warn(err)
		if client.IsCode(err, protocol.NoPermission) { // such as a paused consumer group
			stop(err)
		}
	}
	consumer, err := r.client.NewPushConsumer(options)
	if err != nil {
		return err
	}

	var running errgroup.Group
	running.Go(func() error { defer stop(nil); return consumer.Run(ctx) })
	err = r.eachQueue(ctx, func(ctx context.Context, i int) error { return r.awaitCommit(ctx, options.Group, i, &passed) })
	if err != nil {
		err = cmp.Or(context.Cause(ctx), err)
	}
	stop(nil)
	if failed := running.Wait(); failed != nil && !errors.Is(failed, context.Canceled) {
		return failed
	}
	return err
}

func (r *rangeReader) awaitCommit(ctx context.Context, group string, i int, passed *sync.Map) error {
	for {
		var at offset.Queue
		var found bool
		err := r.retry(ctx, func(ctx context.Context) (err error) {
			at, found, err = r.client.CommittedOffset(ctx, group, r.queues[i])
			return err
		})
		if !found {
			at = r.ranges[i].Min
		}
		if _, done := passed.Load(r.queues[i]); err != nil || done || at >= r.ranges[i].Max {
			return err
		}
		if !pause(ctx, consumePause) {
			return errIncomplete
		}
	}
}
