package backlog

import (
	"context"
	"iter"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/remoting/message"
)

// scanTimeMax bounds the search for the pending messages of one topic, which has to read those of all topics.
const scanTimeMax = time.Second

var pendingKinds = map[string]loss.Kind{message.HalfTopic: loss.Transactions, message.TimerTopic: loss.Scheduled, message.ScheduleTopic: loss.Delayed}

// HoldsPending reports whether t is the system topic of the delayed, scheduled or half messages.
func HoldsPending(t *state.Topic) bool { return pendingKinds[t.Name] != "" }

func waitingIn(t *state.Topic) state.Waiting {
	if t.Name == message.HalfTopic {
		return state.HalfMessages
	}
	return state.TimedMessages
}

func addPending(report *loss.Report, kind loss.Kind, topic string, n int64) {
	if n > 0 {
		report.Items, report.Pending = append(report.Items, loss.Item{Kind: kind, Topic: topic, Messages: n}), report.Pending+n
	}
}

// countPending counts the pending messages in w, which begins where the queues of the system topic t do.
func countPending(s *state.State, t *state.Topic, w window) (n int64) {
	for queue, r := range w {
		if t.Name == message.ScheduleTopic {
			n += offset.Lag(r, s.DelayCursor(int32(queue)+1), 0)
		} else if r.Min < r.Max {
			n += s.WaitCount(waitingIn(t), r.Max)
		}
	}
	return n
}

// addPendingFor adds the pending messages that will be released into the queues that q names. If it cannot read all
// pending messages in time, it marks the report as incomplete.
func addPendingFor(ctx context.Context, s *state.State, messages state.MessageReader, q loss.Query, report *loss.Report) error {
	ctx, cancel := context.WithTimeout(ctx, scanTimeMax)
	defer cancel()
	if messages != s.NonBlocking() {
		messages = s.Blocking(ctx)
	}

	var stored []byte
	for name, kind := range pendingKinds {
		found := int64(0)
		for k, at := range pendingIn(s, s.Topic(name)) {
			units, err := messages.Units(nil, k, at, 1)
			if err == nil {
				stored, _, _, err = messages.AppendWanted(stored[:0], k, at, units, 1, nil)
			}
			if tier.IsMiss(err) {
				return err
			}
			if err != nil || len(stored) == 0 {
				report.Incomplete = true
			} else if isDestinedFor(q, message.StoredProperties(stored)) {
				found++
			}
			if ctx.Err() != nil {
				report.Incomplete = true
				break
			}
		}
		addPending(report, kind, q.Topic, found)
	}
	return nil
}

func isDestinedFor(q loss.Query, properties string) bool {
	topic, queue := destinationOf(properties)
	return topic == q.Topic && queue >= q.FromQueue
}

// pendingIn yields the places of the pending messages in the system topic t, which may be nil.
func pendingIn(s *state.State, t *state.Topic) iter.Seq2[consumequeue.Key, offset.Queue] {
	next := func(queue int32, r offset.Range) offset.Queue {
		if t.Name == message.ScheduleTopic {
			return max(r.Min, s.DelayCursor(queue+1))
		}
		return append(s.OpenWaits(nil, waitingIn(t), r.Min, r.Max, 1), r.Max)[0]
	}
	return func(yield func(consumequeue.Key, offset.Queue) bool) {
		for queue := int32(0); t != nil && queue < t.Queues(); queue++ {
			for r := s.Range(keyOf(t, queue)); r.Min < r.Max; r.Min++ {
				if r.Min = next(queue, r); r.Min < r.Max && !yield(keyOf(t, queue), r.Min) {
					return
				}
			}
		}
	}
}
