package txn

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/internal/offset"
)

// checkAttempts is what the leader knows about its checks of open transactions. It enforces two rules:
//
//  1. The replicated count of checks rises, and a transaction is discarded for that count, only after the check with
//     the current number has reached a producer. Until then the same number is used again. A new leader does not know
//     whether the last check arrived, so it repeats that one.
//  2. The checks of one transaction go to the producers of its producer group in turn. A producer that accepts none for
//     a whole check interval loses its turn.
//
// It has at most one entry for each open transaction, plus those of ended transactions until the next prune.
type checkAttempts struct {
	timing Timing

	mu       sync.Mutex
	byOffset map[offset.Queue]*checkAttempt
	pruneAt  int // the number of entries above which prune runs
}

// checkAttempt is the state of one transaction.
type checkAttempt struct {
	notBefore    time.Time // the transaction is not examined before this time
	lastReached  int       // number of the last check that has reached a producer
	lostTurns    int       // turns that producers have lost
	failingSince time.Time // since when no check has reached any producer; zero if the last check did
	turnSince    time.Time // since when the producer whose turn it is has accepted no check; zero if the last check arrived
}

func newCheckAttempts(timing Timing) *checkAttempts {
	return &checkAttempts{timing: timing, byOffset: map[offset.Queue]*checkAttempt{}}
}

// prune drops the entries of ended transactions if the number of entries has doubled since the last time.
func (c *checkAttempts) prune(open func(offset.Queue) bool) {
	c.mu.Lock()
	var known []offset.Queue
	if len(c.byOffset) > c.pruneAt {
		known = slices.Collect(maps.Keys(c.byOffset))
	}
	c.mu.Unlock()
	if known == nil {
		return
	}
	ended := slices.DeleteFunc(known, open) // outside mu, because open takes a lock of the state machine
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, at := range ended {
		delete(c.byOffset, at)
	}
	c.pruneAt = 2*len(c.byOffset) + ChecksPerScan
}

// tooSoon reports whether it is too early to examine a transaction again.
func (c *checkAttempts) tooSoon(at offset.Queue) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	a := c.byOffset[at]
	return a != nil && time.Now().Before(a.notBefore)
}

// begin returns the state of a transaction that is due, and postpones its next examination by a check interval.
func (c *checkAttempts) begin(at offset.Queue) checkAttempt {
	c.mu.Lock()
	defer c.mu.Unlock()
	a := c.byOffset[at]
	if a == nil {
		a = &checkAttempt{}
		c.byOffset[at] = a
	}
	a.notBefore = time.Now().Add(c.timing.Every)
	return *a
}

// recordResult records whether the check with the given number reached a producer. A check that did not is repeated
// after one scan interval.
func (c *checkAttempts) recordResult(at offset.Queue, number int, reached bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	a, now := c.byOffset[at], time.Now()
	switch {
	case a == nil || number <= a.lastReached: // a late result of an earlier attempt
		return
	case reached:
		a.lastReached, a.failingSince, a.turnSince = number, time.Time{}, time.Time{}
		return
	case a.failingSince.IsZero():
		a.failingSince, a.turnSince = now, now
	case now.Sub(a.turnSince) >= c.timing.Every:
		a.lostTurns, a.turnSince = a.lostTurns+1, now
	}
	a.notBefore = now.Add(c.timing.scanInterval())
}

// number returns the number of the next check, given the replicated count of checks.
func (a checkAttempt) number(counted int) int {
	if a.lastReached >= counted {
		return counted + 1
	}
	return counted
}

// unreachable reports whether checks have failed to reach a producer for longer than ingest.TransactionTimeout.
func (a checkAttempt) unreachable() bool {
	return !a.failingSince.IsZero() && time.Since(a.failingSince) > ingest.TransactionTimeout
}

// producerFor picks the connection that gets a check of the half message at a queue offset. Turns count from 0, and
// every client gets one before any gets a second. The first turn goes to the sender of the message if it is connected,
// else to a client on the same host: they are the most likely to know the outcome.
func producerFor(producers []clients.Client, sender netip.AddrPort, at offset.Queue, turn int) clients.Conn {
	var clients [][]clients.Conn // the connections of each client
	var onHost []int
	index, first := map[string]int{}, -1
	for _, p := range producers {
		i, known := index[p.ClientID]
		if !known {
			i, index[p.ClientID], clients = len(clients), len(clients), append(clients, nil)
		}
		clients[i] = append(clients[i], p.Conn)
		if addr := p.Conn.RemoteAddr(); addr == sender {
			first = i
		} else if addr.Addr() == sender.Addr() {
			onHost = append(onHost, i)
		}
	}
	switch {
	case first >= 0:
	case len(onHost) > 0:
		first = onHost[int(at)%len(onHost)]
	default:
		first = int(at) % len(clients)
	}
	conns := clients[(first+turn)%len(clients)]
	return conns[turn/len(clients)%len(conns)]
}
