package proxy

import (
	"context"
	"encoding/binary"
	"slices"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	protocodec "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"

	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/proxy/internal/session"
)

// service is the service of the protocol, with SendMessage as a stream. That is the same on the wire, but gRPC reads
// the whole request of a unary method before any handler can refuse it.
func (p *Proxy) service() *grpc.ServiceDesc {
	const name = "SendMessage"
	s := pb.MessagingService_ServiceDesc
	s.Methods = slices.DeleteFunc(slices.Clone(s.Methods), func(m grpc.MethodDesc) bool { return m.MethodName == name })
	for i, m := range s.Methods {
		s.Methods[i].Handler = func(srv any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) {
			growStack()
			return m.Handler(srv, ctx, decode, intercept)
		}
	}
	s.Streams = append(slices.Clone(s.Streams), grpc.StreamDesc{StreamName: name, Handler: p.serveSend})
	return &s
}

// messageReader is the part of gRPC's transport stream that reads a message in two steps.
type messageReader interface {
	ReadMessageHeader(header []byte) error
	Read(n int) (mem.BufferSlice, error)
}

var sendInfo = &grpc.UnaryServerInfo{FullMethod: pb.MessagingService_SendMessage_FullMethodName}

// serveSend reads the length of a send, and the rest of a large one only if the budget has room. It does not wait for
// room, because a waiting stream would fill its window.
func (p *Proxy) serveSend(_ any, stream grpc.ServerStream) error {
	growStack()
	ctx := stream.Context()
	reader, ok := grpc.ServerTransportStreamFromContext(ctx).(messageReader)
	if !ok {
		return status.Error(codes.Internal, "BUG: this version of gRPC does not tell the length of a message")
	}

	size, err := readLength(reader, p.requestMax())
	if err != nil {
		return err
	}
	isLarge := size > session.LargeBytes
	if isLarge {
		if !p.sends.TryReserve(size) {
			return p.refuseSend(stream)
		}
		defer p.sends.Unreserve(size)
	}

	req, err := p.readSend(ctx, reader, size)
	if err != nil {
		return err
	}
	if !isLarge { // it is counted only now, so that a client that stalls holds nothing
		if !p.sends.TryAdd(size) {
			return p.refuseSend(stream)
		}
		defer p.sends.Add(-size)
	}

	resp, err := p.interceptor.answerUnary(ctx, req, sendInfo, func(ctx context.Context, _ any) (any, error) { return p.SendMessage(ctx, req) })
	if err != nil {
		return err
	}
	return stream.SendMsg(resp)
}

// refuseSend answers with the code after which clients pause.
func (p *Proxy) refuseSend(stream grpc.ServerStream) error {
	p.interceptor.ended(sendInfo.FullMethod, pb.Code_TOO_MANY_REQUESTS)
	return stream.SendMsg(failure(sendInfo.FullMethod, convert.Refuse(pb.Code_TOO_MANY_REQUESTS, "too many bytes of messages wait to be stored")))
}

func (p *Proxy) requestMax() int { return max(requestMin, p.options.messageBytesMax()+requestRoom) }

// readLength reads the prefix of a gRPC message, and fails as gRPC would. No compressor is registered.
func readLength(reader messageReader, most int) (int64, error) {
	var prefix [5]byte
	if err := reader.ReadMessageHeader(prefix[:]); err != nil {
		return 0, status.Errorf(codes.Internal, "reading the request: %v", err)
	}
	size := int64(binary.BigEndian.Uint32(prefix[1:]))
	switch {
	case prefix[0] != 0:
		return 0, status.Error(codes.Internal, "grpc: compressed flag set with identity or empty encoding")
	case size > int64(most):
		return 0, status.Errorf(codes.ResourceExhausted, "grpc: received message larger than max (%d vs. %d)", size, most)
	}
	return size, nil
}

func (p *Proxy) readSend(ctx context.Context, reader messageReader, size int64) (*pb.SendMessageRequest, error) {
	if size > session.LargeBytes {
		defer session.CloseIfSlow(ctx, p.sends)()
	}
	data, err := reader.Read(int(size))
	if err != nil {
		return nil, status.Errorf(codes.Internal, "reading the request: %v", err)
	}
	defer data.Free()
	req := &pb.SendMessageRequest{}
	if err := encoding.GetCodecV2(protocodec.Name).Unmarshal(data, req); err != nil {
		return nil, status.Errorf(codes.Internal, "grpc: error unmarshalling request: %v", err)
	}
	return req, nil
}
