package catalog

import (
	"context"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/legacy"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
)

func (s *session) newLegacyTerm() *legacy.Term {
	d := &s.deps
	return &legacy.Term{
		Replicated:   d.Replicated,
		Ctx:          s.ctx,
		Group:        d.Config.Name,
		CatalogGroup: d.Group,
		Secret:       d.Secrets.Own(),
		Follower: legacy.Follower{
			Joining:   s.Joining,
			Effect:    s.effect,
			Request:   s.request,
			Sync:      s.sync,
			Retry:     s.retry,
			TakeTurn:  s.takeTurn,
			EndTurn:   s.endTurn,
			StartCopy: s.startCopy,
			CatchUp:   s.catchUp,
			IsForeign: func() bool { return s.isRenamed() || s.isDetached() },
			Tables:    func() []*state.CatalogRecord { return ownRecords(d.State, d.Config) },
		},
	}
}

// InTerm is legacy.Deps.InTerm.
func (c *Catalog) InTerm(r *rpc.Request, serve func(context.Context, *legacy.Term)) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	c.goLocked(r, func(ctx context.Context, s *session) { serve(ctx, s.legacy) })
}

// Found creates the catalog of a single broker group that has never had one, and returns its epoch. Only a leader task
// may call it, with its context.
func (c *Catalog) Found(term context.Context) (string, error) {
	s, err := c.serving(term)
	if err == nil {
		err = s.legacy.FoundFirst()
	}
	if err != nil {
		return "", &catalogserver.Error{Failure: catalogserver.Unavailable, Remark: err.Error()}
	}
	return c.Epoch(), nil
}
