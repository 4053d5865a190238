package pop

import (
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
)

// Some tests of package broker run a whole broker group and must reach a limit that takes too long to reach by
// requests. Nothing else uses this file.

// Probe gives tests access to the internal state of the pop handler.
type Probe struct{ p *handler }

// ProbeOf returns a probe for the pop handler among handlers. It panics if there is none.
func ProbeOf(handlers []rpc.Handler) Probe {
	for _, h := range handlers {
		if p, ok := h.(*handler); ok {
			return Probe{p}
		}
	}
	panic("BUG: no pop handler")
}

// AttemptCount returns how many attempt ids are remembered for an ordered queue.
func (t Probe) AttemptCount(q state.GroupQueue) int {
	return len(t.p.queueTable.queues[q].lanes.attempts)
}

// FillLookAhead pretends that the look-ahead of an ordered queue has reached its limit.
func (t Probe) FillLookAhead(q state.GroupQueue) { t.p.queueTable.queues[q].lanes.size = lookAheadMax }
