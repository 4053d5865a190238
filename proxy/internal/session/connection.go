package session

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	grpccredentials "google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"

	"github.com/raftmq/raftmq/internal/memory"
)

// transferMax is how long a client may take to send or receive something large while others wait for memory.
const transferMax = 10 * time.Second

// LargeBytes is the size above which a send needs a reservation, and the delivery of a message is counted.
const LargeBytes = 64 << 10

// Connection is a client's HTTP/2 connection. gRPC reports that an answer was written as soon as it is buffered, so the
// end of the connection is the only sign that the answer may have been lost.
type Connection struct {
	net.Conn
	closed      atomic.Bool
	requests    atomic.Int32 // under way
	multiplexed atomic.Bool  // it has carried several requests at once
}

// Begin counts a request until End is called. It returns c, which may be nil.
func (c *Connection) Begin() *Connection {
	if c != nil && c.requests.Add(1) > 1 {
		c.multiplexed.Store(true)
	}
	return c
}

// End ends the request that Begin counted.
func (c *Connection) End() {
	if c != nil {
		c.requests.Add(-1)
	}
}

// connectionHistory counts how often the requests of a session have changed their connection.
type connectionHistory struct {
	last    atomic.Pointer[Connection]
	changes atomic.Int64
}

func (h *connectionHistory) note(c *Connection) {
	if c != nil && h.last.Load() != c && h.last.Swap(c) != nil {
		h.changes.Add(1)
	}
}

// IsRelay reports whether c belongs to a balancer that gives each request a connection to itself, as nginx does. Its
// end then says nothing about the client, which sends all its requests side by side on one connection.
func (h *connectionHistory) IsRelay(c *Connection) bool {
	return c != nil && !c.multiplexed.Load() && h.changes.Load() > 1
}

// ConnectionOf returns the connection on which a request arrived, or nil if it did not come through the gRPC server.
func ConnectionOf(ctx context.Context) *Connection {
	from, ok := peer.FromContext(ctx)
	if !ok {
		return nil
	}
	c, _ := from.AuthInfo.(*Connection)
	return c
}

// IsMultiplexed reports whether the connection has carried several requests at once, as that of a stock client does.
func (c *Connection) IsMultiplexed() bool { return c != nil && c.multiplexed.Load() }

// IsClosed reports whether the connection has ended.
func (c *Connection) IsClosed() bool { return c != nil && c.closed.Load() }

// Close is called by gRPC when the connection has ended, whichever side ended it.
func (c *Connection) Close() error {
	c.closed.Store(true)
	return c.Conn.Close()
}

// AuthType makes a connection an AuthInfo of gRPC.
func (c *Connection) AuthType() string { return "connection" }

// ConnectionTracker gives each request its connection, as the AuthInfo of its peer. It does not encrypt: TLS is the
// listener's job. A stats.Handler could track connections too, but with one installed gRPC copies the headers of every
// request and allocates an event for each of its steps.
type ConnectionTracker struct {
	grpccredentials.TransportCredentials
}

func (ConnectionTracker) ServerHandshake(raw net.Conn) (net.Conn, grpccredentials.AuthInfo, error) {
	c := &Connection{Conn: raw}
	return c, c, nil
}

// CloseIfSlow closes the client's connection if a transfer takes longer than transferMax while others wait for its
// budget. stop ends the transfer.
func CloseIfSlow(ctx context.Context, budget *memory.Budget) (stop func()) {
	ctx, stop = context.WithCancel(ctx)
	var check func()
	check = func() {
		if ctx.Err() != nil {
			return
		}
		if c := ConnectionOf(ctx); c != nil && budget.WantedSince(time.Now().Add(-transferMax)) {
			c.Close()
			return
		}
		time.AfterFunc(transferMax, check)
	}
	time.AfterFunc(transferMax, check)
	return stop
}
