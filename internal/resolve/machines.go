package resolve

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
)

// answerLifetime is how long an answer counts for Machines while DNS gives no newer one.
const answerLifetime = time.Minute

// Machines recognizes the addresses of a list of host names. It only looks names up, and never an address, because the
// owner of an address chooses its reverse name. The zero value is ready, and the methods may be called concurrently.
type Machines struct {
	mu     sync.Mutex
	byName map[string]datedAnswer
}

type datedAnswer struct {
	ips []net.IPAddr
	at  time.Time
}

// Has reports whether ip is in the latest answer for one of the names. It does not wait for DNS.
func (m *Machines) Has(ip netip.Addr) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, answer := range m.byName {
		if time.Since(answer.at) < answerLifetime && slices.ContainsFunc(answer.ips, func(a net.IPAddr) bool { return a.IP.Equal(ip.AsSlice()) }) {
			return true
		}
	}
	return false
}

// Follow looks up what names returns, at once and then periodically, until ctx ends.
func (m *Machines) Follow(ctx context.Context, names func() []string) { m.follow(ctx, system(), names) }

func (m *Machines) follow(ctx context.Context, n network, names func() []string) {
	for start := time.Now(); ; {
		m.refresh(ctx, n, names())
		if !wait.Sleep(ctx, Interval(start)) {
			return
		}
	}
}

func (m *Machines) refresh(ctx context.Context, n network, names []string) {
	m.mu.Lock()
	if m.byName == nil {
		m.byName = map[string]datedAnswer{}
	}
	maps.DeleteFunc(m.byName, func(name string, _ datedAnswer) bool { return !slices.Contains(names, name) })
	m.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	var lookups sync.WaitGroup
	defer lookups.Wait()
	for _, name := range names {
		lookups.Go(func() {
			ips, err := n.lookup(ctx, name)
			if failure, ok := errors.AsType[*net.DNSError](err); err == nil || (ok && failure.IsNotFound) {
				m.mu.Lock()
				defer m.mu.Unlock()
				m.byName[name] = datedAnswer{ips, time.Now()}
			}
		})
	}
}
