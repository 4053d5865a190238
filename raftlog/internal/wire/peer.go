package wire

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
)

// Peer is another member: idle connections, whether it can be reached, and, while this member leads, how much
// of the log it holds (raft exports none of it; design D8).
type Peer struct {
	id    raft.ServerID
	net   *Network
	asked wait.Bell // for a heartbeat at once

	window atomic.Int64 // the bytes up to which its next append request is extended; see window.go

	mu    sync.Mutex
	good  string // the address at which it answered last
	level uint32 // the highest feature level that its program knows; 0: it was not met

	levelMax uint32          // at which it holds the group, or 0
	idle     [purposes]*link // at most one a purpose
	// down is open while the last attempt to reach the peer failed, and nil while it can be reached.
	down chan struct{}
	term uint64 // the leadership in which the fields below were learned
	// match is the highest index that the peer is known to hold as the leader of term does.
	match offset.Index
	// acked is when the newest request that the peer accepted from the leader of term had been sent.
	acked   time.Time
	contact time.Time // when it last answered
	beaten  time.Time // when the last heartbeat left, see awaitBeat

	leaving      bool      // what it said in its newest answer to a heartbeat
	leavingAsked time.Time // when that heartbeat was sent

	credentials error // see CredentialsError

	promised promises  // over all leaderships
	image    time.Time // when a piece of an image that it is sent went out, or it said that it works on it
}

// Progress is what was learned in the leadership of a term: how far the peer's log reaches, when the newest request that it accepted had been
// sent, and when it last answered, in whatever term.
func (p *Peer) Progress(term uint64) (match offset.Index, acked, contact time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if term != p.term {
		return 0, time.Time{}, p.contact
	}
	return p.match, p.acked, p.contact
}

// Leaving reports whether the peer said in its newest answer to a heartbeat that it may be stopped at any moment, and when that heartbeat was sent.
func (p *Peer) Leaving() (leaving bool, asked time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.leaving, p.leavingAsked
}

func (p *Peer) noteLeaving(leaving bool, asked time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !asked.Before(p.leavingAsked) {
		p.leaving, p.leavingAsked = leaving, asked
	}
}

// Reachable reports whether the last attempt to reach the peer succeeded.
func (p *Peer) Reachable() bool { return p.unreachable() == nil }

// ImageMoved is when the installation of an image at the peer last went on.
func (p *Peer) ImageMoved() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.image
}

// Level is the highest feature level that the peer's program knows, 0 if the peer was not met.
func (p *Peer) Level() uint32 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.level
}

// Address is where the peer is most likely found, "" if nothing is known.
func (p *Peer) Address() string {
	if all := p.addresses(); len(all) > 0 {
		return all[0]
	}
	return ""
}

// Complaint is why the peer is not talked to, nil if it is.
func (p *Peer) Complaint() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.promised.complaint
}

// Answers reports whether this very instance of the member answers.
func (p *Peer) Answers(ctx context.Context) bool {
	l, err := p.dial(ctx, purposeVote)
	if err != nil {
		return false
	}
	l.Close()
	return true
}

// Stream opens a connection that the peer's Member.Stream serves. The caller closes it.
func (p *Peer) Stream(ctx context.Context) (net.Conn, error) {
	l, err := p.dial(ctx, purposeStream)
	if err != nil {
		return nil, err
	}
	return l, nil
}

// dial connects to the peer and proves and checks identities. It tries each known address.
func (p *Peer) dial(ctx context.Context, pur purpose) (*link, error) {
	addrs := p.addresses()
	if len(addrs) == 0 {
		return nil, fmt.Errorf("no address is known for %s", p.id)
	}
	var errs []error
	for _, addr := range addrs {
		l, err := p.net.dialAddress(ctx, addr, p.id, pur)
		if err == nil {
			p.reachedAt(addr)
			return l, nil
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}

// addresses are those at which the peer may be, best first.
func (p *Peer) addresses() []string { return p.net.conf.Book.Candidates(p.id, p.address()) }

func (p *Peer) address() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.good
}

func (p *Peer) reachedAt(addr string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.good = addr
}

// takeIdle returns an idle connection, nil if there is none.
func (p *Peer) takeIdle(pur purpose) *link {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := p.idle[pur]
	p.idle[pur] = nil
	return l
}

// put makes l the idle connection of its purpose; the one before it is closed.
func (p *Peer) put(l *link) {
	p.mu.Lock()
	old := p.idle[l.purpose]
	p.idle[l.purpose] = l
	p.mu.Unlock()
	if old != nil {
		old.Close()
	}
}

// drop forgets l if it is idle.
func (p *Peer) drop(l *link) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.idle[l.purpose] == l {
		p.idle[l.purpose] = nil
	}
}

// setReachable records the outcome of a heartbeat or of a dial, and reports whether it is news. Coming back wakes what is
// parked.
func (p *Peer) setReachable(ok bool) (news bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case ok && p.down != nil:
		close(p.down)
		p.down = nil
	case !ok && p.down == nil:
		p.down = make(chan struct{})
	default:
		return false
	}
	return true
}

// unreachable returns a channel that is closed when the peer is reachable again, nil if it is.
func (p *Peer) unreachable() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.down
}

// record takes note of an answer to a request that was sent at sent.
func (p *Peer) record(a *raft.AppendEntriesRequest, r *raft.AppendEntriesResponse, sent time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.contact = time.Now()
	p.promised.term = max(p.promised.term, r.Term)
	if a.Term < p.term {
		return
	}
	if a.Term > p.term {
		p.term, p.match, p.acked = a.Term, 0, time.Time{}
	}
	if !r.Success || r.Term != a.Term {
		return
	}
	if sent.After(p.acked) {
		p.acked = sent
	}
	p.match = max(p.match, lastOf(a))
	p.promised.held = max(p.promised.held, min(p.match, offset.Index(a.LeaderCommitIndex)))
}

// imageMoves records that the installation of an image goes on.
func (p *Peer) imageMoves() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.image = time.Now()
}

// installed records that the peer took an image.
func (p *Peer) installed(term uint64, index offset.Index) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if term == p.term {
		p.match = max(p.match, index)
	}
	p.promised.held = max(p.promised.held, index)
}
