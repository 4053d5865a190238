package bench

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"

	"github.com/raftmq/raftmq/internal/netsim"
)

// expiringProxy behaves like RocketMQ's proxy in one respect: it fails the receives of a client that has sent no
// heartbeat for two minutes.
type expiringProxy struct {
	pb.UnimplementedMessagingServiceServer

	mu            sync.Mutex
	lastHeartbeat time.Time
}

func (*expiringProxy) Telemetry(stream pb.MessagingService_TelemetryServer) error {
	for {
		command, err := stream.Recv()
		if err == nil {
			err = stream.Send(command)
		}
		if err != nil {
			return err
		}
	}
}

func (*expiringProxy) QueryRoute(context.Context, *pb.QueryRouteRequest) (*pb.QueryRouteResponse, error) {
	return &pb.QueryRouteResponse{Status: &pb.Status{Code: pb.Code_OK}, MessageQueues: []*pb.MessageQueue{{Permission: pb.Permission_READ_WRITE}}}, nil
}

func (p *expiringProxy) Heartbeat(context.Context, *pb.HeartbeatRequest) (*pb.HeartbeatResponse, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lastHeartbeat = time.Now()
	return &pb.HeartbeatResponse{Status: &pb.Status{Code: pb.Code_OK}}, nil
}

func (p *expiringProxy) ReceiveMessage(_ *pb.ReceiveMessageRequest, stream pb.MessagingService_ReceiveMessageServer) error {
	p.mu.Lock()
	status := &pb.Status{Code: pb.Code_MESSAGE_NOT_FOUND}
	if time.Since(p.lastHeartbeat) > 2*time.Minute {
		status = &pb.Status{Code: pb.Code_INTERNAL_SERVER_ERROR, Message: "the client has expired"}
	}
	p.mu.Unlock()
	return stream.Send(&pb.ReceiveMessageResponse{Content: &pb.ReceiveMessageResponse_Status{Status: status}})
}

// silentProxy accepts a telemetry stream and never responds.
type silentProxy struct {
	pb.UnimplementedMessagingServiceServer
}

func (silentProxy) Telemetry(stream pb.MessagingService_TelemetryServer) error {
	<-stream.Context().Done()
	return nil
}

// connectTo serves proxy on a simulated network and connects a client to it.
func connectTo(t *testing.T, proxy pb.MessagingServiceServer) (*simple, error) {
	network, server := netsim.New(), grpc.NewServer()
	listener, err := network.Host("proxy").Listen(":8081")
	if err != nil {
		t.Fatal(err)
	}
	pb.RegisterMessagingServiceServer(server, proxy)
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	target := &Target{Dial: network.Host("client").Dial}
	return target.enter(t.Context(), &Settings{Endpoint: "proxy:8081", Timeout: Duration{Duration: time.Second}}, 0)
}

func TestGRPCClientGivesUpOnASilentServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if _, err := connectTo(t, silentProxy{}); err == nil || !strings.Contains(err.Error(), "proxy:8081: no response to the client's settings within 15s") {
			t.Fatalf("got %v, want an error that names the server and the missing response", err)
		}
	})
}

func TestGRPCClientStaysRegistered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, err := connectTo(t, &expiringProxy{})
		if err != nil {
			t.Fatal(err)
		}
		defer c.close()
		for minute := range 10 {
			if _, _, err := c.receive(t.Context(), 1, 0); err != nil {
				t.Fatalf("receive after %d minutes: %v", minute, err)
			}
			time.Sleep(time.Minute) // virtual time
		}
	})
}
