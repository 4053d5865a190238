package raftlog

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/internal/awake"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
)

const (
	laggardLook = time.Second
	// laggardAfter is how long a member may answer heartbeats, lack committed entries and take none before that is an alarm.
	laggardAfter = 10 * time.Second
	// laggardContact is how old the last answer of a member that answers may be.
	laggardContact = 2 * time.Second
)

// laggards knows the members that answer this leader's heartbeats and do not advance. Such a member looks alive to everybody, raft says
// nothing of it, and the group has one copy less than it seems.
type laggards struct {
	running func() *instance
	copies  *copies
	logger  hclog.Logger

	mu     sync.Mutex
	seen   map[ServerID]advance
	looked time.Time // the last time, by the clock of run
}

// advance is how far a member was, and since when it has been there with entries to take.
type advance struct {
	match offset.Index
	since time.Time
	told  bool
}

// stuck is for how long a member has been a laggard, 0 if it is none.
func (g *laggards) stuck(id ServerID) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	if a := g.seen[id]; a.told {
		return g.looked.Sub(a.since)
	}
	return 0
}

// note takes one look at a member. stuck is set for the look at which it becomes a laggard, healed for the one at which it is none again.
func (g *laggards) note(id ServerID, match offset.Index, advances bool, now time.Time) (stuck, healed bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.seen == nil {
		g.seen = map[ServerID]advance{}
	}
	g.looked = now
	a, known := g.seen[id]
	if !known || advances || match != a.match {
		g.seen[id] = advance{match: match, since: now}
		return false, a.told
	}
	if !a.told && now.Sub(a.since) >= laggardAfter {
		a.told = true
		g.seen[id] = a
		return true, false
	}
	return false, false
}

// forget ends a leadership.
func (g *laggards) forget() {
	g.mu.Lock()
	clear(g.seen)
	g.mu.Unlock()
}

// run looks until ctx ends.
func (g *laggards) run(ctx context.Context) {
	clock := awake.New(2 * laggardLook)
	tick := wait.NewTicker(laggardLook)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			g.look(clock.Now())
		case <-ctx.Done():
			return
		}
	}
}

func (g *laggards) look(now time.Time) {
	in := g.running()
	if in == nil || !in.leads() {
		g.forget()
		return
	}
	term, commit := in.raft.CurrentTerm(), offset.Index(in.raft.CommitIndex())
	for _, s := range in.servers() {
		id := ServerID(s.ID)
		if id == in.id {
			continue
		}
		p := in.peer(id)
		match, _, contact := p.Progress(term)
		advances := match >= commit || time.Since(contact) > laggardContact || time.Since(p.ImageMoved()) <= laggardContact
		if paused, held := g.copies.held(id); held && paused == "" {
			advances = true // as fast as its rate allows
		}
		switch stuck, healed := g.note(id, match, advances, now); {
		case stuck:
			g.logger.Warn("member answers heartbeats but is not replicating", "member", id, "matchIndex", match, "commitIndex", commit)
		case healed:
			g.logger.Info("member is replicating again", "member", id, "matchIndex", match)
		}
	}
}
