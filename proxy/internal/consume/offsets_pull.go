package consume

import (
	"context"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// PullMessage reads a queue from an offset on. It takes no lease and stores no offset.
func (p *Service) PullMessage(req *pb.PullMessageRequest, stream pb.MessagingService_PullMessageServer) error {
	q := req.GetMessageQueue()
	if err := checkConsumer(req.Group, q.GetTopic()); err != nil {
		return err
	}
	if req.BatchSize < 1 {
		return convert.Refuse(pb.Code_BAD_REQUEST, "batch_size is %d, it has to be 1 or more", req.BatchSize)
	}
	kind, expression, err := filterOf(req.FilterExpression)
	if err != nil {
		return err
	}

	poll, answerBy := pollTime(stream.Context(), req.LongPollingTimeout)
	ctx, cancel := context.WithDeadline(stream.Context(), answerBy)
	defer cancel()
	if req.Offset < 0 {
		first, err := p.queues.queueOffset(ctx, q, protocol.CodeGetMinOffset, minOffsetOf(q))
		if err != nil {
			return err
		}
		return writePulled(stream, convert.Refuse(pb.Code_ILLEGAL_OFFSET, "offset %d is negative", req.Offset), nil, first)
	}

	h := protocol.PullMessageHeader{
		ConsumerGroup:        req.Group.Name,
		Topic:                q.Topic.Name,
		QueueID:              q.Id,
		QueueOffset:          req.Offset,
		MaxMsgNums:           min(req.BatchSize, BatchMax),
		SysFlag:              protocol.PullSubscription | protocol.PullSuspend,
		SuspendTimeoutMillis: poll.Milliseconds(),
		Subscription:         expression,
		ExpressionType:       kind,
	}
	return p.queues.pull(ctx, q, &h, stream)
}

// pull repeats its request while the broker redirects it to the leader, or has passed only messages that the filter
// rejects.
func (qr *queueReader) pull(ctx context.Context, q *pb.MessageQueue, h *protocol.PullMessageHeader, stream pb.MessagingService_PullMessageServer) error {
	for {
		resp, err := qr.askQueue(ctx, q, protocol.CodePullMessage, h, protocol.PullNotFound, protocol.PullRetryImmediately, protocol.PullOffsetMoved)
		if ctx.Err() != nil && stream.Context().Err() == nil {
			return writePulled(stream, errNoMessage, nil, h.QueueOffset)
		}
		if err != nil {
			return err
		}
		var at protocol.PullMessageResponseHeader
		if err := at.Decode(resp.Ext); err != nil {
			return err
		}
		switch resp.Code {
		case protocol.Success:
			defer Of(stream.Context()).service.countDelivery(stream.Context(), int64(len(resp.Body)))()
			return writePulled(stream, nil, resp, at.NextBeginOffset)
		case protocol.PullNotFound:
			return writePulled(stream, errNoMessage, nil, at.NextBeginOffset)
		case protocol.PullOffsetMoved:
			return writePulled(stream, convert.Refuse(pb.Code_ILLEGAL_OFFSET, "queue %d of topic %s has messages from %d to %d, not at %d",
				q.Id, q.Topic.Name, at.MinOffset, at.MaxOffset, h.QueueOffset), nil, at.NextBeginOffset)
		}
		h.QueueOffset = at.NextBeginOffset
	}
}

// writePulled writes a status, the pulled messages and the offset of the next pull.
func writePulled(stream pb.MessagingService_PullMessageServer, verdict error, resp *remoting.Command, next int64) error {
	elements := []*pb.PullMessageResponse{{Content: &pb.PullMessageResponse_Status{Status: convert.StatusOf(verdict)}}}
	if resp != nil {
		messages, err := messagesOf(resp)
		if err != nil {
			return err
		}
		for i := range messages {
			elements = append(elements, &pb.PullMessageResponse{Content: &pb.PullMessageResponse_Message{Message: convert.Delivery(&messages[i])}})
		}
	}
	elements = append(elements, &pb.PullMessageResponse{Content: &pb.PullMessageResponse_NextOffset{NextOffset: next}})
	for _, e := range elements {
		if err := stream.Send(e); err != nil {
			return err
		}
	}
	return nil
}
