package resolve

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
)

// serversInterval is how often Servers.Follow looks a name up.
const serversInterval = 5 * time.Second

// Servers is for a caller that needs a connection to every server behind a name. It connects to the name as usual, and
// to a target for each other address. A target has the form "host:port at IP", so that TLS still verifies the name.
// The zero value is ready, and the methods may be called concurrently.
type Servers struct {
	mu    sync.Mutex
	names map[string]*serverName
}

// serverName is what the last connection to a name has reached.
type serverName struct {
	reached netip.Addr // guarded by Servers.mu
	dialled wait.Bell
}

const targetSeparator = " at "

// NameOf returns the "host:port" of a target, or of a name itself.
func NameOf(target string) string {
	name, _, _ := strings.Cut(target, targetSeparator)
	return name
}

// choice passes through the context of a dial, because other dialers, such as that of TLS, lie in between.
type choice struct {
	only    string           // the one IP address to try; "" for all
	reached func(netip.Addr) // may be nil
}

type choiceKey struct{}

// Dialer makes dial accept targets too. Unless dial ends in this package's Dial, Follow never finds any.
func (s *Servers) Dialer(dial func(context.Context, string) (net.Conn, error)) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, target string) (net.Conn, error) {
		name, ip, _ := strings.Cut(target, targetSeparator)
		c := choice{only: ip}
		if ip == "" {
			c.reached = func(ip netip.Addr) { s.note(s.of(name), ip) }
		}
		return dial(context.WithValue(ctx, choiceKey{}, c), name)
	}
}

func (s *Servers) of(name string) *serverName {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.names == nil {
		s.names = map[string]*serverName{}
	}
	if s.names[name] == nil {
		s.names[name] = &serverName{dialled: wait.NewBell()}
	}
	return s.names[name]
}

func (s *Servers) note(n *serverName, ip netip.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n.reached = ip
	n.dialled.Ring()
}

// Follow calls found after each connection to the name and then periodically, until ctx ends. reached is the target
// that the name's own connection covers. others leaves out the other IP family, and does not mix loopback with other
// addresses, because those usually lead to the same servers. It is empty while the name does not resolve.
func (s *Servers) Follow(ctx context.Context, name string, found func(reached string, others []string)) {
	n := s.of(name)
	target := func(ip netip.Addr) string { return name + targetSeparator + ip.String() }
	for again := (<-chan time.Time)(nil); ; again = time.After(serversInterval) {
		select {
		case <-ctx.Done():
			return
		case <-n.dialled:
		case <-again:
		}
		all, _ := All(ctx, name) // dials report the failure
		s.mu.Lock()
		reached := n.reached
		s.mu.Unlock()
		var others []string
		for _, a := range all {
			if ip := a.Addr(); ip != reached && ip.Is4() == reached.Is4() && ip.IsLoopback() == reached.IsLoopback() {
				others = append(others, target(ip))
			}
		}
		found(target(reached), others)
	}
}

// narrow returns those of a name's addresses that the dial may try. An address that the name has lost may be a
// stranger's by now.
func (c choice) narrow(ips []net.IPAddr) []net.IPAddr {
	return slices.DeleteFunc(slices.Clone(ips), func(ip net.IPAddr) bool { return c.only != "" && ip.IP.String() != c.only })
}
