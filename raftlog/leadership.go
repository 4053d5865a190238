package raftlog

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
)

// Leadership is one change of what this member knows of the group's leader.
type Leadership struct {
	Term   offset.Term
	Leader ServerID // empty while unknown
	Self   bool     // this member is the leader
}

// leadershipWatch publishes changes of leadership. Raft's observers only kick it; it looks for itself, so that a lost kick
// costs one tick and no truth.
type leadershipWatch struct {
	look     func() Leadership
	onChange func(old, now Leadership)
	wake     wait.Bell

	mu      sync.Mutex
	current Leadership
	changed chan struct{} // closed and replaced when current changes
}

const leadershipTick = time.Second

func newLeadershipWatch(look func() Leadership, onChange func(old, now Leadership)) *leadershipWatch {
	return &leadershipWatch{look: look, onChange: onChange, wake: wait.NewBell(), changed: make(chan struct{})}
}

func (w *leadershipWatch) kick() { w.wake.Ring() }

// run publishes until ctx ends.
func (w *leadershipWatch) run(ctx context.Context) {
	tick := wait.NewTicker(leadershipTick)
	defer tick.Stop()
	for {
		w.refresh()
		select {
		case <-w.wake:
		case <-tick.C:
		case <-ctx.Done():
			w.set(Leadership{})
			return
		}
	}
}

func (w *leadershipWatch) refresh() { w.set(w.look()) }

func (w *leadershipWatch) set(now Leadership) {
	w.mu.Lock()
	old := w.current
	if now == old {
		w.mu.Unlock()
		return
	}
	w.current = now
	close(w.changed)
	w.changed = make(chan struct{})
	w.mu.Unlock()
	w.onChange(old, now)
}

func (w *leadershipWatch) get() (Leadership, <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.current, w.changed
}

// leadership is what raft knows of it, nothing while no raft instance runs.
func (e *engine) leadership() Leadership {
	if in := e.running(); in != nil {
		return in.leadership()
	}
	return Leadership{}
}

// leadership makes three reads: term, state and leader. They are repeated until the term holds still, so that a leader is
// never paired with another's term.
func (in *instance) leadership() Leadership {
	for {
		term := in.raft.CurrentTerm()
		_, leader := in.raft.LeaderWithID()
		self := in.leads()
		if in.raft.CurrentTerm() != term {
			continue
		}
		if self {
			leader = raft.ServerID(in.id)
		}
		return Leadership{Term: offset.Term(term), Leader: ServerID(leader), Self: self}
	}
}

// leadershipChanged runs on the watch's goroutine.
func (n *Node) leadershipChanged(old, now Leadership) {
	if in := n.engine.running(); in != nil && old.Leader != "" && !old.Self && (now.Leader == "" || now.Self) {
		n.successions.lost(in.raft.LastContact())
	}
	n.successions.changed(now) // before anything can be proposed
	n.lease.lead(now.Self, uint64(now.Term))
	if !n.admission.update() {
		n.lease.confirm(func(bool) {}) // the heartbeats that this sends bring the disk reports
	}
	n.proposer.lead(now.Self)
	switch {
	case now.Self && !(old.Self && old.Term == now.Term):
		n.logger.Info("became leader", "term", now.Term, "index", n.store.log.LastIndex())
	case old.Self && !now.Self:
		n.logger.Info("lost leadership", "term", old.Term, "leader", now.Leader)
	case now.Leader != "" && now.Leader != old.Leader:
		n.logger.Info("following a leader", "term", now.Term, "leader", now.Leader)
	}
	in := n.engine.running()
	if in == nil || now.Leader == "" {
		return
	}
	for _, id := range in.voters() { // so that an election costs no handshakes
		if id != in.id {
			n.loops.Go(func() { in.trans.Warm(raft.ServerID(id)) })
		}
	}
}
