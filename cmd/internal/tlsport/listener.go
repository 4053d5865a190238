package tlsport

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"time"
)

// Mode says what a port accepts.
type Mode string

const (
	Disabled   Mode = "disabled"   // plain text
	Permissive Mode = "permissive" // both
	Enforcing  Mode = "enforcing"  // TLS
)

const (
	// handshakeRecord is the first byte of a TLS connection.
	handshakeRecord = 0x16
	// silentMax bounds the connections that have sent nothing; silentFor is how long one may.
	silentMax = 10_000
	silentFor = 2 * time.Minute
	// handshakeFor is how long a client may take to agree on the encryption.
	handshakeFor = 10 * time.Second
)

// Listen returns a listener that speaks TLS with who begins it. Connections in plain text are those of ln, or closed, as mode has it. failed is told of clients
// with whom that could not be agreed on.
func Listen(ln net.Listener, mode Mode, server *tls.Config, failed func(client net.Addr, err error)) net.Listener {
	if mode == Disabled {
		return ln
	}
	l := &listener{Listener: ln, plain: mode == Permissive, server: server, refused: failed, ready: make(chan accepted), closed: make(chan struct{}), silent: make(chan struct{}, silentMax)}
	go l.accept()
	return l
}

type listener struct {
	net.Listener
	plain   bool
	server  *tls.Config
	refused func(client net.Addr, err error)
	ready   chan accepted
	silent  chan struct{} // a place for each connection that has sent nothing

	closing sync.Once
	closed  chan struct{}
	failed  error // why accept ended; read after closed
}

// accepted is a connection, or why there is none now.
type accepted struct {
	conn net.Conn
	err  error
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case a := <-l.ready:
		return a.conn, a.err
	case <-l.closed:
		return nil, l.failed
	}
}

func (l *listener) Close() error {
	err := l.Listener.Close()
	l.end(net.ErrClosed)
	return err
}

func (l *listener) end(why error) {
	l.closing.Do(func() {
		l.failed = why
		close(l.closed)
	})
}

// accept ends with the listener. What else goes wrong, as too many open files, passes: whoever accepts is told, and says when to go on.
func (l *listener) accept() {
	for {
		c, err := l.Listener.Accept()
		var passing interface{ Temporary() bool }
		switch {
		case err == nil:
			l.look(c)
		case errors.As(err, &passing) && passing.Temporary():
			select {
			case <-l.closed:
				return
			case l.ready <- accepted{err: err}:
			}
		default:
			l.end(err)
			return
		}
	}
}

// look hands a connection on when its first byte has come.
func (l *listener) look(c net.Conn) {
	select {
	case l.silent <- struct{}{}:
	default:
		c.Close()
		return
	}
	go func() {
		defer func() { <-l.silent }()
		ended := make(chan struct{})
		defer close(ended)
		go func() {
			select {
			case <-l.closed:
				c.Close()
			case <-ended:
			}
		}()
		_ = c.SetReadDeadline(time.Now().Add(silentFor))
		first, c, err := peek(c)
		if err != nil || first != handshakeRecord && !l.plain {
			c.Close()
			return
		}
		if first == handshakeRecord {
			if c, err = l.secure(c); err != nil {
				return
			}
		}
		_ = c.SetDeadline(time.Time{})
		select {
		case l.ready <- accepted{conn: c}:
		case <-l.closed:
			c.Close()
		}
	}()
}

// secure agrees with a client on how to encrypt.
func (l *listener) secure(c net.Conn) (net.Conn, error) {
	_ = c.SetDeadline(time.Now().Add(handshakeFor))
	t := tls.Server(c, l.server)
	err := t.Handshake()
	if err != nil {
		if !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed) { // it went away
			l.refused(c.RemoteAddr(), explain(err, c.RemoteAddr().String(), "ca_file"))
		}
		c.Close()
	}
	return t, err
}

// peek returns the first byte of a connection, and the connection with it still to be read.
func peek(c net.Conn) (byte, net.Conn, error) {
	if raw, ok := c.(*net.TCPConn); ok {
		if first, known, err := peekSocket(raw); known {
			return first, c, err
		}
	}
	var first [1]byte
	_, err := c.Read(first[:])
	return first[0], &begun{Conn: c, first: first[:]}, err
}

// begun is a connection whose first byte was read.
type begun struct {
	net.Conn
	first []byte
}

func (c *begun) Read(b []byte) (int, error) {
	if len(c.first) > 0 && len(b) > 0 {
		n := copy(b, c.first)
		c.first = c.first[n:]
		return n, nil
	}
	return c.Conn.Read(b)
}
