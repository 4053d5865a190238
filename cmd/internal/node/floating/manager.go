package floating

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Manager holds the floating addresses of one node.
type Manager struct {
	o           Options
	peers       *peers
	switchboard *switchboard
	status      atomic.Pointer[[]Status]

	now     atomic.Int64 // ticks since the start
	rivals  sync.Map     // from floating address to *atomic.Int64: the tick at which another machine last announced it
	tickles chan []Connection

	// The rest belongs to the goroutine of Run.
	nodes      []Node
	health     Health
	linkDown   bool
	faultUntil int64 // the tick until which this node wants no address, because it has failed to add one
	unready    int   // ticks for which this node has not been ready while another could stand in
	probation  probation
	holdings   map[netip.Addr]*holding
}

// New returns a Manager that holds no address until it runs.
func New(o Options) *Manager {
	m := &Manager{o: o, nodes: o.Nodes(), holdings: map[netip.Addr]*holding{}, tickles: make(chan []Connection, 1)}
	m.probation.timeout = o.Timeout
	m.peers = newPeers(&m.o)
	m.switchboard = newSwitchboard(&m.o, m.peers)
	m.switchboard.update(m.nodes, nil)
	m.status.Store(new([]Status))
	return m
}

// Listen returns the listener of a service, on the socket that open returns for port. It also yields the clients that
// dial this service at the address of another node. Once it is closed, its clients are relayed to other nodes.
func (m *Manager) Listen(service string, port uint16, open func() (net.Listener, error)) (net.Listener, error) {
	return m.switchboard.listen(service, port, open)
}

// HasMoved reports whether address is a floating address that this node does not hold.
func (m *Manager) HasMoved(address netip.Addr) bool { return m.switchboard.hasMoved(address.Unmap()) }

// Status returns who holds each address. The result must not be changed.
func (m *Manager) Status() []Status { return *m.status.Load() }

// Run takes part in the votes until ctx ends. It then gives up its addresses, which other nodes take at once.
func (m *Manager) Run(ctx context.Context) {
	var tasks sync.WaitGroup
	tasks.Go(func() { m.peers.serve(ctx, m.switchboard.acceptRelayed) })
	tasks.Go(func() { m.o.Link.Watch(ctx, m.noteRival) })
	tasks.Go(func() { m.sendTickles(ctx) })
	ticker := time.NewTicker(m.o.Timeout / timeoutTicks)
	defer ticker.Stop()
	for m.tick(ctx); ctx.Err() == nil; {
		select {
		case <-ctx.Done():
		case <-m.peers.changed:
			if ctx.Err() == nil {
				m.decide()
			}
		case <-ticker.C:
			m.now.Add(1)
			m.tick(ctx)
		}
	}
	for _, h := range m.holdings {
		m.release(h)
	}
	m.switchboard.close()
	tasks.Wait()
	m.peers.tasks.Wait()
}

func (m *Manager) noteRival(address netip.Addr) {
	if at, ok := m.rivals.Load(address); ok {
		at.(*atomic.Int64).Store(m.now.Load())
	}
}

func (m *Manager) tick(ctx context.Context) {
	m.nodes, m.health = m.o.Nodes(), m.o.Health()
	err := m.o.Link.Check()
	if err != nil && !m.linkDown {
		m.o.Logger.Error("this node cannot hold floating addresses", "error", err)
	}
	m.linkDown = err != nil
	m.switchboard.update(m.nodes, m.health.Serving)
	m.peers.tick(ctx, m.nodes)
	m.followNodes()
	others := m.peers.states()
	m.unready++
	if m.health.Ready || !slices.ContainsFunc(m.nodes, func(n Node) bool { return others[n.Name].canStandIn() }) {
		m.unready = 0
	}
	m.decide()
	var stale []Connection
	for _, h := range m.holdings {
		stale = append(stale, m.maintain(h)...)
	}
	m.tickle(stale)
	if m.now.Load()%timeoutTicks == 0 {
		m.switchboard.forgetClosed()
	}
	m.peers.report()
}

// followNodes tracks one floating address for each node.
func (m *Manager) followNodes() {
	owners := map[netip.Addr]bool{}
	for _, n := range m.nodes {
		owners[n.Address] = true
		if n.Address.IsValid() && m.holdings[n.Address] == nil {
			h := &holding{address: n.Address, wonAt: -timeoutTicks}
			h.rivalAt.Store(m.now.Load()) // nobody has listened for announcements yet
			m.holdings[n.Address] = h
			m.rivals.Store(n.Address, &h.rivalAt)
			m.remove(n.Address) // a process that crashed may have left it
		}
	}
	for address, h := range m.holdings {
		if !owners[address] {
			m.release(h)
			delete(m.holdings, address)
			m.rivals.Delete(address)
		}
	}
}

// decide votes, takes and releases addresses accordingly, and publishes the result.
func (m *Manager) decide() {
	v, own := view{m.nodes, m.peers.states()}, m.ownState()
	v.states[m.o.Self] = own
	own.Probation = m.probation.lasts(own.Ready && v.hearsMajority(), v.hasStandIn(m.o.Self))
	var owners []Node
	for i, n := range m.nodes {
		if _, duplicate := own.Votes[n.Address]; n.Address.IsValid() && !duplicate {
			own.Votes[n.Address], owners = n.Name, append(owners, n)
			if h := m.holdings[n.Address]; h.floats || v.hasFloated(n) {
				h.floats, own.Votes[n.Address] = true, v.vote(i)
			}
		}
	}
	for _, n := range owners {
		m.settle(m.holdings[n.Address], n.Name, v)
	}
	own.Holds = m.held()
	var status []Status
	for _, n := range owners {
		status = append(status, Status{n.Address, n.Name, v.holders(n.Address)})
	}
	m.status.Store(&status)
	m.peers.publish(own)
}

// ownState returns the state of this node, without votes.
func (m *Manager) ownState() *state {
	s := &state{Services: map[string]bool{}, Votes: map[netip.Addr]string{}, Holds: m.held()}
	able := !m.linkDown && m.now.Load() >= m.faultUntil
	atHome := slices.ContainsFunc(m.nodes, func(n Node) bool { return n.Name == m.o.Self && s.holds(n.Address) })
	inGracePeriod := atHome && m.unready < patienceTicks
	s.Ready = able && (m.health.Ready || inGracePeriod)
	for _, service := range m.switchboard.openServices() {
		s.Services[service] = able && m.health.Ready && m.health.Serving[service]
	}
	return s
}

func (m *Manager) held() (all []netip.Addr) {
	for address, h := range m.holdings {
		if h.held {
			all = append(all, address)
		}
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return all
}
