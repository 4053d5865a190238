package tlsport

import (
	"cmp"
	"errors"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// plainMemory is how long a client is listed after it was last seen.
	plainMemory = 15 * time.Minute
	// plainClientsMax bounds the list. The connections of further clients are still closed when TLS is enforced.
	plainClientsMax = 10_000
)

// PlainClient is a host that has connected to a port without TLS.
type PlainClient struct {
	Port, Host  string
	Connections int64
	First, Last time.Time // Last is now while it is connected
}

// PlainClients admits clients without TLS for as long as that is allowed, and remembers them. The zero value admits
// none. It is safe for concurrent use.
type PlainClients struct {
	// Admitted, if it is set before the first connection, is told of each client that is new to the list.
	Admitted func(port, host string)

	mu      sync.Mutex
	allowed bool
	since   time.Time                  // the list is complete from then on
	clients map[[2]string]*PlainClient // by port and host
	open    []plainConn                // also those that have been closed since the last sweep
	sweepAt int                        // the length of open at which the next sweep is due
}

type plainConn struct {
	net.Conn
	client *PlainClient
}

// socket is a TCP connection. Servers use its descriptor, so it is not wrapped.
type socket interface {
	syscall.Conn
	CloseRead() error
	CloseWrite() error
}

// watched is any other connection.
type watched struct {
	net.Conn
	closed atomic.Bool
}

func (c *watched) Close() error {
	c.closed.Store(true)
	return c.Conn.Close()
}

func (c plainConn) isClosed() bool {
	if w, ok := c.Conn.(*watched); ok {
		return w.closed.Load()
	}
	raw, err := c.Conn.(socket).SyscallConn()
	return err != nil || raw.Control(func(uintptr) {}) != nil
}

// end shuts a socket down and leaves the closing to its server, whose poller would not notice that.
func (c plainConn) end() {
	if s, ok := c.Conn.(socket); !ok || errors.Join(s.CloseRead(), s.CloseWrite()) != nil {
		c.Close()
	}
}

// Mode returns the mode of the named port.
func (p *PlainClients) Mode(port string) Mode {
	return func(c net.Conn) net.Conn {
		if _, ok := c.(socket); !ok {
			c = &watched{Conn: c}
		}
		host, _, _ := net.SplitHostPort(c.RemoteAddr().String())
		var isNew bool
		defer func() { // after the lock is released
			if isNew && p.Admitted != nil {
				p.Admitted(port, host)
			}
		}()

		p.mu.Lock()
		defer p.mu.Unlock()
		if !p.allowed {
			return nil
		}
		if len(p.open) >= p.sweepAt {
			p.sweep()
		}

		key := [2]string{port, host}
		client := cmp.Or(p.clients[key], &PlainClient{Port: port, Host: host, First: time.Now()})
		if len(p.clients) < plainClientsMax {
			p.clients[key] = client
		} else if p.clients[key] == nil {
			p.since = time.Now()
		}
		isNew = client.Connections == 0
		client.Connections, client.Last = client.Connections+1, time.Now()
		p.open = append(p.open, plainConn{c, client})
		return c
	}
}

func (p *PlainClients) sweep() {
	now := time.Now()
	p.open = slices.DeleteFunc(p.open, plainConn.isClosed)
	for _, c := range p.open {
		c.client.Last = now
		if p.clients[[2]string{c.client.Port, c.client.Host}] == nil { // the list was full
			p.since = now
		}
	}
	maps.DeleteFunc(p.clients, func(_ [2]string, c *PlainClient) bool { return now.Sub(c.Last) > plainMemory })
	p.sweepAt = 2*len(p.open) + 100
}

// Allow says whether plain text is admitted from now on. If it is not, the admitted connections are ended.
func (p *PlainClients) Allow(allowed bool) {
	var ended []plainConn
	p.mu.Lock()
	if p.allowed != allowed {
		ended, p.since = p.open, time.Now()
		p.allowed = allowed
		p.open = nil
		p.clients = map[[2]string]*PlainClient{}
	}
	p.mu.Unlock()
	for _, c := range ended {
		c.end()
	}
}

// Since returns the time from which List is complete, or the zero time if plain text is not admitted.
func (p *PlainClients) Since() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.allowed {
		return time.Time{}
	}
	return p.since
}

// List returns the clients that are connected, or were known to be in the last 15 minutes.
func (p *PlainClients) List() (all []PlainClient) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sweep()
	for _, c := range p.clients {
		all = append(all, *c)
	}
	return all
}
