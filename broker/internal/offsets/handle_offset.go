package offsets

import (
	"cmp"
	"time"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Consumer offsets: 14 QUERY_CONSUMER_OFFSET, 15 UPDATE_CONSUMER_OFFSET.
//
// Source: ConsumerManageProcessor. Differences: both are the leader's; a two-way commit is answered after it is
// applied on a majority, one-way commits are gathered (design D20); a reset voids older commits by its generation instead of a pending
// table (handle_reset.go). A one-way commit that came through another member may be older than the client's last one, which went to the
// leader itself: it lay in the socket of a process that was paused, or had been gathered there when leadership was lost. So it only raises an
// offset; a client that really went back says so again within its 5 s, to the leader.

// offsetHandler serves consumer offsets on the leader.
type offsetHandler struct {
	state     *state.State
	committer *Committer
	gate      *rpc.Gate
	initial   *Initial
	consumers clients.Consumers
	owners    *clients.QueueOwners
}

func newOffsetHandler(d *Deps) *offsetHandler {
	return &offsetHandler{state: d.State, committer: d.Committer, gate: d.Gate, initial: d.InitialOffsets, consumers: d.Consumers, owners: d.Owners}
}

func (h *offsetHandler) Rules() []rpc.Rule {
	return []rpc.Rule{
		{Code: protocol.CodeQueryConsumerOffset, Class: protocol.Consume, Needs: rpc.OnTopicAndGroup(access.Sub | access.Get), Follower: rpc.FollowerForwards, ConfirmLeader: true, Handle: h.query, ErrorDelay: h.errorDelayForOldJava,
			Note: "Returns offset 0 for a new consumer group on a queue that has never had a message, as 4.x does; 5.x returns 22, which can make the consumer group miss the first message. Ignores setZeroIfNotFound from Java 5.0.0, which always sends false. Java consumers before 5.0 that start from the first offset treat an error response as 22, so their errors are delayed by 5.5 s, until the call has timed out"},
		{Code: protocol.CodeUpdateConsumerOffset, Class: protocol.Consume, Needs: rpc.OnTopicAndGroup(access.Sub | access.Update), Follower: rpc.FollowerForwards, Handle: h.update},
	}
}

func offsetField(o offset.Queue) protocol.Fields {
	return (&protocol.OffsetResponseHeader{Offset: int64(o)}).AppendFields(nil)
}

func (h *offsetHandler) query(r *rpc.Request) error {
	var q protocol.QueryConsumerOffsetHeader
	if err := q.Decode(r.Ext); err != nil {
		return err
	}
	c, gathered := h.committer.gathered(offsetKey{q.ConsumerGroup, q.Topic, q.QueueID}) // read this first, since it may be applied meanwhile
	_, generation, stored := h.state.ConsumerOffset(q.ConsumerGroup, q.Topic, q.QueueID)
	if !stored {
		h.committer.noteQuery(r, state.GroupQueue{Group: q.ConsumerGroup, Topic: q.Topic, Queue: q.QueueID})
	}
	if gathered && c.Generation == generation {
		r.Succeed(offsetField(c.Offset), nil)
		return nil
	}
	if o, ok := backlog.Next(h.initial.State, q.ConsumerGroup, q.Topic, q.QueueID); ok {
		r.Succeed(offsetField(o), nil)
		return nil
	}
	if r.WantsStoredOffsetOnly(&q) {
		return rpc.Refuse(rpc.ErrNotFound, "%s", protocol.RemarkNoOffsetZero)
	}
	h.initial.runOnWorker(r, func() error {
		o, ok, err := h.initial.forQuery(q.ConsumerGroup, q.Topic, q.QueueID)
		if err != nil {
			return err
		}
		if !ok {
			return cmp.Or(h.initial.expectChoice(r, q.ConsumerGroup, q.Topic, q.QueueID), rpc.Refuse(rpc.ErrNotFound, "%s", protocol.RemarkNoOffset))
		}
		r.Succeed(offsetField(o), nil)
		return nil
	})
	return nil
}

func (h *offsetHandler) update(r *rpc.Request) error {
	var q protocol.UpdateConsumerOffsetHeader
	if err := q.Decode(r.Ext); err != nil {
		return err
	}
	g := h.state.Group(q.ConsumerGroup)
	if g == nil {
		return rpc.Refuse(rpc.ErrNoGroup, "Group %s not exist!", q.ConsumerGroup)
	}
	t := h.state.Topic(q.Topic)
	if t == nil {
		return rpc.Refuse(rpc.ErrNoTopic, "Topic %s not exist!", q.Topic)
	}
	if q.QueueID < 0 || q.QueueID >= max(t.ReadQueues, t.WriteQueues) {
		return rpc.Refuse(rpc.ErrBadParameter, "QueueId %d is not one of topic %s", q.QueueID, q.Topic)
	}
	if q.CommitOffset < 0 {
		return rpc.Refuse(rpc.ErrBadParameter, "Offset %d is negative", q.CommitOffset)
	}
	h.owners.RecordCommit(g.Name, consumequeue.Key{Topic: t.ID, Queue: q.QueueID}, r.Client)
	c := state.OffsetCommit{Group: g.Name, Topic: t.Name, Queue: q.QueueID, Offset: offset.Queue(q.CommitOffset)}
	if r.IsOneway() {
		h.committer.Add(c, r)
		r.Succeed(nil, nil)
		r.Recycle() // the committer keeps nothing of it
		return nil
	}
	if h.committer.Guard.predatesReset(c, r, true) {
		return rpc.Refuse(rpc.ErrSystem, "the offset of consumer group %s was reset, and this client has yet to pull from the new one", g.Name)
	}
	// The client may have given up on a commit that has waited at another member, and have sent a later one here.
	if _, waited := r.Ext.Get(rpc.TimeLeftKey); waited && r.Forwarded && h.committer.lowers(c) {
		return rpc.Refuse(rpc.ErrSystem, "this commit would lower the offset, and may be outdated because it has waited for a leader; send it again")
	}
	return h.committer.propose(h.committer.log.ChargedTo(r), c, &rpc.Responder{Request: r, Gate: h.gate})
}

// errorDelayForOldJava returns how long to delay an error response to QUERY_CONSUMER_OFFSET. Java clients before 5.0 wait 5 s for the offset and treat every
// error as "no offset" (RemoteBrokerOffsetStore#readOffset). Those that then start at the first message would read the whole queue again, so their call
// is left to time out. A timeout also closes their connection, so consumers whose heartbeat named another starting point get the error at once.
// rpc.Request.FollowsFailedOffsetQuery protects those.
func (h *offsetHandler) errorDelayForOldJava(r *rpc.Request, resp *remoting.Command) time.Duration {
	q, asks := r.OffsetQuery()
	if !asks || r.Language != protocol.Java || r.Version >= protocol.VersionOffsetNotFound || resp.Code == protocol.QueryNotFound {
		return 0
	}
	if h != nil { // h is nil while the member starts
		if v, known := h.consumers.Group(q.ConsumerGroup); known && v.ConsumeFromWhere != fromFirst {
			return 0
		}
	}
	return 5500 * time.Millisecond
}

// fromFirst is the ConsumeFromWhere of consumers that begin at the first message.
const fromFirst = "CONSUME_FROM_FIRST_OFFSET"
