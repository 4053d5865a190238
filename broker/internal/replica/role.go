package replica

import (
	"sync"
	"sync/atomic"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
)

// Role is what this member knows of the leadership of its group.
type Role struct {
	Term     offset.Term
	Leader   raftlog.ServerID // empty while unknown
	IsLeader bool             // this member is the leader …
	Ready    bool             // … and its LeaderStart entry of this term was applied (design D19)
}

// HasRemoteLeader reports whether another member is the leader.
func (r Role) HasRemoteLeader() bool { return !r.IsLeader && r.Leader != "" }

// Roles holds the current role. Only leadership.run sets it.
type Roles struct {
	now atomic.Pointer[Role]

	mu      sync.Mutex
	changed chan struct{} // closed when now changes
}

// NewRoles returns Roles in which no leader is known.
func NewRoles() *Roles {
	r := &Roles{changed: make(chan struct{})}
	r.now.Store(&Role{})
	return r
}

// Load returns the current role.
func (r *Roles) Load() Role { return *r.now.Load() }

// Watch returns the role and a channel that is closed when it changes.
func (r *Roles) Watch() (Role, <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.Load(), r.changed
}

// Set replaces the role and, if it has changed, wakes all watchers.
func (r *Roles) Set(now Role) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.Load() == now {
		return
	}
	r.now.Store(&now)
	close(r.changed)
	r.changed = make(chan struct{})
}
