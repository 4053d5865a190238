package floating

import (
	"context"
	"io"
	"net"
	"time"
)

// flushTime is how long the last bytes of a relayed connection may take after one side has ended it.
const flushTime = 250 * time.Millisecond

// relay connects a client to another node on which a service is open, and reports false if there is none. serving says
// whether that service must be able to answer now. TLS and authentication run between the client and that node.
func (b *switchboard) relay(client net.Conn, c Connection, service string, serving bool) bool {
	p := b.peers.find(func(p *peer) bool {
		serves, open := p.state.Services[service]
		return serves || (open && !serving)
	})
	if p == nil {
		return false
	}
	if tcp, ok := client.(*net.TCPConn); ok {
		tcp.SetLinger(0) // the death of this process resets it too
	}

	b.tasks.Go(func() {
		defer client.Close()
		defer b.o.Link.Reset(client) // some clients ignore a normal close
		node, err := b.o.DialRelay(p.stream, p.address)
		if err == nil {
			defer closeWith(p.stream, node)()
			err = call(node, b.o.secrets().Own(), request{From: b.o.Self, To: p.name, Service: service, Connection: c})
		}
		if err != nil {
			b.o.Logger.Debug("cannot relay a client", "client", c.Client, "node", p.name, "error", err)
			return
		}

		copying, ended := context.WithCancel(p.stream)
		defer ended()
		for _, ends := range [][2]net.Conn{{node, client}, {client, node}} {
			b.tasks.Go(func() {
				defer ended()
				io.Copy(struct{ io.Writer }{ends[0]}, struct{ io.Reader }{ends[1]}) // splice would take two more descriptors
			})
		}
		<-copying.Done()
		pause(p.stream, flushTime)
	})
	return true
}

// acceptRelayed passes a client of another node to a local service. It is never relayed again.
func (b *switchboard) acceptRelayed(conn net.Conn, r request) {
	heard := b.closed
	if p := b.peers.find(func(p *peer) bool { return p.name == r.From }); p != nil {
		heard = p.stream
	}
	b.mu.Lock()
	local := b.services[r.Service]
	b.mu.Unlock()
	if client := (&relayed{conn, r.Connection, closeWith(heard, conn)}); !local.offer(client) {
		client.Close()
	}
}

// relayed is a connection from another node, with the addresses of the client that it carries.
type relayed struct {
	net.Conn
	addresses Connection
	close     func()
}

func (c *relayed) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(c.addresses.Local) }
func (c *relayed) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.addresses.Client) }

func (c *relayed) Close() error {
	c.close()
	return nil
}
