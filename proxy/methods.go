package proxy

import (
	"context"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/proxy/internal/session"
)

// Telemetry exchanges settings with a client, and passes on what brokers ask of it.
func (p *Proxy) Telemetry(stream pb.MessagingService_TelemetryServer) error {
	return session.Of(stream.Context()).ServeTelemetry(stream)
}

// SendMessage stores messages of one topic.
func (p *Proxy) SendMessage(ctx context.Context, req *pb.SendMessageRequest) (*pb.SendMessageResponse, error) {
	return p.producers.SendMessage(ctx, req)
}

// EndTransaction commits or rolls back.
func (p *Proxy) EndTransaction(ctx context.Context, req *pb.EndTransactionRequest) (*pb.EndTransactionResponse, error) {
	return p.producers.EndTransaction(ctx, req)
}

// RecallMessage takes a message back that is not delivered yet.
func (p *Proxy) RecallMessage(ctx context.Context, req *pb.RecallMessageRequest) (*pb.RecallMessageResponse, error) {
	return p.producers.RecallMessage(ctx, req)
}

// ReceiveMessage gives messages to a consumer for a time, and waits for some if there are none.
func (p *Proxy) ReceiveMessage(req *pb.ReceiveMessageRequest, stream pb.MessagingService_ReceiveMessageServer) error {
	return p.consumers.ReceiveMessage(req, stream)
}

// PullMessage reads a queue from an offset on.
func (p *Proxy) PullMessage(req *pb.PullMessageRequest, stream pb.MessagingService_PullMessageServer) error {
	return p.consumers.PullMessage(req, stream)
}

// AckMessage notes that messages are done.
func (p *Proxy) AckMessage(ctx context.Context, req *pb.AckMessageRequest) (*pb.AckMessageResponse, error) {
	return p.consumers.AckMessage(ctx, req)
}

// ChangeInvisibleDuration changes how long a message stays with its consumer.
func (p *Proxy) ChangeInvisibleDuration(ctx context.Context, req *pb.ChangeInvisibleDurationRequest) (*pb.ChangeInvisibleDurationResponse, error) {
	return p.consumers.ChangeInvisibleDuration(ctx, req)
}

// ForwardMessageToDeadLetterQueue gives a message up.
func (p *Proxy) ForwardMessageToDeadLetterQueue(ctx context.Context,
	req *pb.ForwardMessageToDeadLetterQueueRequest) (*pb.ForwardMessageToDeadLetterQueueResponse, error) {
	return p.consumers.ForwardMessageToDeadLetterQueue(ctx, req)
}

// SyncLiteSubscription changes the lite topics that a consumer receives.
func (p *Proxy) SyncLiteSubscription(ctx context.Context, req *pb.SyncLiteSubscriptionRequest) (*pb.SyncLiteSubscriptionResponse, error) {
	return p.consumers.SyncLiteSubscription(ctx, req)
}

// UpdateOffset stores the offset of a consumer group in a queue.
func (p *Proxy) UpdateOffset(ctx context.Context, req *pb.UpdateOffsetRequest) (*pb.UpdateOffsetResponse, error) {
	return p.consumers.UpdateOffset(ctx, req)
}

// GetOffset returns the offset of a consumer group in a queue.
func (p *Proxy) GetOffset(ctx context.Context, req *pb.GetOffsetRequest) (*pb.GetOffsetResponse, error) {
	return p.consumers.GetOffset(ctx, req)
}

// QueryOffset returns the offset of the first message of a queue, of its next message, or of the message at a time.
func (p *Proxy) QueryOffset(ctx context.Context, req *pb.QueryOffsetRequest) (*pb.QueryOffsetResponse, error) {
	return p.consumers.QueryOffset(ctx, req)
}
