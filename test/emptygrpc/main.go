package main

import (
	"context"
	"log"
	"net"
	"os"
	"sync"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: emptygrpc ADDRESS")
	}
	ln, err := net.Listen("tcp", os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	server := grpc.NewServer()
	pb.RegisterMessagingServiceServer(server, &service{})
	log.Fatal(server.Serve(ln))
}

var (
	success = &pb.Status{Code: pb.Code_OK, Message: "OK"}
	body    = make([]byte, 1024)
)

type service struct {
	pb.UnimplementedMessagingServiceServer

	mu  sync.Mutex
	ids []string // sent and not yet received
}

func (s *service) SendMessage(_ context.Context, req *pb.SendMessageRequest) (*pb.SendMessageResponse, error) {
	id := req.Messages[0].SystemProperties.MessageId
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ids = append(s.ids, id)
	return &pb.SendMessageResponse{Status: success, Entries: []*pb.SendResultEntry{{Status: success, MessageId: id}}}, nil
}

func (s *service) ReceiveMessage(req *pb.ReceiveMessageRequest, stream pb.MessagingService_ReceiveMessageServer) error {
	s.mu.Lock()
	ids := s.ids[:min(len(s.ids), int(req.BatchSize))]
	s.ids = s.ids[len(ids):]
	s.mu.Unlock()
	for _, id := range ids {
		m := &pb.Message{Topic: req.MessageQueue.Topic, Body: body, SystemProperties: &pb.SystemProperties{MessageId: id, ReceiptHandle: &id}}
		if err := stream.Send(&pb.ReceiveMessageResponse{Content: &pb.ReceiveMessageResponse_Message{Message: m}}); err != nil {
			return err
		}
	}
	return nil
}

func (*service) AckMessage(context.Context, *pb.AckMessageRequest) (*pb.AckMessageResponse, error) {
	return &pb.AckMessageResponse{Status: success}, nil
}

func (*service) QueryRoute(_ context.Context, req *pb.QueryRouteRequest) (*pb.QueryRouteResponse, error) {
	return &pb.QueryRouteResponse{Status: success, MessageQueues: []*pb.MessageQueue{{Topic: req.Topic, Permission: pb.Permission_READ_WRITE}}}, nil
}

func (*service) Heartbeat(context.Context, *pb.HeartbeatRequest) (*pb.HeartbeatResponse, error) {
	return &pb.HeartbeatResponse{Status: success}, nil
}

// Telemetry confirms the client's settings.
func (*service) Telemetry(stream pb.MessagingService_TelemetryServer) error {
	settings, err := stream.Recv()
	if err != nil {
		return err
	}
	return stream.Send(settings)
}
