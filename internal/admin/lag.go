package admin

import (
	"context"
	"slices"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// QueueLag is a consumer group's progress in one queue.
type QueueLag struct {
	Position                // the committed offset, 0 if there is none
	Retained offset.Range   // the messages that the queue holds
	Lag      int64          // see [offset.Lag]
	InFlight int64          // messages that were popped and not acknowledged; they are part of Lag
	Removed  int64          // messages that retention removed before the consumer group consumed them
	Backlog  offset.Backlog // Lag and the retries in back-off, in parts
}

// Next returns the offset of the oldest message that the consumer group has not consumed.
func (q *QueueLag) Next() offset.Queue { return max(q.Offset, q.Retained.Min) }

// ConsumerLag returns a consumer group's lag in each queue of a topic. For the topic "" it covers all topics in which
// the consumer group has offsets, and its retry topic. The queues of a topic are adjacent.
func ConsumerLag(ctx context.Context, a *client.Admin, group, topic string) ([]QueueLag, error) {
	progress, err := a.GroupProgress(ctx, group, topic)
	retry := message.RetryTopic(group)
	if err == nil && topic == "" && !slices.ContainsFunc(progress, func(p client.Progress) bool { return p.Queue.Topic == retry }) {
		var retries []client.Progress // the consumer group has no offsets there before its first retry
		retries, err = a.GroupProgress(ctx, group, retry)
		progress = append(retries, progress...)
	}
	if err != nil {
		return nil, err
	}
	first, err := minOffsets(ctx, a, progress)
	if err != nil {
		return nil, err
	}
	all := make([]QueueLag, len(progress))
	for i, p := range progress {
		all[i] = queueLag(p, first[p.Queue])
	}
	return all, nil
}

// minOffsets returns the offset of the oldest retained message in each queue. It sends one query for each topic.
func minOffsets(ctx context.Context, a *client.Admin, progress []client.Progress) (map[client.Queue]offset.Queue, error) {
	first := map[client.Queue]offset.Queue{}
	for i, p := range progress {
		if i > 0 && p.Queue.Topic == progress[i-1].Queue.Topic {
			continue
		}
		stats, err := a.TopicStats(ctx, p.Queue.Topic)
		if err != nil && !client.IsCode(err, protocol.TopicNotExist) {
			return nil, err
		}
		for _, q := range stats {
			first[q.Queue] = q.Bounds.Min
		}
	}
	return first, nil
}

func queueLag(p client.Progress, first offset.Queue) QueueLag {
	q := QueueLag{
		Position: Position{Queue: p.Queue, Offset: max(0, p.Committed)},
		Retained: offset.Range{Min: first, Max: p.Max},
		InFlight: p.Taken,
	}
	q.Lag = offset.Lag(q.Retained, p.Committed, p.Acked+p.Excluded)
	q.Backlog = offset.SplitLag(q.Lag, p.Taken, p.Failed, p.Delayed, message.IsRetryTopic(p.Queue.Topic))
	if p.Committed > 0 {
		q.Removed = max(0, int64(first-p.Committed))
	}
	return q
}
