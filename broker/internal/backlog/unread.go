package backlog

import (
	"slices"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/benchname"
	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
)

// window is a part of a topic: a range of queue offsets for each queue id.
type window []offset.Range

func windowOf(t *state.Topic, part func(consumequeue.Key) offset.Range) window {
	w := make(window, t.Queues())
	for queue := range t.Queues() {
		w[queue] = part(keyOf(t, queue))
	}
	return w
}

func (w window) isEmpty() bool {
	return !slices.ContainsFunc(w, func(r offset.Range) bool { return r.Min < r.Max })
}

// span is what one reader has not read of one queue of a window. It is never empty.
type span struct {
	kind     loss.Kind
	group    string
	queue    int32
	first    offset.Queue
	messages int64
}

// eachUnread calls visit with the unread messages in w. The topics of benchmarks have no unread messages (invariant 4).
func (v *View) eachUnread(t *state.Topic, r readers, w window, visit func(span)) {
	if w.isEmpty() || benchname.IsTopic(t.Name) {
		return
	}
	r.subscribed, r.unsubscribed = withoutBenchmarks(r.subscribed), withoutBenchmarks(r.unsubscribed)
	for _, group := range r.subscribed {
		v.eachLag(t, group, w, visit)
	}
	if r.broadcasting != "" {
		v.eachSpan(t, w, loss.Broadcast, r.broadcasting, visit)
	}
	hasLight := v.state.Light().Count(t.ID) > 0
	if hasLight {
		lightScanOf(v.state, t, w).eachUnread(visit)
	}

	if len(r.subscribed) > 0 || v.system[t.Name] {
		return
	}
	for _, group := range r.unsubscribed { // what they read before they left has been read
		w = v.after(t, group, w)
	}
	switch {
	case hasLight:
		lightScanOf(v.state, t, w).eachUnlisted(visit)
	case message.IsDLQTopic(t.Name):
		v.eachSpan(t, w, loss.DeadLetters, "", visit)
	default:
		v.eachSpan(t, w, loss.NoGroup, "", visit)
	}
}

func withoutBenchmarks(groups []string) []string {
	if !slices.ContainsFunc(groups, benchname.IsGroup) {
		return groups
	}
	return slices.DeleteFunc(slices.Clone(groups), benchname.IsGroup)
}

func (v *View) eachLag(t *state.Topic, group string, w window, visit func(span)) {
	if IsLiteGroupOf(v.state, group, t.Name) {
		lightScanOf(v.state, t, w).eachLiteLag(group, visit)
	} else {
		v.eachSpan(t, v.after(t, group, w), loss.Lag, group, visit)
	}
}

// after returns the part of w from a consumer group's committed offsets on. A pop consumer's offset passes a message
// once that and all earlier ones are acknowledged.
func (v *View) after(t *state.Topic, group string, w window) window {
	w = slices.Clone(w)
	for queue, r := range w {
		if r.Min < r.Max {
			next, _, _ := v.state.ConsumerOffset(group, t.Name, int32(queue)) // 0 if there is none (invariant 1)
			w[queue].Min = max(r.Min, next)
		}
	}
	return w
}

// eachSpan calls visit with all messages in w.
func (v *View) eachSpan(t *state.Topic, w window, kind loss.Kind, group string, visit func(span)) {
	for queue, r := range w {
		if n := v.count(keyOf(t, int32(queue)), r); n > 0 {
			visit(span{kind: kind, group: group, queue: int32(queue), first: r.Min, messages: n})
		}
	}
}

// count returns the number of messages in r that compaction has not removed.
func (v *View) count(k consumequeue.Key, r offset.Range) int64 {
	if r.Min >= r.Max {
		return 0
	}
	return int64(r.Max-r.Min) - v.state.HolesFrom(k, r.Min) + v.state.HolesFrom(k, r.Max)
}

// Lag returns how many messages below ends, by queue id, the consumer groups have not consumed. It leaves out the
// consumer groups without lag, and adds those that were created and read light queues of t.
func (v *View) Lag(t *state.Topic, groups []string, ends []int64) map[string]int64 {
	w := windowOf(t, v.state.Range)
	w = w[:min(len(w), len(ends))]
	for queue := range w {
		w[queue].Max = offset.Queue(ends[queue])
	}
	lag := map[string]int64{}
	for _, group := range groups {
		v.eachLag(t, group, w, func(s span) { lag[group] += s.messages })
	}
	if v.state.Light().Count(t.ID) > 0 {
		scan := lightScanOf(v.state, t, w)
		for p := range v.lightQueueReaders {
			if p.Queue.Parent == t.ID {
				scan.walk(p.Queue, p.Consumer, func(group string, _ int32, _ offset.Queue) { lag[group]++ })
			}
		}
	}
	return lag
}

// FirstUnconsumed returns, for the queues of the topics, the first queue offset that a consumer group has yet to read.
// It leaves out the queues that have none.
func (v *View) FirstUnconsumed(topics []*state.Topic) map[consumequeue.Key]offset.Queue {
	first, readers := map[consumequeue.Key]offset.Queue{}, v.readers()
	for _, t := range topics {
		v.eachUnread(t, readers[t.Name], windowOf(t, v.state.Range), func(s span) {
			if other, ok := first[keyOf(t, s.queue)]; s.group != "" && (!ok || s.first < other) {
				first[keyOf(t, s.queue)] = s.first
			}
		})
	}
	return first
}
