package proxy

import (
	"context"
	"sync"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"

	"github.com/raftmq/raftmq/proxy/internal/consume"
	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/proxy/internal/session"
)

// sendAttempts is how often a producer tries to send a message.
const sendAttempts = 3

// complete registers a client, and returns its settings with the values of the server. The values of the client are
// returned unchanged, because some clients replace their settings with the answer.
//
// Source: GrpcClientSettingsManager.
func (p *Proxy) complete(ctx context.Context, s *session.Session, settings *pb.Settings) *pb.Settings {
	settings = proto.Clone(settings).(*pb.Settings)
	settings.Metric = &pb.Metric{On: false}
	publishing := settings.GetPublishing()
	if publishing == nil {
		consume.Of(session.NewContext(ctx, s)).Complete(ctx, settings)
		return settings
	}
	s.Registration.Register(ctx)
	publishing.MaxBodySize, publishing.ValidateMessageType = int32(p.options.messageBytesMax()), true
	settings.BackoffPolicy = &pb.RetryPolicy{
		MaxAttempts: sendAttempts,
		Strategy:    consume.Exponential(10*time.Millisecond, time.Second, 2),
	}
	return settings
}

// Heartbeat keeps a client registered with its brokers. If this proxy has not had the settings of the client, the
// heartbeat names its consumer group.
//
// Source: ClientActivity#heartbeat. Difference: clients without settings are no error.
func (p *Proxy) Heartbeat(ctx context.Context, req *pb.HeartbeatRequest) (*pb.HeartbeatResponse, error) {
	s := consume.Of(ctx)
	var mismatch error
	if req.GetClientType() != pb.ClientType_PRODUCER && req.GetGroup() != nil {
		if err := convert.CheckGroup(req.Group); err != nil {
			return nil, err
		}
		s.Registration.SetGroup(req.Group.Name, req.ClientType)
		if session.IsLite(req.ClientType) {
			mismatch = s.CheckLiteGroup(ctx, req.Group.Name)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, session.PresenceTime)
	defer cancel()
	var joining sync.WaitGroup
	defer joining.Wait()
	joining.Go(func() { s.Join(ctx, req.GetGroup().GetName()) })
	s.Registration.Register(ctx) // also after a mismatch, which may rest on old settings of the consumer group
	return &pb.HeartbeatResponse{}, mismatch
}

// NotifyClientTermination ends the session of a client that shuts down.
func (p *Proxy) NotifyClientTermination(ctx context.Context, req *pb.NotifyClientTerminationRequest) (*pb.NotifyClientTerminationResponse, error) {
	consume.Of(ctx).ShutDown(ctx, req.GetGroup().GetName())
	p.sessions.End(ctx, session.Of(ctx))
	return &pb.NotifyClientTerminationResponse{}, nil
}
