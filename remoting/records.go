package remoting

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// recordSize is how much TLS encrypts at once.
const recordSize = 16 << 10

// records writes to a TLS connection, each record in a time of its own. No write has a deadline: one that times out is
// the last of its connection, also if this process had only stood still.
type records struct {
	nc    net.Conn
	limit time.Duration // for the peer to take a record

	mu       sync.Mutex
	begun    time.Time // when the record came that is being written; zero: there is none
	lastLook time.Time // when the peer is given up; zero until the last part of its time
	timer    *time.Timer
	armed    bool
}

// usesTLS reports whether nc is a TLS connection, or a wrapper whose method UsesTLS says that it writes to one.
func usesTLS(nc net.Conn) bool {
	if wrapper, ok := nc.(interface{ UsesTLS() bool }); ok {
		return wrapper.UsesTLS()
	}
	_, ok := nc.(*tls.Conn)
	return ok
}

// write writes the first record of b. It ends with errNotRead when the peer takes nothing of it for the time of a
// write.
func (r *records) write(b []byte) (int, error) {
	r.begin(time.Now())
	defer r.begin(time.Time{})
	n, err := r.nc.Write(b[:min(len(b), recordSize)])
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = errNotRead
	}
	return n, err
}

// begin notes that a record is written from now on; zero: that it is written. The timer runs on, so that few records
// pay for it.
func (r *records) begin(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.begun, r.lastLook = now, time.Time{}
	if r.armed || now.IsZero() {
		return
	}
	r.armed = true
	if r.timer == nil {
		r.timer = time.AfterFunc(exceptLast(r.limit), func() { r.look(time.Now()) })
	} else {
		r.timer.Reset(exceptLast(r.limit))
	}
}

// look gives the peer up when all of its time has gone, and the last part of that while this process ran.
func (r *records) look(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	due := r.begun.Add(exceptLast(r.limit))
	switch {
	case r.begun.IsZero():
		r.armed = false
		return
	case now.Before(due):
	case r.lastLook.IsZero():
		due = now.Add(r.limit / lastPart)
		r.lastLook = due
	default:
		r.nc.SetWriteDeadline(now)
		return
	}
	r.timer.Reset(due.Sub(now))
}
