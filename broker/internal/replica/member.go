package replica

import (
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
)

// Member answers questions about this member's place in its Raft group. Its methods may be called from any goroutine.
type Member struct {
	roles *Roles
	node  *raftlog.Node
}

// NewMember returns the view of node, whose role is kept in roles.
func NewMember(roles *Roles, node *raftlog.Node) *Member {
	return &Member{roles: roles, node: node}
}

// IsLeader reports whether this member is the leader and has applied its LeaderStart entry, so that it may propose.
func (m *Member) IsLeader() bool { return m.LeaderTerm() > 0 }

// HasLease is IsLeader with a valid leader lease: a quorum has answered recently. Only then may a client be told that
// something does not exist (invariant 4 of package broker).
func (m *Member) HasLease() bool { return m.roles.Load().Ready && m.node.LeaseValid() }

// LeaderTerm returns the current term while IsLeader is true, and 0 otherwise.
func (m *Member) LeaderTerm() offset.Term {
	if now := m.roles.Load(); now.Ready {
		return now.Term
	}
	return 0
}

// Term returns the current Raft term.
func (m *Member) Term() offset.Term { return m.roles.Load().Term }

// IsAlone reports whether the broker group has no other member, so that a corrupt record has no other copy.
func (m *Member) IsAlone() bool { return len(m.node.Status().Members) == 1 }

// DiskFull reports whether the log refuses sends for lack of space.
func (m *Member) DiskFull() bool { return m.node.Status().SendsRefused != "" }

// servingLag is how many committed entries a follower may lack and still count as serving.
const servingLag = 1024

// IsServing reports whether the member is ready for clients: as the leader it has applied LeaderStart; as a follower it
// knows the leader and has nearly caught up.
func (m *Member) IsServing() bool {
	now := m.roles.Load()
	if now.IsLeader {
		return now.Ready
	}
	s := m.node.Status()
	return now.HasRemoteLeader() && s.AppliedIndex+servingLag >= s.LeaderCommit
}
