package pull

import (
	"slices"

	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/offsets"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/instances"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
)

// redirect delivers an offset reset to a pull and reports whether it has taken over the request. An instance that has
// yet to follow the reset gets code 21 (PULL_OFFSET_MOVED) with the new offset. That response can be lost, so only the
// pull from the new offset counts as delivery (see offsets.ResetStatus). A follower leaves such pulls to the leader,
// because a client that still takes the follower for broker id 0 would pull from it again at once.
func (p *puller) redirect(r *rpc.Request, q *pull, wasParked bool) bool {
	if q.light != nil || !q.hasOffset() {
		return false
	}
	current, generation, _ := p.State.ConsumerOffset(q.group.Name, q.topic.Name, q.key.Queue)
	q.generation = generation
	if q.resets == 0 {
		q.resets = generation + 1 + generation%2
	}
	if generation == 0 {
		return false
	}
	if q.from > current && q.from == p.State.SkipHole(q.key, max(current, p.State.Range(q.key).Min)) {
		current = q.from // the messages in between are gone, so this is the offset that a consumer is given
	}

	queue := q.groupQueue()
	guard := p.offsets.Guard
	id := q.instance.ClientID
	reset := p.State.Instances(queue).Reset
	follow := instances.FollowReset{ID: reset.ID, Instance: id}
	if name, awaited := awaitedAs(&reset, id, r); awaited {
		follow.Instance = name
		return p.deliverReset(r, q, wasParked, p.State.Translate(q.key, reset.To), &instances.FollowBroadcastReset{FollowReset: follow})
	}

	status := guard.StatusOf(queue, id, r)
	overtaken := q.leads && q.resets <= generation && q.from != current // the reset came after this pull, and another has followed it
	switch {
	case keepsOwnOffset(&q.instance, &reset, status):
	case status == offsets.Unannounced && reset.ID == 0: // from below state.LevelSafeguards
		return p.deliverReset(r, q, wasParked, current, nil)
	case status == offsets.Unannounced:
		return p.deliverReset(r, q, wasParked, current, &follow)
	case overtaken:
		p.answer(r, q, p.resetResult(q, current))
		return true
	case status == offsets.Free:
	case !q.leads:
		return !wasParked && p.forward(r)
	case status == offsets.Behind && guard.HasRead(queue, q.from): // it has taken the queue over
		return p.deliverReset(r, q, wasParked, q.from, &follow)
	case status == offsets.Behind:
		return p.deliverReset(r, q, wasParked, current, &follow)
	case status == offsets.Following, guard.HasRead(queue, q.from):
		q.followed = reset.ID
		if status == offsets.Following && q.isLite(r) {
			guard.NoteLitePull(queue, id, r.Client)
		}
		guard.NoteRead(queue, reset.ID, q.from)
	}
	return false
}

// keepsOwnOffset reports whether a reset leaves an instance alone because it broadcasts and is not awaited. Such an
// instance takes only a reset that was made for nobody else.
func keepsOwnOffset(instance *clients.Puller, reset *instances.Reset, status offsets.ResetStatus) bool {
	isForOthers := len(reset.Awaited) > 0 || status != offsets.Unannounced || instance.SharesQueues()
	return instance.Broadcasting && reset.ID != 0 && isForOthers
}

func (q *pull) groupQueue() state.GroupQueue {
	if q.light != nil {
		return state.GroupQueue{Group: q.group.Name, Topic: q.lightName}
	}
	return state.GroupQueue{Group: q.group.Name, Topic: q.topic.Name, Queue: q.key.Queue}
}

// awaitedAs returns the name under which a reset awaits the broadcasting instance that sent r.
func awaitedAs(reset *instances.Reset, clientID string, r *rpc.Request) (name string, awaited bool) {
	if len(reset.Awaited) == 0 || slices.Contains(reset.Awaited, clientID) {
		return clientID, len(reset.Awaited) > 0
	}
	name = clients.SharedIDName(clientID, r.Client)
	return name, slices.Contains(reset.Awaited, name)
}

// deliverReset sends a pull to an offset or, if it is there, replicates followed, which may be nil. A new pull is
// served only after that, or else the client's next pull could arrive first and be sent back. For the same reason a
// parked pull is told to pull again. Serving it again would repeat its commit.
func (p *puller) deliverReset(r *rpc.Request, q *pull, wasParked bool, to offset.Queue, followed instances.Change) bool {
	queue := q.groupQueue()
	switch {
	case wasParked && q.from == to:
		p.answer(r, q, homeResult(q))
		return true
	case !q.leads:
		if err := p.Gate.LeaveToLeader(r, p.forward); err != nil {
			r.Fail(err)
		}
		return true
	case q.from != to && p.offsets.Guard.Redirect(queue, &q.instance, r):
		p.answer(r, q, p.resetResult(q, to))
		return true
	}

	var commands []byte
	count := 0
	if followed == nil || !q.instance.Broadcasting || !q.instance.SharesQueues() { // a broadcasting instance does not speak for the others
		told := state.OffsetCommit{Group: queue.Group, Topic: queue.Topic, Queue: queue.Queue, Generation: q.generation}
		commands, count = state.AppendResetTold(nil, told), 1
	}
	if followed != nil {
		commands, count = append(state.AppendChangeInstances(nil, queue, followed, uint16(count)), commands...), count+1
	}

	err := p.ChargedTo(r).Unavoidable().ProposeReserved(commands, count, rpc.OutcomeFunc(func(o raftlog.Outcome) {
		defer r.Recover()
		if o.Err != nil {
			p.Gate.RetryOrFail(r, o.Err)
		} else {
			p.Gate.Retry(r)
		}
	}))
	if err != nil {
		p.Gate.RetryOrFail(r, err)
	}
	return true
}

// resetResult returns the result that sends a consumer to the offset to which its consumer group was reset.
func (p *puller) resetResult(q *pull, to offset.Queue) pullResult {
	return pullResult{status: statusReset, next: to, held: p.State.Range(q.key)}
}
