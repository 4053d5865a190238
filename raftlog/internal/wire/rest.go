package wire

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
)

const (
	// wakeful is the least time between two calls of raft after which a pipeline may go idle. Calls that follow each other
	// faster are not polls.
	wakeful = 10 * time.Millisecond
	// restFor is how often an idle pipeline repeats its last request to the follower.
	restFor = 10 * time.Second
)

// pipelines are the open ones of a Transport. raft polls each of them every 20 to 40 ms, whether there is anything to
// say or not, and each poll wakes the process. A pipeline whose follower knows everything therefore holds such a call
// back until the log grows.
type pipelines struct {
	mu   sync.Mutex
	open []*pipeline
}

func (ps *pipelines) add(p *pipeline) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.open = append(ps.open, p)
}

func (ps *pipelines) remove(p *pipeline) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.open = slices.DeleteFunc(ps.open, func(other *pipeline) bool { return other == p })
}

// to returns the newest pipeline to a member, nil if none is open.
func (ps *pipelines) to(peer *Peer) *pipeline {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for _, p := range slices.Backward(ps.open) {
		if p.peer == peer {
			return p
		}
	}
	return nil
}

// Grew has raft look at once whether its followers are to be told anything: last is the newest entry of the log.
func (t *Transport) Grew(last offset.Index) {
	t.last.Store(uint64(last))
	t.Stir()
}

// Stir ends the rest of all pipelines.
func (t *Transport) Stir() {
	t.pipelines.mu.Lock()
	defer t.pipelines.mu.Unlock()
	for _, p := range t.pipelines.open {
		p.stir.Ring()
	}
}

// rest holds raft's call back while the follower knows everything: until Stir, or the end of the connection or of the
// instance. A process that takes the place of the follower's ends the connection, see acquaint. Meanwhile a, the call,
// is repeated each restFor.
func (p *pipeline) rest(a *raft.AppendEntriesRequest, now time.Time) error {
	polled := now.Sub(p.called) >= wakeful
	p.called = now
	if !polled || uint64(p.told.last) != p.told.commit || uint64(p.told.last) < p.t.last.Load() { // raft learns a moment later that the log has grown
		return nil
	}
	defer func() { p.called = time.Now() }()
	timer := time.NewTimer(wait.UntilTick(now, restFor))
	defer timer.Stop()
	for {
		select {
		case <-p.closed:
			return raft.ErrPipelineShutdown
		case <-p.link.ended: // nobody reads it now
			p.Close()
			return raft.ErrPipelineShutdown
		case <-p.stir:
			return nil
		case <-p.t.ctx.Done():
			return nil
		case p.told.at = <-timer.C:
			if err := p.send(newFuture(a, new(raft.AppendEntriesResponse), p.told.at)); err != nil {
				return err
			}
			timer.Reset(wait.UntilTick(p.told.at, restFor))
		}
	}
}
