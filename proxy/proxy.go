package proxy

import (
	"context"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"

	"github.com/raftmq/raftmq/internal/memory"
	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/consume"
	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/proxy/internal/produce"
	"github.com/raftmq/raftmq/proxy/internal/session"
)

// Proxy serves the clients of RocketMQ 5 on one port. Its methods are those of the protocol.
type Proxy struct {
	pb.UnimplementedMessagingServiceServer

	options     Options
	cluster     *brokers.Cluster
	sessions    *session.Table
	producers   *produce.Service
	consumers   *consume.Service
	sends       *memory.Budget // for the sends that have no answer yet
	interceptor interceptor
	server      *grpc.Server
}

const (
	// requestMin is the lowest limit for the size of a request, so that a body that is too large usually gets a status
	// that says so. gRPC fails a request above the limit, and only that request.
	requestMin = 16 << 20
	// requestRoom is what a request may have in addition to the largest body.
	requestRoom = 1 << 20
	// streamsMax is how many requests of a connection may be under way, as on a port of RocketMQ 4. Further requests
	// wait in the client.
	streamsMax = 4096
	// readBufferBytes is what each connection keeps for reading, also while it is idle. It holds one TLS record, the most
	// that a read with TLS returns.
	readBufferBytes = 16 << 10
	// writeBufferBytes lets several answers to receives share a system call. A connection holds such a buffer only while
	// it writes.
	writeBufferBytes = 128 << 10
	// The HTTP/2 flow control windows are fixed, because gRPC otherwise estimates them with a ping after nearly every
	// request of a client that sends one at a time. The window of a connection is the largest that the estimate
	// reaches. The window of a stream is extended for a larger message as soon as its length is read.
	connectionWindowBytes = 16 << 20
	streamWindowBytes     = 1 << 20
	// stopMax bounds how long the stop waits for what is under way. Then connections are closed, and clients repeat their
	// requests elsewhere.
	stopMax = 5 * time.Second
	// prefaceMax is how long a new connection may take to begin HTTP/2. Even a forced stop waits for such connections.
	prefaceMax = 10 * time.Second
)

// New validates o. It starts nothing.
func New(o Options) (*Proxy, error) {
	o.EnsureDefaults()
	if err := o.Validate(); err != nil {
		return nil, err
	}

	logger := o.Logger.Named("grpc")
	cluster, err := brokers.NewCluster(brokers.Options{
		NameServers:        o.NameServers,
		CurrentNameServers: o.CurrentNameServers,
		Members:            o.Members,
		MemberFailed:       o.MemberFailed,
		Dial:               o.Dial,
		Logger:             logger,
	})
	if err != nil {
		return nil, err
	}

	p := &Proxy{
		options:   o,
		cluster:   cluster,
		sends:     memory.NewBudget(o.UnansweredBytesMax, o.Memory.Sends),
		consumers: consume.New(cluster, o.Memory.Replies),
	}
	p.producers = produce.New(cluster, func() convert.Limits {
		return convert.Limits{BodyBytesMax: p.options.messageBytesMax(), DelayMax: o.DelayMax}
	})
	p.sessions = session.NewTable(cluster, session.Options{
		SessionsMax:     o.SessionsMax,
		OnLimit:         o.OnLimit,
		MessageBytesMax: p.options.messageBytesMax,
		NewConsumer:     p.consumers.NewConsumer,
		Complete:        p.complete,
	})
	p.interceptor = interceptor{sessions: p.sessions, logger: logger}
	if err := p.interceptor.register(o.Metrics); err != nil {
		return nil, err
	}

	p.server = grpc.NewServer(
		grpc.MaxRecvMsgSize(p.requestMax()),
		grpc.ConnectionTimeout(prefaceMax),
		grpc.MaxConcurrentStreams(streamsMax),
		// C++ clients ping once a minute and Java's every five, also without a call.
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: 5 * time.Second, PermitWithoutStream: true}),
		grpc.KeepaliveParams(keepalive.ServerParameters{
			MaxConnectionIdle: 10 * time.Minute,
			Time:              time.Minute,
			Timeout:           20 * time.Second,
		}),
		grpc.Creds(session.ConnectionTracker{TransportCredentials: insecure.NewCredentials()}),
		grpc.ReadBufferSize(readBufferBytes),
		grpc.WriteBufferSize(writeBufferBytes),
		grpc.StaticStreamWindowSize(streamWindowBytes),
		grpc.StaticConnWindowSize(connectionWindowBytes),
		grpc.UnaryInterceptor(p.interceptor.answerUnary),
		grpc.StreamInterceptor(p.interceptor.answerStream),
	)
	p.server.RegisterService(p.service(), p)
	return p, nil
}

// Run serves until ctx ends or the listener fails; then it answers what is under way and closes all connections. The
// listener is closed then.
func (p *Proxy) Run(ctx context.Context) error {
	// A dial may add to serving at any time until its session is closed, and an Add to a zero counter must not race with
	// Wait. So Run counts itself until the closing of every session is counted.
	p.cluster.Serving.Add(1)
	defer p.cluster.Close()
	defer p.cluster.Serving.Done()
	defer p.sessions.Close()
	expiring, stopExpiring := context.WithCancel(context.WithoutCancel(ctx))
	expired := make(chan struct{})
	go func() {
		defer close(expired)
		p.sessions.Expire(expiring)
	}()
	defer func() { stopExpiring(); <-expired }()

	stopped := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(stopped)
		p.stop()
	})
	err := p.server.Serve(p.options.Listener)
	if !stop() {
		<-stopped
		return nil
	}
	p.stop() // the listener has failed, but the connections that it accepted are still served
	return err
}

// stop waits for the requests under way, and cancels them after stopMax. It ends the telemetry streams, which would
// otherwise stay open.
func (p *Proxy) stop() {
	close(p.cluster.Stopping)
	hurry := time.AfterFunc(stopMax, p.server.Stop)
	defer hurry.Stop()
	p.server.GracefulStop()
	p.consumers.Drain()
}
