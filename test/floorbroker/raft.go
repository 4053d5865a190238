package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// raftMember replicates the bodies of sends through raftmq's Raft log, with its default options and without a state machine.
type raftMember struct {
	node            *raftlog.Node
	preferredLeader string
	response        remoting.Command // the same for all sends
}

func memberName(node int) string { return fmt.Sprint("n", node) }

// openRaftMember opens the log of one of peers in dir, which must be empty.
func openRaftMember(node int, peers []raftlog.Peer, ln net.Listener, dir string, response remoting.Command) *raftMember {
	n, err := raftlog.Open(raftlog.Options{FS: vfs.OS(), Dir: dir, Group: groupName(0), Name: peers[node].Name, Peers: peers, Listener: ln, Applier: emptyState{}})
	check(err)
	return &raftMember{node: n, preferredLeader: peers[0].Name, response: response}
}

// run runs the member until ctx ends.
func (m *raftMember) run(ctx context.Context) error {
	if m.node.ID().Name() != m.preferredLeader {
		go m.yieldLeadership(ctx)
	}
	return m.node.Run(ctx)
}

// yieldLeadership passes leadership to the preferred leader whenever this one has won an election, because the route never changes.
func (m *raftMember) yieldLeadership(ctx context.Context) {
	for ctx.Err() == nil {
		now, changed := m.node.Leadership()
		if now.Self && m.node.TransferLeadership(ctx, m.preferredLeader) != nil {
			continue
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

func (m *raftMember) send(r *remoting.Request) {
	s := raftSend{r, &m.response}
	encode := func(dst []byte) []byte { return commitlog.AppendSubRecord(dst, 1, 1, 0, r.Body) }
	if err := m.node.ProposeFunc(commitlog.SubRecordHeaderSize+len(r.Body), 1, encode, s); err != nil {
		s.Done(raftlog.Outcome{Err: err})
	}
}

// raftSend answers a send when its proposal has an outcome.
type raftSend struct {
	request  *remoting.Request
	response *remoting.Command
}

func (s raftSend) Done(o raftlog.Outcome) {
	if o.Err != nil {
		s.request.ReplyCode(protocol.SystemError, o.Err.Error())
		return
	}
	s.request.Reply(s.response)
	s.request.Recycle()
}

// emptyState is a state machine that keeps nothing.
type emptyState struct{}

func (emptyState) Start(raftlog.Host) error { return nil }
func (emptyState) Stop() error              { return nil }
func (emptyState) Applied() offset.Index    { return 0 }

func (emptyState) Install(offset.Index, io.Reader) error { return errors.ErrUnsupported }

func (emptyState) Apply(entries []raftlog.Committed) [][]raftlog.Result {
	results := make([][]raftlog.Result, len(entries))
	for i, e := range entries {
		batch, err := commitlog.DecodeBatch(e.Data)
		check(err)
		results[i] = make([]raftlog.Result, batch.Count)
	}
	return results
}
