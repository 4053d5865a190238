package grpcapp

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"
)

// The times of the Java SDK.
const (
	requestTimeout = 3 * time.Second
	heartbeatEvery = 10 * time.Second
	retryPause     = time.Second
)

// Options say who a client is and how it reaches the cluster.
type Options struct {
	ID        string
	Endpoints []string // "host:port" each; the client uses the first that it can reach
	Dial      func(ctx context.Context, addr string) (net.Conn, error)
	Ledger    *Ledger
	Sign      func(context.Context) context.Context // adds credentials to a request; may be nil
}

func (o Options) signed(ctx context.Context) context.Context {
	if o.Sign == nil {
		return ctx
	}
	return o.Sign(ctx)
}

func (o Options) signCall(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, next grpc.UnaryInvoker, more ...grpc.CallOption) error {
	return next(o.signed(ctx), method, req, reply, conn, more...)
}

func (o Options) signStream(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, next grpc.Streamer,
	more ...grpc.CallOption) (grpc.ClientStream, error) {
	return next(o.signed(ctx), desc, conn, method, more...)
}

// Client is what producers and consumers have in common.
type Client struct {
	rpc     pb.MessagingServiceClient
	conn    *grpc.ClientConn
	ledger  *Ledger
	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup
	known   atomic.Bool
	fifo    atomic.Bool // the cluster has told it to keep the order
}

// endpoints is what requests name as the address that was dialled. Routes repeat it, and these clients do not read it.
var endpoints = &pb.Endpoints{Scheme: pb.AddressScheme_DOMAIN_NAME, Addresses: []*pb.Address{{Host: "raftmq", Port: 8081}}}

func dial(o Options) (*Client, error) {
	names := manual.NewBuilderWithScheme("list")
	var state resolver.State
	for _, addr := range o.Endpoints {
		state.Addresses = append(state.Addresses, resolver.Address{Addr: addr})
	}
	names.InitialState(state)
	conn, err := grpc.NewClient("list:///raftmq", grpc.WithResolvers(names), grpc.WithContextDialer(o.Dial),
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithUnaryInterceptor(o.signCall), grpc.WithStreamInterceptor(o.signStream),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: retryPause, Multiplier: 1, MaxDelay: retryPause},
			MinConnectTimeout: requestTimeout}))
	if err != nil {
		return nil, err
	}
	c := &Client{rpc: pb.NewMessagingServiceClient(conn), conn: conn, ledger: o.Ledger}
	c.ctx, c.stop = context.WithCancel(metadata.AppendToOutgoingContext(context.Background(), "x-mq-client-id", o.ID,
		"x-mq-language", "JAVA", "x-mq-client-version", "5.2.1"))
	return c, nil
}

// Known reports whether the cluster has answered the client's settings and a heartbeat after them.
func (c *Client) Known() bool { return c.known.Load() }

// Close ends the client without a word to the cluster.
func (c *Client) Close() {
	c.stop()
	c.running.Wait()
	_ = c.conn.Close()
}

// pause reports false if ctx has ended first.
func pause(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// introduce keeps a telemetry stream open and sends heartbeats. It passes what the cluster asks about transactions to
// check.
func (c *Client) introduce(settings *pb.Settings, check func(*pb.RecoverOrphanedTransactionCommand)) {
	answered := make(chan struct{})
	once := sync.OnceFunc(func() { close(answered) })
	c.running.Go(func() {
		if settings.GetClientType() == pb.ClientType_PUSH_CONSUMER { // the SDKs ask for routes first, which shows that they start
			topic := settings.GetSubscription().Subscriptions[0].Topic
			_, _ = call(c.ctx, c.rpc.QueryRoute, &pb.QueryRouteRequest{Topic: topic, Endpoints: endpoints})
		}
		for again := true; again; again = pause(c.ctx, retryPause) {
			c.listen(settings, once, check)
		}
	})
	c.running.Go(func() {
		select {
		case <-answered:
		case <-c.ctx.Done():
		}
		for again := true; again; again = pause(c.ctx, heartbeatEvery) {
			if _, err := call(c.ctx, c.rpc.Heartbeat,
				&pb.HeartbeatRequest{Group: settings.GetSubscription().GetGroup(), ClientType: settings.GetClientType()}); err == nil {
				c.known.Store(true)
			}
		}
	})
}

// listen serves one telemetry stream until it breaks.
func (c *Client) listen(settings *pb.Settings, answered func(), check func(*pb.RecoverOrphanedTransactionCommand)) {
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	stream, err := c.rpc.Telemetry(ctx)
	if err != nil || stream.Send(&pb.TelemetryCommand{Command: &pb.TelemetryCommand_Settings{Settings: settings}}) != nil {
		return
	}
	for {
		command, err := stream.Recv()
		switch {
		case err != nil:
			return
		case command.GetSettings() != nil:
			c.fifo.Store(command.GetSettings().GetSubscription().GetFifo())
			answered()
		case command.GetRecoverOrphanedTransactionCommand() != nil:
			c.running.Go(func() { check(command.GetRecoverOrphanedTransactionCommand()) })
		}
	}
}

// refusal is an answer whose status is not OK.
type refusal struct{ status *pb.Status }

func (r refusal) Error() string {
	return fmt.Sprintf("%v: %s", r.status.GetCode(), r.status.GetMessage())
}

// call makes one attempt of a request.
func call[Request any, Response interface{ GetStatus() *pb.Status }](ctx context.Context,
	method func(context.Context, Request, ...grpc.CallOption) (Response, error), req Request) (Response, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	resp, err := method(ctx, req)
	if err == nil && resp.GetStatus().GetCode() != pb.Code_OK {
		err = refusal{resp.GetStatus()}
	}
	return resp, err
}

func named(name string) *pb.Resource { return &pb.Resource{Name: name} }
