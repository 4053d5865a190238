package pull

import (
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
)

// redirect delivers an offset reset to a pull and reports whether it has taken over the request. The response is code
// 21 (PULL_OFFSET_MOVED) with the new offset, sent once the delivery of the reset has been replicated. A follower
// leaves the pull to the leader, because a client that still takes the follower for broker id 0 would pull from it
// again at once.
//
// A new pull that already asks for the new offset is served normally, but also only after that replication. Otherwise
// the client's next pull could arrive first and be sent back to the new offset. A parked pull at the new offset is left
// as it is, because serving it again would repeat its commit.
func (p *puller) redirect(r *rpc.Request, q *pull, wasParked bool) bool {
	if q.light != nil {
		return false
	}
	current, generation, _ := p.State.ConsumerOffset(q.group.Name, q.topic.Name, q.key.Queue)
	if q.resets == 0 {
		q.resets = generation + 1 + generation%2
	}
	if !state.ResetUntold(generation) {
		if !q.leads || q.resets > generation || q.from == current {
			return false
		}
		p.answer(r, q, p.resetResult(q, current)) // the reset happened after this pull arrived, and was delivered to another pull
		return true
	}
	served := wasParked && q.from == current
	if !q.leads {
		if served {
			return false
		}
		if err := p.Gate.LeaveToLeader(r, p.forward); err != nil {
			r.Fail(err)
		}
		return true
	}
	completion := &resetCompletion{puller: p, r: r, q: q, to: current, generation: generation, served: served, atTarget: q.from == current}
	subs := state.AppendResetTold(nil, state.OffsetCommit{Group: q.group.Name, Topic: q.topic.Name, Queue: q.key.Queue, Generation: generation})
	if err := p.ChargedTo(r).Unavoidable().ProposeReserved(subs, 1, completion); err != nil && !completion.served {
		p.Gate.RetryOrFail(r, err)
	}
	return !completion.served
}

// resetCompletion responds to a pull once the command that marks an offset reset as delivered has been applied.
type resetCompletion struct {
	puller     *puller
	r          *rpc.Request
	q          *pull
	to         offset.Queue
	generation uint32 // of the reset
	served     bool   // the pull is served normally and needs no response from here
	atTarget   bool   // the pull asks for the new offset
}

func (c *resetCompletion) Done(o raftlog.Outcome) {
	defer c.r.Recover()
	switch {
	case c.served:
	case o.Err != nil:
		c.puller.Gate.RetryOrFail(c.r, o.Err)
	case c.atTarget:
		c.puller.Gate.Retry(c.r)
	case o.Results[0].Code != state.OK && !c.alreadyDelivered(): // a newer reset has replaced this one
		c.puller.Gate.Retry(c.r)
	default:
		c.puller.answer(c.r, c.q, c.puller.resetResult(c.q, c.to))
	}
}

// resetResult returns the result that sends a consumer to the offset to which its consumer group was reset.
func (p *puller) resetResult(q *pull, to offset.Queue) pullResult {
	return pullResult{status: statusReset, next: to, held: p.State.Range(q.key)}
}

// alreadyDelivered reports whether the same reset has been delivered to another pull. That happens when pulls of the
// queue's previous and current consumer were both parked at the time of the reset. This pull must be redirected too,
// because any offset that it carries predates the reset.
func (c *resetCompletion) alreadyDelivered() bool {
	_, generation, _ := c.puller.State.ConsumerOffset(c.q.group.Name, c.q.topic.Name, c.q.key.Queue)
	return generation == c.generation+1
}
