package raftlog

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/internal/wire"
)

// instance is one raft instance, and what it knows of the group.
type instance struct {
	raft  *raft.Raft
	trans *wire.Transport
	fsm   *fsm
	log   *commitlog.Log
	id    ServerID // of this member
	net   *wire.Network
}

func (in *instance) leads() bool { return in.raft.State() == raft.Leader }

func (in *instance) peer(id ServerID) *wire.Peer { return in.net.Peer(raft.ServerID(id)) }

// servers is the latest configuration in member order.
func (in *instance) servers() []raft.Server {
	return inMemberOrder(in.raft.GetConfiguration().Configuration().Servers)
}

// voters are those of the latest configuration, in member order.
func (in *instance) voters() (ids []ServerID) {
	for _, s := range in.servers() {
		if s.Suffrage == raft.Voter {
			ids = append(ids, ServerID(s.ID))
		}
	}
	return ids
}

func (in *instance) has(id ServerID) bool {
	for _, s := range in.raft.GetConfiguration().Configuration().Servers {
		if ServerID(s.ID) == id {
			return true
		}
	}
	return false
}

// member finds a server by name or by full id.
func (in *instance) member(nameOrID string) (raft.Server, error) {
	var found []raft.Server
	for _, s := range in.servers() {
		if ServerID(s.ID).is(nameOrID) {
			found = append(found, s)
		}
	}
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		return raft.Server{}, fmt.Errorf("%w: %s", ErrNoMember, nameOrID)
	}
	var ids []string
	for _, s := range found {
		ids = append(ids, string(s.ID))
	}
	return raft.Server{}, fmt.Errorf("%w: %s is one of %s", ErrNoMember, nameOrID, strings.Join(ids, ", "))
}

// otherVoters is the number of voters but self in raft's latest configuration.
func otherVoters(r *raft.Raft, self ServerID) (n int) {
	for _, s := range r.GetConfiguration().Configuration().Servers {
		if s.Suffrage == raft.Voter && ServerID(s.ID) != self {
			n++
		}
	}
	return n
}

// applied is the last entry of which all effects are in the state: the last that the Applier was handed, and the entries
// without effect that follow it.
func (in *instance) applied() offset.Index {
	handed := offset.Index(in.raft.AppliedIndex()) // read first: what is handed over later does not count
	applied := offset.Index(in.fsm.applied.Load())
	for applied < handed {
		e, err := in.log.Header(applied + 1)
		if err != nil || raft.LogType(e.Type) == raft.LogCommand || raft.LogType(e.Type) == raft.LogConfiguration {
			break
		}
		applied++
	}
	return applied
}

// queueBytesMax bounds what is handed to the state machine and not applied yet (design D7). Raft's own bound counts batches.
const queueBytesMax = 64 << 20

// Room implements wire.Raft: it holds back append requests while the state machine is behind. It looks at bytes only when enough entries wait
// to be able to exceed the bound.
func (e *engine) Room(done <-chan struct{}) {
	for in := e.running(); in != nil && in.crowded(); in = e.running() {
		select {
		case <-time.After(appliedPoll):
		case <-done:
			return
		}
	}
}

// Data implements wire.Raft.
func (e *engine) Data(index offset.Index, term offset.Term) ([]byte, error) {
	in := e.running()
	if in == nil {
		return nil, wire.ErrUnavailable
	}
	run, err := in.log.Entries(index, index, 1) // unlike Entry, it evicts what a rebuild has read
	if err != nil {
		return nil, err
	}
	if run[0].Term != term {
		return nil, commitlog.ErrNotFound
	}
	return run[0].Data, nil
}

// Following implements wire.Raft. A log changes below its end only after its member has learned of a newer term. So if
// the term is still that of a after the entries were read, they are the ones that Raft itself would send next.
func (e *engine) Following(a *raft.AppendEntriesRequest, entriesMax, bytesMax int) (entries []*raft.Log) {
	in := e.running()
	if in == nil || len(a.Entries) < maxAppendEntries {
		return nil
	}
	after := a.Entries[len(a.Entries)-1].Index
	last := min(in.raft.LastIndex(), after+uint64(entriesMax))
	for size := 0; after < last && size < bytesMax; {
		run, err := in.log.Entries(offset.Index(after+1), offset.Index(last), int64(bytesMax-size))
		if err != nil {
			break // Raft gets the same error when it reaches this entry
		}
		for _, entry := range run {
			entries, size = append(entries, new(raftEntry(entry))), size+len(entry.Data)
		}
		after += uint64(len(run))
	}
	if !in.leads() || in.raft.CurrentTerm() != a.Term {
		return nil
	}
	return entries
}

func (in *instance) crowded() bool {
	handed, applied := in.raft.AppliedIndex(), in.fsm.applied.Load()
	if handed <= applied+queueBytesMax/wire.AppendBytesMax {
		return false
	}
	begin, err := in.log.DataPosition(offset.Index(applied + 1))
	if err != nil {
		return false
	}
	end, err := in.log.DataPosition(offset.Index(handed))
	return err == nil && end-begin > queueBytesMax
}

const announceInterval = time.Second

// announce tells the other members where this one is, and opens the connections of an election ahead. It does so again while this one knows no leader:
// a member without a vote never stands, so a new leader whose cluster file does not name it learns of it only here.
func (e *engine) announce(ctx context.Context) {
	tick := wait.NewTicker(announceInterval)
	defer tick.Stop()
	for announced := false; ; {
		if in := e.running(); in != nil && (!announced || e.leadership().Leader == "") {
			servers := in.servers()
			announced = len(servers) > 0 // a new member follows its leader before it has the configuration
			for _, s := range servers {
				if ServerID(s.ID) != e.self && ctx.Err() == nil {
					in.trans.Warm(s.ID)
				}
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}
