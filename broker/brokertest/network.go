package brokertest

import (
	"context"
	"net"
	"sync"
)

const anyPort = "127.0.0.1:0"

func listen(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }

// port is a loopback port that stays reserved while nothing listens on it (invariant 2). An idle connection to the port
// keeps the system from assigning it to another socket. Unlike an open listener, that connection lets the system refuse
// clients, as it does after a crash.
type port struct {
	addr    string
	initial net.Listener // the listener that chose the port, until open takes it
	idle    []net.Conn   // both ends of the idle connection
}

// reserve chooses the port. The caller must call release, also after an error.
func (p *port) reserve() (err error) {
	if p.initial, err = listen(anyPort); err != nil {
		return err
	}
	p.addr = p.initial.Addr().String()
	dialed, err := net.Dial("tcp", p.addr)
	if err != nil {
		return err
	}
	p.idle = append(p.idle, dialed)
	accepted, err := p.initial.Accept()
	if err != nil {
		return err
	}
	p.idle = append(p.idle, accepted)
	return nil
}

// open returns a listener on the port that belongs to n.
func (p *port) open(n *network) (ln net.Listener, err error) {
	ln, p.initial = p.initial, nil
	if ln == nil {
		if ln, err = listen(p.addr); err != nil {
			return nil, err
		}
	}
	return n.listener(ln), nil
}

func (p *port) release() {
	if p.initial != nil {
		p.initial.Close()
	}
	for _, conn := range p.idle {
		conn.Close()
	}
}

// network tracks the listeners and connections of one server, so that they can be closed together.
type network struct {
	mu        sync.Mutex
	listeners []net.Listener
	conns     map[net.Conn]struct{} // nil after disconnect
}

func newNetwork() *network { return &network{conns: map[net.Conn]struct{}{}} }

// disconnect closes all listeners and connections, and makes later dials fail.
func (n *network) disconnect() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, ln := range n.listeners {
		ln.Close()
	}
	for conn := range n.conns {
		conn.Close()
	}
	n.listeners, n.conns = nil, nil
}

func (n *network) listener(ln net.Listener) net.Listener {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.listeners = append(n.listeners, ln)
	return trackedListener{ln, n}
}

func (n *network) dial(ctx context.Context, addr string) (net.Conn, error) {
	n.mu.Lock()
	disconnected := n.conns == nil
	n.mu.Unlock()
	if disconnected {
		return nil, net.ErrClosed
	}
	var dialer net.Dialer
	return n.track(dialer.DialContext(ctx, "tcp", addr))
}

// track takes the result of a dial or an accept.
func (n *network) track(conn net.Conn, err error) (net.Conn, error) {
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.conns == nil {
		conn.Close()
		return nil, net.ErrClosed
	}
	n.conns[conn] = struct{}{}
	return &trackedConn{conn, n}, nil
}

type trackedListener struct {
	net.Listener
	network *network
}

func (l trackedListener) Accept() (net.Conn, error) { return l.network.track(l.Listener.Accept()) }

type trackedConn struct {
	net.Conn
	network *network
}

func (c *trackedConn) Close() error {
	c.network.mu.Lock()
	delete(c.network.conns, c.Conn)
	c.network.mu.Unlock()
	return c.Conn.Close()
}
