package process

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmq/raftmq/cmd/internal/node/floating"
	"github.com/raftmq/raftmq/cmd/internal/node/floating/netif"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/errno"
	"github.com/raftmq/raftmq/internal/resolve"
)

// electionTimeMin is the least time that an election is given before a member counts as cut off.
const electionTimeMin = 2 * time.Second

// floatingService connects a process to its floating addresses. It is nil if they are off. Only the goroutine of the
// manager uses the fields after link.
type floatingService struct {
	process *process
	manager *floating.Manager
	link    netif.Link

	members *members
	config  *config.Loaded // that nodes were made from
	nodes   []floating.Node
	led     map[string]time.Time // by broker group, when its member last knew a leader
	started bool                 // all members of the start have recovered or failed
}

// openFloating must be called before a client port is opened.
func (p *process) openFloating(node string) error {
	if !p.config.Floating.Enabled {
		return nil
	}
	f := &floatingService{process: p, led: map[string]time.Time{}}
	if err := f.open(node); err != nil {
		return fmt.Errorf("floating addresses: %w", err)
	}
	p.floatingAddresses = f
	return nil
}

func (f *floatingService) open(node string) error {
	p, c := f.process, f.process.current()
	o := floating.Options{
		Self:      node,
		Nodes:     f.currentNodes,
		Health:    f.health,
		Timeout:   c.Floating.Timeout,
		Dial:      p.dial(),
		DialRelay: p.dialForClients(),
		OnMove:    f.recordMove,
		Logger:    p.logger.Named("floating"),
	}
	if o.Dial == nil {
		o.Dial = resolve.Dial
	}

	if !c.FloatingAddress(node).IsValid() {
		o.Logger.Warn("this node has no floating address, so nobody stands in for it", "next", "add nodes with --host FLOATING_ADDRESS --raft-host HOST")
	}
	if err := checkMachine(node, c.FloatingPeer(node)); err != nil {
		return err
	}
	device, err := netif.Find(c.Floating.Interface, floating.Addresses(f.currentNodes()))
	if err != nil {
		return err
	}
	if o.Secret, err = c.Brokers[0].Raft.LoadSecret(); err != nil {
		return err
	}
	if !c.Tier.Rehearsal {
		o.Secrets = p.raftSecrets(c.Brokers[0].Name)
	}

	if f.link, err = netif.Open(device); err != nil {
		return err
	}
	if o.Listener, err = p.listen("floating", config.JoinAddress("", c.Floating.Port)); err != nil {
		f.link.Close()
		return err
	}
	o.Link = f.link
	f.manager = floating.New(o)
	return prometheus.WrapRegistererWith(prometheus.Labels{"cluster": c.Cluster, "node": node}, p.metrics).Register(floatingGauges{node, f.manager.Status})
}

// checkMachine refuses a node that was started on the wrong machine. It would count the votes for the real node as its
// own, and draw that node's clients.
func checkMachine(node, peer string) error {
	host, _, _ := config.SplitAddress(peer) // validated
	ln, err := net.Listen("tcp", config.JoinAddress(host, 0))
	if errno.Is(err, syscall.EADDRNOTAVAIL) {
		return fmt.Errorf("node %s belongs on %s, which is not an address of this machine; check --node or RAFTMQ_NODE", node, host)
	}
	if err == nil { // a name that does not resolve now proves nothing
		ln.Close()
	}
	return nil
}

// services must be stopped after the members, so that their last responses arrive.
func (f *floatingService) services(ms *members) []service {
	if f == nil {
		return nil
	}
	f.members = ms
	return []service{{"floating addresses", func(ctx context.Context) error {
		f.manager.Run(ctx)
		return f.link.Close()
	}}}
}

// openSocket opens a port below TLS. With floating addresses, their manager owns the sockets of clients.
func (p *process) openSocket(name, address string) (net.Listener, error) {
	open := func() (net.Listener, error) { return p.ports.listen(name, address) }
	if !p.floatingAddresses.owns(name) {
		return open()
	}
	_, port, _ := config.SplitAddress(address) // open reports a bad address
	return p.floatingAddresses.manager.Listen(name, uint16(port), open)
}

// owns reports whether the manager accepts on the port called name. It does so even while the member has failed.
func (f *floatingService) owns(name string) bool {
	client, vip := floating.ServicesOf("")
	return f != nil && (name == floating.GRPCService || strings.HasPrefix(name, client) || strings.HasPrefix(name, vip))
}

// addressMoved returns broker.Options.AddressMoved.
func (f *floatingService) addressMoved() func(netip.Addr) bool {
	if f == nil {
		return nil
	}
	return f.manager.HasMoved
}

func (f *floatingService) currentNodes() []floating.Node {
	if c := f.process.current(); c != f.config {
		f.config, f.nodes = c, floating.NodesOf(&c.Config)
	}
	return f.nodes
}

// health counts a member as serving while it knows a leader, and for the time of an election after that. A node is
// ready once its members have recovered and one of them serves.
func (f *floatingService) health() floating.Health {
	h := floating.Health{Serving: map[string]bool{}}
	all := f.members.list()
	recovering := false
	for _, m := range all {
		g, st := m.group, m.Status()
		if !st.Recovered && st.Raft.State != "waiting" && !m.failed() {
			recovering = true
		}
		if st.Recovered && st.Raft.Leader != "" {
			f.led[g.Name] = time.Now()
		}
		if st.Recovered && time.Since(f.led[g.Name]) < max(2*g.Raft.ElectionTimeout, electionTimeMin) {
			client, vip := floating.ServicesOf(g.Name)
			h.Serving[client], h.Serving[vip], h.Serving[floating.GRPCService] = true, true, true
		}
	}
	f.started = f.started || !recovering
	h.Ready = f.started && (len(h.Serving) > 0 || len(all) == 0)
	return h
}

// recordMove records the event in each broker group on this node, like the node's start and stop.
func (f *floatingService) recordMove(address netip.Addr, owner string) {
	for _, b := range f.members.running() {
		b.NoteAddress(address.String(), owner)
	}
}

// status returns the owner and the holders of each floating address, as this node sees them.
func (f *floatingService) status() (all []console.FloatingAddress) {
	if f != nil {
		for _, s := range f.manager.Status() {
			all = append(all, console.FloatingAddress{
				Address: s.Address.String(),
				Owner:   s.Owner,
				Holders: append([]string{}, s.Holders...),
			})
		}
	}
	return all
}
