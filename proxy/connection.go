package proxy

import (
	"context"
	"net"
	"sync/atomic"

	grpccredentials "google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
)

// connection is a client's HTTP/2 connection. gRPC reports that an answer was written as soon as it is buffered, so the
// end of the connection is the only sign that the answer may have been lost.
type connection struct {
	net.Conn
	closed      atomic.Bool
	requests    atomic.Int32 // under way
	multiplexed atomic.Bool  // it has carried several requests at once
}

// begin counts a request until end is called. It returns c.
func (c *connection) begin() *connection {
	if c != nil && c.requests.Add(1) > 1 {
		c.multiplexed.Store(true)
	}
	return c
}

func (c *connection) end() {
	if c != nil {
		c.requests.Add(-1)
	}
}

// connectionHistory counts how often the requests of a session have changed their connection.
type connectionHistory struct {
	last    atomic.Pointer[connection]
	changes atomic.Int64
}

func (h *connectionHistory) note(c *connection) {
	if c != nil && h.last.Load() != c && h.last.Swap(c) != nil {
		h.changes.Add(1)
	}
}

// isRelay reports whether c belongs to a balancer that gives each request a connection to itself, as nginx does. Its
// end then says nothing about the client, which sends all its requests side by side on one connection.
func (h *connectionHistory) isRelay(c *connection) bool {
	return c != nil && !c.multiplexed.Load() && h.changes.Load() > 1
}

// connectionOf returns the connection on which a request arrived, or nil if it did not come through the gRPC server.
func connectionOf(ctx context.Context) *connection {
	from, ok := peer.FromContext(ctx)
	if !ok {
		return nil
	}
	c, _ := from.AuthInfo.(*connection)
	return c
}

func (c *connection) isClosed() bool { return c != nil && c.closed.Load() }

// Close is called by gRPC when the connection has ended, whichever side ended it.
func (c *connection) Close() error {
	c.closed.Store(true)
	return c.Conn.Close()
}

// AuthType makes a connection an AuthInfo of gRPC.
func (c *connection) AuthType() string { return "connection" }

// connectionTracker gives each request its connection, as the AuthInfo of its peer. It does not encrypt: TLS is the
// listener's job. A stats.Handler could track connections too, but with one installed gRPC copies the headers of every
// request and allocates an event for each of its steps.
type connectionTracker struct {
	grpccredentials.TransportCredentials
}

func (connectionTracker) ServerHandshake(raw net.Conn) (net.Conn, grpccredentials.AuthInfo, error) {
	c := &connection{Conn: raw}
	return c, c, nil
}
