package wire

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/offset"
)

// leader is the state of the leader's log according to its heartbeats (design D8). A follower whose replication has
// stalled while heartbeats arrive must not appear up to date.
type leader struct {
	mu      sync.Mutex
	id      raft.ServerID
	commit  offset.Index
	next    offset.Physical
	contact time.Time
}

// beat takes note of a heartbeat that raft accepted.
func (l *leader) beat(from raft.ServerID, h heartbeat) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if from != l.id {
		l.id, l.commit = from, 0
	}
	l.commit = max(l.commit, h.commit)
	l.next = h.next
	l.contact = time.Now()
}

// Leader returns the sender of the newest heartbeat, its commit index, and the end of its log.
func (n *Network) Leader() (id raft.ServerID, commit offset.Index, next offset.Physical, contact time.Time) {
	l := &n.leader
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.id, l.commit, l.next, l.contact
}
