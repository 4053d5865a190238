package pull

import (
	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting/message"
)

// storeStart lets the leader store where a consumer group begins in a queue in which it has no offset, and reports
// whether it has taken over the request. A follower normally sends a client at the end of a queue to the leader. If
// that client cannot get there, the follower forwards the pull, because no message may come that causes a commit.
func (p *puller) storeStart(r *rpc.Request, q *pull) bool {
	queue := q.groupQueue()
	if q.leads {
		p.offsets.NotePull(r, queue, &q.instance, q.from, q.turn != nil)
		return false
	}
	if !q.pinned || q.instance.Broadcasting || message.IsSystemGroup(queue.Group) {
		return false
	}
	_, _, stored := p.State.ConsumerOffset(queue.Group, queue.Topic, queue.Queue)
	return !stored && !q.hasFrom(p.State, q.from) && p.forward(r)
}

// hasOffset reports whether the client knows where it is in the queue. A Java 4.x client whose query for the consumer
// offset has failed pulls from -1, and repeats that until a broker names an offset.
func (q *pull) hasOffset() bool { return q.from >= 0 }

// resumeResult sends a client without an offset to that of its consumer group, or else to the first message. RocketMQ
// always names the first message, so the consumer group reads the whole queue again.
func (p *puller) resumeResult(q *pull) pullResult {
	held := q.held(p.State)
	next := held.Min
	switch {
	case q.instance.Broadcasting: // the offset of the consumer group is not its own
	case q.light != nil:
		_, consumer, _ := p.State.Light().Consumer(q.lightName, q.group.Name)
		next = consumer.Offset()
	default:
		next, _ = backlog.Next(p.State, q.group.Name, q.topic.Name, q.key.Queue)
	}
	return pullResult{status: statusTooSmall, next: min(max(next, held.Min), held.Max), held: held}
}
