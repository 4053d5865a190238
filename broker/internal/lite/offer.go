package lite

import (
	"container/list"
	"time"

	"github.com/raftmq/raftmq/broker/state/litesub"
)

// notifyNextAfter is how long a notified client has to pop a lite topic before the next one is notified. Notifying all
// would make the work for a message grow with the number of clients.
const notifyNextAfter = 50 * time.Millisecond

// inbox has the lite topics that may be ready for one client, or for all clients of a wildcard group, and the polls
// that wait for one. An entry that has become stale stays until a poll reaches it.
type inbox struct {
	ready         fifo[string]
	deferred      fifo[string] // those that need a job while jobsMax are running
	jobs          int
	pops          list.List
	notifications list.List
}

// offer brings a ready lite topic to its subscribers.
//
// For a lite topic with several subscribers, g.unlisted has those whose inbox does not list it. They are asked in turn
// until one has a parked poll. Each of the others leaves g.unlisted until it polls again, so an offer costs no more
// than the polls that preceded it.
func (g *group) offer(name string) {
	if g.shared != nil {
		g.offerTo(g.shared, name)
		return
	}
	var sole string
	var count int
	g.ix.State.ReadLiteSubscriptions(func(t *litesub.Table) { sole, count = t.SoleSubscriber(g.name, name) })
	if count <= 1 {
		if s := g.sessions[sole]; s != nil {
			g.offerTo(s.inbox, name)
		}
		return
	}
	for rest := g.unlistedSessions(name); rest.len() > 0; {
		s := rest.pop()
		if !g.receives(s, name) {
			continue
		}
		if woken, listed := g.offerTo(s.inbox, name); woken {
			if !listed {
				rest.push(s)
			}
			return
		}
	}
}

// offerTo reserves a lite topic for the longest waiting pop of an inbox. If there is none, it lists the lite topic and
// wakes a notification.
func (g *group) offerTo(in *inbox, name string) (woken, listed bool) {
	if in.deferred.has(name) {
		return false, true
	}
	if p := firstParked(&in.pops); p != nil {
		p.reserveLocked(name)
		p.wakeLocked()
		return true, false
	}
	in.ready.push(name)
	p := firstParked(&in.notifications)
	if p != nil {
		p.wakeLocked()
		g.refreshAfter(name, notifyNextAfter)
	}
	return p != nil, true
}

// firstParked returns the poll that has waited longest, or nil.
func firstParked(polls *list.List) *poll {
	if polls.Len() == 0 {
		return nil
	}
	return polls.Front().Value.(*poll)
}

// unlistedSessions returns g.unlisted[name]. If that is missing, it begins with all subscribers that have a session.
func (g *group) unlistedSessions(name string) *fifo[*session] {
	if g.unlisted[name] == nil {
		var ids []string
		g.ix.State.ReadLiteSubscriptions(func(t *litesub.Table) { ids = t.Subscribers(g.name, name) })
		g.unlisted[name] = &fifo[*session]{}
		for _, id := range ids {
			if s := g.sessions[id]; s != nil {
				g.unlisted[name].push(s)
			}
		}
	}
	return g.unlisted[name]
}

// markUnlisted notes that the inbox of s does not list a lite topic.
func (g *group) markUnlisted(s *session, name string) {
	if rest := g.unlisted[name]; rest != nil {
		rest.push(s)
	}
}

// nextReady drops stale entries from the front of the inbox of s, and returns the list that then begins with a ready
// lite topic, or nil.
func (g *group) nextReady(s *session) *fifo[string] {
	for {
		names := &s.inbox.ready
		if s.inbox.hasDeferredWork() {
			names = &s.inbox.deferred // they have waited longer
		}
		if names.len() == 0 {
			return nil
		}
		if name := names.items[0]; g.receives(s, name) && g.inspect(name) {
			return names
		}
		g.markUnlisted(s, names.pop())
	}
}

func (in *inbox) hasDeferredWork() bool { return in.deferred.len() > 0 && in.jobs < jobsMax }

// resumeDeferred wakes a poll if a deferred lite topic can have its job now.
func (in *inbox) resumeDeferred() {
	if !in.hasDeferredWork() {
		return
	}
	for _, polls := range []*list.List{&in.pops, &in.notifications} {
		if p := firstParked(polls); p != nil {
			p.wakeLocked()
			return
		}
	}
}
