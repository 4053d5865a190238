package resolve

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"
	"time"

	"github.com/raftmq/raftmq/internal/errno"
)

// Dial opens a TCP connection to the first address of "host:port" that accepts one. net.Dialer gives each address of a
// family at least 2 s, so within the timeouts of Raft it would never get past a dead one.
func Dial(ctx context.Context, address string) (net.Conn, error) {
	return system().connect(ctx, address)
}

// DialWithin returns Dial with a timeout.
func DialWithin(timeout time.Duration) func(ctx context.Context, address string) (net.Conn, error) {
	return func(ctx context.Context, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return Dial(ctx, address)
	}
}

func (n network) connect(ctx context.Context, address string) (net.Conn, error) {
	host, port, _ := net.SplitHostPort(address) // dial reports a malformed address
	if _, err := netip.ParseAddr(host); err == nil || host == "" {
		return n.dial(ctx, "tcp", address)
	}
	ips, isStale, err := n.lookupOrRecall(ctx, host)
	c, _ := ctx.Value(choiceKey{}).(choice)
	if ips = c.narrow(ips); err == nil && len(ips) == 0 {
		err = &net.AddrError{Err: "no suitable address found", Addr: host}
	}
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	conn, err := n.race(ctx, ips, port)
	if isStale && errno.Is(err, syscall.ECONNREFUSED) { // invariant 3: the process may run at a new address
		return nil, &net.OpError{
			Op:  "dial",
			Net: "tcp",
			Err: fmt.Errorf("DNS does not answer for %s, and its last address failed: %v", host, err),
		}
	}
	if err == nil && c.reached != nil {
		c.reached(conn.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap().WithZone(""))
	}
	return conn, err
}

// race returns the first connection to one of ips, of which there is at least one.
func (n network) race(ctx context.Context, ips []net.IPAddr, port string) (net.Conn, error) {
	conn, failures := Race(ctx, ips, func(ctx context.Context, ip net.IPAddr) (net.Conn, error) {
		return n.dial(ctx, "tcp", net.JoinHostPort(ip.String(), port))
	})
	if conn != nil {
		return conn, nil
	}
	for _, err := range failures {
		if isSilence(err) { // invariant 3
			return nil, err
		}
	}
	return nil, failures[0]
}

func isSilence(err error) bool {
	var timeout net.Error
	timedOut := errors.As(err, &timeout) && timeout.Timeout()
	return timedOut || errors.Is(err, context.Canceled) || errno.Is(err, syscall.EHOSTUNREACH)
}
