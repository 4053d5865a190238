package brokertest_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"github.com/raftmq/raftmq/broker/brokertest"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/internal/wait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// inMemory is a test whose cluster keeps its data in memory. vfs.LargeMemDir gives the reason.
type inMemory struct{ testing.TB }

func (t inMemory) TempDir() string { return vfs.LargeMemDir(t.TB) }

func connect(t *testing.T, mq *brokertest.Cluster) *client.Client {
	t.Helper()
	c, err := client.New(client.Options{NameServers: []string{mq.NameServerAddr}, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// send sends one message to a topic with one queue, and returns its offset. It retries, as an application must during
// an election.
func send(t *testing.T, mq *brokertest.Cluster, topic string) offset.Queue {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c := connect(t, mq)
	var result client.SendResult
	var err error
	if wait.Until(ctx, func() bool {
		c.ForgetRoute(topic)
		result, err = c.NewProducer(client.ProducerOptions{}).Send(ctx, &client.Message{Topic: topic, Body: []byte("order")})
		return err == nil
	}) != nil {
		t.Fatal(err)
	}
	return result.QueueOffset
}

func TestStartCreatesTopicsAndGroups(t *testing.T) {
	t.Parallel()
	mq := brokertest.Start(inMemory{t}, brokertest.Options{Topics: []string{"orders"}, Groups: []string{"billing"}, Log: t.Output()})
	mq.CreateTopic(t, "refunds", 2)
	c := connect(t, mq)
	for topic, queues := range map[string]int32{"orders": 8, "refunds": 2} {
		if route, err := c.Route(t.Context(), topic); err != nil || route.Brokers[0].WriteQueues != queues {
			t.Errorf("route of %s: %+v, %v; want %d queues", topic, route, err, queues)
		}
	}
	if _, err := c.Admin().Group(t.Context(), "billing"); err != nil {
		t.Error(err)
	}
}

func TestGRPCAcceptsTLSAndPlainText(t *testing.T) {
	t.Parallel()
	mq := brokertest.Start(inMemory{t}, brokertest.Options{Topics: []string{"orders"}})
	for _, transport := range []credentials.TransportCredentials{insecure.NewCredentials(), credentials.NewTLS(&tls.Config{InsecureSkipVerify: true})} {
		conn, err := grpc.NewClient(mq.GRPCAddr, grpc.WithTransportCredentials(transport), grpc.WithNoProxy())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		ctx := metadata.AppendToOutgoingContext(t.Context(), "x-mq-client-id", "test")
		endpoints := &v2.Endpoints{Scheme: v2.AddressScheme_IPv4, Addresses: []*v2.Address{{Host: "127.0.0.1", Port: 1}}} // only echoed in the route
		route, err := v2.NewMessagingServiceClient(conn).QueryRoute(ctx, &v2.QueryRouteRequest{Topic: &v2.Resource{Name: "orders"}, Endpoints: endpoints})
		if err != nil || len(route.GetMessageQueues()) == 0 {
			t.Errorf("%s: route %v, %v", transport.Info().SecurityProtocol, route, err)
		}
	}
}

func TestCleanupClosesPortsAndOpenConnections(t *testing.T) {
	t.Parallel()
	var conns []net.Conn
	t.Run("cluster", func(t *testing.T) {
		mq := brokertest.Start(inMemory{t}, brokertest.Options{})
		for _, addr := range []string{mq.NameServerAddr, mq.GRPCAddr} {
			conn, err := net.Dial("tcp", addr)
			if err != nil {
				t.Fatal(err)
			}
			conns = append(conns, conn)
		}
	})
	for _, conn := range conns {
		if _, err := conn.Read(make([]byte, 1)); err == nil {
			t.Errorf("%s still answers", conn.RemoteAddr())
		}
		conn.Close()
	}
}

func TestMessagesSurviveKillAndRestart(t *testing.T) {
	t.Parallel()
	mq := brokertest.Start(inMemory{t}, brokertest.Options{Members: 3})
	mq.CreateTopic(t, "orders", 1)
	before := send(t, mq, "orders")

	first := mq.KillLeader(t)
	during := send(t, mq, "orders")
	mq.CreateGroup(t, "billing")
	second := mq.KillLeader(t)
	if first == second {
		t.Errorf("member %d was killed twice", first)
	}
	wantFatal(t, "a majority of the members is not running", func(t testing.TB) { mq.KillLeader(t) })
	wantFatal(t, "a majority of the members is not running", func(t testing.TB) { mq.CreateTopic(t, "refunds", 1) })

	mq.Restart(t, first)
	mq.Restart(t, second)
	if after := send(t, mq, "orders"); before >= during || during >= after {
		t.Errorf("offsets %d, %d and %d do not increase", before, during, after)
	}
}

func TestSingleMemberRestartsWithItsData(t *testing.T) {
	t.Parallel()
	mq := brokertest.Start(inMemory{t}, brokertest.Options{})
	mq.CreateTopic(t, "orders", 1)
	before := send(t, mq, "orders")
	mq.Restart(t, mq.KillLeader(t))
	if after := send(t, mq, "orders"); after <= before {
		t.Errorf("offset %d after the restart, %d before", after, before)
	}
}

func TestMisuseFailsTheTest(t *testing.T) {
	t.Parallel()
	mq := brokertest.Start(inMemory{t}, brokertest.Options{})
	wantFatal(t, "must be 1 or 3", func(t testing.TB) { brokertest.Start(t, brokertest.Options{Members: 2}) })
	wantFatal(t, `create topic "a b"`, func(t testing.TB) { mq.CreateTopic(t, "a b", 1) })
	wantFatal(t, "0 is not a valid number of queues", func(t testing.TB) { mq.CreateTopic(t, "orders", 0) })
	wantFatal(t, `create consumer group ""`, func(t testing.TB) { mq.CreateGroup(t, "") })
	wantFatal(t, "already running", func(t testing.TB) { mq.Restart(t, 0) })
	wantFatal(t, "numbered from 0 to 0", func(t testing.TB) { mq.Restart(t, 1) })
}

// fatalRecorder records the message of Fatalf instead of failing the test.
type fatalRecorder struct {
	testing.TB
	message string
}

func (r *fatalRecorder) Fatalf(format string, args ...any) {
	r.message = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func wantFatal(t *testing.T, want string, call func(testing.TB)) {
	t.Helper()
	recorder, done := &fatalRecorder{TB: t}, make(chan struct{})
	go func() {
		defer close(done)
		call(recorder)
	}()
	<-done
	if !strings.Contains(recorder.message, want) {
		t.Errorf("the test failed with %q, want %q", recorder.message, want)
	}
}
