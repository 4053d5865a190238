package proxy

import (
	"context"
	"errors"
	"maps"
	"net"
	"strings"
	"sync"
	"testing"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/proxy/internal/session"
)

// serve runs a proxy on loopback until the test ends, and returns a client of it.
func serve(t *testing.T, o Options) (*Proxy, pb.MessagingServiceClient) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	o.Listener = ln
	p, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := p.Run(ctx); err != nil {
			t.Errorf("Run: %v", err)
		}
	})
	conn, err := grpc.NewClient(ln.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		conn.Close()
		stop()
		running.Wait()
	})
	return p, pb.NewMessagingServiceClient(conn)
}

// as is the context of requests of a client.
func as(ctx context.Context, clientID string) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "x-mq-client-id", clientID, "x-mq-language", "JAVA", "x-mq-client-version", "5.0.7")
}

// nowhere is an Options.Dial without a network.
func nowhere(context.Context, string) (net.Conn, error) {
	return nil, errors.New("there is no network")
}

func TestEveryRequestNeedsAClientID(t *testing.T) {
	_, c := serve(t, Options{NameServers: []string{"ns:9876"}, Dial: nowhere})
	for _, id := range []string{"", " ", strings.Repeat("x", session.ClientIDMax+1)} {
		ctx := as(t.Context(), id)
		sent, err := c.SendMessage(ctx, &pb.SendMessageRequest{})
		if err != nil || sent.Status.GetCode() != pb.Code_CLIENT_ID_REQUIRED {
			t.Errorf("send: %v, %v", sent, err)
		}
		received, err := c.ReceiveMessage(ctx, &pb.ReceiveMessageRequest{})
		if err != nil {
			t.Fatal(err)
		}
		if first, err := received.Recv(); err != nil || first.GetStatus().GetCode() != pb.Code_CLIENT_ID_REQUIRED {
			t.Errorf("receive: %v, %v", first, err)
		}
		telemetry, err := c.Telemetry(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := telemetry.Recv(); status.Code(err) != codes.InvalidArgument {
			t.Errorf("telemetry: %v", err)
		}
	}
}

// TestEveryMethodHasAStatus: an error of any method can be told in its answer.
func TestEveryMethodHasAStatus(t *testing.T) {
	if len(answers) != len(pb.MessagingService_ServiceDesc.Methods)+len(pb.MessagingService_ServiceDesc.Streams) {
		t.Errorf("%d methods", len(answers))
	}
	for method := range answers {
		answer, ok := failure(method, convert.Refuse(pb.Code_ILLEGAL_TOPIC, "no")).(interface{ GetStatus() *pb.Status })
		if !ok || answer.GetStatus().GetCode() != pb.Code_ILLEGAL_TOPIC || answer.GetStatus().GetMessage() != "no" {
			t.Errorf("%s: %v", method, answer)
		}
	}
}

func TestAPanicEndsOneRequest(t *testing.T) {
	p, err := New(Options{Listener: &net.TCPListener{}, NameServers: []string{"ns:9876"}, Dial: nowhere})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.interceptor.guard("m", func() (any, error) { panic("x") }); convert.CodeOf(err) != pb.Code_INTERNAL_SERVER_ERROR {
		t.Error(err)
	}
}

func TestRequestsAreCounted(t *testing.T) {
	registry := prometheus.NewRegistry()
	_, c := serve(t, Options{NameServers: []string{"ns:9876"}, Dial: nowhere, Metrics: registry})
	for _, topic := range []string{"", "T"} {
		if _, err := c.QueryRoute(as(t.Context(), "app"), &pb.QueryRouteRequest{Topic: topicNamed(topic), Endpoints: dialled}); err != nil {
			t.Fatal(err)
		}
	}
	all, err := registry.Gather()
	if err != nil || len(all) != len(Metrics())-1 { // only a Remoting has metricRemotingConnections
		t.Fatalf("%d metrics, %v", len(all), err)
	}
	got := map[string]float64{}
	for _, family := range all {
		for _, m := range family.Metric {
			name := family.GetName()
			for _, l := range m.Label {
				name += " " + l.GetValue()
			}
			got[name] = m.GetCounter().GetValue() + m.GetGauge().GetValue()
		}
	}
	want := map[string]float64{"raftmq_grpc_clients": 1, "raftmq_grpc_requests_total ILLEGAL_TOPIC QueryRoute": 1,
		"raftmq_grpc_requests_total PROXY_TIMEOUT QueryRoute": 1}
	if !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}
