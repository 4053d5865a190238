package consume

import (
	"context"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// AckMessage acknowledges messages. Repeating an acknowledgement succeeds. The handle of a message that another
// consumer has received since is invalid.
func (p *Service) AckMessage(ctx context.Context, req *pb.AckMessageRequest) (*pb.AckMessageResponse, error) {
	if err := checkConsumer(req.Group, req.Topic); err != nil {
		return nil, err
	}
	if len(req.Entries) == 0 {
		return nil, convert.Refuse(pb.Code_BAD_REQUEST, "the request has no entries, which name the messages to acknowledge")
	}
	s := Of(ctx)
	resp := &pb.AckMessageResponse{Entries: make([]*pb.AckMessageResultEntry, len(req.Entries))}
	held := map[string]acks{} // by broker
	for i, e := range req.Entries {
		resp.Entries[i] = &pb.AckMessageResultEntry{MessageId: e.MessageId, ReceiptHandle: e.ReceiptHandle}
		l, err := leaseOf(req.Group, req.Topic, e.ReceiptHandle, e.GetLiteTopic())
		if err != nil {
			resp.Entries[i].Status = convert.StatusOf(err)
			continue
		}
		s.leases.renewals.finish(l)
		name := l.receipt.BrokerName
		held[name] = append(held[name], ack{l, resp.Entries[i]})
	}
	s.leases.acknowledgeAll(ctx, held)
	resp.Status = overall(resp.Entries)
	return resp, nil
}

// acknowledge acknowledges one message. With dead, the message also goes to the dead-letter queue.
func (k *leaseKeeper) acknowledge(ctx context.Context, l lease, dead bool) error {
	err := k.sendAck(ctx, l, dead)
	if err == nil {
		k.renewals.settle(l)
	}
	return err
}

func (k *leaseKeeper) sendAck(ctx context.Context, l lease, dead bool) error {
	h := protocol.AckMessageHeader{
		ConsumerGroup: l.group,
		Topic:         l.topic,
		QueueID:       l.receipt.QueueID,
		Receipt:       l.receipt.String(),
		Offset:        l.receipt.QueueOffset,
		DeadLetter:    dead,
		LiteTopic:     l.liteTopic,
	}
	_, err := k.consumer.Brokers.InvokeIdempotent(ctx, l.receipt.BrokerName, brokers.Command(protocol.CodeAckMessage, &h, nil))
	return leaseError(err)
}

// overall returns the status that all entries have, or MULTIPLE_RESULTS if they differ.
func overall(entries []*pb.AckMessageResultEntry) *pb.Status {
	first := entries[0].Status
	for _, e := range entries {
		if e.Status.Code != first.Code {
			return &pb.Status{Code: pb.Code_MULTIPLE_RESULTS, Message: "the entries have different results"}
		}
	}
	return first
}
