package brokers

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/raftmq/raftmq/client"
)

// errNoBroker means that no NameServer knows a member of the broker group.
var errNoBroker = errors.New("broker is not registered at the NameServer")

// directoryPause is how long an address is trusted after a look-up, even if requests to it fail. A later failure, or a
// request for an unknown broker group, replaces the whole cache, which has one entry for each broker group.
const directoryPause = 100 * time.Millisecond

// directory knows where the leaders of broker groups are.
type directory struct {
	client  *client.Client
	members map[string]func(context.Context, net.Conn) error
	failed  func(group string) bool // may be nil
	asking  singleflight.Group

	mu      sync.Mutex
	leaders addresses
	asked   time.Time
}

func newDirectory(c *client.Client, members map[string]func(context.Context, net.Conn) error, failed func(string) bool) *directory {
	return &directory{client: c, members: members, failed: failed}
}

// address returns where an attempt, counted from 0, sends a request for a broker group. A member in this process is
// asked first, because it forwards requests to the leader. It cannot do so while it starts or stops, so every second
// attempt goes to the leader that the NameServers name.
func (d *directory) address(ctx context.Context, name string, attempt int) (string, error) {
	if d.members[name] != nil && attempt%2 == 0 && (d.failed == nil || !d.failed(name)) {
		return memberPrefix + name, nil
	}
	return d.leader(ctx, name, attempt > 0)
}

// leader returns the address that the NameServers give for a broker group. After a failure it asks again.
func (d *directory) leader(ctx context.Context, name string, failed bool) (string, error) {
	if addr, ok := d.known(name, failed); ok {
		return addr, nil
	}
	asked := d.asking.DoChan("", func() (any, error) { return nil, d.ask() })
	select {
	case <-ctx.Done():
		return "", fmt.Errorf("broker %s: %w", name, ctx.Err())
	case r := <-asked:
		if r.Err != nil {
			return "", r.Err
		}
	}
	addr, ok := d.known(name, false)
	if !ok {
		return "", fmt.Errorf("%w: %s", errNoBroker, name)
	}
	return addr, nil
}

// any returns the name of a broker group: one of this process if there is any.
func (d *directory) any(ctx context.Context) (string, error) {
	for name := range d.members {
		return name, nil
	}
	if _, err := d.address(ctx, "", 0); err != nil && !errors.Is(err, errNoBroker) {
		return "", err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for name := range d.leaders {
		return name, nil
	}
	return "", errNoBroker
}

// names returns the broker groups of this process, then the others that a NameServer has named. Only a proxy that knows
// none asks for them.
func (d *directory) names() ([]string, error) {
	if names := d.knownNames(); len(names) > 0 {
		return names, nil
	}
	_, err := d.any(context.Background()) // within the client's timeout
	return d.knownNames(), err
}

func (d *directory) knownNames() []string {
	names := slices.Sorted(maps.Keys(d.members))
	d.mu.Lock()
	defer d.mu.Unlock()
	for name := range d.leaders {
		if d.members[name] == nil {
			names = append(names, name)
		}
	}
	return names
}

// known returns the cached address of a broker group. After a failure, it does so only if the address has just been
// looked up.
func (d *directory) known(name string, failed bool) (addr string, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if failed && time.Since(d.asked) > directoryPause {
		return "", false
	}
	addr, ok = d.leaders[name]
	return addr, ok
}

// ask replaces the cache with what the NameServers say, unless they have answered within directoryPause.
func (d *directory) ask() error {
	d.mu.Lock()
	isFresh := time.Since(d.asked) <= directoryPause
	d.mu.Unlock()
	if isFresh {
		return nil
	}

	leaders, err := askNameServers(d.client)
	if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.leaders, d.asked = leaders, time.Now()
	return nil
}
