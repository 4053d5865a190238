package namesrv

import (
	"slices"
	"time"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// dismissDelay lets a client finish asking for the routes of all its topics.
const dismissDelay = time.Second

// dismissIfFenced closes the connection of a client whose topic is on a fenced broker group. Clients resolve a
// NameServer's name only when they connect, so they would otherwise stay with a cluster that a standby has replaced.
func (s *Server) dismissIfFenced(conn *remoting.Conn, topic string) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	t := s.mu.table
	fenced := slices.ContainsFunc(t.index.groupsOf(protocol.GroupOf(topic)), func(g *group) bool { return g.claim.Fenced })
	if fenced && conn.Value() == nil && t.liveness.byConn[conn.ID()] == nil { // neither a tool nor a broker
		conn.SetValue(dismissed{})
		time.AfterFunc(dismissDelay, func() {
			if conn.Value() == (dismissed{}) {
				conn.Close()
			}
		})
	}
}

// dismissed marks a connection that is about to be closed.
type dismissed struct{}
