package lite

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/litesub"
)

const (
	// SilenceMax is how long subscriptions last without a request of their client. A new leader begins to count anew.
	// Clients sync every 30 s.
	SilenceMax = 3 * time.Minute
	// ExpiryInterval is how often the leader looks for silent clients.
	ExpiryInterval = 10 * time.Second
	// expiriesPerEntry bounds the time for which one entry holds up Apply.
	expiriesPerEntry = 64
)

// syncTimes has the time of each client's last subscription request in this term.
type syncTimes struct {
	mu     sync.Mutex
	last   map[litesub.Client]time.Time
	ending map[litesub.Client]bool // the end of its subscriptions is being proposed
}

// touch notes a request of c. It reports false if that comes too late, and must wait until the subscriptions have
// ended: it might otherwise find nothing to change, and be answered with success just before they end.
func (t *syncTimes) touch(c litesub.Client) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.last[c] = time.Now()
	return !t.ending[c]
}

// markSilent marks up to expiriesPerEntry of the clients as ending, and returns them and the clients that it has not
// looked at.
func (t *syncTimes) markSilent(clients []litesub.Client) (silent, rest []litesub.Client) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for rest = clients; len(rest) > 0 && len(silent) < expiriesPerEntry; rest = rest[1:] {
		if last, known := t.last[rest[0]]; !known {
			t.last[rest[0]] = time.Now()
		} else if time.Since(last) >= SilenceMax {
			silent, t.ending[rest[0]] = append(silent, rest[0]), true
		}
	}
	return silent, rest
}

func (t *syncTimes) ended() {
	t.mu.Lock()
	defer t.mu.Unlock()
	clear(t.ending)
}

// forgetOld drops the times of clients that have no subscriptions. The others have been ended long before.
func (t *syncTimes) forgetOld() {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.last, func(_ litesub.Client, last time.Time) bool { return time.Since(last) >= 2*SilenceMax })
}

// expire ends the subscriptions of silent clients, drops what the index no longer needs, and returns the time until the
// next call.
func (ix *index) expire(ctx context.Context) time.Duration {
	var clients, silent []litesub.Client
	ix.State.ReadLiteSubscriptions(func(t *litesub.Table) { clients = t.Clients() })
	for len(clients) > 0 && ctx.Err() == nil {
		if silent, clients = ix.syncs.markSilent(clients); len(silent) > 0 {
			ix.endSubscriptions(ctx, silent)
			ix.syncs.ended()
		}
	}
	ix.syncs.forgetOld()
	ix.locked(func() {
		for _, g := range slices.Collect(maps.Values(ix.groups)) {
			g.dropIdle(ix.Now().Add(-SilenceMax))
			isUnused := len(g.sessions) == 0 && !g.loading
			if b, err := bind(ix.State, g.name, ""); err != nil || !g.matches(&b) || isUnused {
				ix.dropLocked(g)
			}
		}
	})
	return ExpiryInterval
}

// endSubscriptions leaves a failure to the next call of expire.
func (ix *index) endSubscriptions(ctx context.Context, clients []litesub.Client) {
	var commands []byte
	for _, c := range clients {
		commands = state.AppendChangeLiteSubscriptions(commands, &litesub.Change{Client: c, RemoveAll: true}, 0)
	}
	results, _ := rpc.ProposeAndWait(ctx, ix.Proposer.ProposeReserved, commands, len(clients))
	for i, result := range results {
		if outcome, ok := result.Detail.(litesub.Outcome); ok {
			ix.subscriptionsChanged(clients[i], &outcome)
		}
	}
}
