package rpc

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/replica"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
)

// GateRetry is how often requests that wait for something other than a leader are tried again.
const GateRetry = 20 * time.Millisecond

// SuccessorWait is the longest that FailAfterElection delays a response. The limit is needed because no new leader is elected if the old one is still
// alive, or if there is no quorum.
const SuccessorWait = 250 * time.Millisecond

// Gate holds the requests that cannot be served yet: no leader is known, the leader has not applied its LeaderStart entry, the member has
// not recovered, or the proposer is full. They are tried again when the role changes, and answered with the reason when their
// budget is over (design D21). What waits is bounded by the connections' in-flight limits, since a request that waits is unanswered.
// A request whose outcome is unknown also waits here, but only to delay its error response (see FailAfterElection).
type Gate struct {
	serve func(r *Request) // tries again
	roles *replica.Roles

	mu      sync.Mutex
	waiting []waiting
	again   []*Request // to be served at once
	wake    wait.Bell
	closed  bool
}

type waiting struct {
	r      *Request
	why    error // the error that r fails with when until has passed
	until  time.Time
	sentTo raftlog.ServerID // the leader that may have served r; if set, r is not served again
}

// NewGate returns a gate that calls serve to retry a request. Nothing is retried until Run is called.
func NewGate(roles *replica.Roles, serve func(*Request)) *Gate {
	return &Gate{roles: roles, serve: serve, wake: wait.NewBell()}
}

// Park keeps r until it can be served; why is what it is answered when its budget ends first.
func (g *Gate) Park(r *Request, why error) {
	g.waitOrFail(waiting{r: r, why: why, until: r.Deadline})
}

// FailAfterElection fails r with why once a leader other than sentTo is known, or after SuccessorWait. sentTo is the leader that may have received r. The
// delay matters because a client resends at once, and another follower could lose that attempt at the same dead leader.
func (g *Gate) FailAfterElection(r *Request, sentTo raftlog.ServerID, why error) {
	g.waitOrFail(waiting{r: r, why: why, until: time.Now().Add(min(SuccessorWait, time.Until(r.Deadline))), sentTo: sentTo})
}

// waitOrFail adds w to the waiting requests. It fails the request instead if a new leader is known, its time is up, or the gate is closed.
func (g *Gate) waitOrFail(w waiting) {
	leader := g.roles.Load().Leader
	hasSuccessor := w.sentTo != "" && leader != "" && leader != w.sentTo
	if hasSuccessor || !time.Now().Before(w.until) || !g.add(func() { g.waiting = append(g.waiting, w) }) {
		w.r.Fail(w.why)
	}
}

// Retry serves r again from the gate's goroutine: a completion must not run handlers itself.
func (g *Gate) Retry(r *Request) {
	if !g.add(func() { g.again = append(g.again, r) }) {
		r.Fail(ErrStopping)
	}
}

func (g *Gate) add(keep func()) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed {
		return false
	}
	keep()
	g.wake.Ring()
	return true
}

// Run tries requests again until ctx ends; then it answers all that wait and refuses more.
func (g *Gate) Run(ctx context.Context) {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	armed := false // a timer that runs goes on, whatever comes meanwhile
	for {
		_, changed := g.roles.Watch()
		if !armed && g.pending() {
			timer.Reset(GateRetry)
			armed = true
		}
		select {
		case <-ctx.Done():
			g.Close()
			return
		case <-changed:
			g.serveAgain(true)
		case <-g.wake:
			g.serveAgain(false)
		case <-timer.C:
			armed = false
			g.serveAgain(true)
		}
	}
}

func (g *Gate) pending() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.waiting) > 0
}

// serveAgain serves what asked for it and, if all, also what waits. A request that still cannot be served comes back through Park.
func (g *Gate) serveAgain(all bool) {
	g.mu.Lock()
	again := g.again
	g.again = nil
	var parked []waiting
	if all {
		parked = g.waiting
		g.waiting = nil
	}
	g.mu.Unlock()
	for _, r := range again {
		g.serve(r)
	}
	now := time.Now()
	for _, w := range parked {
		if w.sentTo == "" && now.Before(w.until) {
			g.serve(w.r)
		} else {
			g.waitOrFail(w)
		}
	}
}

// Close fails all waiting requests. Requests that are parked or retried later fail at once.
func (g *Gate) Close() {
	g.mu.Lock()
	g.closed = true
	waiting, again := g.waiting, g.again
	g.waiting, g.again = nil, nil
	g.mu.Unlock()
	for _, w := range waiting {
		w.r.Fail(w.why)
	}
	for _, r := range again {
		r.Fail(ErrStopping)
	}
}

// LeaveToLeader leaves r to the leader, whom forward asks if it is known: this member may merely not know yet what r is about.
func (g *Gate) LeaveToLeader(r *Request, forward func(r *Request) bool) error {
	if r.Forwarded {
		return ErrNotLeader
	}
	if !forward(r) {
		g.Park(r, ErrNoLeader)
	}
	return nil
}

// RetryOrFail ends an attempt to serve r that failed: what certainly had no effect waits and is tried again, everything else is answered
// (invariant 2 of package broker).
func (g *Gate) RetryOrFail(r *Request, err error) {
	switch {
	case IsProvisional(err):
		g.Park(r, err)
	case errors.Is(err, raftlog.ErrDiskFull):
		r.Fail(err)
	case errors.Is(err, raftlog.ErrBusy):
		g.Park(r, ErrOverload)
	case tier.IsMiss(err): // the dispatcher fetches what is missing
		g.Park(r, Refuse(ErrUnavailable, "%v", err))
	case notAppended(err):
		g.Park(r, ErrNoLeader)
	default:
		r.Fail(err)
	}
}

// Provisional marks a refusal that had no effect and may be lifted in a moment. The request waits in the gate, and gets
// err only if its budget ends first.
func Provisional(err error) error { return provisionalError{err} }

// IsProvisional reports whether err is or wraps a result of [Provisional].
func IsProvisional(err error) bool { return errors.As(err, new(provisionalError)) }

type provisionalError struct{ error }

func (e provisionalError) Unwrap() error { return e.error }
