package floating

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// acceptPause follows a failed accept, for example when no descriptor is free.
const acceptPause = 50 * time.Millisecond

// switchboard owns the client sockets of a node, and passes each connection to its service. The socket does not decide
// that, because two nodes may use one port number for different broker groups.
type switchboard struct {
	o      *Options
	peers  *peers
	closed context.Context
	cancel context.CancelFunc
	tasks  sync.WaitGroup

	mu       sync.Mutex
	owners   map[netip.Addr]Node
	serving  map[string]bool
	held     map[netip.Addr]map[Connection]net.Conn
	services map[string]*service             // those that are open
	sockets  map[uint16]*service             // the sockets of services, on all addresses; they outlive their service
	extra    map[netip.AddrPort]net.Listener // for the other ports of held addresses; nil after a failure to open one
}

// service is the listener that a member or the gRPC proxy accepts from.
type service struct {
	name        string
	switchboard *switchboard
	socket      net.Listener
	conns       chan net.Conn
	closed      context.Context
	cancel      context.CancelFunc
}

func (s *service) Addr() net.Addr { return s.socket.Addr() }

func (s *service) Accept() (net.Conn, error) {
	select {
	case conn := <-s.conns:
		return conn, nil
	case <-s.closed.Done():
		return nil, net.ErrClosed
	}
}

func (s *service) Close() error {
	s.switchboard.mu.Lock()
	defer s.switchboard.mu.Unlock()
	if s.switchboard.services[s.name] == s {
		delete(s.switchboard.services, s.name)
	}
	s.cancel()
	s.switchboard.peers.changed.Ring()
	return nil
}

// offer waits until the service accepts conn. It reports false if the service is nil or closed.
func (s *service) offer(conn net.Conn) bool {
	if s == nil {
		return false
	}
	select {
	case s.conns <- conn:
		return true
	case <-s.closed.Done():
		return false
	}
}

func newSwitchboard(o *Options, ps *peers) *switchboard {
	b := &switchboard{
		o:        o,
		peers:    ps,
		held:     map[netip.Addr]map[Connection]net.Conn{},
		services: map[string]*service{},
		sockets:  map[uint16]*service{},
		extra:    map[netip.AddrPort]net.Listener{},
	}
	b.closed, b.cancel = context.WithCancel(context.Background())
	return b
}

func (b *switchboard) update(nodes []Node, serving map[string]bool) {
	owners := map[netip.Addr]Node{}
	for _, n := range slices.Backward(nodes) {
		if n.Address.IsValid() {
			owners[n.Address] = n
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.owners, b.serving = owners, serving
}

func (b *switchboard) listen(name string, port uint16, open func() (net.Listener, error)) (net.Listener, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed.Err() != nil {
		return nil, net.ErrClosed
	}
	if former := b.sockets[port]; former != nil && former.closed.Err() != nil {
		former.socket.Close()
		delete(b.sockets, port)
	}
	b.closeExtraLocked(func(at netip.AddrPort) bool { return at.Port() == port })
	socket, err := open()
	if err != nil {
		return nil, err
	}
	s := &service{name: name, switchboard: b, socket: socket, conns: make(chan net.Conn)}
	s.closed, s.cancel = context.WithCancel(b.closed)
	b.services[name], b.sockets[port] = s, s
	b.serve(socket, s)
	return s, nil
}

// serve routes the connections of a socket. Those to a fixed address of this machine go to usual, which may be nil.
func (b *switchboard) serve(socket net.Listener, usual *service) {
	b.tasks.Go(func() {
		defer socket.Close()
		defer context.AfterFunc(b.closed, func() { socket.Close() })()
		acceptAll(b.closed, socket, func(conn net.Conn) {
			if !b.route(conn, usual) {
				b.o.Link.Reset(conn)
				conn.Close()
			}
		})
	})
}

// acceptAll accepts until ln is closed.
func acceptAll(ctx context.Context, ln net.Listener, accepted func(net.Conn)) {
	for {
		switch conn, err := ln.Accept(); {
		case err == nil:
			accepted(conn)
		case errors.Is(err, net.ErrClosed) || ctx.Err() != nil:
			return
		default:
			pause(ctx, acceptPause)
		}
	}
}

func addrPort(a net.Addr) netip.AddrPort {
	tcp, _ := a.(*net.TCPAddr)
	at := tcp.AddrPort()
	return netip.AddrPortFrom(at.Addr().Unmap(), at.Port())
}

// route passes a connection on, and reports false if nobody can serve it.
func (b *switchboard) route(conn net.Conn, usual *service) bool {
	c := Connection{addrPort(conn.LocalAddr()), addrPort(conn.RemoteAddr())}
	b.mu.Lock()
	owner, floats := b.owners[c.Local.Addr()]
	name, open := owner.Ports[c.Local.Port()], b.held[c.Local.Addr()]
	if name == "" && owner.Name == b.o.Self && usual != nil { // the member is newer than the list of nodes, or is moving away
		name = usual.name
	}
	local, preferred := b.services[name], owner.Name == b.o.Self || b.serving[name]
	if open != nil {
		open[c] = conn
		b.peers.noteConnection(c, true)
	}
	b.mu.Unlock()
	switch {
	case !floats:
		return usual.offer(conn)
	case open == nil:
		return false // the address has moved since the kernel accepted the connection
	}
	if preferred && local.offer(conn) {
		return true
	}
	return b.relay(conn, c, name, true) || local.offer(conn) || b.relay(conn, c, name, false)
}

// hold serves the clients of an address. Each call opens the ports that are still missing.
func (b *switchboard) hold(address netip.Addr) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.held[address] == nil {
		b.held[address] = map[Connection]net.Conn{}
	}
	ports := b.owners[address].Ports
	b.closeExtraLocked(func(at netip.AddrPort) bool { return at.Addr() == address && ports[at.Port()] == "" })
	for port := range ports {
		at := netip.AddrPortFrom(address, port)
		socket, tried := b.extra[at]
		if socket != nil || b.sockets[port] != nil {
			continue
		}
		socket, err := b.o.Link.Listen(at)
		b.extra[at] = socket
		if err == nil {
			b.serve(socket, nil)
		} else if !tried {
			b.o.Logger.Error("cannot open a port of a floating address", "address", at, "error", err)
		}
	}
}

func (b *switchboard) closeExtraLocked(matches func(netip.AddrPort) bool) {
	for at, socket := range b.extra {
		if matches(at) {
			delete(b.extra, at)
			if socket != nil {
				socket.Close()
			}
		}
	}
}

// release stops serving an address, and resets its connections.
func (b *switchboard) release(address netip.Addr) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closeExtraLocked(func(at netip.AddrPort) bool { return at.Addr() == address })
	b.resetAllLocked(address)
	delete(b.held, address)
}

func (b *switchboard) resetAll(address netip.Addr) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.resetAllLocked(address)
}

func (b *switchboard) resetAllLocked(address netip.Addr) {
	for c, conn := range b.held[address] {
		b.o.Link.Reset(conn)
		b.peers.noteConnection(c, false)
	}
	clear(b.held[address])
}

// forgetClosed polls for closed connections. A wrapper could report them, but would hide the socket from the server.
func (b *switchboard) forgetClosed() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, open := range b.held {
		for c, conn := range open {
			if b.o.Link.IsClosed(conn) {
				delete(open, c)
				b.peers.noteConnection(c, false)
			}
		}
	}
}

func (b *switchboard) hasMoved(address netip.Addr) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	_, floats := b.owners[address]
	return floats && b.held[address] == nil
}

func (b *switchboard) openServices() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Collect(maps.Keys(b.services))
}

func (b *switchboard) close() {
	b.mu.Lock()
	b.cancel()
	b.mu.Unlock()
	b.tasks.Wait()
}
