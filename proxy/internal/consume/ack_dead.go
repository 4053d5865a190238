package consume

import (
	"context"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
)

// ForwardMessageToDeadLetterQueue makes a message a dead letter, for a push consumer that retries by itself. Repeating
// the request makes no second dead letter.
func (p *Service) ForwardMessageToDeadLetterQueue(ctx context.Context,
	req *pb.ForwardMessageToDeadLetterQueueRequest) (*pb.ForwardMessageToDeadLetterQueueResponse, error) {
	if err := checkConsumer(req.Group, req.Topic); err != nil {
		return nil, err
	}
	s := Of(ctx)
	l, known := lease{}, false
	if req.ReceiptHandle == "" { // C++
		l, known = s.leases.renewals.ofMessage(req.Group.Name, req.Topic.Name, req.MessageId)
	}
	if !known {
		var err error
		if l, err = leaseOf(req.Group, req.Topic, req.ReceiptHandle, req.GetLiteTopic()); err != nil {
			return nil, err
		}
	}
	s.leases.renewals.finish(l)
	return &pb.ForwardMessageToDeadLetterQueueResponse{}, s.leases.acknowledge(ctx, l, true)
}
