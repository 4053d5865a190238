package console

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/internal/keyring"
)

// peers calls the admin ports of other nodes on behalf of a client.
type peers struct {
	topology   *topology
	secrets    keyring.Ring
	tokens     keyring.Ring
	dial       func(ctx context.Context, address string) (net.Conn, error) // nil for plain TCP
	discovered discoveryCaches
	hung       hungPorts
}

// onBehalfOf returns the credentials with which this node calls other nodes for the client of r. They carry that
// client's rights and no others.
func (ps *peers) onBehalfOf(r *http.Request) *Credentials {
	from := callerOf(r)
	c := &Credentials{clientHost: clientOf(r), delegated: !from.admin, peerSecrets: ps.secrets(), Dial: ps.dial}
	if from.admin {
		c.Token = string(ps.tokens.Own())
	} else if from.key != nil {
		c.User, c.key = from.user, from.key
	}
	return c
}

// client returns a client of another node for a protected route, to which the caller of r was admitted here. A node of
// this node's configuration also gets the token: without authentication, and in older releases, it admits other
// machines by nothing else.
func (ps *peers) client(r *http.Request, address string) Client {
	return Client{Address: address, Token: ps.tokenFor(address), Credentials: ps.onBehalfOf(r)}
}

// tokenFor returns the admin token if this node trusts an admin port, else "". A port that only other nodes have named
// never gets the token.
func (ps *peers) tokenFor(admin string) string {
	if ps.topology.trusts(admin) {
		return string(ps.tokens.Own())
	}
	return ""
}

// discover returns the status of all nodes, queried with the rights of the caller of r. Results are cached briefly,
// because many pages may be open.
func (ps *peers) discover(r *http.Request) *Nodes {
	as := ps.onBehalfOf(r)
	return ps.discovered.of(as).get(func() *Nodes {
		seen := as.lookAt(context.WithoutCancel(r.Context()), ps.topology.adminPorts(), &ps.hung)
		seen.Faults = seen.alarms()
		seen.Alarms = texts(seen.Faults)
		return seen
	})
}

// hungPorts remembers the admin ports that recently did not respond within peerTimeout, so that pages do not wait that
// long for them again.
type hungPorts struct {
	mu       sync.Mutex
	timedOut map[string]time.Time
}

const (
	// hungFor is how long a port counts as hung. The history asks the other members every 5 s, which renews that.
	hungFor     = 10 * time.Second
	hungTimeout = 250 * time.Millisecond
)

// note records the outcome of a request to an admin port.
func (h *hungPorts) note(address string, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.timedOut, func(other string, at time.Time) bool { return other == address || time.Since(at) > hungFor })
	if errors.Is(err, context.DeadlineExceeded) {
		if h.timedOut == nil {
			h.timedOut = map[string]time.Time{}
		}
		h.timedOut[address] = time.Now()
	}
}

// timeout returns how long to wait for an admin port.
func (h *hungPorts) timeout(address string) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	if at, hung := h.timedOut[address]; hung && time.Since(at) <= hungFor {
		return hungTimeout
	}
	return peerTimeout
}

// discoveryTTL is how long the status of the nodes is cached.
const discoveryTTL = time.Second

// discoveryCachesMax bounds how many callers have a cached view.
const discoveryCachesMax = 64

// discoveryCaches are the cached views, one for each set of rights: other nodes may refuse one caller what they show
// another.
type discoveryCaches struct {
	mu  sync.Mutex
	all map[discoveryKey]*discoveryCache
}

type discoveryKey struct {
	delegated    bool
	user, person string
	key          access.Key
}

func (s *discoveryCaches) of(c *Credentials) *discoveryCache {
	key := discoveryKey{delegated: c.delegated}
	if c.key != nil {
		key.user = c.User
		key.person = c.clientHost
		key.key = *c.key
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all[key] == nil {
		if s.all == nil || len(s.all) >= discoveryCachesMax {
			s.all = map[discoveryKey]*discoveryCache{}
		}
		s.all[key] = &discoveryCache{}
	}
	return s.all[key]
}

// discoveryCache holds the latest status of the nodes. Concurrent callers share one refresh.
type discoveryCache struct {
	mu    sync.Mutex
	at    time.Time
	nodes *Nodes
}

func (s *discoveryCache) get(discover func() *Nodes) *Nodes {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.nodes == nil || time.Since(s.at) > discoveryTTL {
		s.nodes = discover()
		s.at = time.Now()
	}
	return s.nodes
}
