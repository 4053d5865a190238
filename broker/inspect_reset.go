package broker

import (
	"context"
	"errors"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/offset"
)

// Place is the target of an offset reset: a queue offset, a time, or the end of the queue. The zero Place means offset
// 0; set Offset to -1 to use Time.
type Place struct {
	Offset int64     // queue offset; if negative, Time decides
	Time   time.Time // the first message stored at or after this time; zero means the end of the queue
}

// Move describes the effect of an offset reset on one queue.
type Move struct {
	Topic  string `json:"topic"`
	Queue  int32  `json:"queue"`
	Before int64  `json:"before"` // the consumer group's current offset
	After  int64  `json:"after"`  // its offset after the reset
	// Light means that the consumer group reads the topic through lite topics or light queues, which are reset together.
	Light bool `json:"-"`
}

// Moves previews an offset reset and changes nothing. It returns one Move for each readable queue of the topic, and
// none if the topic does not exist. If topic is empty, it covers all topics that the consumer group consumes except
// retry topics. Queues whose range does not include to.Offset are omitted.
func (i *Inspector) Moves(group, topic string, to Place) (all []Move, err error) {
	queues := i.groups.queues(group)
	if t := i.state.Topic(topic); t != nil {
		queues = queues[:0]
		for queue := range t.ReadQueues {
			queues = append(queues, i.groups.queue(group, t, queue))
		}
	}

	scope := admin.Scope{Topic: topic, QueueID: admin.AllQueues}
	target := admin.Target{ByOffset: to.Offset >= 0, Offset: offset.Queue(to.Offset), Time: to.Time}
	messages, done := waitingReader(context.Background(), i.state, rpc.ArchiveWaitMax)
	defer done()

	all = []Move{}
	for n := range queues { // one plan for each queue, because a plan to an offset cannot span topics
		q := &queues[n]
		t := i.state.Topic(q.Topic)
		if t == nil {
			continue
		}
		current := []admin.Position{{Queue: client.Queue{Topic: q.Topic, ID: q.Queue}, Offset: offset.Queue(q.Offset)}}
		plan, err := admin.PlanReset(context.Background(), topicIndex{i.state, messages, t.ID}, current, scope, target)
		if err != nil && !errors.Is(err, admin.ErrNoOffset) {
			return nil, err
		}
		for _, m := range plan {
			all = append(all, Move{
				Topic:  q.Topic,
				Queue:  q.Queue,
				Before: int64(m.Before),
				After:  int64(m.After),
				Light:  i.groups.backlog.ReadsLight(group, q.Topic),
			})
		}
	}
	return all, nil
}

// topicIndex is the admin.QueueIndex of one topic on this member.
type topicIndex struct {
	state    *state.State
	messages state.MessageReader
	topic    uint32
}

func (x topicIndex) key(q client.Queue) consumequeue.Key {
	return consumequeue.Key{Topic: x.topic, Queue: q.ID}
}

func (x topicIndex) MinOffset(_ context.Context, q client.Queue) (offset.Queue, error) {
	return x.state.Range(x.key(q)).Min, nil
}

func (x topicIndex) MaxOffset(_ context.Context, q client.Queue) (offset.Queue, error) {
	return x.state.Range(x.key(q)).Max, nil
}

func (x topicIndex) OffsetAt(_ context.Context, q client.Queue, t time.Time) (offset.Queue, error) {
	return x.messages.OffsetByTime(x.key(q), t.UnixMilli(), false)
}
