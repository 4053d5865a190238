package lightqueue

import (
	"errors"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Offsets of light queues: 14 QUERY_CONSUMER_OFFSET, 15 UPDATE_CONSUMER_OFFSET, 29 SEARCH_OFFSET_BY_TIMESTAMP, 30 GET_MAX_OFFSET, 31 GET_MIN_OFFSET,
// 32 GET_EARLIEST_MSG_STORETIME.
//
// Source: LmqConsumerOffsetManager, AdminBrokerProcessor. Difference: a consumer group without an offset is told the first message, however old that is
// (invariant 2).

const mayQuery = access.Sub | access.Get

type offsetHandler struct{ *Queues }

func newOffsetHandler(d *Deps) *offsetHandler { return &offsetHandler{d.Queues} }

func (h *offsetHandler) Rules() []rpc.Rule {
	if h == nil {
		h = &offsetHandler{}
	}
	onTopic := rpc.OnTopic(mayQuery)
	return []rpc.Rule{
		{Code: protocol.CodeQueryConsumerOffset, Claims: h.claims, Class: protocol.Consume, Needs: rpc.OnTopicAndGroup(mayQuery), Follower: rpc.FollowerForwards, ConfirmLeader: true, Handle: h.query},
		{Code: protocol.CodeUpdateConsumerOffset, Claims: h.claims, Class: protocol.Consume, Needs: rpc.OnTopicAndGroup(access.Sub | access.Update), Follower: rpc.FollowerForwards, Handle: h.update},
		{Code: protocol.CodeSearchOffsetByTimestamp, Claims: h.claims, Class: protocol.Consume, Needs: onTopic, Follower: rpc.FollowerForwards, ConfirmLeader: true, ReadsDisk: true, ReturnsMaxOffset: true, Handle: h.search},
		{Code: protocol.CodeGetMaxOffset, Claims: h.claims, Class: protocol.Consume, Needs: onTopic, Follower: rpc.FollowerForwards, ConfirmLeader: true, ReturnsMaxOffset: true, Handle: h.maxOffset},
		{Code: protocol.CodeGetMinOffset, Claims: h.claims, Class: protocol.Consume, Needs: onTopic, Follower: rpc.FollowerForwards, Handle: h.minOffset},
		{Code: protocol.CodeGetEarliestMsgStoreTime, Claims: h.claims, Class: protocol.Consume, Needs: onTopic, Follower: rpc.FollowerForwards, ReadsDisk: true, Handle: h.earliest},
	}
}

func answerOffset(r *rpc.Request, at offset.Queue) error {
	r.Succeed((&protocol.OffsetResponseHeader{Offset: int64(at)}).AppendFields(nil), nil)
	return nil
}

func (h *offsetHandler) query(r *rpc.Request) error {
	var header protocol.QueryConsumerOffsetHeader
	if err := header.Decode(r.Ext); err != nil {
		return err
	}
	if _, err := h.Open(r, header.Topic, header.QueueID, mayQuery); err != nil {
		return err
	}
	_, c, started := h.State.Light().Consumer(header.Topic, header.ConsumerGroup)
	if !started && r.WantsStoredOffsetOnly(&header) {
		return rpc.Refuse(rpc.ErrNotFound, "%s", protocol.RemarkNoOffsetZero)
	}
	return answerOffset(r, c.Offset())
}

func (h *offsetHandler) update(r *rpc.Request) error {
	var header protocol.UpdateConsumerOffsetHeader
	if err := header.Decode(r.Ext); err != nil {
		return err
	}
	q, err := h.Open(r, header.Topic, header.QueueID, access.Sub|access.Update)
	switch {
	case err != nil:
		return err
	case h.Group(header.ConsumerGroup) == nil:
		return rpc.Refuse(rpc.ErrNoGroup, "Group %s not exist!", rpc.Truncate(header.ConsumerGroup))
	case header.CommitOffset < 0:
		return rpc.Refuse(rpc.ErrBadParameter, "Offset %d is negative", header.CommitOffset)
	case r.IsOneway(), !q.exists:
		h.Commit(r, &q, header.ConsumerGroup, offset.Queue(header.CommitOffset))
		r.Succeed(nil, nil)
		return nil
	}
	// An offset beyond the end must not pass over the messages that are appended before the command is applied.
	command, err := h.commitCommand(r, &q, header.ConsumerGroup, light.Advance, min(offset.Queue(header.CommitOffset), q.Next))
	if err != nil {
		return err
	}
	return h.proposeFor(r, h.commitPayer(r, &q, header.ConsumerGroup, offset.Queue(header.CommitOffset)), command)
}

func (h *offsetHandler) search(r *rpc.Request) error {
	var header protocol.SearchOffsetHeader
	if err := header.Decode(r.Ext); err != nil {
		return err
	}
	if _, err := h.Open(r, header.Topic, header.QueueID, mayQuery); err != nil {
		return err
	}
	before := offset.Queue(0)
	if header.Upper() { // the last message that was not stored later
		header.Timestamp, before = min(header.Timestamp, 1<<62)+1, 1
	}
	at, err := r.Messages(h.State).LightOffsetByTime(header.Topic, header.Timestamp)
	if err != nil {
		return err
	}
	return answerOffset(r, max(at-before, h.State.LightRange(header.Topic).Min))
}

func (h *offsetHandler) maxOffset(r *rpc.Request) error {
	var header protocol.MaxOffsetHeader
	if err := header.Decode(r.Ext); err != nil {
		return err
	}
	q, err := h.Open(r, header.Topic, header.QueueID, mayQuery)
	if err != nil {
		return err
	}
	return answerOffset(r, q.Next)
}

// first returns the light queue of a request with a TopicQueueHeader, and the offset of its first message.
func (h *offsetHandler) first(r *rpc.Request) (name string, at offset.Queue, err error) {
	var header protocol.TopicQueueHeader
	if err := header.Decode(r.Ext); err != nil {
		return "", 0, err
	}
	if _, err := h.Open(r, header.Topic, header.QueueID, mayQuery); err != nil {
		return "", 0, err
	}
	return header.Topic, h.State.LightRange(header.Topic).Min, nil
}

func (h *offsetHandler) minOffset(r *rpc.Request) error {
	_, at, err := h.first(r)
	if err != nil {
		return err
	}
	return answerOffset(r, at)
}

func (h *offsetHandler) earliest(r *rpc.Request) error {
	name, at, err := h.first(r)
	if err != nil {
		return err
	}
	stored, err := r.Messages(h.State).LightStoreTime(name, at)
	if errors.Is(err, commitlog.ErrNotFound) {
		stored = -1
	} else if err != nil {
		return err
	}
	r.Succeed((&protocol.TimestampResponseHeader{Timestamp: stored}).AppendFields(nil), nil)
	return nil
}
