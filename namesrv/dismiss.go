package namesrv

import (
	"cmp"
	"slices"
	"time"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Clients keep their NameServer, and resolve its name again, only until the connection ends. So a NameServer whose
// routes lead nowhere closes their connections. It still answers every request, because a client may have no other.

// dismissDelay lets a client finish asking for the routes of all its topics.
const dismissDelay = time.Second

// dismissed marks a connection that is about to be closed.
type dismissed struct{}

// due returns when m is expected again: within a third of its timeout, which is three heartbeats by default.
func (m *member) due() time.Time { return m.seen.Add(m.timeout / 3) }

// expectLeader records a registration or heartbeat of m. A follower only starts the wait for the first leader.
func (t *table) expectLeader(m *member) {
	if due := m.due(); t.leaderDue.IsZero() || (m.id == 0 && due.After(t.leaderDue)) {
		t.leaderDue = due
	}
}

// isCutOff reports whether neither a leader nor a majority of any broker group reaches this NameServer, as on the
// minority side of a partition.
func (t *table) isCutOff(now time.Time) bool {
	due := cmp.Or(t.leaderDue, t.firstLeaderDue)
	if due.IsZero() || !now.After(due) {
		return false
	}
	return !slices.ContainsFunc(t.live(""), func(g *group) bool { return g.isWithinReach(now) })
}

// isWithinReach reports whether enough members are heard to elect a leader, however long that takes. A RocketMQ broker
// needs no election and may send no heartbeats, so it counts for as long as it is registered.
func (g *group) isWithinReach(now time.Time) bool {
	var heard, size int
	for _, m := range g.members {
		if m.raftSize == 0 {
			return true
		}
		if !now.After(m.due()) {
			heard++
			size = max(size, m.raftSize)
		}
	}
	return heard > size/2
}

// checkCutOff dismisses all clients when this NameServer becomes cut off, so that their next poll already goes to
// another.
func (s *Server) checkCutOff() {
	s.mu.Lock()
	defer s.mu.Unlock()
	was := s.mu.cutOff
	s.mu.cutOff = s.mu.table.isCutOff(s.clock.Now())
	switch {
	case s.mu.cutOff && !was:
		s.logger.Warn("no leader reaches this NameServer; it closes its clients' connections, so that they ask another")
		s.conns.Range(func(conn, _ any) bool {
			s.dismissLocked(conn.(*remoting.Conn))
			return true
		})
	case was && !s.mu.cutOff:
		s.logger.Info("a broker group reaches this NameServer again")
	}
}

// dismissIfStranded dismisses a client that has asked for a route, if this NameServer is cut off or the topic is on a
// broker group that a standby has replaced.
func (s *Server) dismissIfStranded(conn *remoting.Conn, topic string) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.mu.cutOff || slices.ContainsFunc(s.mu.table.index.groupsOf(protocol.GroupOf(topic)), func(g *group) bool { return g.claim.Fenced }) {
		s.dismissLocked(conn)
	}
}

// dismissLocked closes a connection after dismissDelay, unless it is a tool's or a broker's by then. It asks for s.mu.
func (s *Server) dismissLocked(conn *remoting.Conn) {
	if conn.Value() != nil || s.mu.table.liveness.byConn[conn.ID()] != nil {
		return
	}
	conn.SetValue(dismissed{})
	time.AfterFunc(dismissDelay, func() {
		s.mu.RLock()
		isBroker := s.mu.table.liveness.byConn[conn.ID()] != nil
		s.mu.RUnlock()
		if conn.Value() == (dismissed{}) && !isBroker {
			conn.Close()
		}
	})
}
