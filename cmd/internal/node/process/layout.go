package process

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"sync"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/cmd/internal/node/agent"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/keyring"
	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/internal/vfs"
)

// current returns the configuration of the start, with the newest layout.
func (p *process) current() *config.Loaded {
	if c := p.moved.Load(); c != nil {
		return c
	}
	return p.config
}

// otherGroups returns how to reach the broker groups other than own, except for the retired ones. A member on
// the given node comes first, so that the failure of a third machine does not break the stream.
func (p *process) otherGroups(own, node string) (all []broker.OtherGroup) {
	c := p.current()
	l := c.Layout()
	for _, g := range c.Brokers {
		isRetired := l != nil && l.Group(g.Name) != nil && l.Group(g.Name).Retired
		if g.Name != own && !isRetired {
			secret := keyring.Of(p.raftSecrets(g.Name), nil).Own()
			addresses := c.RaftAddresses(g.Name)
			if local := g.Peer(node); local != nil {
				addresses = slices.Concat([]string{local.Raft}, slices.DeleteFunc(addresses, func(a string) bool { return a == local.Raft }))
			}
			all = append(all, broker.OtherGroup{Name: g.Name, Addresses: addresses, Secret: secret})
		}
	}
	return all
}

// withLayout returns c with the newest layout. A process without an agent has the one that c was loaded with.
func (p *process) withLayout(c *config.Loaded) *config.Loaded {
	if moved := p.moved.Load(); moved != nil {
		return c.WithRegistered(moved.Layout(), moved.Node)
	}
	return c
}

func groupOf(c *config.Loaded, name string) *config.Broker {
	if at := slices.IndexFunc(c.Brokers, func(g config.Broker) bool { return g.Name == name }); at >= 0 {
		return &c.Brokers[at]
	}
	return nil
}

// isSeeded reports whether the members are where cluster files have put them. l may be nil.
func isSeeded(l *layout.Layout) bool { return l == nil || l.Seeded }

// placementsOf spreads the leaders for the members that there will be after all moves, so that no move in between
// changes the result.
func placementsOf(p *process) map[string]placement {
	c := p.current()
	if c.Layout() == nil {
		return placeLeaders(&c.Config)
	}
	all := placeLeaders(&c.WithLayout(c.Layout().Final()).Config)
	for group, place := range all {
		place.shared = !isSeeded(c.Layout())
		all[group] = place
	}
	return all
}

// adminPorts returns the admin ports of all nodes as node reaches them, or nil if the cluster file has them all.
func adminPorts(c *config.Loaded, node string) (ports []string) {
	if !isSeeded(c.Layout()) || len(c.Groups(node)) == 0 {
		for _, other := range c.Nodes() {
			if at := c.AdminFrom(node, other); at != "" && len(c.Groups(other)) > 0 {
				ports = append(ports, at)
			}
		}
	}
	return ports
}

// isPlaced reports whether the layout would not follow if a member were removed or demoted in Raft: it is being moved,
// or commands have placed it in a broker group that is not reconciled yet.
func (ms *members) isPlaced(group, node string) bool {
	l, local := ms.process.current().Layout(), ms.of(group)
	if l == nil || local == nil || l.Group(group) == nil || !l.Group(group).RunsOn(node) {
		return false
	}
	if m := l.Group(group).Move; m != nil && m.To != "" && (m.From == node || m.To == node) {
		return true
	}
	return !l.Seeded && (l.Cluster == "" || local.Status().Level < layout.ReconcileLevel)
}

// isMovingAway reports whether clients should leave a member for good.
func (m *member) isMovingAway() bool {
	l := m.process.current().Layout()
	if l == nil {
		return false
	}
	g := l.Group(m.group.Name)
	isMoveSource := g != nil && g.Move != nil && g.Move.From == m.node
	return m.removed.Err() != nil || (isMoveSource && g.Move.Phase != layout.Copying)
}

// newAgent makes the node's agent, which looks for the catalog at the addresses of its layout, of the key join, of the
// cluster file and of an invitation. edited is founding.Options.Edited.
func newAgent(p *process, node string, environ []string, edited func() *config.Loaded) (a *agent.Agent, closeClient func()) {
	o := agent.Options{
		Node:   node,
		FS:     vfs.OS(),
		Dir:    filepath.ToSlash(p.config.NodeDir(node)),
		Cached: p.config.Layout(),
		Linger: p.config.Linger,
		Logger: p.logger.Named("layout"),
	}

	var read *config.Loaded
	var file *layout.Layout
	o.File = func() *layout.Layout {
		if c := p.lastRead(); c != read {
			read, file = c, c.FileLayout()
		}
		return file
	}

	first := catalogOptions(&p.config.Config)
	first.Secrets = p.raftSecrets(first.Group)
	client := broker.NewCatalogClient(func() broker.CatalogOptions {
		now, c := first, p.lastRead()
		var invited []string
		if a != nil {
			c, invited = c.WithLayout(a.Layout()), p.founding.Invited()
		}
		now.Addresses = slices.Concat(invited, c.RaftAddresses(first.Group), c.Join)
		return now
	}, p.dial())
	o.Exchange = client.Report

	atStart := p.config.FileLayout()
	o.View = func(l *layout.Layout) *layout.Layout { return l.SeenBy(atStart, node) }
	if o.Own = layout.RegistrationOf(atStart, node); !o.Own.IsNamed() && o.Cached != nil && o.Cached.Has(node) {
		o.Own.Cached = &layout.Hosts{Client: o.Cached.Node(node).Host, Raft: o.Cached.Node(node).RaftHost}
	}
	o.Own.Machine, o.Own.Zone = invocation.EnvValue(environ, "NODE_MACHINE"), invocation.EnvValue(environ, "NODE_ZONE")
	if err := layout.CheckZone(o.Own.Zone); err != nil { // the variable may be meant for another program
		p.logger.Warn("ignoring NODE_ZONE", "error", err)
		o.Own.Zone = ""
	}

	o.Disks = &p.disks
	o.DiskLimits = func() (int64, int64) { return diskLimits(p.withLayout(p.lastRead()), node) }

	p.founding = newFounding(p, node, edited)
	o.Identify, o.Accept = p.founding.Identify, p.founding.Accept
	a = agent.New(o)
	p.founding.Agent = a
	p.room, p.changeLayout = a.Room, a.Request
	return a, client.Close
}

// diskLimits returns the highest limits among the broker groups on a node, or among all if it has none yet.
func diskLimits(c *config.Loaded, node string) (freeMin, reserve int64) {
	isEmpty := len(c.Groups(node)) == 0
	for i := range c.Brokers {
		if g := &c.Brokers[i]; isEmpty || g.Peer(node) != nil {
			freeMin, reserve = max(freeMin, int64(g.Store.DiskFreeMin)), max(reserve, int64(g.Store.DiskReserve))
		}
	}
	return freeMin, reserve
}

// addedMembers starts and stops members for the agent. Only the agent's goroutine calls Update, Start and Stop.
type addedMembers struct {
	*members
	cancels map[string]func() // by broker group: ends the member that was added, or what turns clients away from the ports of a removed one
}

// following is the service of the agent. It must be stopped before run.
func (h *addedMembers) following(a *agent.Agent) service {
	h.cancels = map[string]func(){}
	return service{"layout", func(ctx context.Context) error {
		a.Run(ctx, h)
		return nil
	}}
}

// run stops the added members when ctx ends.
func (h *addedMembers) run(ctx context.Context) error {
	<-ctx.Done()
	var stopping sync.WaitGroup
	for _, cancel := range h.cancels {
		stopping.Go(cancel)
	}
	stopping.Wait()
	return nil
}

// replaceTask ends the goroutine of a broker group, if it has one, and starts another.
func (h *addedMembers) replaceTask(group string, task func(context.Context)) {
	h.endTask(group)
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { task(ctx) })
	h.cancels[group] = func() {
		cancel()
		wg.Wait()
	}
}

func (h *addedMembers) endTask(group string) {
	if cancel := h.cancels[group]; cancel != nil {
		cancel()
		delete(h.cancels, group)
	}
}

func (h *addedMembers) Update(l *layout.Layout) {
	p := h.process
	if old := p.current().Layout(); old != nil && old.Has(h.node) && !l.Has(h.node) {
		p.logger.Info("this node has been removed from the cluster, and can be stopped")
	}
	next := p.config.WithRegistered(l, h.node)
	next.Node = h.node
	p.moved.Store(next)
	placements := placementsOf(p)
	for _, m := range h.list() {
		m.setPlacement(placements[m.group.Name])
	}
	if err := h.reload(p.lastRead()); err != nil {
		p.logger.Error("the members have not got the addresses of the new layout", "error", err)
	}
}

func (h *addedMembers) Groups() (names []string) {
	for _, m := range h.list() {
		names = append(names, m.group.Name)
	}
	return names
}

func (h *addedMembers) Start(group string) {
	p := h.process
	g := groupOf(p.current(), group)
	if h.leaving.Load() || g == nil {
		return
	}
	h.endTask(group)
	m, _ := newMember(p, h.node, g, placementsOf(p)[group]) // a failed member is logged and restarted
	h.setList(append(slices.Clone(h.list()), m))
	if err := h.reload(p.lastRead()); err != nil {
		p.logger.Error("a new member has not got the reloaded settings", "brokerName", group, "error", err)
	}
	h.drain.include(m)
	h.replaceTask(group, func(ctx context.Context) {
		if err := h.serve(ctx, m); err != nil {
			m.setFailure(err)
			p.logger.Error("a member has ended", "brokerName", group, "error", err)
		}
	})
}

func (h *addedMembers) Stop(group string) {
	m := h.of(group)
	h.setList(slices.DeleteFunc(slices.Clone(h.list()), func(other *member) bool { return other == m }))
	m.remove()
	<-m.stopped
	m.metrics().Unregister(failureGauge(m))
	h.replaceTask(group, func(ctx context.Context) {
		for m.awaitRestart(ctx, nil) { // a supervisor keeps its ports open
		}
	})
}

func (h *addedMembers) setList(all []*member) {
	h.listing.Lock()
	h.all = all
	h.listing.Unlock()
	var brokers []console.Member
	for _, m := range all {
		brokers = append(brokers, m)
	}
	h.admin.SetBrokers(brokers)
}

func (h *addedMembers) Broker(group string) (*broker.Broker, error) {
	if m := h.of(group); m != nil {
		return m.Broker()
	}
	return nil, errors.New("it has stopped")
}

func (h *addedMembers) Withdraw(ctx context.Context, group string) {
	if m := h.of(group); m != nil {
		m.withdrawal.hold(ctx, m)
	}
}
