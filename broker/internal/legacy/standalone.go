package legacy

import (
	"cmp"
	"slices"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
)

// WriteAlone takes the catalog's place for a standalone broker group: it makes the change that req describes in the
// broker group's own log, and waits until it is applied. It needs the turn. Deleting a topic or a consumer group is
// left to the caller. The errors are those of package rpc, or a catalogserver.Conflict.
func (t *Term) WriteAlone(req *catalogserver.Request) error {
	commands, count, err := t.commands(req)
	if err != nil || count == 0 {
		return err
	}
	results, err := rpc.ProposeAndWait(t.Ctx, t.Proposer.ProposeReserved, commands, count)
	for _, r := range results {
		if r.Code == state.Invalid && len(req.Records) > 0 && req.Records[0].Kind == catalogserver.KindSetting {
			return rpc.Refuse(rpc.ErrBadParameter, "the broker group has reached its limit of stored settings")
		}
		err = cmp.Or(err, rpc.ResultError(r))
	}
	return err
}

func (t *Term) commands(req *catalogserver.Request) ([]byte, int, error) {
	switch p := req.Placement; {
	case req.Op == catalogserver.OpChange && req.DeleteSubscriptions != "":
		return nil, 0, nil
	case req.Op == catalogserver.OpChange:
		return t.Effect(req.Records)
	case p != nil && len(p.Groups) == 1 && slices.Equal(p.Names(), []string{t.Group}):
		topic := t.State.Topic(p.Topic.Name)
		if topic == nil || topic.ID != p.Topic.ID {
			return nil, 0, catalogserver.ErrPlacementChanged
		}
		if topic.Described().Version != p.Expected {
			return nil, 0, catalogserver.ErrPlacementChanged
		}
		return state.AppendPutTopic(nil, p.Apply(t.Group, *topic), false), 1, nil
	}
	return nil, 0, rpc.Refuse(rpc.ErrBadParameter, "broker group %s does not follow a cluster catalog; run raftmq cluster adopt", t.Group)
}
