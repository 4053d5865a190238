package remoting

import (
	"errors"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// wakesAtOnce is the most connections that one system call reports.
	wakesAtOnce = 128
	// idleLooks is the most scans for idle connections within one idle timeout. Each scan covers all resting connections.
	idleLooks = 100
)

// watch waits until something comes on connections that rest, in one goroutine for all of them.
type watch struct {
	idleTimeout time.Duration
	fd          int
	epoll       *os.File        // fd, for which the runtime's own poller waits
	socket      syscall.RawConn // epoll's
	events      []unix.EpollEvent
	ended       chan struct{}

	mu      sync.Mutex
	resting map[int32]*Conn // by descriptor
}

// newWatch returns nil where the system lacks something.
func newWatch(idleTimeout time.Duration) *watch {
	w := openWatch(idleTimeout)
	if w != nil {
		go w.run()
	}
	return w
}

func openWatch(idleTimeout time.Duration) *watch {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil
	}
	_ = unix.SetNonblock(fd, true) // else NewFile leaves it out of the poller
	w := &watch{
		idleTimeout: idleTimeout,
		fd:          fd,
		epoll:       os.NewFile(uintptr(fd), "epoll"),
		events:      make([]unix.EpollEvent, wakesAtOnce),
		ended:       make(chan struct{}),
		resting:     map[int32]*Conn{},
	}
	if w.socket, err = w.epoll.SyscallConn(); err != nil || w.epoll.SetReadDeadline(time.Time{}) != nil {
		w.epoll.Close()
		return nil
	}
	return w
}

// add lets c rest until something comes to its socket or is there, and reports whether it does.
func (w *watch) add(c *Conn, socket syscall.RawConn) bool {
	var failed error
	if socket.Control(func(fd uintptr) {
		how := unix.EPOLL_CTL_MOD
		if !c.idle.watched {
			how = unix.EPOLL_CTL_ADD
		}
		c.idle.watched, c.idle.socket = true, int32(fd)
		w.mu.Lock()
		w.resting[c.idle.socket] = c
		w.mu.Unlock()
		c.idle.resting.Store(true)
		failed = unix.EpollCtl(w.fd, how, int(fd), &unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLRDHUP | unix.EPOLLONESHOT, Fd: int32(fd)})
	}) != nil {
		return false
	}
	if failed == nil && !c.Closed() && !c.draining.Load() { // who closes or drains may not have seen that it rests
		return true
	}
	if !c.idle.rouse() {
		return true
	}
	c.idle.restless = failed != nil
	return false
}

// forget is called with a connection that does not rest any more.
func (w *watch) forget(c *Conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.resting[c.idle.socket] == c {
		delete(w.resting, c.idle.socket)
	}
}

func (w *watch) run() {
	defer close(w.ended)
	var err error
	for err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		_ = w.epoll.SetReadDeadline(w.turn(time.Now()))
		err = w.socket.Read(func(fd uintptr) bool {
			w.look(fd)
			return false
		})
	}
}

// turn wakes for whom something came, closes who is idle, and returns when to look again. Who spoke while this process
// stood still is not idle.
func (w *watch) turn(now time.Time) time.Time {
	_ = w.socket.Control(w.look)
	return w.closeIdle(now)
}

func (w *watch) look(uintptr) {
	for {
		n, err := unix.EpollWait(w.fd, w.events, 0)
		w.wake(w.events[:max(n, 0)])
		if n < len(w.events) && err != unix.EINTR {
			return
		}
	}
}

func (w *watch) wake(events []unix.EpollEvent) {
	for i := range events {
		w.mu.Lock()
		c := w.resting[events[i].Fd]
		w.mu.Unlock()
		if c != nil { // if another one has its descriptor by now, that finds nothing and rests again
			c.idle.wake()
		}
	}
}

// closeIdle closes the connections that have been without traffic for too long, and returns when to look again.
func (w *watch) closeIdle(now time.Time) time.Time {
	next, soonest := now.Add(w.idleTimeout), now.Add(w.idleTimeout/idleLooks)
	var idle []*Conn
	w.mu.Lock()
	for _, c := range w.resting {
		if at := c.idle.idleAt(w.idleTimeout); at.After(now) {
			next = earlier(next, at)
		} else {
			idle = append(idle, c)
		}
	}
	w.mu.Unlock()
	for _, c := range idle {
		if c.idle.rouse() { // else something has just come
			go c.end(errIdle) // a farewell by TLS may take seconds
		}
	}
	if next.Before(soonest) {
		return soonest
	}
	return next
}

// close is called when no connection is left.
func (w *watch) close() {
	w.epoll.Close()
	<-w.ended
}
