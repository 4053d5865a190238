package lite

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/broker/state/litesub"
	"github.com/raftmq/raftmq/internal/wait"
)

// serversMax is how many woken polls are served at once.
const serversMax = 4

// index finds ready lite topics for polls, and polls for ready lite topics. It lasts for one term as leader.
type index struct {
	*Deps
	term    context.Context
	serve   func(*poll) // serves a woken poll
	tasks   sync.WaitGroup
	changes changeList
	syncs   syncTimes

	mu         sync.Mutex
	closed     bool
	groups     map[string]*group   // those that have been polled
	byParent   map[uint32][]*group // by topic id
	parked     int                 // polls
	woken      []*poll
	servers    int
	lastWarned time.Time
}

func newIndex(term context.Context, d *Deps, serve func(*poll)) *index {
	return &index{
		Deps:     d,
		term:     term,
		serve:    serve,
		changes:  changeList{bell: wait.NewBell()},
		syncs:    syncTimes{last: map[litesub.Client]time.Time{}, ending: map[litesub.Client]bool{}},
		groups:   map[string]*group{},
		byParent: map[uint32][]*group{},
	}
}

// changeList passes the changes of light queues from the Apply goroutine to the index.
type changeList struct {
	wanted atomic.Bool // set before the index first reads the state for a group, so that it misses no later change
	bell   wait.Bell

	mu      sync.Mutex
	pending []light.Change
}

func (l *changeList) add(changes []light.Change) {
	if l.wanted.Load() {
		l.mu.Lock()
		l.pending = append(l.pending, changes...)
		l.mu.Unlock()
		l.bell.Ring()
	}
}

func (l *changeList) take() (changes []light.Change) {
	l.mu.Lock()
	defer l.mu.Unlock()
	changes, l.pending = l.pending, nil
	return changes
}

// followChanges updates the index until the term ends.
func (ix *index) followChanges() {
	for {
		select {
		case <-ix.changes.bell:
			ix.locked(ix.catchUpLocked)
		case <-ix.term.Done():
			return
		}
	}
}

func (ix *index) locked(do func()) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	do()
}

// catchUpLocked inspects the lite topics that have changed. A poll calls it too, and so sees everything that was
// acknowledged before it arrived.
func (ix *index) catchUpLocked() {
	for _, c := range ix.changes.take() {
		if c.Kind == light.Consumed {
			ix.groups[c.Group].changed(c.Queue)
			continue
		}
		for _, g := range ix.byParent[c.Parent] {
			g.changed(c.Queue)
		}
	}
}

// subscriptionsChanged updates the index after a change of a client's subscriptions has been applied.
func (ix *index) subscriptionsChanged(c litesub.Client, o *litesub.Outcome) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	g := ix.groups[c.Group]
	if g == nil || g.shared != nil {
		return
	}
	for _, name := range o.Removed {
		delete(g.unlisted, name)
	}
	for _, e := range o.Evictions {
		delete(g.unlisted, e.LiteTopic)
		if s := g.sessions[e.ClientID]; s != nil {
			s.lost.push(e.LiteTopic)
			s.wakeAll()
		}
	}
	if s := g.sessions[c.ID]; s != nil {
		g.subscribed(s, o.Added)
	}
}

// groupLocked returns the index of a lite group. It starts a new one if there is none, or if the group has changed
// since.
func (ix *index) groupLocked(b *binding) *group {
	g := ix.groups[b.group.Name]
	if g != nil && g.matches(b) {
		return g
	}
	if g != nil {
		ix.dropLocked(g)
	}
	g = newGroup(ix, b)
	ix.groups[g.name], ix.byParent[g.parent] = g, append(ix.byParent[g.parent], g)
	ix.changes.wanted.Store(true)
	if g.loading = b.Wildcard; g.loading {
		ix.tasks.Go(func() { ix.load(g) })
	}
	return g
}

// load lists the unread lite topics of a wildcard group. The consumer group's polls wait until the list is complete,
// because any lite topic may have a lease that counts against their client.
func (ix *index) load(g *group) {
	dropped := false
	for p := range ix.State.Light().Progress(light.Filter{Parent: g.parent, Prefix: g.prefix}, g.name, true) {
		ix.locked(func() {
			name := strings.Clone(p.Queue.Name[len(g.prefix):])
			if dropped = g.dropped; !dropped && (len(p.Consumer.Leases) == 0 || g.inspect(name)) {
				g.shared.ready.push(name)
			}
		})
		if dropped {
			break
		}
	}
	ix.locked(func() {
		for _, r := range g.awaitingLoad {
			ix.Gate.Retry(r)
		}
		g.loading, g.awaitingLoad = false, nil
	})
}

// dropLocked discards the index of a group. Its parked polls are served again from the beginning.
func (ix *index) dropLocked(g *group) {
	g.dropped = true
	delete(ix.groups, g.name)
	if ix.byParent[g.parent] = slices.DeleteFunc(ix.byParent[g.parent], func(other *group) bool { return other == g }); len(ix.byParent[g.parent]) == 0 {
		delete(ix.byParent, g.parent)
	}
	ix.changes.wanted.Store(len(ix.groups) > 0)
	for _, s := range g.sessions {
		s.wakeAll()
	}
	for _, t := range g.topics {
		t.stopTimer()
	}
}

// close ends the term, and returns when nothing of the index runs any more.
func (ix *index) close() {
	ix.locked(func() {
		ix.closed = true
		for _, g := range ix.groups {
			ix.dropLocked(g)
		}
	})
	ix.tasks.Wait()
}

// scheduleLocked has p served by another goroutine. p must not be parked.
func (ix *index) scheduleLocked(p *poll) {
	if p.group.dropped {
		p.leaveLocked()
		ix.Gate.Retry(p.rpc)
		return
	}
	ix.woken = append(ix.woken, p)
	if ix.servers < serversMax {
		ix.servers++
		ix.tasks.Go(func() {
			for p := ix.nextWoken(); p != nil; p = ix.nextWoken() {
				ix.serve(p)
			}
		})
	}
}

// nextWoken returns nil if the calling server has to end.
func (ix *index) nextWoken() (p *poll) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	if len(ix.woken) == 0 {
		ix.servers--
		return nil
	}
	p, ix.woken[0] = ix.woken[0], nil
	ix.woken = ix.woken[1:]
	return p
}
