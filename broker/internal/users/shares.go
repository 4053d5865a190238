package users

import (
	"sync"
	"sync/atomic"
	"time"
)

// Tenant is what an enabled user who is not a super user holds of the limits that all users of a broker group share.
//
// Half of each limit is divided equally among the tenants. A tenant within its share may fill the limit. Beyond its
// share it must leave the shares of all the others free, so each of them can still take its own.
type Tenant struct {
	*Account
	LongPolls atomic.Int64

	tenants int64
	mu      sync.Mutex
	held    map[string]holding // by the name of the limit
}

// holding is the result of a count, plus what was granted since.
type holding struct {
	amount    int64
	countedAt time.Time
}

// recountAfter bounds the cost of counts, each of which may visit all topics.
const recountAfter = time.Second

func tenantsOf(all map[string]*Account) map[string]*Tenant {
	tenants := map[string]*Tenant{}
	for name, u := range all {
		if !u.Super && !u.Disabled {
			tenants[name] = &Tenant{Account: u, held: map[string]holding{}}
		}
	}
	for _, t := range tenants {
		t.tenants = int64(len(tenants))
	}
	return tenants
}

// Tenant returns nil if no shares apply to a user: without authorization, for a super user, and for the only tenant.
func (v Version) Tenant(u *Account) *Tenant {
	if !v.Authorization || len(v.Accounts.tenants) < 2 {
		return nil
	}
	return v.Accounts.tenants[u.UserName()]
}

// Share returns the part of a limit that is kept for each tenant, and the total up to which any tenant may fill it.
func (t *Tenant) Share(limit int64) (share, common int64) {
	share = limit / (2 * t.tenants)
	return share, limit - share*(t.tenants-1)
}

// Take adds more to what t holds of the named limit, unless that exceeds share. count returns what it holds now.
func (t *Tenant) Take(limit string, more, share int64, count func() int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	h := t.held[limit]
	if time.Since(h.countedAt) >= recountAfter {
		h = holding{count(), time.Now()}
	}
	fits := h.amount+more <= share
	if fits {
		h.amount += more
	}
	t.held[limit] = h
	return fits
}
