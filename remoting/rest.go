package remoting

import (
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// idleState lets an idle connection rest: it gives up its reader goroutine, read buffer and timer until the watch sees
// its socket become readable. It also keeps what one reader passes on to the next. Only the reader changes the fields
// that are not atomic.
type idleState struct {
	conn     *Conn
	at       *listening // the Serve call that accepted the connection; nil if it never rests
	restless bool       // the socket cannot be watched
	spoke    bool       // at least one byte was received
	watched  bool       // the socket is registered with the watch
	socket   int32      // the socket's file descriptor
	brisk    int        // reads in quick succession, at most fewFrames+1

	resting atomic.Bool  // see rouse
	since   atomic.Int64 // when the rest began, in nanoseconds since Conn.opened
}

// mayRest reports whether the connection can rest at all.
func (s *idleState) mayRest() bool { return s.at != nil && !s.restless }

// rest hands the connection to the watch and reports whether that succeeded. If so, the calling reader must exit:
// another one may have started already.
func (s *idleState) rest(now time.Time) bool {
	if !s.mayRest() {
		return false
	}
	socket := socketOf(s.conn.nc)
	if s.restless = socket == nil || s.at.ready() == nil; s.restless {
		return false
	}
	s.since.Store(int64(now.Sub(s.conn.opened)))
	return s.at.watch.add(s.conn, socket)
}

// rouse ends the rest. It reports true to exactly one caller, which must then start a reader or end the connection
// (invariant 8).
func (s *idleState) rouse() bool {
	if !s.resting.CompareAndSwap(true, false) {
		return false
	}
	s.at.watch.forget(s.conn)
	return true
}

// wake starts a reader if the connection is resting.
func (s *idleState) wake() {
	if s.rouse() {
		go func() {
			growStack()
			s.conn.read()
		}()
	}
}

// growStack gives a new goroutine the 8 KiB of stack that a handler needs. Growing costs least on an empty stack,
// because the runtime has to adjust every frame on it.
//
//go:noinline
func growStack() {
	var frame [4 << 10]byte
	runtime.KeepAlive(&frame)
}

// idleAt returns when a resting connection will have been without traffic for limit.
func (s *idleState) idleAt(limit time.Duration) time.Time {
	return s.conn.opened.Add(time.Duration(max(s.since.Load(), s.conn.writer.lastWrite.Load())) + limit)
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

// socketOf is the socket of a TCP connection, also below TLS; nil if there is none. What a reader could not take comes
// through it.
func socketOf(nc net.Conn) syscall.RawConn {
	if t := tcpOf(nc); t != nil {
		if raw, err := t.SyscallConn(); err == nil {
			return raw
		}
	}
	return nil
}
