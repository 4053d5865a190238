package admin

import (
	"context"

	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A drained member asks the leader whether the broker group keeps its quorum without it. It announces to the leader
// that it is leaving before it asks, and the leader counts only the voters that confirm, after the question, that they
// are staying. So if several members are drained at once, the last one to ask takes all the others into account.

// confirmStopTimeout bounds the leader's wait for the voters, so that the response arrives while the drained member is
// still waiting for it.
const confirmStopTimeout = clients.LeaderCallTimeout * 3 / 4

// stopConfirmer answers drained members on the leader.
type stopConfirmer struct {
	node    *raftlog.Node
	workers *rpc.Workers
}

func newStopConfirmer(d *Deps) *stopConfirmer {
	return &stopConfirmer{node: d.Node, workers: d.Workers}
}

func (h *stopConfirmer) Rules() []rpc.Rule {
	return []rpc.Rule{{Code: rpc.CodeConfirmStop, Class: protocol.Peer, Follower: rpc.FollowerServes, Handle: h.confirm}}
}

func (h *stopConfirmer) confirm(r *rpc.Request) error {
	member := string(r.Body)
	taken := h.workers.Submit(r, func() {
		ctx, cancel := context.WithTimeout(context.Background(), confirmStopTimeout)
		defer cancel()
		if err := h.node.ConfirmWithout(ctx, member); err != nil {
			r.Fail(rpc.Refuse(rpc.ErrSystem, "%s", err))
			return
		}
		r.Succeed(nil, nil)
	})
	if !taken {
		return rpc.ErrOverload
	}
	return nil
}
