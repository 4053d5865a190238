package catalog

import (
	"context"
	"encoding/json"
	"net"
	"slices"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/topicattr"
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

// FixLayout makes the write queues of a topic its fixed layout on behalf of r, as Submit does. alone is that change for
// a broker group that follows no catalog.
func (c Placements) FixLayout(r *rpc.Request, alone placement.Change, topic state.Topic) error {
	return c.submitPlacement(r, catalogserver.OpFixLayout, &catalogserver.Placement{Change: alone, Topic: topic})
}

func (c Placements) submitPlacement(r *rpc.Request, op catalogserver.Op, p *catalogserver.Placement) error {
	return c.Submit(r, Change{special: &catalogserver.Request{Op: op, Placement: p}, Reserved: true})
}

// SetState changes the state of any broker group on behalf of r, as Submit does.
func (c Placements) SetState(r *rpc.Request, change placement.StateChange) error {
	return c.Submit(r, Change{
		special:  &catalogserver.Request{Op: catalogserver.OpSetState, StateChange: &change},
		Reserved: true,
	})
}

// Operate records an intent on behalf of r, as Submit does, and then calls recorded.
func (c Placements) Operate(r *rpc.Request, op *placement.Operation, recorded func()) error {
	req := &catalogserver.Request{Op: catalogserver.OpOperate}
	req.Body, _ = json.Marshal(op) // plain structs always encode
	return c.Submit(r, Change{special: req, Reserved: true, Succeeded: recorded})
}

// Server returns the server of a valid catalog, or nil. Only a leader task may call it, with its context.
func (c Placements) Server(term context.Context) *catalogserver.Server {
	if s, err := c.serving(term); err == nil && s.server.Epoch() != "" {
		return s.server
	}
	return nil
}

// OfferStream sends a catalogserver.OpOfferStream to another broker group. serve must not block.
func (c Placements) OfferStream(ctx context.Context, term string, serve func(net.Conn)) error {
	c.mu.RLock()
	s := c.session
	c.mu.RUnlock()
	if s == nil {
		return rpc.ErrNoLeader
	}
	_, err := s.request(ctx, &catalogserver.Request{
		Op:     catalogserver.OpOfferStream,
		Epoch:  c.position().Epoch,
		Body:   []byte(term),
		Stream: serve,
	})
	return err
}

// overwritesPlacement reports whether one of topics was derived from an earlier placement or static mapping than the
// present one.
func overwritesPlacement(s *state.State, topics []state.Topic) bool {
	return slices.ContainsFunc(topics, func(t state.Topic) bool {
		now := s.Topic(t.Name)
		if now == nil {
			return false
		}
		was, mapping := topicattr.MappingOf(now.Attributes), topicattr.MappingOf(t.Attributes)
		return !topicattr.SamePlacement(now.Attributes, t.Attributes) || mapping.IsStatic() != was.IsStatic() || mapping.CheckFollows(was) != nil
	})
}
