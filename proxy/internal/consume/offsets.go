package consume

import (
	"context"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// RocketMQ's schema has the methods for offsets and pulls, but its own proxy does not serve them.

// UpdateOffset stores the offset of a consumer group in a queue.
func (p *Service) UpdateOffset(ctx context.Context, req *pb.UpdateOffsetRequest) (*pb.UpdateOffsetResponse, error) {
	if err := checkConsumer(req.Group, req.GetMessageQueue().GetTopic()); err != nil {
		return nil, err
	}
	first, err := p.queues.queueOffset(ctx, req.MessageQueue, protocol.CodeGetMinOffset, minOffsetOf(req.MessageQueue))
	if err != nil {
		return nil, err
	}
	end, err := p.queues.queueOffset(ctx, req.MessageQueue, protocol.CodeGetMaxOffset, maxOffsetOf(req.MessageQueue))
	if err != nil {
		return nil, err
	}
	if req.Offset < first || req.Offset > end {
		return nil, convert.Refuse(pb.Code_ILLEGAL_OFFSET, "offset %d is outside of queue %d of topic %s, which has messages from %d to %d",
			req.Offset, req.MessageQueue.Id, req.MessageQueue.Topic.Name, first, end)
	}
	h := protocol.UpdateConsumerOffsetHeader{
		ConsumerGroup: req.Group.Name,
		Topic:         req.MessageQueue.Topic.Name,
		QueueID:       req.MessageQueue.Id,
		CommitOffset:  req.Offset,
	}
	_, err = p.queues.askQueue(ctx, req.MessageQueue, protocol.CodeUpdateConsumerOffset, &h)
	return &pb.UpdateOffsetResponse{}, err
}

// GetOffset returns the offset of a consumer group in a queue.
func (p *Service) GetOffset(ctx context.Context, req *pb.GetOffsetRequest) (*pb.GetOffsetResponse, error) {
	if err := checkConsumer(req.Group, req.GetMessageQueue().GetTopic()); err != nil {
		return nil, err
	}
	h := protocol.QueryConsumerOffsetHeader{
		ConsumerGroup: req.Group.Name,
		Topic:         req.MessageQueue.Topic.Name,
		QueueID:       req.MessageQueue.Id,
	}
	at, err := p.queues.queueOffset(ctx, req.MessageQueue, protocol.CodeQueryConsumerOffset, &h)
	if client.IsCode(err, protocol.QueryNotFound) {
		err = convert.Refuse(pb.Code_OFFSET_NOT_FOUND, "group %s has no offset in queue %d of topic %s", h.ConsumerGroup, h.QueueID, h.Topic)
	}
	return &pb.GetOffsetResponse{Offset: at}, err
}

// QueryOffset returns the offset of the first message, of the next one, or of the first that was stored at a time or
// later.
func (p *Service) QueryOffset(ctx context.Context, req *pb.QueryOffsetRequest) (*pb.QueryOffsetResponse, error) {
	q := req.GetMessageQueue()
	if err := convert.CheckTopic(q.GetTopic()); err != nil {
		return nil, err
	}
	code, header := protocol.CodeGetMinOffset, minOffsetOf(q)
	switch req.QueryOffsetPolicy {
	case pb.QueryOffsetPolicy_BEGINNING:
	case pb.QueryOffsetPolicy_END:
		code, header = protocol.CodeGetMaxOffset, maxOffsetOf(q)
	case pb.QueryOffsetPolicy_TIMESTAMP:
		if req.Timestamp == nil {
			return nil, convert.Refuse(pb.Code_BAD_REQUEST, "policy TIMESTAMP needs a timestamp")
		}
		code, header = protocol.CodeSearchOffsetByTimestamp,
			&protocol.SearchOffsetHeader{Topic: q.Topic.Name, QueueID: q.Id, Timestamp: req.Timestamp.AsTime().UnixMilli()}
	default:
		return nil, convert.Refuse(pb.Code_BAD_REQUEST, "policy %d is unknown; BEGINNING, END and TIMESTAMP are possible", req.QueryOffsetPolicy)
	}
	at, err := p.queues.queueOffset(ctx, q, code, header)
	return &pb.QueryOffsetResponse{Offset: at}, err
}

func minOffsetOf(q *pb.MessageQueue) protocol.Header {
	return &protocol.TopicQueueHeader{Topic: q.Topic.Name, QueueID: q.Id}
}

func maxOffsetOf(q *pb.MessageQueue) protocol.Header {
	return &protocol.MaxOffsetHeader{Topic: q.Topic.Name, QueueID: q.Id, Committed: true}
}

// queueReader serves the requests that name one queue: offset queries and pulls.
type queueReader struct {
	routes *brokers.Router
}

// queueOffset asks for an offset of a queue.
func (qr *queueReader) queueOffset(ctx context.Context, q *pb.MessageQueue, code int32, header protocol.Header) (int64, error) {
	resp, err := qr.askQueue(ctx, q, code, header)
	if err != nil {
		return 0, err
	}
	var h protocol.OffsetResponseHeader
	err = h.Decode(resp.Ext)
	return h.Offset, err
}

// askQueue sends a request to the broker that has a queue. All requests here may be executed twice.
func (qr *queueReader) askQueue(ctx context.Context, q *pb.MessageQueue, code int32, header protocol.Header, ok ...int32) (*remoting.Command, error) {
	broker, err := qr.brokerOf(ctx, q)
	if err != nil {
		return nil, err
	}
	return Of(ctx).Brokers.InvokeIdempotent(ctx, broker, brokers.Command(code, header, nil), ok...)
}

// brokerOf returns the broker that a queue names, if the topic has that queue.
func (qr *queueReader) brokerOf(ctx context.Context, q *pb.MessageQueue) (string, error) {
	route, err := qr.routes.Route(ctx, q.Topic.Name)
	if err != nil {
		return "", err
	}
	named := q.GetBroker().GetName()
	for _, known := range route.ReadQueues() {
		if known.Broker == named && known.ID == q.Id {
			return named, nil
		}
	}
	return "", convert.Refuse(pb.Code_BAD_REQUEST, "topic %s has no queue %d on broker %q that can be read", q.Topic.Name, q.Id, named)
}
