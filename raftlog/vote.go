package raftlog

import (
	"slices"

	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/internal/wire"
)

// Candidate implements wire.Raft. A group whose leader dies while its members change needs three things of its voters
// that hashicorp/raft does not do by itself:
//
//  1. Raft asks whether the log of the candidate is as new as the voter's, and not whether the voter has heard of it:
//     the voter's configuration may be the older one. raft is shown a voter that it knows in the place of the
//     candidate.
//  2. What a voter holds against a candidate must be an entry that its copy may have helped to commit (see uncounted).
//  3. A vote that goes past a leader that lives is for a voter who is known here. Others could depose it: a member that
//     was removed, and was not there to learn of it.
func (e *engine) Candidate(from raft.ServerID, v wire.Vote) (raft.ServerID, wire.Vote) {
	in := e.running()
	if in == nil {
		return from, v
	}
	voters := in.voters()
	if len(voters) == 0 {
		return from, v // it was handed the group and knows nobody
	}
	v.Transfer = v.Transfer && slices.Contains(voters, ServerID(from))
	if !slices.Contains(voters, e.self) {
		v = in.uncounted(v)
	}
	return raft.ServerID(voters[0]), v
}

// uncounted is for a member whose newest configuration takes its vote away, and is not known to be committed. From that
// entry on its copy was counted by nobody, so it is not held against a candidate: who still has the configuration
// before may need the vote, and this member cannot stand for election itself.
func (in *instance) uncounted(v wire.Vote) wire.Vote {
	log := in.log
	last, err := log.Header(log.LastIndex())
	if err != nil || !endsBefore(v, last) {
		return v
	}
	committed := max(offset.Index(in.raft.CommitIndex()), in.applied())
	for i := last.Index; i > committed; i-- {
		e, err := log.Header(i)
		if err != nil {
			return v
		}
		if raft.LogType(e.Type) != raft.LogConfiguration {
			continue
		}
		if before, err := log.Header(i - 1); err == nil && !endsBefore(v, before) {
			v.LastIndex, v.LastTerm = uint64(last.Index), uint64(last.Term)
		}
		return v
	}
	return v
}

// endsBefore reports whether the candidate's log ends before an entry, as Raft compares them.
func endsBefore(v wire.Vote, e commitlog.Entry) bool {
	return v.LastTerm < uint64(e.Term) || (v.LastTerm == uint64(e.Term) && v.LastIndex < uint64(e.Index))
}
