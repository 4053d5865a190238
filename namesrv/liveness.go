package namesrv

import (
	"time"
)

// forgetAfter is how long a group without members is remembered with its term and topics.
const forgetAfter = 24 * time.Hour

// departure is a member that has left the table.
type departure struct {
	broker, addr string
	id           int64
	cause        string
}

// heartbeat renews a registration (code 904). It reports false if there is none: the broker has to register.
// id -1 is one that was not said; timeout 0 leaves the member's own. A newer connection owns the registration from now on.
func (t *table) heartbeat(now time.Time, broker, key string, id int64, timeout time.Duration, conn uint64) bool {
	g := t.groups[broker]
	if g == nil {
		return false
	}
	m := g.members[key]
	if m == nil || id >= 0 && m.id != id {
		return false
	}
	if timeout > 0 {
		m.timeout = timeout
	}
	t.liveness.renew(now, m, conn)
	t.expectLeader(m)
	return true
}

// unregister removes a member on its own request (code 104). Only the connection that owns the registration may do that:
// a request of an earlier connection that arrives late removes nothing.
func (t *table) unregister(now time.Time, broker, key string, id int64, conn uint64) (departure, bool) {
	g := t.groups[broker]
	if g == nil {
		return departure{}, false
	}
	m := g.members[key]
	if m == nil || m.id != id || m.conn != conn {
		return departure{}, false
	}
	return t.remove(now, m, "unregistered"), true
}

// connClosed removes the registrations that the closed connection still owns: the broker may have registered anew on another one.
func (t *table) connClosed(now time.Time, conn uint64) []departure {
	var gone []departure
	for m := range t.liveness.byConn[conn] {
		gone = append(gone, t.remove(now, m, "connection closed"))
	}
	return gone
}

// expire removes members that have been silent for their timeout, and forgets groups that have long been empty.
func (t *table) expire(now time.Time) []departure {
	var gone []departure
	for d := t.liveness.deadlines.due(now); d != nil; d = t.liveness.deadlines.due(now) {
		if d.member != nil {
			gone = append(gone, t.remove(now, d.member, "expired"))
		} else {
			t.dropGroup(d.group)
		}
	}
	return gone
}

func (t *table) remove(now time.Time, m *member, cause string) departure {
	g := m.group
	t.liveness.delete(m)
	if len(g.members) == 0 {
		t.liveness.deadlines.schedule(&g.forget, now.Add(forgetAfter))
		g.writeWiped = false
	}
	t.index.groupChanged(g)
	return departure{g.name, m.addr, m.id, cause}
}
