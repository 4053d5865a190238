package process

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
)

// A member that cannot open a file of its log ends, and the clients that leave it no descriptor would do the same to
// the next leader. So they may not have the last ones. A new descriptor is the lowest that is free: its number says how
// many are taken.

// sparedMax limits the file descriptors that are reserved for files and peers. Below this limit, a quarter of all is
// reserved.
const sparedMax = 4096

// clientFiles returns the bound below which the descriptors of client connections must lie, if the process may have
// allowed descriptors.
func clientFiles(allowed int) int { return allowed - min(allowed/4, sparedMax) }

// sparing is a listener that closes the connections of clients for which there is no room.
type sparing struct {
	net.Listener
	below   int // a client's descriptor is
	refused func(client net.Addr)
}

func (l *sparing) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil || descriptorOf(c) < l.below {
			return c, err
		}
		l.refused(c.RemoteAddr())
		c.Close()
	}
}

// spare keeps the last descriptors of this process from those who connect to ln.
func spare(ln net.Listener, logger hclog.Logger, refused *refusals) net.Listener {
	allowed := descriptorsMax()
	if allowed == 0 {
		return ln
	}
	seldom := every(5 * time.Second)
	return &sparing{ln, clientFiles(allowed), func(client net.Addr) {
		refused.note(limitFiles)
		if seldom() {
			logger.Warn("refusing clients: the remaining file descriptors are reserved for the log", "client", client.String(), "allowed", allowed,
				"next", "allow more (LimitNOFILE in the unit, or ulimit -n), or fewer clients (limits.connections)")
		}
	}}
}

// dialer opens a connection.
type dialer func(ctx context.Context, address string) (net.Conn, error)

var errNoFiles = errors.New("the remaining file descriptors are reserved for the log: raise the limit (LimitNOFILE in the unit, or ulimit -n)")

// spareDials is dial for what is opened on behalf of clients: such a connection has no descriptor from below on either.
func spareDials(dial dialer, below int) dialer {
	return func(ctx context.Context, address string) (net.Conn, error) {
		c, err := dial(ctx, address)
		if err == nil && descriptorOf(c) >= below {
			return nil, errors.Join(errNoFiles, c.Close())
		}
		return c, err
	}
}

// every returns a function that reports true at most once in so long.
func every(pause time.Duration) func() bool {
	var due atomic.Int64 // ns since began: a wall clock may be set
	began := time.Now()
	return func() bool {
		now, at := int64(time.Since(began)), due.Load()
		return now >= at && due.CompareAndSwap(at, now+int64(pause))
	}
}
