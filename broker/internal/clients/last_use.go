package clients

import (
	"maps"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/state"
)

// LastUses has the time of each consumer group's latest heartbeat, pull, pop or commit at the leader, until package
// offsets has replicated it. The zero value is ready for use, and safe for concurrent use.
type LastUses struct {
	mu      sync.Mutex
	byGroup map[string]time.Time
}

// Note records that g is in use now. It does nothing if g is nil.
func (u *LastUses) Note(g *state.Group) {
	if g == nil {
		return
	}
	now := time.Now()
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.byGroup == nil {
		u.byGroup = map[string]time.Time{}
	}
	u.byGroup[g.Name] = now
}

// Of returns the last use of a consumer group, or the zero time.
func (u *LastUses) Of(group string) time.Time {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.byGroup[group]
}

// All returns a copy of the last uses.
func (u *LastUses) All() map[string]time.Time {
	u.mu.Lock()
	defer u.mu.Unlock()
	return maps.Clone(u.byGroup)
}

// Forget removes the given uses, except those that a later one has replaced.
func (u *LastUses) Forget(uses map[string]time.Time) {
	u.mu.Lock()
	defer u.mu.Unlock()
	maps.DeleteFunc(u.byGroup, func(group string, at time.Time) bool { return at.Equal(uses[group]) })
}
