package consume

import (
	"context"
	"hash/maphash"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/singleflight"

	"github.com/raftmq/raftmq/internal/memory"
	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/session"
	"github.com/raftmq/raftmq/remoting"
)

// Service serves the requests of consumers.
type Service struct {
	cluster     *brokers.Cluster
	replies     *memory.Budget // the budget of the process; may be nil
	queues      queueReader
	listeners   seenListeners
	silent      silentGroups
	partial     partialRoutes
	seriesSeed  maphash.Seed   // for protocol.FieldSeries
	pops        atomic.Uint64  // for protocol.FieldSequence
	superseding sync.WaitGroup // see supersedePop
}

// New returns the service of a proxy.
func New(cluster *brokers.Cluster, replies *memory.Budget) *Service {
	return &Service{
		cluster:    cluster,
		replies:    replies,
		queues:     queueReader{routes: &cluster.Routes},
		listeners:  newSeenListeners(),
		partial:    newPartialRoutes(),
		seriesSeed: maphash.MakeSeed(),
	}
}

// consumer is the part of a session that receives messages.
type consumer struct {
	*session.Session
	service       *Service
	traits        traits
	leases        leaseKeeper
	assignments   assignments
	lite          liteConsumer
	rotation      rotation
	instance      instance
	notifications singleflight.Group // see receive_anywhere.go
}

// NewConsumer is session.Options.NewConsumer.
func (p *Service) NewConsumer(s *session.Session) session.Consumer {
	c := &consumer{Session: s, service: p, traits: traitsOf(s.Language, s.Version)}
	c.leases.consumer, c.lite.consumer, c.instance.consumer = c, c, c
	return c
}

// Of returns the consumer whose request a method serves.
func Of(ctx context.Context) *consumer { return session.Of(ctx).Consumer.(*consumer) }

// Identify implements session.Consumer.
func (s *consumer) Identify(req *remoting.Command) *remoting.Command { return s.instance.identify(req) }

// Held implements session.Consumer.
func (s *consumer) Held() int { return s.leases.renewals.count() }

// IsFull implements session.Consumer.
func (s *consumer) IsFull() bool { return s.leases.renewals.isFull() }

// StreamEnded implements session.Consumer.
func (s *consumer) StreamEnded() { s.leases.renewals.doubtAll() }

// Abandon implements session.Consumer.
func (s *consumer) Abandon() { s.leases.abandon() }

// Join has the brokers record where the client starts, if its consumer group broadcasts.
func (s *consumer) Join(ctx context.Context, group string) { s.instance.join(ctx, group) }

// CheckLiteGroup refuses a consumer group that is no lite group.
func (s *consumer) CheckLiteGroup(ctx context.Context, group string) error {
	return s.lite.checkGroup(ctx, group)
}

// ShutDown ends the subscriptions of a client that has said good-bye. The caller then ends its session.
func (s *consumer) ShutDown(ctx context.Context, group string) {
	s.instance.hasShutDown.Store(true)
	s.lite.terminate(ctx, group)
}

// deliveryCopies is how often the proxy holds a message while it delivers it: decoded, and encoded for gRPC.
const deliveryCopies = 2

// countDelivery counts messages of size bytes as an unread reply until done is called, so that the brokers of this
// process build no more large replies than fit.
func (p *Service) countDelivery(ctx context.Context, size int64) (done func()) {
	replies := p.replies
	if replies == nil || size <= session.LargeBytes {
		return func() {}
	}
	size *= deliveryCopies
	replies.Add(size)
	stop := session.CloseIfSlow(ctx, replies)
	return func() {
		stop()
		replies.Add(-size)
	}
}
