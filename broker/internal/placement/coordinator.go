package placement

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/internal/resolve"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	// checkInterval is how often a leader looks for operations.
	checkInterval = time.Second
	// retryTime is the pause before an operation is driven again that neither its steps nor their failure have ended.
	retryTime = 5 * time.Second
)

// coordinator carries out the operations on the catalog's leader. On other leaders it serves the requests of that one.
type coordinator struct {
	Deps
	changed wait.Bell // an operation has changed

	mu       sync.Mutex
	journals map[placement.Subject]*journal
}

func newCoordinator(d *Deps) *coordinator {
	return &coordinator{Deps: *d, changed: wait.NewBell(), journals: map[placement.Subject]*journal{}}
}

// Lead runs until the term ends.
func (c *coordinator) Lead(ctx context.Context) {
	t := &term{coordinator: c, ctx: ctx, tasks: map[taskKey]func(){}}
	tick := time.NewTicker(checkInterval)
	defer tick.Stop()
	for ctx.Err() == nil {
		if c.takesPart() {
			t.check()
		}
		select {
		case <-tick.C:
		case <-c.changed:
		case <-ctx.Done():
		}
	}
	t.reconcile(nil, nil)
	t.running.Wait()
}

// takesPart reports whether the catalog's leader can carry out operations on this broker group.
func (d *Deps) takesPart() bool {
	return d.State.FeatureLevel() >= state.LevelSafeguards && d.Catalog.Group() != ""
}

// term is the state of Lead.
type term struct {
	*coordinator
	ctx     context.Context
	running sync.WaitGroup
	tidied  state.CatalogPosition
	tasks   map[taskKey]func() // stops each
	client  *client.Client     // nil while there are no tasks
}

// taskKey changes whenever an operation needs other steps.
type taskKey struct {
	placement.Subject
	id     string
	cancel bool
}

func (t *term) check() {
	if t.Catalog.Group() != t.Config.Name {
		t.offerStreams()
	} else if server := t.Catalog.Server(t.ctx); server != nil {
		var err error
		if t.tidied, err = server.Tidy(t.tidied); err == nil {
			t.reconcile(server, catalogserver.Operations(t.State.Catalog()))
		}
	}
}

// reconcile starts and stops tasks, so that each operation in progress has one.
func (t *term) reconcile(server *catalogserver.Server, operations []*placement.Operation) {
	outdated, journals := maps.Clone(t.tasks), map[placement.Subject]*journal{}
	for _, op := range operations {
		j, key := t.journalOf(op), taskKey{op.Subject, op.ID, op.Cancel}
		journals[op.Subject] = j
		if !op.InProgress() {
			continue
		}
		delete(outdated, key)
		if t.tasks[key] != nil {
			continue
		}
		cluster, err := t.connect(server)
		if err != nil {
			_ = server.Conclude(op, err) // the next check tries again
			continue
		}
		ctx, stop := context.WithCancel(t.ctx)
		t.tasks[key] = stop
		t.running.Go(func() { t.drive(ctx, server, cluster, op, j) })
	}

	for key, stop := range outdated {
		stop()
		delete(t.tasks, key)
	}
	if len(t.tasks) == 0 && t.client != nil {
		t.client.Close()
		t.running.Wait()
		t.client = nil
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	t.journals = journals
}

// drive takes the steps of an operation until ctx ends.
func (c *coordinator) drive(ctx context.Context, server *catalogserver.Server, cluster placement.Cluster, op *placement.Operation, j *journal) {
	c.Logger.Info("carrying out an operation", "operation", op.Subject.String(), "cancel", op.Cancel)
	record := func(w placement.Wait) { _ = server.RecordWait(op, w) } // after a failure, the next leader waits longer
	for ; ctx.Err() == nil; pause(ctx, retryTime) {
		result := op.Drive(ctx, cluster, j.add, j.setOverdue, record)
		if ctx.Err() != nil {
			return
		}
		if result != nil && op.Cancel {
			j.setOverdue(result.Error())
		} else if result != nil {
			c.Logger.Warn("giving up an operation", "operation", op.Subject.String(), "error", result)
		}
		for server.Conclude(op, result) != nil && ctx.Err() == nil {
			pause(ctx, checkInterval)
		}
		c.changed.Ring()
	}
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// connect returns the cluster as the steps see it. They find the broker groups at the NameServers, like a command, but
// a broker's address only selects the stream that its leader has offered.
func (t *term) connect(server *catalogserver.Server) (_ placement.Cluster, err error) {
	if t.client == nil {
		var self *client.Client
		self, err = client.New(client.Options{
			CurrentNameServers: t.Settings.NameServers,
			Dial: func(ctx context.Context, addr string) (net.Conn, error) {
				if slices.Contains(self.NameServers(), addr) {
					return t.dialNameServer(ctx, addr)
				}
				return t.dialBroker(ctx, server, self, addr)
			},
		})
		t.client = self
	}
	return placement.Cluster{Client: t.client, Name: t.Config.Cluster}, err
}

func (t *term) dialNameServer(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	if t.Dial != nil {
		return t.Dial(ctx, addr)
	}
	return resolve.Dial(ctx, addr)
}

func (t *term) dialBroker(ctx context.Context, server *catalogserver.Server, asker *client.Client, addr string) (net.Conn, error) {
	brokers, err := asker.Admin().Cluster(ctx, t.Config.Cluster)
	if err != nil {
		return nil, err
	}
	switch at := slices.IndexFunc(brokers, func(b client.ClusterBroker) bool { return b.Leader() == addr }); {
	case at < 0:
		return nil, fmt.Errorf("%s leads no broker group", addr)
	case brokers[at].Name != t.Config.Name:
		return server.Dial(ctx, brokers[at].Name)
	}
	near, far := net.Pipe()
	t.running.Go(func() { t.serveStream(t.ctx, far) })
	return near, nil
}

// offerStreams keeps an offer open at the catalog's leader for as long as an operation concerns this broker group.
func (t *term) offerStreams() {
	if !t.isConcerned() {
		return
	}
	ctx, closeStreams := context.WithCancel(t.ctx)
	defer closeStreams()
	for id := rand.Text(); ctx.Err() == nil && t.isConcerned(); {
		if t.Catalog.OfferStream(ctx, id, func(conn net.Conn) { t.running.Go(func() { t.serveStream(ctx, conn) }) }) != nil {
			pause(ctx, checkInterval)
		}
	}
}

func (t *term) isConcerned() bool {
	return slices.ContainsFunc(catalogserver.Operations(t.State.CatalogCopy()), func(op *placement.Operation) bool {
		_, takesPart := op.To[t.Config.Name]
		return op.InProgress() && (takesPart || op.Group != "")
	})
}

// stepCodes are the requests that the steps of an operation send to brokers.
var stepCodes = []int32{
	placement.CodeStatus, placement.CodeChange, placement.CodeHoldings, placement.CodeSetState,
	protocol.CodeGetTopicConfig, protocol.CodeQueryTopicConsumeByWho, protocol.CodeUpdateAndCreateTopic, loss.CodeOfTopic,
}

// serveStream serves the requests of the catalog's leader. Like those of a member, they need no user.
func (c *coordinator) serveStream(ctx context.Context, conn net.Conn) {
	server := remoting.NewServer(remoting.ServerOptions{
		Logger: c.Logger,
		Handler: remoting.HandlerFunc(func(r *remoting.Request) {
			if slices.Contains(stepCodes, r.Code) {
				c.ServePeer(r)
			} else {
				r.ReplyCode(protocol.RequestCodeNotSupported, protocol.RemarkNotSupported(r.Code))
			}
		}),
	})
	_ = server.ServeConn(ctx, conn) // the catalog's leader takes another stream if it needs one
}
