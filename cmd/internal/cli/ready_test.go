package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/test/harness"
)

// TestTheFirstRequestsAfterAReadySignalWork starts raftmq in each way, first empty and then with data. Its broker
// groups have one member, so that a busy machine causes no election.
func TestTheFirstRequestsAfterAReadySignalWork(t *testing.T) {
	if testing.Short() {
		t.Skip("starts processes")
	}
	const server = "raftmq server --data DIR/data --namesrv-port NAMESRV --port CLIENT --raft-port RAFT --admin-port ADMIN --grpc-port GRPC --topic given"
	for name, c := range map[string]struct {
		groups int
		given  bool // the start creates the topic "given"
		start  func(*starter)
	}{
		"server, its output": {1, true, func(s *starter) { s.spawn(server).AwaitOutput("raftmq is ready") }},
		"server, /readyz":    {1, true, func(s *starter) { s.spawn(server); s.awaitReadyz() }},
		"server, systemd": {1, true, func(s *starter) {
			socket, said := harness.SystemdSocket(s.t)
			s.spawn(server, socket)
			said()
		}},
		"mqbroker, boot success": {1, true, func(s *starter) {
			s.spawn("mqnamesrv -c DIR/namesrv.conf").AwaitOutput("boot success")
			s.spawn("mqbroker -n 127.0.0.1:NAMESRV -c DIR/broker.conf --enable-proxy -pc DIR/proxy.json").AwaitOutput("boot success")
		}},
		"mqbroker before mqnamesrv, health check": {1, true, func(s *starter) {
			health := "RAFTMQ_HEALTH_DIR=" + s.dir + "/h"
			s.spawn("mqbroker -n 127.0.0.1:NAMESRV -c DIR/broker.conf --enable-proxy -pc DIR/proxy.json", health).AwaitOutput("became leader")
			if r := raftmq(s.t, []string{health}, "healthcheck"); r.Code == 0 {
				s.t.Errorf("healthy without a NameServer: %+v", r)
			}
			s.spawn("mqnamesrv -c DIR/namesrv.conf")
			harness.Eventually(s.t, "healthy", func() bool { return raftmq(s.t, []string{health}, "healthcheck").Code == 0 })
		}},
		"mqproxy, its log line": {1, false, func(s *starter) {
			proxy := s.spawn("mqproxy -n 127.0.0.1:NAMESRV -pc DIR/proxy.json")
			s.spawn("mqnamesrv -c DIR/namesrv.conf")
			s.spawn("mqbroker -n 127.0.0.1:NAMESRV -c DIR/broker.conf")
			proxy.AwaitOutput("startup successfully")
		}},
		"broker with a NameServer without the cluster file, /readyz": {2, false, func(s *starter) {
			s.spawn("raftmq namesrv --listen 127.0.0.1:NAMESRV")
			s.spawn("raftmq broker -c DIR/cluster.hcl")
			s.awaitReadyz()
		}},
		"dev up": {2, false, func(s *starter) {
			s.stops = append(s.stops, func() { harness.Run(s.t, "dev", "down", "--dir", s.dir+"/dev") })
			if r := harness.Run(s.t, "dev", "up", "--dir", s.dir+"/dev", "-c", s.dir+"/cluster.hcl", "--timeout", "2m"); r.Code != 0 {
				s.t.Fatalf("%+v", r)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStarter(t)
			defer s.stop()
			for run := range 2 {
				c.start(s)
				s.firstRemotingRequests(run, c.groups, c.given)
				s.firstGRPCRequests(run)
				s.stop()
			}
		})
	}
}

// starter runs the processes of one case.
type starter struct {
	t     *testing.T
	dir   string
	words *strings.Replacer
	stops []func()
}

func newStarter(t *testing.T) *starter {
	base := harness.FreeBase(t)
	c := dev.NewSharedConfig(2, 1, base)
	s, peer := &starter{t: t, dir: harness.DataDir(t)}, c.Brokers[0].Peers[0]
	port := func(address string) string { return address[strings.LastIndex(address, ":")+1:] }
	s.words = strings.NewReplacer("DIR", s.dir, "NAMESRV", fmt.Sprint(base), "CLIENT", port(peer.Client), "RAFT", port(peer.Raft),
		"ADMIN", port(peer.Admin), "GRPC", port(peer.GRPC), "SECOND", fmt.Sprint(base+50), "GROUP", fmt.Sprint(base+54))
	c.DataDir, c.Linger = s.dir+"/data", 0
	for i := range c.Brokers {
		c.Brokers[i].Raft.SecretFile, c.Brokers[i].Raft.Secret = "", "a secret for this test only"
	}
	for name, text := range map[string]string{
		"cluster.hcl":  string(config.Write(c, config.Writing{Format: "hcl", OnlyChanged: true, Reveal: true})),
		"namesrv.conf": s.words.Replace("bindAddress=127.0.0.1\nlistenPort=NAMESRV"),
		"broker.conf": s.words.Replace("brokerName=a\nbrokerIP1=127.0.0.1\nbindAddress=127.0.0.1\nlistenPort=CLIENT\nhaListenPort=RAFT\n" +
			"storePathRootDir=DIR/store\nmappedFileSizeCommitLog=67108864"),
		"proxy.json":               s.words.Replace(`{"grpcServerPort": GRPC, "remotingListenPort": SECOND}`),
		"store/config/topics.json": `{"topicConfigTable": {"given": {"readQueueNums": 2, "writeQueueNums": 2}}}`,
	} {
		path := filepath.Join(s.dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// spawn starts the program under the first word of line.
func (s *starter) spawn(line string, environ ...string) *harness.Process {
	cmd := harness.Command(s.t)
	cmd.Args, cmd.Env = strings.Fields(s.words.Replace(line)), append(environ, "HOME="+s.dir, s.words.Replace("RAFTMQ_PROXY_REMOTING_PORTS=a=GROUP"))
	p := harness.Start(s.t, cmd)
	s.stops = append(s.stops, p.Kill)
	return p
}

func (s *starter) stop() {
	for _, stop := range s.stops {
		stop()
	}
	s.stops = nil
}

func (s *starter) awaitReadyz() {
	harness.Eventually(s.t, "/readyz", func() bool {
		resp, err := http.Get(s.words.Replace("http://127.0.0.1:ADMIN/readyz"))
		return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
	})
}

// firstRemotingRequests sends to a new topic, and reads that and the topic of the earlier run. Nothing is retried.
func (s *starter) firstRemotingRequests(run, groups int, given bool) {
	ctx := s.t.Context()
	c, err := client.New(client.Options{NameServers: []string{s.words.Replace("127.0.0.1:NAMESRV")}, Timeout: harness.Patience})
	harness.Must(s.t, err)
	defer c.Close()
	if _, err := c.Route(ctx, "unknown"); !errors.Is(err, client.ErrNoRoute) {
		s.t.Fatalf("run %d, an unknown topic: %v", run, err)
	}
	if _, err := c.Route(ctx, "given"); given && err != nil {
		s.t.Fatalf("run %d, the initial topic: %v", run, err)
	}
	if route, err := c.Route(ctx, "TBW102"); err != nil || len(route.Brokers) != groups {
		s.t.Fatalf("run %d, the template of new topics: %+v, %v", run, route, err)
	}
	_, err = c.NewProducer(client.ProducerOptions{Retries: -1}).Send(ctx, &client.Message{Topic: fmt.Sprint("remoting", run), Body: []byte("x")})
	harness.Must(s.t, err)
	for earlier := range run + 1 {
		route, err := c.RefreshRoute(ctx, fmt.Sprint("remoting", earlier))
		harness.Must(s.t, err)
		read := 0
		for _, q := range route.ReadQueues() {
			result, err := c.NewPullConsumer("readers").Pull(ctx, client.PullRequest{Queue: q})
			harness.Must(s.t, err)
			read += len(result.Messages)
		}
		if read != 1 {
			s.t.Errorf("run %d has read %d messages of run %d", run, read, earlier)
		}
	}
}

// firstGRPCRequests makes the calls of a producer and a simple consumer on a new topic.
func (s *starter) firstGRPCRequests(run int) {
	conn, err := grpc.NewClient(s.words.Replace("127.0.0.1:GRPC"), grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	harness.Must(s.t, err)
	defer conn.Close()
	ctx, cancel := context.WithTimeout(metadata.AppendToOutgoingContext(s.t.Context(), "x-mq-client-id", "first"), harness.Patience)
	defer cancel()
	ok := func(resp interface{ GetStatus() *pb.Status }, err error) {
		s.t.Helper()
		if err != nil || resp.GetStatus().GetCode() != pb.Code_OK {
			s.t.Fatalf("run %d: %v, %v", run, resp.GetStatus(), err)
		}
	}
	rpc, topic := pb.NewMessagingServiceClient(conn), &pb.Resource{Name: fmt.Sprint("grpc", run)}
	query := &pb.QueryRouteRequest{Topic: topic, Endpoints: &pb.Endpoints{Addresses: []*pb.Address{{Host: "127.0.0.1", Port: 1}}}}
	ok(rpc.QueryRoute(ctx, query))
	properties := &pb.SystemProperties{
		MessageId: fmt.Sprint("id", run), MessageType: pb.MessageType_NORMAL, BornTimestamp: timestamppb.Now(), BodyEncoding: pb.Encoding_IDENTITY,
	}
	ok(rpc.SendMessage(ctx, &pb.SendMessageRequest{Messages: []*pb.Message{{Topic: topic, SystemProperties: properties, Body: []byte("x")}}}))
	route, err := rpc.QueryRoute(ctx, query)
	ok(route, err)
	read := 0
	for _, q := range route.MessageQueues {
		if q.Id != 0 {
			continue
		}
		q.Id = -1 // all queues of the broker group
		stream, err := rpc.ReceiveMessage(ctx, &pb.ReceiveMessageRequest{
			Group: &pb.Resource{Name: "receivers"}, MessageQueue: q, BatchSize: 8, FilterExpression: &pb.FilterExpression{Type: pb.FilterType_TAG, Expression: "*"},
			InvisibleDuration: durationpb.New(time.Minute), LongPollingTimeout: durationpb.New(100 * time.Millisecond),
		})
		for err == nil {
			var resp *pb.ReceiveMessageResponse
			if resp, err = stream.Recv(); resp.GetMessage() != nil {
				read++
			}
		}
		if err != io.EOF {
			s.t.Fatal(err)
		}
	}
	if read != 1 {
		s.t.Errorf("run %d has received %d messages", run, read)
	}
}
