package pop

import (
	"slices"
	"strconv"

	"github.com/raftmq/raftmq/broker/internal/broadcast"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/selector"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// notify serves NOTIFICATION: a long poll that reports whether a message is available, without leasing it.
func (h *handler) notify(r *rpc.Request) error {
	var header protocol.NotificationHeader
	if err := header.Decode(r.Ext); err != nil {
		return err
	}
	initMode := protocol.InitFromFirst
	if _, fromProxy := r.Ext.Get(topicattr.PriorityFloorField); fromProxy { // it precedes the proxy's first pop, and must not choose another start
		initMode = protocol.InitFromLast
	}
	return h.serve(&request{
		rpc:    r,
		notify: true,
		header: protocol.PopMessageHeader{
			ConsumerGroup:  header.ConsumerGroup,
			Topic:          header.Topic,
			QueueID:        header.QueueID,
			MaxMsgNums:     1,
			Order:          header.Order,
			AttemptID:      header.AttemptID,
			ExpressionType: header.ExpressionType,
			Expression:     header.Expression,
			InitMode:       initMode,
		},
	})
}

// nothingMatches reports whether q certainly has no message for a notification with this filter. A notification must
// not skip messages permanently, because the pop that follows may use another filter. The check is therefore limited to
// unitsPerRead new messages. If there are more, the client is told to pop, which moves the consumer group past them.
func (sc *scanner) nothingMatches(b *batch, q *queue, filter selector.Selector) bool {
	until, ok := sc.state.NextLeaseEnd(q.GroupQueue)
	hasExpiredLease := ok && until <= b.now
	if q.isRetry() || hasExpiredLease {
		return false
	}
	end := sc.state.Range(q.key).Max
	floor, _, _ := sc.state.ConsumerOffset(q.Group, q.Topic, q.Queue)
	probe := &batch{request: &request{filter: filter}, messages: b.messages, peek: true, remaining: 1}
	for at, left := floor, offset.Queue(unitsPerRead); ; {
		fresh := sc.state.FreshMessages(q.GroupQueue, at)
		if fresh.Min >= end {
			return true
		}
		count := min(fresh.Max, end) - fresh.Min
		if left -= count; left < 0 {
			return false
		}
		var err error
		if at, err = sc.read(probe, sc.newPart(probe, q), fresh.Min, int(count), nil); err != nil || !probe.hasRoom() || at == fresh.Min {
			return false
		}
	}
}

// peek serves PEEK_MESSAGE: it returns messages that have never been delivered, without leasing them.
func (h *handler) peek(r *rpc.Request) error {
	if err := h.Auth.Reauthorize(r); err != nil { // it may have waited for memory or for the object store
		return err
	}
	var in protocol.PeekMessageHeader
	if err := in.Decode(r.Ext); err != nil {
		return err
	}
	req := &request{
		rpc: r,
		header: protocol.PopMessageHeader{
			ConsumerGroup: in.ConsumerGroup,
			Topic:         in.Topic,
			QueueID:       in.QueueID,
			MaxMsgNums:    in.MaxMsgNums,
			InvisibleTime: 1,
		},
	}
	if err := h.validate(req); err == topics.ErrGroupMissing {
		return h.Topics.CreateGroupForTool(r, in.ConsumerGroup)
	} else if err != nil {
		return err
	}

	b := &batch{request: req, messages: r.Messages(h.State), peek: true, remaining: int(in.MaxMsgNums)}
	header := protocol.PopMessageResponseHeader{PopTime: h.Now().UnixMilli()}
	queues := h.queuesToScan(req)
	if req.followsPriorities() {
		queues = h.orderByPriority(b, slices.DeleteFunc(queues, (*queue).isRetry))
	}
	for _, req := range queues {
		if req.isRetry() || !b.hasRoom() {
			continue
		}
		bounds := h.State.Range(req.key)
		floor, _, _ := h.State.ConsumerOffset(req.Group, req.Topic, req.Queue)
		fresh := h.State.FreshMessages(req.GroupQueue, max(floor, bounds.Min))
		if fresh.Min >= bounds.Max {
			continue
		}
		part := h.scanner.newPart(b, req)
		next, err := h.scanner.peekRange(b, part, offset.Range{Min: fresh.Min, Max: min(fresh.Max, bounds.Max)})
		if err != nil {
			return err
		}
		header.Rest += int64(bounds.Max - next)
		header.AddQueue(req.receiptMark, req.Queue, offsetsOf(part.Messages))
	}

	if b.awaited > 0 {
		r.ArchiveWait = nil // that wait ends when this call returns
		r.AwaitReply(b.awaited, func() { h.Workers.Serve(h.State, h.Gate, r, func() error { return h.peek(r) }) })
		return nil
	}
	if len(b.body) == 0 {
		r.Respond(protocol.PullNotFound, protocol.PullNoMessageInQueue, header.AppendFields(nil), nil)
		return nil
	}
	r.Respond(protocol.Success, protocol.PullFound, header.AppendFields(nil), b.body)
	return nil
}

// peekRange adds the first messages in r to part, and returns the offset at which it stopped. The holes of a compacted
// queue do not count.
func (sc *scanner) peekRange(b *batch, part *batchPart, r offset.Range) (next offset.Queue, err error) {
	for next = r.Min; ; {
		from := sc.state.SkipHole(part.queue.key, next)
		if from >= r.Max {
			return r.Max, nil
		}
		next, err = sc.read(b, part, from, int(min(r.Max-from, offset.Queue(b.remaining))), nil)
		if err != nil || next == from || !b.hasRoom() || !b.topic.Compacted() {
			return next, err
		}
	}
}

// pollingInfo serves POLLING_INFO: it returns the number of requests parked for a consumer group, topic and queue id.
func (h *handler) pollingInfo(r *rpc.Request) error {
	var header protocol.PollingInfoHeader
	if err := header.Decode(r.Ext); err != nil {
		return err
	}
	t, err := h.readableTopic(header.Topic, header.QueueID)
	if err != nil {
		return err
	}
	g := h.State.Group(header.ConsumerGroup)
	if g == nil && h.Settings.CreatesGroup(header.ConsumerGroup) && !r.IsFromOwnClient() {
		r.Succeed((&protocol.PollingInfoResponseHeader{}).AppendFields(nil), nil)
		return nil
	}
	if g == nil {
		return rpc.Refuse(rpc.ErrNoGroup, "%s", protocol.RemarkNoSubscriptionGroup(header.ConsumerGroup))
	}

	if err := h.supersede(r, g, t); err != nil {
		return err
	}

	wq := h.polls.waitQueueOf(groupTopic{g.Name, t.Name})
	if wq == nil {
		return raftlog.ErrNotLeader
	}
	wq.mu.Lock()
	defer wq.mu.Unlock()
	count := 0
	for key, waiting := range wq.waiting {
		if key.queueID == header.QueueID {
			count += len(waiting)
		}
	}

	fields := (&protocol.PollingInfoResponseHeader{Polling: int32(count)}).AppendFields(nil)
	if reader, err := broadcast.Reader(r, g); err == nil {
		if joined := broadcast.PlaceOf(h.State, reader, t.Name).Joined; joined != 0 {
			fields = fields.Set(protocol.FieldJoined, strconv.FormatInt(joined, 10))
		}
	}
	r.Succeed(fields, nil)
	return nil
}
