package preamble

import (
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"sync/atomic"
)

// SplitHTTP2 returns a listener for the connections of ln that speak HTTP/2, and one for all others. ln is closed when
// both are.
func SplitHTTP2(ln net.Listener) (http2, others net.Listener) {
	all := Listen(ln, func(c net.Conn) (net.Conn, error) {
		if t, ok := c.(*tls.Conn); ok && t.ConnectionState().NegotiatedProtocol == "h2" {
			return http2Conn{c}, nil
		}
		first, c, err := Peek(c)
		if first == 'P' { // of "PRI * HTTP/2.0"; a remoting frame begins with 0 or 1
			return http2Conn{c}, err
		}
		return c, err
	})

	s := &split{Listener: all, ended: make(chan struct{})}
	first, second := s.newPart(), s.newPart()
	go s.accept(first, second)
	return first, second
}

// http2Conn marks a connection on its way to its listener.
type http2Conn struct{ net.Conn }

type split struct {
	net.Listener
	open   atomic.Int32 // parts
	ended  chan struct{}
	failed error // why accept ended; read after ended
}

func (s *split) newPart() *part {
	s.open.Add(1)
	return &part{split: s, ready: make(chan accepted), closed: make(chan struct{})}
}

// accept runs until the listener closes. The server of others paces it after a temporary error.
func (s *split) accept(http2, others *part) {
	defer close(s.ended)
	for {
		c, err := s.Accept()
		var passing interface{ Temporary() bool }
		if err != nil && !(errors.As(err, &passing) && passing.Temporary()) {
			s.failed = err
			return
		}
		if marked, ok := c.(http2Conn); ok {
			http2.offer(accepted{conn: marked.Conn})
		} else {
			others.offer(accepted{c, err})
		}
	}
}

// part is one of the two listeners.
type part struct {
	*split
	ready   chan accepted
	closing sync.Once
	closed  chan struct{}
}

func (p *part) offer(a accepted) {
	select {
	case p.ready <- a:
	case <-p.closed:
		if a.conn != nil {
			a.conn.Close()
		}
	}
}

func (p *part) Accept() (net.Conn, error) {
	select {
	case a := <-p.ready:
		return a.conn, a.err
	case <-p.closed:
		return nil, net.ErrClosed
	case <-p.ended:
		return nil, p.failed
	}
}

func (p *part) Close() (err error) {
	p.closing.Do(func() {
		close(p.closed)
		if p.open.Add(-1) == 0 {
			err = p.Listener.Close()
		}
	})
	return err
}
