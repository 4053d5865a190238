package broker

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
)

const (
	viewFor = 100 * time.Millisecond
	// followerSilence is how long ago a follower may have been heard from to be suggested to consumers.
	followerSilence = 2 * time.Second
	// followerLag is how many entries such a follower may lack.
	followerLag = 256
	// leaderSilence is how long a follower serves reads without hearing from its leader (R-R3).
	leaderSilence = 5 * time.Second
)

// groupView is a look at the group that serves for viewFor, for decisions on the path of a request that need not be exact.
type groupView struct {
	at    time.Time
	end   offset.Physical // of the log: the leader's as far as known; see replicas.end
	stale bool            // we follow, and have not heard from a leader for too long, or know our log to be damaged
	// readable are the broker ids of followers that consumers may be sent to. Known to the leader only.
	readable []int64
}

// replicas keeps the groupView, and looks again when somebody wants to know.
type replicas struct {
	status func() raftlog.Status
	ours   func() offset.Physical // where this member's log ends
	now    atomic.Pointer[groupView]
	mu     sync.Mutex // held while somebody looks
}

func newReplicas(status func() raftlog.Status, ours func() offset.Physical) *replicas {
	r := &replicas{status: status, ours: ours}
	r.now.Store(&groupView{})
	return r
}

func (r *replicas) view() *groupView {
	if v := r.now.Load(); time.Since(v.at) < viewFor {
		return v
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if v := r.now.Load(); time.Since(v.at) < viewFor {
		return v
	}
	v := viewOf(r.status(), time.Now())
	r.now.Store(v)
	return v
}

// end is where the log ends. Our own part of it is looked up each time: within viewFor a burst fills many times the hot window, and a consumer
// reads as much as it wants to hold before it asks again.
func (r *replicas) end() offset.Physical { return max(r.view().end, r.ours()) }

func viewOf(s raftlog.Status, now time.Time) *groupView {
	v := &groupView{at: now, end: max(s.NextPosition, s.LeaderNextPosition)}
	leads := s.State == "leader"
	v.stale = !leads && (now.Sub(s.LeaderContact) > leaderSilence || s.Damage != "")
	if !leads {
		return v
	}
	for _, m := range s.Members {
		if m.ID == s.Self || now.Sub(m.LastContact) > followerSilence || m.MatchIndex+followerLag < s.LastIndex {
			continue
		}
		if id := brokerID(s.Members, s.Self, m.ID); id > 0 {
			v.readable = append(v.readable, id)
		}
	}
	return v
}

// brokerID is the id under which member registers while leader leads: 0 for the leader, 1, 2, … for the others in member order
// (design D19); -1 if it is no member or no leader is known.
func brokerID(members []raftlog.Member, leader, member raftlog.ServerID) int64 {
	if leader == "" {
		return -1
	}
	if member == leader {
		return 0
	}
	id := int64(0)
	for _, m := range members {
		if m.ID == leader {
			continue
		}
		id++
		if m.ID == member {
			return id
		}
	}
	return -1
}

// suggest is the broker id that a consumer should pull from next by RocketMQ's rule: the group's slow replica if what was read lies further
// behind the end of the log than the hot window and that replica can serve, else the group's own (design D22).
func (v *groupView) suggest(slow bool, slowID, normalID int64) int64 {
	if slow && slowID > 0 && slices.Contains(v.readable, slowID) {
		return slowID
	}
	if normalID > 0 && slices.Contains(v.readable, normalID) {
		return normalID
	}
	return 0
}
