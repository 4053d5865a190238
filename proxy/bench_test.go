package proxy

import (
	"context"
	"crypto/rand"
	"flag"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/raftlog"
)

var benchEndpoint = flag.String("endpoint", "", "the gRPC `address` of a running node for BenchmarkMessage; default: one in this process")

// BenchmarkMessage sends, receives and acknowledges messages of 1 KiB as the Java client does: with 128 threads that
// stay at most 1,024 messages ahead of a push consumer, and with its headers. The allocations include those of the
// client and of the broker.
func BenchmarkMessage(b *testing.B) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	if *benchEndpoint == "" {
		defer func() { *benchEndpoint = "" }()
		*benchEndpoint = startNode(ctx, b, &running)
	}
	conn, err := grpc.NewClient(*benchEndpoint, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		b.Fatal(err)
	}
	defer conn.Close()
	l := &load{app: pb.NewMessagingServiceClient(conn), name: &pb.Resource{Name: "bench" + rand.Text()}, ahead: make(chan struct{}, 1024)}
	if err := wait.Until(ctx, func() bool { return l.send(ctx) }); err != nil {
		b.Fatal(err)
	}
	l.unacknowledged.Add(1)
	l.ahead <- struct{}{}
	running.Go(func() { l.consume(ctx) })
	l.unacknowledged.Wait()

	b.ReportAllocs()
	b.ResetTimer()
	l.unacknowledged.Add(b.N)
	var begun atomic.Int64
	for range 128 {
		running.Go(func() {
			for begun.Add(1) <= int64(b.N) {
				l.ahead <- struct{}{}
				if !l.send(ctx) {
					b.Error("a send has failed")
					l.done()
				}
			}
		})
	}
	l.unacknowledged.Wait()
	b.StopTimer()
}

// load is a producer and a push consumer. Their topic and consumer group have the same name.
type load struct {
	app            pb.MessagingServiceClient
	name           *pb.Resource
	ahead          chan struct{}
	unacknowledged sync.WaitGroup
}

func (l *load) call(ctx context.Context, id string, limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(metadata.AppendToOutgoingContext(ctx, "x-mq-language", "JAVA", "x-mq-protocol", "v2", "x-mq-client-version", "5.2.2",
		"x-mq-date-time", time.Now().Format("20060102T150405Z"), "x-mq-request-id", rand.Text(), "x-mq-client-id", id+l.name.Name, "x-mq-namespace", ""), limit)
}

var benchBody = make([]byte, 1024)

func (l *load) send(ctx context.Context) bool {
	ctx, cancel := l.call(ctx, "producer", time.Minute)
	defer cancel()
	resp, err := l.app.SendMessage(ctx, &pb.SendMessageRequest{Messages: []*pb.Message{{Topic: l.name, Body: benchBody, SystemProperties: &pb.SystemProperties{
		MessageId: rand.Text(), MessageType: pb.MessageType_NORMAL, BornTimestamp: timestamppb.Now(), BornHost: "app", BodyEncoding: pb.Encoding_IDENTITY,
	}}}})
	return err == nil && resp.Status.Code == pb.Code_OK
}

func (l *load) done() {
	<-l.ahead
	l.unacknowledged.Done()
}

func (l *load) consume(ctx context.Context) {
	var acks sync.WaitGroup
	defer acks.Wait()
	for ctx.Err() == nil {
		poll, cancel := l.call(ctx, "consumer", 23*time.Second)
		stream, err := l.app.ReceiveMessage(poll, &pb.ReceiveMessageRequest{
			Group: l.name, MessageQueue: &pb.MessageQueue{Topic: l.name, Id: -1}, BatchSize: 1000, AutoRenew: true, AttemptId: new(rand.Text()),
		})
		for err == nil {
			var element *pb.ReceiveMessageResponse
			if element, err = stream.Recv(); element.GetMessage() != nil {
				acks.Go(func() { l.acknowledge(ctx, element.GetMessage().SystemProperties) })
			}
		}
		cancel()
	}
}

func (l *load) acknowledge(ctx context.Context, m *pb.SystemProperties) {
	ctx, cancel := l.call(ctx, "consumer", time.Minute)
	defer cancel()
	_, _ = l.app.AckMessage(ctx, &pb.AckMessageRequest{Group: l.name, Topic: l.name,
		Entries: []*pb.AckMessageEntry{{MessageId: m.MessageId, ReceiptHandle: m.GetReceiptHandle()}}})
	l.done()
}

// startNode runs a NameServer, a broker group of one member and its proxy, and returns the address of the proxy.
func startNode(ctx context.Context, b *testing.B, running *sync.WaitGroup) string {
	must := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	var ports [4]net.Listener
	for i := range ports {
		var err error
		ports[i], err = net.Listen("tcp", "127.0.0.1:0")
		must(err)
	}
	nameServers := []string{ports[0].Addr().String()}
	nameServer, err := namesrv.New(namesrv.Options{Listener: ports[0], ReadyAfter: -1})
	must(err)
	member, err := broker.New(broker.Options{
		Cluster: "c", Name: "b", Node: "n0", Listener: ports[1], Advertise: ports[1].Addr().String(), NameServers: nameServers, Dir: b.TempDir(),
		AutoCreateTopic: true, AutoCreateGroup: true,
		Raft: raftlog.Options{Listener: ports[2], Peers: []raftlog.Peer{{Name: "n0", Address: ports[2].Addr().String()}}},
	})
	must(err)
	p, err := New(Options{Listener: ports[3], NameServers: nameServers, Members: map[string]func(context.Context, net.Conn) error{"b": member.ServeConn}})
	must(err)
	for _, run := range []func(context.Context) error{nameServer.Run, member.Run, p.Run} {
		running.Go(func() { _ = run(ctx) })
	}
	return ports[3].Addr().String()
}
