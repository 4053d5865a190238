package catalog

import (
	"context"
	"slices"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/queuelayout"
	"github.com/raftmq/raftmq/internal/statictopic"
)

// Placements is the part of the catalog service that resizes and retirements use.
type Placements struct{ *Catalog }

// Group returns the broker group whose catalog this one follows, or "".
func (c Placements) Group() string {
	if c.position().Epoch == "" {
		return ""
	}
	return c.deps.Group
}

// TopicCreated returns the revision since which the catalog has had this broker group's topic, or 0.
func (c Placements) TopicCreated(name string) uint64 {
	if rec := c.deps.State.CatalogCopy().Get(topicKey(c.deps.Config.Name, name)); rec != nil {
		return rec.Created
	}
	return 0
}

// Place changes the placement of a topic on behalf of r, as Submit does.
func (c Placements) Place(r *rpc.Request, change placement.Change, topic state.Topic) error {
	return c.submitPlacement(r, catalogserver.OpPlace, &catalogserver.Placement{Change: change, Topic: topic})
}

// FixLayout makes the write queues of a topic its fixed layout on behalf of r, as Submit does. alone is that change for a broker group that follows no catalog.
func (c Placements) FixLayout(r *rpc.Request, alone placement.Change, topic state.Topic) error {
	return c.submitPlacement(r, catalogserver.OpFixLayout, &catalogserver.Placement{Change: alone, Topic: topic})
}

func (c Placements) submitPlacement(r *rpc.Request, op catalogserver.Op, p *catalogserver.Placement) error {
	return c.Submit(r, Change{special: &catalogserver.Request{Op: op, Placement: p}, Reserved: true, Standalone: func() error {
		if _, own := p.Groups[c.deps.Config.Name]; !own || len(p.Names()) > 1 {
			return c.errStandalone()
		}
		c.goLocked(r, func(ctx context.Context, s *session) {
			if err := s.placeStandalone(ctx, p); err != nil {
				c.deps.Gate.RetryOrFail(r, err)
				return
			}
			c.deps.AfterRegistered(func() {
				defer r.Recover()
				r.Succeed(nil, nil)
			})
		})
		return nil
	}})
}

// SetState changes the state of any broker group on behalf of r, as Submit does.
func (c Placements) SetState(r *rpc.Request, change placement.StateChange) error {
	return c.Submit(r, Change{special: &catalogserver.Request{Op: catalogserver.OpSetState, StateChange: &change}, Reserved: true, Standalone: c.errStandalone})
}

func (c Placements) errStandalone() error {
	return rpc.Refuse(rpc.ErrBadParameter, "broker group %s does not follow a cluster catalog; run raftmq cluster adopt", c.deps.Config.Name)
}

var errPlacementChanged = rpc.Refuse(rpc.ErrUnavailable, "%s", catalogserver.ErrPlacementChanged)

// placeStandalone compares and replaces the placement of a topic while no other admin change is under way.
func (s *session) placeStandalone(ctx context.Context, p *catalogserver.Placement) error {
	if err := s.takeTurn(ctx); err != nil {
		return errPlacementChanged
	}
	defer s.endTurn()
	s.setAdopting(true)
	defer s.setAdopting(false)
	// This command has no effect. It is applied after every change that was proposed before it.
	if _, err := rpc.ProposeAndWait(s.ctx, s.deps.Proposer.ProposeReserved, state.AppendFeatureLevel(nil, state.LevelResize), 1); err != nil {
		return err
	}
	t := s.deps.State.Topic(p.Topic.Name)
	if t == nil || t.ID != p.Topic.ID || s.position().Epoch != "" {
		return errPlacementChanged
	}
	if version, _ := queuelayout.Split(t.Attributes[queuelayout.Attribute]); version != p.Expected {
		return errPlacementChanged
	}
	results, err := rpc.ProposeAndWait(s.ctx, s.deps.Proposer.ProposeReserved, state.AppendPutTopic(nil, p.Apply(s.deps.Config.Name, *t), false), 1)
	if err != nil {
		return err
	}
	return rpc.ResultError(results[0])
}

// overwritesPlacement reports whether one of topics was derived from an earlier placement or static mapping than the present one.
func overwritesPlacement(s *state.State, topics []state.Topic) bool {
	return slices.ContainsFunc(topics, func(t state.Topic) bool {
		now := s.Topic(t.Name)
		if now == nil {
			return false
		}
		was, mapping := statictopic.Of(now.Attributes), statictopic.Of(t.Attributes)
		return now.Attributes[queuelayout.Attribute] != t.Attributes[queuelayout.Attribute] || mapping.IsStatic() != was.IsStatic() || mapping.CheckFollows(was) != nil
	})
}
