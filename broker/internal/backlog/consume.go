package backlog

import (
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
)

// deliveryBytes is the allowance for the two log entries that lease and acknowledge one message, without their names.
const deliveryBytes = 272

// BytesToConsume returns the log that consumer groups add if they pop and acknowledge the unread messages before end
// one at a time. Of the consumer groups that have not popped from a queue so far, it assumes that one will.
func (v *View) BytesToConsume(end offset.Physical) (total int64, err error) {
	if _, found, err := v.FirstUnreadBefore(end); !found {
		return 0, err
	}
	all, _ := v.state.Topics()
	readers := v.readers()
	for _, t := range all {
		if t.Compacted() || HoldsPending(t) {
			continue
		}
		w := windowOf(t, v.state.LocalRange)
		for queue, r := range w {
			if k := keyOf(t, int32(queue)); r.Min < r.Max {
				ordinals, err := v.state.OrdinalsIn(k, 0, end)
				if err != nil {
					return 0, err
				}
				w[queue].Max = ordinals.Max + v.state.Origin(k)
			}
		}
		assumed := make([]int64, len(w))
		v.eachUnread(t, v.withoutUnsubscribed(t, readers[t.Name]), w, func(s span) {
			size := s.messages * int64(deliveryBytes+2*(len(s.group)+len(t.Name)))
			if !v.state.TakesOneByOne(state.GroupQueue{Group: s.group, Topic: t.Name, Queue: s.queue}) {
				size = max(size-assumed[s.queue], 0)
				assumed[s.queue] += size
			}
			total += size
		})
	}
	return total, nil
}
