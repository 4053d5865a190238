package floating

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/internal/netsim"
)

const (
	timeout = time.Second
	tick    = timeout / timeoutTicks
	settled = 8 * timeout
)

// lan is a layer-2 network in virtual time, with one client machine that reaches every node.
type lan struct {
	t     *testing.T
	net   *netsim.Network
	nodes []*machine

	mu      sync.Mutex // also guards the machines and the connections
	listed  []Node
	arp     map[netip.Addr]*machine // the client's cache
	clients []*clientConn
	moves   []string
}

// machine is a node, and the Link of its Manager.
type machine struct {
	Node
	lan      *lan
	manager  *Manager
	stop     func()
	services map[string]net.Listener

	expiries          map[netip.Addr]time.Time
	sockets           map[netip.AddrPort]*socket // without an address: on all
	announced         func(netip.Addr)
	segment           int           // announcements reach only the machines of the same one
	thawed            chan struct{} // not nil while it is frozen
	unready, linkDown bool
	addFails          bool
}

// newLAN starts a node for each argument, whose letters are the services on the ports 1, 2, ….
func newLAN(t *testing.T, services ...string) *lan {
	l := &lan{t: t, net: netsim.New(), arp: map[netip.Addr]*machine{}}
	l.net.SetDefaultLatency(time.Millisecond)
	for _, names := range services {
		l.add(names)
	}
	for _, m := range l.nodes {
		m.start()
	}
	t.Cleanup(func() {
		for _, m := range l.nodes {
			m.thaw()
			m.stop()
		}
		for _, c := range l.clients {
			c.far.Close()
		}
	})
	l.pass(settled)
	return l
}

func (l *lan) locked(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

// movesSoFar returns the moves of all addresses, each as "owner>holder".
func (l *lan) movesSoFar() (moves []string) {
	l.locked(func() { moves = slices.Clone(l.moves) })
	return moves
}

func (l *lan) pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (l *lan) add(services string) *machine {
	i := len(l.nodes)
	m := &machine{lan: l, expiries: map[netip.Addr]time.Time{}, sockets: map[netip.AddrPort]*socket{}}
	m.Node = Node{Name: fmt.Sprint(i), Peer: fmt.Sprintf("10.0.0.1%d:1", i), Address: netip.MustParseAddr(fmt.Sprint("10.0.0.2", i)), Ports: map[uint16]string{}}
	m.Empty, m.stop = services == "", func() {}
	for port, name := range services {
		m.Ports[uint16(port+1)] = string(name)
	}
	l.locked(func() { l.nodes, l.listed = append(l.nodes, m), append(slices.Clone(l.listed), m.Node) })
	return m
}

// holders returns, for each address, the machines that have it, or "-".
func (l *lan) holders() (all []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, owner := range l.nodes {
		names := "-"
		for _, m := range l.nodes {
			if m.hasLocked(owner.Address) {
				names = strings.TrimPrefix(names, "-") + m.Name
			}
		}
		all = append(all, names)
	}
	return all
}

// expect checks the holders once they have settled.
func (l *lan) expect(want string) {
	l.t.Helper()
	l.pass(settled)
	if got := strings.Join(l.holders(), " "); got != want {
		l.t.Fatalf("the holders are %s, want %s", got, want)
	}
}

// connect dials a port at the address of owner, and checks that want (node and service) sees the right addresses.
func (l *lan) connect(owner int, port uint16, want string) *clientConn {
	l.t.Helper()
	near, far := net.Pipe()
	c := &clientConn{Conn: near, far: far}
	var to *socket
	l.locked(func() {
		c.Connection = Connection{netip.AddrPortFrom(l.nodes[owner].Address, port), netip.MustParseAddrPort(fmt.Sprint("10.0.0.1:", 1000+len(l.clients)))}
		if c.at, l.clients = l.arp[c.Local.Addr()], append(l.clients, c); c.at.hasLocked(c.Local.Addr()) {
			if to = c.at.sockets[c.Local]; to == nil {
				to = c.at.sockets[netip.AddrPortFrom(netip.Addr{}, port)]
			}
		}
	})
	var got string
	if to != nil {
		to.conns <- c
		fmt.Fprintln(far, "hello")
		fmt.Fscanln(far, &got)
	}
	if want != "" {
		want += fmt.Sprintf(",hello,%v,%v", c.Local, c.Client)
	}
	if got != want {
		l.t.Fatalf("%v answers %q, want %q", c.Local, got, want)
	}
	return c
}

func (l *lan) expectReset(c *clientConn, want bool) {
	l.t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.reset != want {
		l.t.Fatalf("the connection to %v: reset is %v", c.Local, c.reset)
	}
}

func (m *machine) host() string { return strings.TrimSuffix(m.Peer, ":1") }

func (m *machine) start() {
	l, host := m.lan, m.lan.net.Host(m.host())
	ln, err := host.Listen(m.Peer)
	if err != nil {
		l.t.Fatal(err)
	}
	manager := New(Options{
		Self: m.Name, Health: m.health, Timeout: timeout, Link: m, Listener: ln, Dial: host.Dial, DialRelay: host.Dial, Secret: []byte("secret"),
		Nodes: func() (all []Node) {
			l.locked(func() { all = l.listed })
			return all
		},
		OnMove: func(_ netip.Addr, owner string) { l.locked(func() { l.moves = append(l.moves, owner+">"+m.Name) }) },
		Logger: hclog.NewNullLogger(),
	})
	m.manager, m.services = manager, map[string]net.Listener{}
	for port, name := range m.Ports {
		m.open(name, port)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { manager.Run(ctx) })
	m.stop = func() {
		cancel()
		running.Wait()
	}
}

// open starts a service that answers a word with its own name and the addresses of the connection.
func (m *machine) open(name string, port uint16) {
	ln, err := m.manager.Listen(name, port, func() (net.Listener, error) { return m.Listen(netip.AddrPortFrom(netip.Addr{}, port)) })
	if err != nil {
		m.lan.t.Fatal(err)
	}
	m.services[name] = ln
	go acceptAll(context.Background(), ln, func(conn net.Conn) {
		go func() {
			defer conn.Close()
			var word string
			fmt.Fscanln(conn, &word)
			fmt.Fprintf(conn, "%s%s,%s,%v,%v\n", m.Name, name, word, conn.LocalAddr(), conn.RemoteAddr())
			io.Copy(io.Discard, conn)
		}()
	})
}

func (m *machine) health() (h Health) {
	var thawed chan struct{}
	m.lan.locked(func() { thawed, h.Ready = m.thawed, !m.unready })
	if thawed != nil {
		<-thawed
	}
	h.Serving = map[string]bool{"a": true, "b": true, "c": true}
	return h
}

func (m *machine) freeze() { m.lan.locked(func() { m.thawed = make(chan struct{}) }) }

func (m *machine) thaw() {
	m.lan.locked(func() {
		if m.thawed != nil {
			close(m.thawed)
			m.thawed = nil
		}
	})
}

func (m *machine) hasLocked(address netip.Addr) bool { return time.Now().Before(m.expiries[address]) }

func (m *machine) Check() error {
	m.lan.mu.Lock()
	defer m.lan.mu.Unlock()
	if m.linkDown {
		return errors.New("no carrier")
	}
	return nil
}

func (m *machine) Add(address netip.Addr, lifetime time.Duration) error {
	m.lan.mu.Lock()
	defer m.lan.mu.Unlock()
	if m.addFails {
		return errors.New("not permitted")
	}
	m.expiries[address] = time.Now().Add(lifetime)
	return nil
}

func (m *machine) Remove(address netip.Addr) error {
	m.lan.locked(func() { delete(m.expiries, address) })
	return nil
}

func (m *machine) Announce(address netip.Addr) error {
	m.lan.mu.Lock()
	defer m.lan.mu.Unlock()
	if m.linkDown {
		return nil
	}
	m.lan.arp[address] = m
	for _, other := range m.lan.nodes {
		if other != m && other.announced != nil && other.segment == m.segment {
			other.announced(address)
		}
	}
	return nil
}

func (m *machine) Watch(ctx context.Context, announced func(netip.Addr)) {
	m.lan.locked(func() { m.announced = announced })
	<-ctx.Done()
}

func (m *machine) Listen(at netip.AddrPort) (net.Listener, error) {
	m.lan.mu.Lock()
	defer m.lan.mu.Unlock()
	for used := range m.sockets {
		if used == at || (used.Port() == at.Port() && used.Addr().IsValid() != at.Addr().IsValid()) {
			return nil, errors.New("address already in use")
		}
	}
	s := &socket{conns: make(chan net.Conn)}
	m.sockets[at], s.close = s, sync.OnceFunc(func() {
		m.lan.locked(func() { delete(m.sockets, at) })
		close(s.conns)
	})
	return s, nil
}

func (m *machine) Tickle(local, client netip.AddrPort) error {
	m.lan.mu.Lock()
	defer m.lan.mu.Unlock()
	for _, c := range m.lan.clients {
		c.reset = c.reset || (c.Connection == Connection{local, client} && m.lan.arp[local.Addr()] != c.at)
	}
	return nil
}

func (m *machine) Reset(conn net.Conn) {
	c := conn.(*clientConn)
	m.lan.locked(func() { c.reset = c.reset || !m.linkDown })
	c.far.Close()
}

func (m *machine) IsClosed(conn net.Conn) bool { return conn.SetDeadline(time.Time{}) != nil }

type socket struct {
	conns chan net.Conn
	close func()
}

func (s *socket) Addr() net.Addr { return nil }

func (s *socket) Accept() (net.Conn, error) {
	if conn := <-s.conns; conn != nil {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (s *socket) Close() error {
	s.close()
	return nil
}

// clientConn is the server's end of a connection.
type clientConn struct {
	net.Conn
	Connection
	far   net.Conn
	at    *machine
	reset bool // the client has seen a reset
}

func (c *clientConn) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(c.Local) }
func (c *clientConn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.Client) }
