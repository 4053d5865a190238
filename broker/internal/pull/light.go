package pull

import (
	"hash/maphash"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/lightqueue"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A pull of a light queue differs from that of a topic in where its messages and offsets are, and in two rules. A pull
// below the first message continues there, without code 21, because the offsets of a new light queue need not begin at
// 0. And a light queue that does not exist is an empty one.

// noParent stands for the parent topic of a light queue that has never had a message.
var noParent = &state.Topic{Perm: protocol.PermRead}

var lightSeed = maphash.MakeSeed()

// lightKey returns the key under which the pulls of a light queue are parked. No topic has id 0. Names with equal
// hashes only wake each other's pulls.
func lightKey(name string) consumequeue.Key {
	return consumequeue.Key{Queue: int32(maphash.String(lightSeed, name))}
}

// LightChanged wakes the pulls of light queues that have new messages. It is called on the Apply goroutine.
func (h *LongPolls) LightChanged(changes []light.Change) {
	if h.count.Load() == 0 {
		return
	}
	for i := range changes {
		if changes[i].Kind == light.Appended {
			k := lightKey(changes[i].Queue)
			h.shard(k).touch(k)
		}
	}
}

// held returns the offsets of the messages in the queue of q. For a light queue, any goroutine may call it on a parked
// pull.
func (q *pull) held(s *state.State) offset.Range {
	if q.lightName != "" {
		return s.LightRange(q.lightName)
	}
	return s.Range(q.key)
}

// hasFrom reports whether the queue of q has a message at or after an offset. The end of an empty light queue may rise
// without a message.
func (q *pull) hasFrom(s *state.State, from offset.Queue) bool {
	held := q.held(s)
	return held.Max > from && (q.lightName == "" || held.Max > held.Min)
}

// checkLight is the part of check that finds the queue.
func (q *pull) checkLight(p *puller, r *rpc.Request) error {
	if q.lightName == "" {
		q.lightName = strings.Clone(q.header.Topic)
		q.key = lightKey(q.lightName)
	}
	opened, err := p.lightQueues.Open(r, q.lightName, q.header.QueueID, access.Sub)
	if err != nil {
		return err
	}
	if q.light, q.topic = &opened, opened.Topic; q.topic == nil {
		q.topic = noParent
	}
	if q.topic.Perm&protocol.PermRead == 0 {
		return rpc.Forbidden(protocol.ForbiddenTopic, "the topic["+q.topic.Name+"] pulling message is forbidden")
	}
	if q.hasOffset() {
		q.from = max(q.from, q.held(p.State).Min)
	}
	return nil
}

// readLight is the part of read that follows the check for a stale follower.
func (q *pull) readLight(p *puller, r *rpc.Request) (res pullResult) {
	res.held = q.held(p.State)
	switch res.next = max(q.from, res.held.Min); {
	case res.next > res.held.Max:
		res.status, res.next = statusBeyondEnd, res.held.Max
		return res
	case res.next == res.held.Max:
		res.status = statusAtEnd
		return res
	}

	began := time.Now()
	batch, err := p.State.NonBlocking().ReadLight(state.LightRead{
		Queue:    q.lightName,
		Count:    q.grant.Messages(q.max),
		BytesMax: q.grant.Bytes(BytesMax),
		WantsTag: q.filter.MayMatch,
		Wants:    q.filter.StoredFilter(),
		Reserve:  r.ReserveReply,
	}, res.next)
	p.metrics.RecordScan(time.Since(began))
	if !q.light.IsParentOf(&batch) { // the client pulls again, and its permission is checked for the new parent
		res.status = statusNoMatch
		return res
	}
	if res.awaited = batch.Awaited; res.awaited > 0 {
		return res
	}

	for _, m := range batch.Messages {
		if res.body, res.err = lightqueue.AppendMessage(res.body, m, nil); res.err != nil {
			return res
		}
	}
	passed := batch.Next > res.next
	res.count = len(batch.Messages)
	res.next = batch.Next
	res.held.Max = max(res.held.Max, batch.Next)

	switch {
	case res.count > 0:
		res.status = statusFound
	case err == nil, tier.IsReadFailure(err) && passed:
		res.status = statusNoMatch
	case isLocalDamage(err) && !q.leads: // another member has an intact copy
		return homeResult(q)
	default:
		res.err = err
	}
	return res
}
