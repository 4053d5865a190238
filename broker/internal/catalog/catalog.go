package catalog

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/message"
)

// Deps holds what the catalog needs from the member.
type Deps struct {
	rpc.Replicated
	Node            *raftlog.Node
	Config          *settings.Config
	Group           string          // the broker group that holds the catalog; it may be this one
	Addresses       func() []string // the Raft addresses of that group's members
	Secret          []byte          // that group's Raft secret
	AfterRegistered func(then func())
	Logger          hclog.Logger
}

// Catalog is a member's connection to the cluster catalog.
type Catalog struct {
	// OnNodeReport answers a catalogserver.OpNodeReport on the catalog's leader. Set it before the member starts.
	OnNodeReport func(body []byte) ([]byte, error)

	deps          Deps
	joined        atomic.Bool // caches that Joining is false, which it then stays
	subscriptions atomic.Bool // there may be subscriptions that the catalog lacks
	failure       atomic.Pointer[failure]

	mu       sync.RWMutex
	session  *session // nil unless this member leads
	adopting bool     // admin changes wait, because the broker group's tables are being imported, or a standalone one changes a placement
}

// failure says why, and since when, the leader has not synced.
type failure struct {
	cause string
	since time.Time
}

// session is the state of one leader term.
type session struct {
	*Catalog
	ctx    context.Context       // ends with the term
	server *catalogserver.Server // nil unless this broker group holds the catalog
	call   func(context.Context, *catalogserver.Request) (*catalogserver.Response, error)
	tasks  sync.WaitGroup
	copied wait.Bell // the broker group has got a copy

	turn    chan struct{} // holds a token during a sync or an adoption
	begun   atomic.Uint64 // counts the syncs that have begun
	done    uint64        // the number of the last sync that succeeded; guarded by turn
	applied atomic.Uint64 // the copy's revision, stored once the commands of that revision are applied
}

// New returns the catalog service of a member. It starts nothing.
func New(d Deps) *Catalog {
	c := &Catalog{deps: d}
	c.joined.Store(c.holdsCatalog())
	return c
}

func (c *Catalog) holdsCatalog() bool { return c.deps.Group == c.deps.Config.Name }

func (c *Catalog) position() state.CatalogPosition { return c.deps.State.CatalogCopy().Position() }

// Joining reports whether the broker group is new and has yet to complete its first sync, as far as this member has applied.
func (c *Catalog) Joining() bool {
	if !c.joined.Load() && c.deps.State.Topic(message.SelfTestTopic) != nil {
		c.joined.Store(true)
	}
	return !c.joined.Load()
}

// SubscriptionsChanged makes the next sync look for subscriptions that the catalog lacks. It does not block.
func (c *Catalog) SubscriptionsChanged() { c.subscriptions.Store(true) }

// newSession returns the session of the term that ends with ctx. The caller must call end after that.
func (c *Catalog) newSession(ctx context.Context) (s *session, end func()) {
	d := &c.deps
	s = &session{Catalog: c, ctx: ctx, copied: wait.NewBell(), turn: make(chan struct{}, 1)}
	c.SubscriptionsChanged()
	if c.holdsCatalog() {
		s.server = catalogserver.New(ctx, d.Group, d.State, d.Node, s.foundFirst)
		s.call = s.server.Call
		return s, func() { c.failure.Store(nil) }
	}
	client := catalogserver.NewClient(d.Group, d.Addresses, func(ctx context.Context, addr string) (net.Conn, error) {
		return d.Node.DialGuest(ctx, addr, d.Group, d.Secret)
	})
	s.call = client.Call
	return s, func() {
		client.Close()
		c.failure.Store(nil)
	}
}

// Lead follows the catalog, and serves it if this broker group holds it, until ctx ends. It is a leader task.
func (c *Catalog) Lead(ctx context.Context) {
	s, end := c.newSession(ctx)
	defer end()
	c.setSession(s)
	if c.holdsCatalog() {
		s.tasks.Go(s.establish)
	}
	if c.position().Epoch == "" {
		select {
		case <-s.copied:
		case <-ctx.Done():
		}
	}
	s.follow()
	c.setSession(nil)
	s.tasks.Wait()
}

func (c *Catalog) setSession(s *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.session = s
}

// Join does the first sync of a joining broker group. Its leader calls it before it serves. raiseLevel must return once the broker group has the feature
// level of this release. Join returns when the sync is complete or ctx has ended.
func (c *Catalog) Join(ctx context.Context, raiseLevel func(context.Context)) {
	s, end := c.newSession(ctx)
	defer end()
	c.failure.Store(&failure{"waiting until all members of this broker group are running release 0.5 or later", time.Now()})
	raiseLevel(ctx)
	c.failure.Store(nil)
	s.retry(func() error {
		resp, err := s.request(ctx, &catalogserver.Request{Op: catalogserver.OpJoin})
		if err == nil && resp.Epoch != c.position().Epoch {
			err = s.startCopy(resp.Epoch)
		}
		if err != nil {
			return err
		}
		return s.sync(ctx)
	})
}

// outageSyncWait is how long a broker group that returns from an outage waits for the catalog.
const outageSyncWait = 2 * time.Second

// SyncAfterOutage syncs once, so that the first requests after an outage do not see users and topics that were deleted meanwhile. A leader calls it before
// it serves. It gives up if the catalog has not answered within outageSyncWait.
func (c *Catalog) SyncAfterOutage(ctx context.Context) {
	if c.holdsCatalog() || c.position().Epoch == "" {
		return
	}
	s, end := c.newSession(ctx)
	defer end()
	patience, cancel := context.WithTimeout(ctx, outageSyncWait)
	defer cancel()
	for s.sync(patience) != nil && patience.Err() == nil {
		s.pause(5 * retryMin)
	}
}

// Answer answers a request from outside the broker group.
func (c *Catalog) Answer(req *catalogserver.Request) *catalogserver.Response {
	if !c.holdsCatalog() {
		return &catalogserver.Response{
			Failure: catalogserver.Unavailable,
			Remark:  fmt.Sprintf("the cluster file of %s begins with broker group %s; give all nodes the same file and restart them", c.deps.Config.Name, c.deps.Group),
		}
	}
	c.mu.RLock()
	s := c.session
	if s != nil {
		s.tasks.Add(1) // the next term must not begin while this request may still write
		defer s.tasks.Done()
	}
	c.mu.RUnlock()
	if s != nil && req.Op == catalogserver.OpNodeReport {
		return c.answerNode(req)
	} else if s != nil {
		return s.server.Answer(req)
	}
	resp := &catalogserver.Response{Failure: catalogserver.NotLeader}
	for _, m := range c.deps.Node.Status().Members {
		if m.Leader {
			resp.Leader = m.Address
		}
	}
	return resp
}

// Status is a member's view of the catalog.
type Status struct {
	Joining   bool
	Following bool
	Revision  uint64        // of the broker group's copy
	Problem   string        // why the leader cannot sync; "" on other members
	Failing   time.Duration // for how long it has had a problem
	Cluster   string
}

// Status returns the current status.
func (c *Catalog) Status() Status {
	p := c.position()
	s := Status{Joining: c.Joining(), Following: p.Epoch != "", Revision: p.Revision, Cluster: string(c.ClusterID())}
	if f := c.failure.Load(); f != nil {
		s.Problem, s.Failing = f.cause, time.Since(f.since)
	}
	return s
}
