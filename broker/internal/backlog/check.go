package backlog

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
)

// Check returns what the change q would destroy, with all items. A consumer group counts even if its present clients
// have unsubscribed, since an operator is there to judge. The scope Archive, and All for the whole broker group, read
// no messages; other queries may, through messages.
func (v *View) Check(ctx context.Context, messages state.MessageReader, q loss.Query) (report loss.Report, err error) {
	if q.FromQueue < 0 || q.LogBytes < 0 || q.Retention < 0 {
		return report, rpc.Refuse(rpc.ErrBadParameter, "the queue id, the size and the retention must not be negative")
	}

	var all []*state.Topic
	if q.Topic == "" {
		all, _ = v.state.Topics()
	} else if t := v.state.Topic(q.Topic); t != nil {
		all = append(all, t)
	}
	endOf, err := v.removedBy(ctx, messages, q, all)
	if err != nil {
		return report, err
	}

	if q.Scope == loss.Age {
		report.Undo = v.settings.Undo(v.groupTime()).Period
	}
	if q.Scope == loss.All && q.Topic != "" {
		if err := addPendingFor(ctx, v.state, messages, q, &report); err != nil {
			return report, err
		}
	}

	readers := v.readers()
	for _, t := range all {
		if t.Compacted() && q.Scope != loss.All {
			continue // what it keeps is always in the log
		}
		w := windowOf(t, func(k consumequeue.Key) offset.Range {
			if k.Queue < q.FromQueue {
				return offset.Range{}
			}
			r := v.state.Range(k)
			return offset.Range{Min: r.Min, Max: max(r.Min, min(r.Max, endOf(k)))}
		})
		if HoldsPending(t) {
			addPending(&report, pendingKinds[t.Name], t.Name, countPending(v.state, t, w))
		} else if !w.isEmpty() {
			v.addTopic(&report, t, readers[t.Name], w)
		}
	}

	rank := map[loss.Kind]int{loss.Broadcast: 1, loss.History: 2}
	slices.SortFunc(report.Items, func(a, b loss.Item) int {
		return cmp.Or(cmp.Compare(rank[a.Kind], rank[b.Kind]), cmp.Compare(b.Messages, a.Messages),
			cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Kind, b.Kind))
	})
	return report, nil
}

// removedBy returns a function that tells below which queue offset q removes the messages of a queue.
func (v *View) removedBy(ctx context.Context, messages state.MessageReader, q loss.Query,
	all []*state.Topic) (endOf func(consumequeue.Key) offset.Queue, err error) {
	var due []state.Expiry
	switch q.Scope {
	case loss.All:
		return func(consumequeue.Key) offset.Queue { return math.MaxInt64 }, nil
	case loss.Archive:
		return func(k consumequeue.Key) offset.Queue { return v.state.LocalRange(k).Min }, nil
	case loss.Below:
		return func(k consumequeue.Key) offset.Queue {
			if int(k.Queue) >= len(q.Ends) {
				return 0
			}
			return q.Ends[k.Queue]
		}, nil
	case loss.Log:
		due, err = v.inOldestLog(v.removableQueues(all), q.LogBytes)
	case loss.Age:
		due, err = v.beyondRetention(ctx, messages, q, all)
	default:
		err = rpc.Refuse(rpc.ErrBadParameter, "unknown scope %.64q", q.Scope)
	}
	ends := make(map[consumequeue.Key]offset.Queue, len(due))
	for _, one := range due {
		ends[one.Queue] = one.First + v.state.Origin(one.Queue)
	}
	return func(k consumequeue.Key) offset.Queue { return ends[k] }, err
}

// removableQueues returns the queues that have messages, without those of pending messages, which retention keeps.
func (v *View) removableQueues(all []*state.Topic) (queues []consumequeue.Key) {
	for _, t := range all {
		for queue, r := range windowOf(t, v.state.Range) {
			if r.Min < r.Max && !HoldsPending(t) {
				queues = append(queues, keyOf(t, int32(queue)))
			}
		}
	}
	return queues
}

// inOldestLog returns where the queues continue after the oldest intervals of the log that have the given size.
func (v *View) inOldestLog(queues []consumequeue.Key, bytes int64) (due []state.Expiry, err error) {
	if v.state.Archive() != nil {
		return nil, nil // only archived log is removed
	}
	start, end := offset.Physical(0), v.state.LogEnd()
	for _, b := range v.state.Boundaries() {
		if b.Index <= v.state.Retained() {
			start = b.Position
		} else if bytes > 0 && int64(b.Position-start) >= bytes {
			end = b.End
			break
		}
	}
	for _, k := range queues {
		first, found, err := v.state.FirstYoung(k, func(p offset.Physical) (bool, error) { return p < end, nil })
		if err != nil {
			return nil, err
		}
		if found {
			due = append(due, state.Expiry{Queue: k, First: first})
		}
	}
	return due, nil
}

// beyondRetention returns how far the queues of the topics whose retention q shortens would expire.
func (v *View) beyondRetention(ctx context.Context, messages state.MessageReader, q loss.Query, all []*state.Topic) ([]state.Expiry, error) {
	byDefault := v.settings.Config().Retention
	if q.Topic != "" {
		byDefault, _ = v.settings.RetentionTime()
	}
	retention := cmp.Or(q.Retention, byDefault)
	if retention <= 0 {
		return nil, nil
	}
	former := v.settings.Undo(v.groupTime())
	ownPrevails := q.Topic == "" && (v.settings.Config().HasTier || v.state.Archive() != nil)
	shortened := slices.DeleteFunc(slices.Clone(all), func(t *state.Topic) bool {
		hasOwnRetention := ownPrevails && topicattr.RetentionOf(t.Attributes) > 0
		return former.Topic(t) <= retention || hasOwnRetention
	})
	return FindOld(ctx, v.state, messages, v.removableQueues(shortened), v.groupTime()-retention.Milliseconds())
}

func (v *View) addTopic(report *loss.Report, t *state.Topic, r readers, w window) {
	counts, unread := map[loss.Item]int64{}, make([]int64, len(w))
	v.eachUnread(t, r, w, func(s span) {
		if s.kind == loss.LightQueues {
			s.group = ""
		}
		counts[loss.Item{Kind: s.kind, Topic: t.Name, Group: s.group}] += s.messages
		if s.kind.IsUndelivered() {
			unread[s.queue] = max(unread[s.queue], s.messages)
		}
	})
	v.eachSpan(t, w, loss.History, "", func(s span) {
		consumed := max(s.messages-unread[s.queue], 0)
		report.Unread += s.messages - consumed
		switch {
		case t.Compacted():
			counts[loss.Item{Kind: loss.Compacted, Topic: t.Name}] += s.messages
		case consumed == 0 || v.system[t.Name] || message.IsRetryTopic(t.Name): // nobody replays these
			return
		default:
			counts[loss.Item{Kind: loss.History, Topic: t.Name, Retention: v.settings.TopicRetention(t)}] += consumed
		}
		report.History += consumed
	})
	for item, n := range counts {
		item.Messages = n
		report.Items = append(report.Items, item)
	}
}
