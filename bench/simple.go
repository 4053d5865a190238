package bench

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/raftmq/raftmq/internal/wait"
)

const (
	// simplePoll is the long-poll time of a receive, and simpleHold its invisibility timeout.
	simplePoll, simpleHold = 5 * time.Second, 5 * time.Minute
	// simpleBatch is the most that a request receives, as in the servers' settings for clients.
	simpleBatch = 32
	// heartbeatInterval is that of the stock clients. RocketMQ's proxy forgets a client after two minutes without a
	// heartbeat, and then fails its receives.
	heartbeatInterval = 10 * time.Second
)

// simple is one client of RocketMQ 5 as a server sees it: a producer and a simple consumer on one connection.
type simple struct {
	settings *Settings
	target   *Target
	conn     *grpc.ClientConn
	api      pb.MessagingServiceClient
	id       string
	topic    *pb.Resource
	group    *pb.Resource
	queues   []*pb.MessageQueue
	turn     atomic.Uint64
	leave    context.CancelFunc // ends its telemetry and its heartbeats
}

// lease is a message that was received and is to be acknowledged.
type lease struct{ id, receipt string }

// enter connects client number n, which says what it is and looks for the topic, as every client does first.
func (t *Target) enter(ctx context.Context, s *Settings, n int) (*simple, error) {
	endpoints, err := endpointsOf(s.Endpoint)
	if err != nil {
		return nil, err
	}

	c := &simple{
		settings: s,
		target:   t,
		id:       fmt.Sprintf("bench-%d-%d", os.Getpid(), n),
		topic:    &pb.Resource{Name: s.Topic},
		group:    &pb.Resource{Name: s.Group},
		leave:    func() {},
	}
	options := []grpc.DialOption{grpc.WithTransportCredentials(insecure.NewCredentials())}
	if t.Dial != nil { // which encrypts if it is to be
		options = append(options, grpc.WithContextDialer(t.Dial))
	}
	if c.conn, err = grpc.NewClient("passthrough:///"+s.Endpoint, options...); err != nil {
		return nil, err
	}
	c.api = pb.NewMessagingServiceClient(c.conn)

	if err = c.introduce(ctx); err == nil {
		err = c.findQueues(ctx, endpoints)
	}
	if err == nil {
		err = c.heartbeat(ctx)
	}
	if err != nil {
		c.close()
		return nil, fmt.Errorf("%s: %w", s.Endpoint, err)
	}
	return c, nil
}

func endpointsOf(address string) (*pb.Endpoints, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return nil, fmt.Errorf("port %q: %w", port, err)
	}
	scheme := pb.AddressScheme_DOMAIN_NAME
	if ip, err := netip.ParseAddr(host); err == nil {
		scheme = pb.AddressScheme_IPv4
		if ip.Is6() {
			scheme = pb.AddressScheme_IPv6
		}
	}
	return &pb.Endpoints{Scheme: scheme, Addresses: []*pb.Address{{Host: host, Port: int32(n)}}}, nil
}

func (c *simple) close() {
	c.leave()
	c.conn.Close()
}

// terminate ends the client's session, as stock clients do. The server would otherwise keep it registered for a while,
// and so create its consumer group again after a clean-up.
func (c *simple) terminate() {
	ctx, cancel := c.request(context.Background(), 0)
	defer cancel()
	_, _ = c.api.NotifyClientTermination(ctx, &pb.NotifyClientTerminationRequest{Group: c.group}) // or the session expires
	c.close()
}

// asking is the context of a request.
func (c *simple) asking(ctx context.Context) context.Context {
	said := []string{"x-mq-client-id", c.id, "x-mq-language", "GO", "x-mq-client-version", "5.1.4", "x-mq-protocol", "v2"}
	if c.target.AccessKey != "" {
		now := time.Now().UTC().Format("20060102T150405Z")
		h := hmac.New(sha1.New, []byte(c.target.SecretKey))
		h.Write([]byte(now))
		said = append(said, "x-mq-date-time", now, "authorization",
			"MQv2-HMAC-SHA1 Credential="+c.target.AccessKey+", SignedHeaders=x-mq-date-time, Signature="+hex.EncodeToString(h.Sum(nil)))
	}
	return metadata.AppendToOutgoingContext(ctx, said...)
}

func (c *simple) request(ctx context.Context, wait time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(c.asking(ctx), wait+c.settings.Timeout.Duration)
}

// introduce opens the stream on which client and server tell each other what they are.
func (c *simple) introduce(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, reachTimeout, fmt.Errorf("no response to the client's settings within %v", reachTimeout))
	defer cancel()
	var life context.Context
	life, c.leave = context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, c.leave)
	defer stop()

	stream, err := c.api.Telemetry(c.asking(life))
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}

	kind := pb.ClientType_SIMPLE_CONSUMER
	everything := &pb.SubscriptionEntry{
		Topic:      c.topic,
		Expression: &pb.FilterExpression{Type: pb.FilterType_TAG, Expression: "*"},
	}
	settings := &pb.Settings{
		ClientType:     &kind,
		RequestTimeout: durationpb.New(c.settings.Timeout.Duration),
		UserAgent:      &pb.UA{Language: pb.Language_GOLANG, Version: "5.1.4"},
		PubSub: &pb.Settings_Subscription{Subscription: &pb.Subscription{
			Group:              c.group,
			Subscriptions:      []*pb.SubscriptionEntry{everything},
			LongPollingTimeout: durationpb.New(simplePoll),
		}},
	}

	if err := stream.Send(&pb.TelemetryCommand{Command: &pb.TelemetryCommand_Settings{Settings: settings}}); err != nil {
		return err
	}
	if _, err := stream.Recv(); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}

	go func() { // what the server wants later is not answered
		for err == nil {
			_, err = stream.Recv()
		}
	}()
	go c.sendHeartbeats(life)
	return nil
}

// sendHeartbeats keeps the client registered until ctx ends.
func (c *simple) sendHeartbeats(ctx context.Context) {
	for wait.Sleep(ctx, heartbeatInterval) {
		_ = c.heartbeat(ctx) // the next one may succeed, and the measured requests report a server that stays away
	}
}

func (c *simple) heartbeat(ctx context.Context) error {
	ctx, cancel := c.request(ctx, 0)
	defer cancel()
	resp, err := c.api.Heartbeat(ctx, &pb.HeartbeatRequest{Group: c.group, ClientType: pb.ClientType_SIMPLE_CONSUMER})
	return outcomeOf(resp.GetStatus(), err)
}

func (c *simple) findQueues(ctx context.Context, endpoints *pb.Endpoints) error {
	ctx, cancel := c.request(ctx, 0)
	defer cancel()
	route, err := c.api.QueryRoute(ctx, &pb.QueryRouteRequest{Topic: c.topic, Endpoints: endpoints})
	if err := outcomeOf(route.GetStatus(), err); err != nil {
		return err
	}
	for _, q := range route.MessageQueues {
		if q.Permission == pb.Permission_READ || q.Permission == pb.Permission_READ_WRITE {
			c.queues = append(c.queues, q)
		}
	}
	if len(c.queues) == 0 {
		return errors.New("the topic has no queue to read")
	}
	return nil
}

func outcomeOf(s *pb.Status, err error) error {
	if err == nil && s.GetCode() != pb.Code_OK {
		return fmt.Errorf("%v: %s", s.GetCode(), s.GetMessage())
	}
	return err
}

// send stores a message with this id.
func (c *simple) send(ctx context.Context, id string, body []byte) error {
	ctx, cancel := c.request(ctx, 0)
	defer cancel()
	m := &pb.Message{
		Topic: c.topic,
		Body:  body,
		SystemProperties: &pb.SystemProperties{
			MessageId:     id,
			MessageType:   pb.MessageType_NORMAL,
			BodyEncoding:  pb.Encoding_IDENTITY,
			BornTimestamp: timestamppb.Now(),
			BornHost:      "bench",
		},
	}
	resp, err := c.api.SendMessage(ctx, &pb.SendMessageRequest{Messages: []*pb.Message{m}})
	return outcomeOf(resp.GetStatus(), err)
}

// receive leases up to most messages, of bytes together. None is no error.
func (c *simple) receive(ctx context.Context, most int, wait time.Duration) (got []lease, bytes int64, err error) {
	ctx, cancel := c.request(ctx, wait)
	defer cancel()
	stream, err := c.api.ReceiveMessage(ctx, &pb.ReceiveMessageRequest{
		Group:              c.group,
		MessageQueue:       c.queues[c.turn.Add(1)%uint64(len(c.queues))],
		FilterExpression:   &pb.FilterExpression{Type: pb.FilterType_TAG, Expression: "*"},
		BatchSize:          int32(most),
		InvisibleDuration:  durationpb.New(simpleHold),
		LongPollingTimeout: durationpb.New(wait),
	})
	for err == nil {
		var part *pb.ReceiveMessageResponse
		part, err = stream.Recv()
		if m := part.GetMessage(); m != nil {
			got = append(got, lease{m.SystemProperties.MessageId, m.SystemProperties.GetReceiptHandle()})
			bytes += int64(len(m.Body))
		}
		if s := part.GetStatus(); err == nil && s != nil && s.Code != pb.Code_MESSAGE_NOT_FOUND {
			err = outcomeOf(s, nil)
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return got, bytes, err
}

func (c *simple) acknowledge(ctx context.Context, l lease) error {
	ctx, cancel := c.request(ctx, 0)
	defer cancel()
	resp, err := c.api.AckMessage(ctx, &pb.AckMessageRequest{
		Group:   c.group,
		Topic:   c.topic,
		Entries: []*pb.AckMessageEntry{{MessageId: l.id, ReceiptHandle: l.receipt}},
	})
	return outcomeOf(resp.GetStatus(), err)
}
