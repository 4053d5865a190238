package backlog

import (
	"sync"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// UnreadCounter counts the unread messages in the queues [first, end) of a topic, as [View.Check] does.
type UnreadCounter func(t *state.Topic, first, end int32) int64

// UnreadCounter returns a counter that looks up the subscriptions once, when it first needs them.
func (v *View) UnreadCounter() UnreadCounter {
	readers := sync.OnceValue(v.readers)
	return func(t *state.Topic, first, end int32) int64 {
		w := windowOf(t, v.state.Range)
		clear(w[:first])
		clear(w[end:])
		var report loss.Report
		if !w.isEmpty() {
			v.addTopic(&report, t, readers()[t.Name], w)
		}
		return report.Unread
	}
}

// Hidden counts, by topic, the unread messages that no consumer can get: those of a topic without read permission, and
// those in write queues that are no read queues. RocketMQ's dead-letter topics usually lack that permission.
func (v *View) Hidden() map[string]int64 {
	hidden := map[string]int64{}
	unread := v.UnreadCounter()
	all, _ := v.state.Topics()
	for _, t := range all {
		readable := t.ReadQueues
		if t.Perm&protocol.PermRead == 0 {
			readable = 0
		}
		if readable == t.Queues() || v.system[t.Name] || message.IsDLQTopic(t.Name) || t.Described().Resizing {
			continue
		}
		if messages := unread(t, readable, t.Queues()); messages > 0 {
			hidden[t.Name] = messages
		}
	}
	return hidden
}
