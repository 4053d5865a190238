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

// checkAttempts is what the leader knows about its checks of open transactions. A producer without a checker ignores a
// check, and so does a gRPC client that does not know the outcome yet, so silence is no evidence. The rules are:
//
//  1. The replicated count of checks rises, and a transaction is discarded for that count, only after a producer has
//     answered the check with the current number. Until then the same number is used again. A new leader does not know
//     whether the last check was answered, so it repeats that one.
//  2. The checks of one transaction go to the producers of its producer group in turn. A producer that accepts or
//     answers none for a whole check interval loses its turn.
//  3. After an unanswered check, so many producers are asked at once that Timing.Most intervals reach them all.
//  4. With Timing.SenderSilenceCounts, an interval of silence from the message's own sender is an answer for rule 1:
//     that producer has a checker.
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
	last         sentCheck // the latest check
	lastAnswered int       // number of the last check that a producer has answered
	unanswered   int       // checks in a row that have reached a producer, and got no answer within their interval
	lostTurns    int       // turns that producers have lost
	failingSince time.Time // since when no check has reached any producer; zero if the last check did
	turnSince    time.Time // since when the producer whose turn it is has accepted no check; zero if the last check arrived
}

// sentCheck is a check that was sent to one or more producers.
type sentCheck struct {
	number        int
	topic         string // the topic of the message
	producers     int
	reached       bool // at least one of them
	reachedSender bool // the connection that sent the message
}

func newCheckAttempts(timing Timing) *checkAttempts {
	return &checkAttempts{timing: timing, byOffset: map[offset.Queue]*checkAttempt{}}
}

// reset forgets all transactions. Another leader may have checked them since.
func (c *checkAttempts) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byOffset, c.pruneAt = map[offset.Queue]*checkAttempt{}, 0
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
	if a.last.reached && a.last.number > a.lastAnswered {
		a.unanswered, a.lostTurns = a.unanswered+1, a.lostTurns+a.last.producers
		if a.last.reachedSender && c.timing.SenderSilenceCounts {
			a.lastAnswered = a.last.number
			a.lostTurns-- // the next number passes the sender's turn on
		}
	}
	a.last.reached, a.notBefore = false, time.Now().Add(c.timing.Every)
	return *a
}

// recordSending records a check just before it is sent.
func (c *checkAttempts) recordSending(at offset.Queue, check sentCheck) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if a := c.byOffset[at]; a != nil {
		a.last = check
	}
}

// recordResult records whether the check with the given number reached one of its producers. A check that reaches none
// is repeated after one scan interval.
func (c *checkAttempts) recordResult(at offset.Queue, number int, reached bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	a, now := c.byOffset[at], time.Now()
	switch {
	case a == nil || number < a.last.number || a.last.reached: // a late result, or that of a further producer
		return
	case reached:
		if !a.failingSince.IsZero() { // a failure may have brought the next examination forward
			a.notBefore = now.Add(c.timing.Every)
		}
		a.last.reached = true
		a.failingSince = time.Time{}
		a.turnSince = time.Time{}
		return
	case a.failingSince.IsZero():
		a.failingSince, a.turnSince = now, now
	case now.Sub(a.turnSince) >= c.timing.Every:
		a.lostTurns, a.turnSince = a.lostTurns+a.last.producers, now
	}
	a.notBefore = now.Add(c.timing.scanInterval())
}

// recordSenderReached records that the check with the given number reached the sender of the message.
func (c *checkAttempts) recordSenderReached(at offset.Queue, number int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if a := c.byOffset[at]; a != nil && a.last.number == number {
		a.last.reachedSender = true
	}
}

// awaitedTopic returns the topic of a transaction whose latest check has no answer yet, or else "".
func (c *checkAttempts) awaitedTopic(at offset.Queue) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if a := c.byOffset[at]; a != nil && a.last.number > a.lastAnswered {
		return a.last.topic
	}
	return ""
}

// recordUnknown records that a producer has answered the latest check, and does not know the outcome.
func (c *checkAttempts) recordUnknown(at offset.Queue) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if a := c.byOffset[at]; a != nil {
		a.lastAnswered, a.unanswered = a.last.number, 0
	}
}

// number returns the number of the next check, given the replicated count of checks.
func (a checkAttempt) number(counted int) int {
	if a.lastAnswered >= counted {
		return counted + 1
	}
	return counted
}

// unreachable reports whether checks have failed to reach a producer for longer than ingest.TransactionTimeout.
func (a checkAttempt) unreachable() bool {
	return !a.failingSince.IsZero() && time.Since(a.failingSince) > ingest.TransactionTimeout
}

// producersFor picks the connections that get a check of the half message at a queue offset: one, or after an
// unanswered check as many as rule 3 requires. most is Timing.Most.
func (a checkAttempt) producersFor(producers []clients.Client, sender netip.AddrPort, at offset.Queue, number, most int) []clients.Conn {
	byClient := inTurn(producers, sender, at)
	chosen := make([]clients.Conn, 1)
	if a.unanswered > 0 {
		chosen = make([]clients.Conn, (len(byClient)+most-1)/most)
	}
	for i := range chosen {
		turn := number - 1 + a.lostTurns + i
		conns := byClient[turn%len(byClient)]
		chosen[i] = conns[turn/len(byClient)%len(conns)]
	}
	return chosen
}

// inTurn returns the connections of each client, in the order in which the clients are asked. The first is the sender
// of the message if it is connected, else a client on the same host: they are the most likely to know the outcome.
func inTurn(producers []clients.Client, sender netip.AddrPort, at offset.Queue) [][]clients.Conn {
	var clients [][]clients.Conn // the connections of each client
	var onHost []int
	index, first := map[string]int{}, -1
	for _, p := range producers {
		i, known := index[p.ClientID]
		if !known {
			i = len(clients)
			index[p.ClientID] = len(clients)
			clients = append(clients, nil)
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
	return slices.Concat(clients[first:], clients[:first])
}
