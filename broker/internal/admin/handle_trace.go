package admin

import (
	"encoding/json"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/users"
	"github.com/raftmq/raftmq/internal/admin/msgtrace"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// traceQueryBytesMax bounds a query, whose key is hashed once for each topic.
const traceQueryBytesMax = 4 << 10

// traces serves raftmq message trace.
type traces struct{ *Deps }

func newTraces(d *Deps) *traces { return &traces{d} }

func (t *traces) Rules() []rpc.Rule {
	return []rpc.Rule{{Code: msgtrace.CodeFindCopies, Name: "FIND_COPIES", Class: protocol.Consume, Needs: rpc.AnyUser, Follower: rpc.FollowerForwards,
		ConfirmLeader: true, SearchesArchive: true, Handle: t.find}}
}

// find leaves out the topics and consumer groups that the user may not see.
func (t *traces) find(r *rpc.Request) error {
	var q msgtrace.Query
	if len(r.Body) > traceQueryBytesMax || json.Unmarshal(r.Body, &q) != nil || q.Key == "" {
		return rpc.Refuse(rpc.ErrBadParameter, "the query needs a key or message ID, and may have %d bytes", traceQueryBytesMax)
	}
	if q.Topic != "" && q.ID == "" { // the user has named it
		if err := t.Auth.May(r, rpc.TopicResource(q.Topic), users.ViewMessages); err != nil {
			return err
		}
	}
	may := func(on access.Resource, actions access.Action) bool {
		return !t.Auth.Check(r.Account, r.Client.Addr(), on, actions).Denied()
	}
	viewer := msgtrace.Viewer{
		ReadsTopic: func(name string) bool { return may(rpc.TopicResource(name), users.ViewMessages) },
		KnowsGroup: func(name string) bool {
			return may(access.Resource{Kind: access.Group, Name: name}, access.Sub|access.Get) || may(access.Resource{Kind: access.Cluster, Name: "*"}, access.Get)
		},
	}
	t.Workers.ServeFromArchive(t.State, t.Gate, r, func() error {
		body, err := json.Marshal(t.FindCopies(r.ArchiveWait, q, viewer))
		if err == nil {
			r.Succeed(nil, body)
		}
		return err
	})
	return nil
}
