package proxy

import (
	"context"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/proxy/internal/session"
)

// answers has the type of the answer to each method, by its full name. All of them have a field "status".
var answers = func() map[string]protoreflect.MessageType {
	all := map[string]protoreflect.MessageType{}
	service := pb.File_apache_rocketmq_v2_service_proto.Services().ByName("MessagingService")
	for i := range service.Methods().Len() {
		m := service.Methods().Get(i)
		answer, err := protoregistry.GlobalTypes.FindMessageByName(m.Output().FullName())
		if err != nil {
			panic(err) // the generated code registers it
		}
		all[fmt.Sprintf("/%s/%s", service.FullName(), m.Name())] = answer
	}
	return all
}()

// failure returns the answer of a method that has failed with err.
func failure(method string, err error) proto.Message {
	answer := answers[method].New()
	setStatus(answer, convert.StatusOf(err))
	return answer.Interface()
}

func setStatus(answer protoreflect.Message, s *pb.Status) {
	answer.Set(answer.Descriptor().Fields().ByName("status"), protoreflect.ValueOfMessage(s.ProtoReflect()))
}

// interceptor wraps every gRPC method. It finds the session, turns errors and panics into a response status, and counts
// the request.
type interceptor struct {
	sessions  *session.Table
	logger    hclog.Logger
	requests  *prometheus.CounterVec
	successes sync.Map // the counters of requests with the code OK, by method
}

// answerUnary calls a method for the session of its client. An error becomes the status of the answer; an answer
// without a status is a success.
func (i *interceptor) answerUnary(ctx context.Context, req any, info *grpc.UnaryServerInfo, serve grpc.UnaryHandler) (any, error) {
	ctx, cancel := inTime(brokers.WithCredentials(ctx, brokers.CredentialsOf(ctx)), info == sendInfo) // they are parsed only once
	defer cancel()
	defer session.ConnectionOf(ctx).Begin().End()
	var resp any
	s, err := i.sessions.Of(ctx)
	if err == nil {
		defer i.sessions.Release(s)
		resp, err = i.guard(info.FullMethod, func() (any, error) { return serve(session.NewContext(ctx, s), req) })
	}
	if err != nil {
		resp = failure(info.FullMethod, err)
	}
	answer := resp.(interface {
		proto.Message
		GetStatus() *pb.Status
	})
	if answer.GetStatus() == nil {
		setStatus(answer.ProtoReflect(), convert.StatusOf(nil))
	}
	i.ended(info.FullMethod, answer.GetStatus().GetCode())
	return resp, nil
}

// answerStream is answerUnary for streams: an error becomes their last element. Those of Telemetry end with an error of
// gRPC.
func (i *interceptor) answerStream(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, serve grpc.StreamHandler) error {
	if info.FullMethod == sendInfo.FullMethod {
		return serve(srv, stream) // serveSend calls answerUnary
	}
	defer session.ConnectionOf(stream.Context()).Begin().End()
	s, err := i.sessionOfStream(stream.Context())
	if err == nil {
		defer i.sessions.Release(s)
		_, err = i.guard(info.FullMethod, func() (any, error) {
			return nil, serve(srv, &sessionStream{stream, session.NewContext(stream.Context(), s)})
		})
	}
	i.ended(info.FullMethod, convert.CodeOf(err))
	switch {
	case err == nil:
		return nil
	case info.FullMethod == pb.MessagingService_Telemetry_FullMethodName:
		return streamError(err)
	}
	return stream.SendMsg(failure(info.FullMethod, err))
}

// sessionOfStream gives up the check of credentials early enough for its error to reach the client.
func (i *interceptor) sessionOfStream(ctx context.Context) (*session.Session, error) {
	if _, hasDeadline := ctx.Deadline(); !hasDeadline {
		return i.sessions.Of(ctx)
	}
	ctx, cancel := inTime(ctx, false)
	defer cancel()
	return i.sessions.Of(ctx)
}

// streamError returns the gRPC error that ends a telemetry stream. Clients wait a second and open another one.
func streamError(err error) error {
	if _, own := status.FromError(err); own {
		return err
	}
	if code := convert.CodeOf(err); code >= 40000 && code < 50000 {
		return status.Error(codes.InvalidArgument, err.Error())
	}
	return status.Error(codes.Internal, err.Error())
}

// guard turns a panic into an error, so that it ends only one request.
func (i *interceptor) guard(method string, serve func() (any, error)) (resp any, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			i.logger.Error("panic in a method", "method", method, "panic", fmt.Sprint(cause), "stack", string(debug.Stack()))
			err = convert.Refuse(pb.Code_INTERNAL_SERVER_ERROR, "internal error, see the log of the broker or proxy")
		}
	}()
	return serve()
}

// sessionStream is a stream whose context knows the session.
type sessionStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (s *sessionStream) Context() context.Context { return s.ctx }

// inTime returns a context that ends early enough for an answer to arrive before the client gives up. The context of a
// send ends a little earlier, so that the client learns that the outcome is unknown.
func inTime(ctx context.Context, isSend bool) (context.Context, context.CancelFunc) {
	left := brokers.RequestTimeout
	if deadline, ok := ctx.Deadline(); ok {
		left = time.Until(deadline)
		left -= min(brokers.AnswerTime, left/10)
	}
	if isSend {
		left = left*15/16 - 2*brokers.RetryPause
	}
	return context.WithTimeout(ctx, left)
}

// growStack makes the stack of a request's new goroutine as large as the request will need. The runtime would double it
// several times, deep in the decoder, and each time adjust every frame.
//
//go:noinline
func growStack() {
	var frame [8 << 10]byte
	runtime.KeepAlive(&frame)
}
