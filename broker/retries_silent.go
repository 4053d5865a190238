package broker

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
)

// A link between a client and this member may be cut without a word, by a firewall or with a lost route. No connection breaks then, but the system of the client
// acknowledges nothing more: what was answered has not arrived.

const (
	// silentFor is how long nothing is acknowledged until answers are in doubt. The fourth look sees it, at most two seconds after an answer was written: stock clients
	// send again after clientTimeout.
	silentFor = 5 * tailPause / 2
	// linkRest is how long after the newest send of a connection all of them are forgotten.
	linkRest = 2 * unansweredFor
)

// links are the connections of clients over which sends came lately.
type links struct {
	mu    sync.Mutex
	fresh []*link   // that nobody has looked at yet
	some  wait.Bell // there are such
}

// link is the way back to a client.
type link struct {
	*connection
	acknowledged int64     // bytes
	since        time.Time // when that was seen first while more was owed; zero if nothing is
}

// add is called with the first send over a connection that has none to remember.
func (l *links) add(c *connection) {
	l.mu.Lock()
	l.fresh = append(l.fresh, &link{connection: c})
	l.mu.Unlock()
	l.some.Ring()
}

// join appends the links that are new to all.
func (l *links) join(all []*link) []*link {
	l.mu.Lock()
	defer l.mu.Unlock()
	all, l.fresh = append(all, l.fresh...), nil
	return all
}

// watchLinks looks for links that are silent until ctx ends. It sleeps while nobody sends.
func (m *member) watchLinks(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.broker.links.some:
		}
		look := wait.NewTicker(tailPause)
		for all := m.broker.links.join(nil); len(all) > 0 && ctx.Err() == nil; all = m.broker.links.join(all) {
			select {
			case <-ctx.Done():
			case <-look.C:
				all = slices.DeleteFunc(all, m.passes)
			}
		}
		look.Stop()
	}
}

// passes looks at a link, and reports whether it need not be looked at again before the next send.
func (m *member) passes(l *link) bool {
	sends := l.sends.Load()
	if sends == nil || l.client.Closed() {
		return true
	}
	pause := sends.pause(m.wall.now().UnixMilli())
	if pause < tailPause || pause > 2*clientTimeout { // it speaks, or has sent again already
		l.since = time.Time{}
	} else if silence := l.silence(time.Now()); silence > silentFor {
		l.since = time.Time{}
		m.missed(l.connection, silence+tailPause) // what was written before the look before the first has arrived
	}
	return pause > linkRest && l.sends.CompareAndSwap(sends, nil) // a send that comes at this moment may be forgotten
}

// silence is for how long the client has acknowledged nothing, although it owes that.
func (l *link) silence(now time.Time) time.Duration {
	acknowledged, owes := l.client.Acknowledged()
	switch {
	case !owes:
		l.since = time.Time{}
	case l.since.IsZero() || acknowledged != l.acknowledged:
		l.since, l.acknowledged = now, acknowledged
	default:
		return now.Sub(l.since)
	}
	return 0
}
