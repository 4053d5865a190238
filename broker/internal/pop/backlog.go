package pop

import (
	"math/rand/v2"

	"github.com/raftmq/raftmq/broker/internal/broadcast"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
)

// lagQueuesMax is in how many queues a pop looks for a backlog before it scans.
const lagQueuesMax = 8

// serveBacklog passes req to the workers for backlogs if its next message is likely to come from the disk, and reports
// whether it did. Pops without a lag therefore never queue behind a replay.
func (h *handler) serveBacklog(req *request) bool {
	return h.lags(req) && h.Workers.SubmitBacklog(req.rpc, func() {
		h.Workers.Serve(h.State, h.Gate, req.rpc, func() error { return h.serve(req) })
	})
}

// lags judges a pop, which is not validated yet, by one of its queues that has fresh messages.
func (h *handler) lags(req *request) bool {
	header := &req.header
	topic, group := h.State.Topic(header.Topic), h.State.Group(header.ConsumerGroup)
	if topic == nil || topic.ReadQueues <= 0 || group == nil {
		return false
	}
	reader, err := broadcast.Reader(req.rpc, group)
	if err != nil {
		return false
	}
	first, count := rand.Int32N(topic.ReadQueues), min(topic.ReadQueues, lagQueuesMax)
	if header.QueueID >= 0 {
		first, count = header.QueueID%topic.ReadQueues, 1
	}

	for i := range count {
		q := state.GroupQueue{Group: reader, Topic: topic.Name, Queue: (first + i) % topic.ReadQueues}
		k := consumequeue.Key{Topic: topic.ID, Queue: q.Queue}
		floor, _, exists := h.State.ConsumerOffset(q.Group, q.Topic, q.Queue)
		end := h.State.Range(k).Max
		if !exists || floor >= end {
			continue
		}
		if next := h.State.FreshMessages(q, floor).Min; next < end {
			return h.State.IsCold(k, next, h.Settings.HotBytes())
		}
	}
	return false
}
