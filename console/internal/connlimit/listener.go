package connlimit

import (
	"crypto/tls"
	"net"
	"sync"
)

// Listen returns ln with at most n open connections; further ones wait in the kernel's queue.
func Listen(ln net.Listener, n int) net.Listener {
	return &limitedListener{Listener: ln, slots: make(chan struct{}, n), closed: make(chan struct{})}
}

type limitedListener struct {
	net.Listener
	slots  chan struct{}
	once   sync.Once
	closed chan struct{}
}

func (l *limitedListener) Accept() (net.Conn, error) {
	select {
	case l.slots <- struct{}{}:
	case <-l.closed:
		return nil, net.ErrClosed
	}
	c, err := l.Listener.Accept()
	if err != nil {
		<-l.slots
		return nil, err
	}
	limited := &limitedConn{Conn: c, release: sync.OnceFunc(func() { <-l.slots })}
	if inner, ok := c.(*tls.Conn); ok {
		return tlsConn{limited, inner}, nil
	}
	return limited, nil
}

func (l *limitedListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return l.Listener.Close()
}

type limitedConn struct {
	net.Conn
	release func()
}

func (c *limitedConn) Close() error {
	defer c.release()
	return c.Conn.Close()
}

// tlsConn lets net/http set Request.TLS.
type tlsConn struct {
	net.Conn
	inner *tls.Conn
}

func (c tlsConn) ConnectionState() tls.ConnectionState { return c.inner.ConnectionState() }
