package wire

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/offset"
)

// leader is what the leader's heartbeats say of its log (design D8): a follower whose replication has stalled while
// heartbeats come in must not look fresh.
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
	l.commit, l.next, l.contact = max(l.commit, h.commit), h.next, time.Now()
}

// Leader is what the newest heartbeat said: by whom it was, how far the log was committed, and where it ended.
func (n *Network) Leader() (id raft.ServerID, commit offset.Index, next offset.Physical, contact time.Time) {
	l := &n.leader
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.id, l.commit, l.next, l.contact
}
