package remoting

import (
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// rests is what a connection needs to rest: while nothing comes it has no goroutine, no buffer and no timer. Its reader changes what is not atomic.
type rests struct {
	at       *listening // who accepted it; nil: it never rests
	restless bool       // its socket cannot be watched
	spoke    bool       // a byte came
	watched  bool       // the watch knows the socket
	socket   int32      // its descriptor
	brisk    int        // how often something came in quick succession, at most fewFrames+1

	resting atomic.Bool  // whoever takes that back has the connection read again
	since   atomic.Int64 // when it began to rest, ns since opened
}

// listening is a call of Serve.
type listening struct {
	conns       sync.WaitGroup
	idleTimeout time.Duration

	opening sync.Once
	watch   *watch // nil until a connection wants to rest, and where there is none
}

// ready returns the watch, nil if this system has none.
func (l *listening) ready() *watch {
	l.opening.Do(func() { l.watch = newWatch(l.idleTimeout) })
	return l.watch
}

// close is called when all connections have ended.
func (l *listening) close() {
	if l.watch != nil {
		l.watch.close()
	}
}

func (c *Conn) mayRest() bool { return c.at != nil && !c.restless }

// rest reports whether the connection rests. Its reader has to end then: another one may have begun.
func (c *Conn) rest(now time.Time) bool {
	if !c.mayRest() {
		return false
	}
	socket := socketOf(c.nc)
	if c.restless = socket == nil || c.at.ready() == nil; c.restless {
		return false
	}
	c.since.Store(int64(now.Sub(c.opened)))
	return c.at.watch.add(c, socket)
}

// rouse reports whether the caller has to have the connection read.
func (c *Conn) rouse() bool {
	if !c.resting.CompareAndSwap(true, false) {
		return false
	}
	c.at.watch.forget(c)
	return true
}

// wake has a connection read that rests.
func (c *Conn) wake() {
	if c.rouse() {
		go c.read()
	}
}

// idleAt is when a resting connection has been without traffic for too long.
func (c *Conn) idleAt(limit time.Duration) time.Time {
	return c.opened.Add(time.Duration(max(c.since.Load(), c.lastWrite.Load())) + limit)
}

// socketOf is the socket of a TCP connection, also below TLS; nil if there is none. What a reader could not take comes through it.
func socketOf(nc net.Conn) syscall.RawConn {
	if t, ok := nc.(*tls.Conn); ok {
		nc = t.NetConn()
	}
	if t, ok := nc.(*net.TCPConn); ok {
		if raw, err := t.SyscallConn(); err == nil {
			return raw
		}
	}
	return nil
}
