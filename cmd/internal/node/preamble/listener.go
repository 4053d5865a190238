package preamble

import (
	"errors"
	"net"
	"sync"
	"syscall"
	"time"
)

const (
	// silentMax bounds the connections that have sent nothing; silentFor is how long one may.
	silentMax = 10_000
	silentFor = 2 * time.Minute
)

// Listen returns a listener that passes each connection of ln through read, on a goroutine of its own and with a read
// deadline. If read fails, the connection is closed.
func Listen(ln net.Listener, read func(net.Conn) (net.Conn, error)) net.Listener {
	l := &listener{
		Listener: ln,
		read:     read,
		ready:    make(chan accepted),
		closed:   make(chan struct{}),
		silent:   make(chan struct{}, silentMax),
	}
	go l.accept()
	return l
}

type listener struct {
	net.Listener
	read   func(net.Conn) (net.Conn, error)
	ready  chan accepted
	silent chan struct{} // a place for each connection that has sent nothing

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

// accept runs until the listener closes. It passes a temporary error, such as too many open files, to the caller of
// Accept, and continues when that caller accepts again.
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

// look hands a connection on when its preamble has been read.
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
		ready, err := l.read(c)
		if err != nil {
			c.Close()
			return
		}
		_ = c.SetDeadline(time.Time{})

		select {
		case l.ready <- accepted{conn: ready}:
		case <-l.closed:
			c.Close()
		}
	}()
}

// Peek returns the first byte of a connection, and the connection with it still to be read.
func Peek(c net.Conn) (byte, net.Conn, error) {
	if raw, ok := c.(syscall.Conn); ok {
		if first, known, err := peekSocket(raw); known {
			return first, c, err
		}
	}
	var first [1]byte
	_, err := c.Read(first[:])
	return first[0], &begun{Conn: c, first: first[:]}, err
}

// begun is a connection whose first bytes were read.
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
