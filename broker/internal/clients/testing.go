package clients

import "github.com/raftmq/raftmq/raftlog"

// UnreportedCount returns how many changed connections are still to be reported to a member. Only a test of package
// broker uses it.
func (m *PeerSync) UnreportedCount(id raftlog.ServerID) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.peers[id]
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.dirty)
}
