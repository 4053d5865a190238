package registrar

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/internal/replica"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/resolve"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting"
)

const (
	// ExpiryMin is the least that NameServers are told: so long after the last heartbeat this member is gone (design D19).
	ExpiryMin       = 10 * time.Second
	registerTimeout = 3 * time.Second
	// registerTopicTime is added to registerTimeout for each topic. It is more than ten times what a NameServer needs.
	registerTopicTime = 50 * time.Microsecond
	notYetPause       = 100 * time.Millisecond // a lease may become valid without any other sign
	ReconnectPause    = 20 * time.Millisecond  // after the end of a connection: a NameServer may close each one
	FailedPause       = 100 * time.Millisecond // after a call that failed; doubled up to the heartbeat interval
	// stalledMax is how long a storage call may take before the member stops telling that it is there (design D12).
	stalledMax = time.Second
)

// errNotYet is in the status of a NameServer while the member must not register.
var errNotYet = errors.New("not registering: waiting for a leader whose lease is valid")

// NotRegisteredYet is in the status of a NameServer before the first attempt.
const NotRegisteredYet = "not registered yet"

// errLeft is in the status of a NameServer after the member has taken itself out of the routes.
var errLeft = errors.New("unregistered: the member is stopping")

// errWithdrawn is the status of a NameServer while the member keeps running but is withdrawn from the routes.
var errWithdrawn = errors.New("unregistered: the member is drained")

// Registrar keeps this member registered at every NameServer. It registers periodically, and at once when the leader, the topics or the members change,
// and sends light heartbeats in between. Each NameServer has a goroutine of its own, so that one that hangs delays no other.
type Registrar struct {
	options   *settings.Config
	Topics    *topicLog
	KV        *KV
	Claims    *Claims
	status    func() raftlog.Status
	hasLease  func() bool // this member leads, LeaderStart is applied and its lease is valid
	roles     *replica.Roles
	client    *Client
	logger    hclog.Logger
	reloaded  wait.Bell // the list of NameServers may have changed
	barrier   *barrier
	withdrawn atomic.Bool // see SetWithdrawn
	// Joining reports whether the broker group must stay out of the routes, because it is new and waits for the cluster catalog. Set it before Run.
	Joining func() bool
	// Awaited, Creating and Planned return the names for topicattr.AwaitedField, protocol.CreatingGroupsField and
	// protocol.PlannedGroupsField. They may be nil. Set them before Run.
	Awaited, Creating, Planned func() []string
	Counts                     *GroupCounts // set it before Run

	mu           sync.Mutex
	wakes        map[string]wait.Bell // by NameServer
	states       map[string]string    // address → "ok" or the last error
	withdrawnAt  map[string]time.Time // by NameServer: since when it has not listed this withdrawn member
	listsAliases map[string]bool      // the NameServers whose routes list follower aliases
	lacksStatic  map[string]bool      // the NameServers that know no static topics
	distrust     map[string]string    // by NameServer: why the last TLS handshake was refused
	lastID       int64                // under which it registered last, -1 if it did not
}

// New returns a registrar for the member that o describes. hasLease reports whether the member is the leader and has a valid lease. Nothing is sent until
// Run is called.
func New(o *settings.Config, client *Client, st *state.State, settings *settings.Settings, status func() raftlog.Status, hasLease func() bool, roles *replica.Roles, logger hclog.Logger) *Registrar {
	g := &Registrar{
		options: o, client: client, Topics: NewTopicLog(st, settings), status: status, hasLease: hasLease, roles: roles, logger: logger, reloaded: wait.NewBell(),
		barrier: newBarrier(), distrust: map[string]string{}, wakes: map[string]wait.Bell{},
		states: map[string]string{}, withdrawnAt: map[string]time.Time{}, listsAliases: map[string]bool{}, lacksStatic: map[string]bool{}, lastID: -1,
		Joining: func() bool { return false },
	}
	g.Claims = &Claims{name: o.Name, clusterName: o.Cluster, uuid: func() string { return status().UUID }, logger: logger, refusals: map[string]*outrankedError{}}
	g.Claims.Fenced = func() bool { return false }
	g.KV = &KV{registrar: g, state: st}
	for _, addr := range settings.NameServers() {
		g.add(addr)
	}
	return g
}

// AfterRegistered calls then once every NameServer has been sent the current topics or has failed, and at the latest after BarrierTimeout. then may run
// before AfterRegistered returns.
func (g *Registrar) AfterRegistered(then func()) { g.barrier.after(then) }

// SetWithdrawn takes the member out of the routes, or puts it back. A withdrawn member stays registered while it is the leader.
func (g *Registrar) SetWithdrawn(out bool) {
	g.withdrawn.Store(out)
	g.changed()
}

// IsWithdrawn returns the value last passed to SetWithdrawn.
func (g *Registrar) IsWithdrawn() bool { return g.withdrawn.Load() }

// TopicsChanged records that topics were created, changed or deleted and, on the leader, triggers a registration. It is called on the Apply goroutine and
// never blocks.
func (g *Registrar) TopicsChanged(names []string) {
	g.Topics.Record(names)
	if g.roles.Load().IsLeader {
		g.changed()
	}
}

// TableReplaced triggers a registration with the whole topic table. It is called when any topic may have changed, and never blocks.
func (g *Registrar) TableReplaced() {
	g.Topics.reset()
	g.changed()
}

// AddressChanged triggers a registration with the current result of Client.Views. It never blocks.
func (g *Registrar) AddressChanged() { g.changed() }

// changed triggers an immediate registration at every NameServer.
func (g *Registrar) changed() {
	g.barrier.change()
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, w := range g.wakes {
		w.Ring()
	}
}

// Run registers until ctx ends, and unregisters then.
func (g *Registrar) Run(ctx context.Context) {
	var wg sync.WaitGroup
	wg.Go(func() { g.followRole(ctx) })
	wg.Go(func() { g.KV.run(ctx) })
	g.followAddresses(ctx)
	wg.Wait()
	g.barrier.close()
	g.unregister(g.addresses()...)
	_ = g.client.transport.Close()
	for _, addr := range g.addresses() {
		g.note(addr, errLeft)
	}
}

// followRole tells of every change of the leadership, and lets go what has waited too long for a NameServer.
func (g *Registrar) followRole(ctx context.Context) {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		_, changed := g.roles.Watch()
		select {
		case <-ctx.Done():
			return
		case <-changed:
			g.changed()
		case <-g.barrier.wake:
		case <-timer.C:
		}
		timer.Reset(g.barrier.release(time.Now()))
	}
}

// keep keeps the member registered at one NameServer. It comes back when the connection ends, because the NameServer takes the
// member out of the routes then.
func (g *Registrar) keep(ctx context.Context, addr string, wake wait.Bell) {
	beat := time.NewTimer(0)
	defer beat.Stop()
	ns := &nameServer{addr: addr, groupCount: g.Counts.get(resolve.NameOf(addr))}
	pause, silent := FailedPause, 0
	for ctx.Err() == nil {
		changes, due := g.barrier.made(), ns.registered.IsZero()
		err := g.tell(ctx, ns)
		if ctx.Err() != nil {
			return
		}
		if due {
			g.barrier.tell(addr, changes)
		}
		g.note(addr, err)
		g.Claims.note(addr, err)
		silent = g.hangUp(addr, silent, err)
		var ended <-chan struct{} // of the connection
		switch {
		case err == nil:
			beat.Reset(wait.UntilTick(time.Now(), g.options.HeartbeatInterval))
			pause, ended = FailedPause, g.connection(ctx, addr)
		case errors.Is(err, errWithdrawn):
			beat.Reset(g.options.HeartbeatInterval)
		case errors.Is(err, errNotYet):
			beat.Reset(min(g.options.HeartbeatInterval, notYetPause))
		default:
			pause = min(g.options.HeartbeatInterval, 2*pause)
			beat.Reset(pause)
		}
		g.await(ctx, wake, beat, ended, ns)
	}
}

// hangUp closes the connection to a NameServer that has twice in a row not answered, and returns how often it has not. After a cut that nobody was told of TCP
// waits longer each time before it tries again, and would come back up to minutes after the NameServer.
func (g *Registrar) hangUp(addr string, silent int, err error) int {
	switch {
	case !errors.Is(err, remoting.ErrTimeout):
		return 0
	case silent == 0:
		return 1
	}
	g.client.transport.CloseAddr(addr)
	return 0
}

// await waits until the next request to the NameServer is due, and records in ns whether that must be a registration.
func (g *Registrar) await(ctx context.Context, wake wait.Bell, beat *time.Timer, ended <-chan struct{}, ns *nameServer) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-wake:
			ns.registered = time.Time{}
			return
		case <-ended:
			ended = nil
			ns.reset()
			beat.Reset(ReconnectPause)
		case <-beat.C:
			return
		}
	}
}

// connection returns what is closed when the connection over which a NameServer was told ends.
func (g *Registrar) connection(ctx context.Context, addr string) <-chan struct{} {
	conn, err := g.client.transport.Conn(ctx, addr)
	if err != nil { // it ended already
		over := make(chan struct{})
		close(over)
		return over
	}
	return conn.Done()
}

// tell registers or sends a heartbeat. After a failure the member registers anew. A withdrawn member unregisters instead, unless it is the leader: then no
// other member has taken over, and clients still need it.
func (g *Registrar) tell(ctx context.Context, ns *nameServer) error {
	if g.withdrawn.Load() && !g.roles.Load().IsLeader {
		return g.withdraw(ctx, ns)
	}
	if g.Topics.settings.Retirement() == placement.Retired {
		if err := g.withdraw(ctx, ns); !errors.Is(err, errWithdrawn) {
			return err
		}
		return nil // as it should be: a retired broker group must not keep its node from being ready
	}
	ns.withdrawn = false
	id, term, ok := g.identity()
	if !ok {
		ns.registered = time.Time{}
		return errNotYet
	}
	tell, limit := g.heartbeat, registerTimeout
	hasNews := ns.kvGroup != g.KV.group() || ns.roster != g.roster() || g.Claims.isOutdated(ns.claim)
	if ns.registered.IsZero() || hasNews || time.Since(ns.registered) >= g.options.RegisterInterval {
		tell, limit = g.register, registerTimeout+time.Duration(g.Topics.state.TopicCount())*registerTopicTime
	}
	call, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := tell(call, ns, id, term)
	if !errors.Is(err, remoting.ErrNotSent) {
		ns.lastContact = time.Now()
	}
	if err == nil && id == 0 {
		err = g.KV.send(ctx, ns)
	}
	if err != nil {
		ns.reset()
	}
	return err
}

// identity is the broker id and the term to register with. ok is false while the member must not register: no leader is known (a deposed
// leader would take id 0 out of the route), its lease is not valid, its LeaderStart is not applied, or its disk hangs (design D19).
func (g *Registrar) identity() (id int64, term uint64, ok bool) {
	now, s := g.roles.Load(), g.status()
	if s.Stalled > stalledMax || now.Leader == "" || now.IsLeader && !g.hasLease() || g.Joining() {
		return 0, 0, false
	}
	id = replica.BrokerID(s.Members, now.Leader, s.Self)
	return id, uint64(now.Term), id >= 0
}

// note keeps what became of the last call for the status, and logs the first failure of several and their end.
func (g *Registrar) note(addr string, err error) {
	text := "ok"
	if err != nil {
		text = err.Error()
	}
	g.mu.Lock()
	before := g.states[addr]
	g.states[addr] = text
	if !errors.Is(err, errWithdrawn) {
		delete(g.withdrawnAt, addr)
	} else if g.withdrawnAt[addr].IsZero() {
		g.withdrawnAt[addr] = time.Now()
	}
	g.mu.Unlock()
	idle := before == NotRegisteredYet || before == errNotYet.Error() || before == errLeft.Error() || before == errWithdrawn.Error()
	switch {
	case errors.Is(err, errNotYet), errors.Is(err, errLeft), errors.Is(err, errWithdrawn):
	case err == nil && before != "ok" && !idle:
		g.logger.Info("registered at the name server", "nameServer", addr)
	case err != nil && before == "ok":
		g.logger.Warn("connection to the name server lost", "nameServer", addr, "error", err)
	case err != nil && idle:
		g.logger.Warn("registration failed; clients of this name server cannot find the broker", "nameServer", addr, "error", err)
	}
}

// NameServers returns address → "ok" or the last error, for the addresses of the settings.
func (g *Registrar) NameServers() map[string]string {
	g.mu.Lock()
	defer g.mu.Unlock()
	states := maps.Clone(g.states)
	maps.DeleteFunc(states, func(addr, _ string) bool { return addr != resolve.NameOf(addr) })
	return states
}

// LeftRoutes returns the NameServers that may still list this member, and the time at which the last of the others stopped listing it. See
// Broker.LeftRoutes.
func (g *Registrar) LeftRoutes() (since time.Time, still []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, addr := range slices.Sorted(maps.Keys(g.wakes)) {
		at, left := g.withdrawnAt[addr]
		if !left {
			still = append(still, resolve.NameOf(addr))
		} else if at.After(since) {
			since = at
		}
	}
	return since, slices.Compact(still)
}

// HasAliases reports whether any NameServer lists follower aliases in the routes of this broker group.
func (g *Registrar) HasAliases() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.listsAliases) > 0
}

// WithoutStaticTopics returns the NameServers whose last response to a registration showed that they know no static topics.
func WithoutStaticTopics(g *Registrar) (addresses []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, addr := range slices.Sorted(maps.Keys(g.wakes)) {
		if g.lacksStatic[addr] {
			addresses = append(addresses, addr)
		}
	}
	return addresses
}
