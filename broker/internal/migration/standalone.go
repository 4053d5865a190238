package migration

import (
	"cmp"
	"context"
	"slices"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/raftlog"
)

// Standalone takes the catalog's place for a broker group that follows none: it turns requests into commands for the
// broker group's own log.
type Standalone struct {
	State *state.State
	Group string
	// Effect returns the commands that put records into effect.
	Effect  func([]*state.CatalogRecord) (commands []byte, count int, err error)
	Propose func(commands []byte, count int, done raftlog.Completion) error
}

// Write makes the change that req describes, and waits until it is applied. No other change may be under way. Deleting
// a topic or a consumer group is left to the caller. The errors are those of package rpc, or a catalogserver.Conflict.
func (s Standalone) Write(term context.Context, req *catalogserver.Request) error {
	commands, count, err := s.commands(req)
	if err != nil || count == 0 {
		return err
	}
	results, err := rpc.ProposeAndWait(term, s.Propose, commands, count)
	for _, r := range results {
		if r.Code == state.Invalid && len(req.Records) > 0 && req.Records[0].Kind == catalogserver.KindSetting {
			return rpc.Refuse(rpc.ErrBadParameter, "the broker group has reached its limit of stored settings")
		}
		err = cmp.Or(err, rpc.ResultError(r))
	}
	return err
}

func (s Standalone) commands(req *catalogserver.Request) ([]byte, int, error) {
	switch p := req.Placement; {
	case req.Op == catalogserver.OpChange && req.DeleteSubscriptions != "":
		return nil, 0, nil
	case req.Op == catalogserver.OpChange:
		return s.Effect(req.Records)
	case p != nil && len(p.Groups) == 1 && slices.Equal(p.Names(), []string{s.Group}):
		t := s.State.Topic(p.Topic.Name)
		if t == nil || t.ID != p.Topic.ID {
			return nil, 0, catalogserver.ErrPlacementChanged
		}
		if version, _ := topicattr.SplitLayout(t.Attributes[topicattr.AttributeLayout]); version != p.Expected {
			return nil, 0, catalogserver.ErrPlacementChanged
		}
		return state.AppendPutTopic(nil, p.Apply(s.Group, *t), false), 1, nil
	}
	return nil, 0, rpc.Refuse(rpc.ErrBadParameter, "broker group %s does not follow a cluster catalog; run raftmq cluster adopt", s.Group)
}
