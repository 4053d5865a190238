package consume

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// errNoMessage answers a receive that has found no message. Clients then ask again.
var errNoMessage = convert.Refuse(pb.Code_MESSAGE_NOT_FOUND, "no new message")

// errAskAgain makes a receive succeed without a message. Clients ask again at once, unless they have dropped the
// assignment.
var errAskAgain = errors.New("ask again")

// ElementMax is gRPC's default limit for one element of a stream, which the clients for C#, Node and Rust keep. They
// fail the whole receive on a larger one. Such a message is therefore sent alone, and each failure counts as a
// delivery: it reaches a client that can read it, or becomes a dead letter.
const ElementMax = 4 << 20

// ReceiveMessage gives messages to a consumer for a time, and waits for some if there are none.
//
// Source: ReceiveMessageActivity of RocketMQ's proxy. Differences: a client that goes away, or does not get the answer,
// leaves no message leased; short waits are short; a client whose settings are not known is served; a simple consumer
// is served from all broker groups; a push consumer gets no more than keeps its listeners busy.
func (p *Service) ReceiveMessage(req *pb.ReceiveMessageRequest, stream pb.MessagingService_ReceiveMessageServer) error {
	r, err := newReceive(stream.Context(), req)
	if err != nil {
		return err
	}
	s, take := r.consumer, r.takeForSimple
	if r.push != nil {
		take = r.takeForPush
	}

	ctx, cancel := context.WithDeadline(stream.Context(), r.answerBy)
	defer cancel()
	messages, err := take(ctx)

	if errors.Is(stream.Context().Err(), context.Canceled) {
		s.leases.renewals.doubtRecent()
	}
	if err == nil && !r.lite { // after the answer, which must not wait for a heartbeat
		defer s.Registration.AddSubscription(stream.Context(), &pb.SubscriptionEntry{Topic: r.topic, Expression: req.FilterExpression})
	}
	switch {
	case errors.Is(err, errAskAgain):
		_, err = writeMessages(stream, nil)
		return err
	case errors.Is(err, context.DeadlineExceeded) && r.failsIfUnanswered():
		return convert.Refuse(pb.Code_PROXY_TIMEOUT, "broker group %s has not answered in time", r.broker)
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, errNoMessage), err == nil && len(messages) == 0:
		return errNoMessage
	case err != nil && r.lite:
		return s.lite.explain(ctx, err, r.header.ConsumerGroup, r.topic.Name)
	case client.IsCode(err, protocol.NoPermission) && strings.Contains(err.Error(), topicattr.AttributeLiteParent):
		return convert.Refuse(pb.Code_ILLEGAL_CONSUMER_GROUP, "%v", err) // an ordinary consumer in a lite group
	case err != nil:
		return err
	}
	return r.answer(stream, messages)
}

// takeForSimple returns the messages for one answer to a consumer whose leases are not renewed.
func (r *receive) takeForSimple(ctx context.Context) ([]received, error) {
	messages, err := r.takeAnywhere(ctx)
	if err == nil && !r.lite {
		r.consumer.rotation.end(&r.header)
	}
	return r.cutAtOversize(messages), err
}

// cutAtOversize returns the messages before the first oversize one, or that one alone, and gives the others back.
func (r *receive) cutAtOversize(messages []received) []received {
	large := slices.IndexFunc(messages, isOversize)
	if large < 0 {
		return messages
	}
	keep := max(large, 1)
	r.consumer.leases.giveBack(leasesOf(messages[keep:]))
	return messages[:keep]
}

// answer writes messages to the client, and ends the leases of those that it cannot have got.
func (r *receive) answer(stream pb.MessagingService_ReceiveMessageServer, messages []received) error {
	s := r.consumer
	var size int64
	for _, m := range messages {
		size += int64(len(m.message.Body))
	}
	done := s.service.countDelivery(stream.Context(), size)
	written, err := writeMessages(stream, messages)
	done()
	if err == nil {
		err = stream.Context().Err()
	}
	switch {
	case err == nil:
	case s.traits.keepsPartial:
		if r.push != nil {
			s.leases.renewals.doubt(r.push)
		}
		s.leases.giveBack(leasesOf(messages[written:]))
	case isOversize(messages[0]):
		s.leases.failDelivery(leasesOf(messages))
	default:
		s.leases.giveBack(leasesOf(messages))
	}
	return err
}

// isOversize reports whether m exceeds ElementMax. Only a large body is worth the exact count: properties have at most
// 32 KiB.
func isOversize(m received) bool {
	return len(m.message.Body) > ElementMax/2 && proto.Size(messageElement(m)) > ElementMax
}

func messageElement(m received) *pb.ReceiveMessageResponse {
	return &pb.ReceiveMessageResponse{Content: &pb.ReceiveMessageResponse_Message{Message: m.message}}
}

// writeMessages returns how many of the messages may have reached the client.
func writeMessages(stream pb.MessagingService_ReceiveMessageServer, messages []received) (written int, err error) {
	if err := stream.Send(&pb.ReceiveMessageResponse{Content: &pb.ReceiveMessageResponse_Status{Status: convert.StatusOf(nil)}}); err != nil {
		return 0, err
	}
	for i, m := range messages {
		if err := stream.Send(messageElement(m)); err != nil {
			return i, err
		}
	}
	return len(messages),
		stream.Send(&pb.ReceiveMessageResponse{Content: &pb.ReceiveMessageResponse_DeliveryTimestamp{DeliveryTimestamp: timestamppb.New(time.Now())}})
}
