package remoting

import (
	"crypto/tls"
	"net"
	"syscall"
)

// tcpConn is a *net.TCPConn, or a type that embeds one and buffers nothing.
type tcpConn interface {
	syscall.Conn
	SetLinger(sec int) error
}

// tcpOf returns the TCP connection that carries nc, also below TLS, or nil if there is none.
func tcpOf(nc net.Conn) tcpConn {
	if t, ok := nc.(*tls.Conn); ok {
		nc = t.NetConn()
	}
	t, _ := nc.(tcpConn)
	return t
}

// resetOnDeath makes the kernel reset the connection if this process dies. After an ordinary close, Java clients
// before 5.0 would wait for their open pulls to time out; after a reset they repeat them.
func (c *Conn) resetOnDeath() {
	if t := tcpOf(c.nc); t != nil {
		c.resetsOnDeath.Store(t.SetLinger(0) == nil)
	}
}

// closeSocket closes the socket on purpose. It undoes resetOnDeath, so that the last responses still arrive.
func (c *Conn) closeSocket() {
	if c.resetsOnDeath.Load() {
		_ = tcpOf(c.nc).SetLinger(-1) // fails only if the connection is gone
	}
	c.nc.Close()
}
