package admin

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/internal/admin/msgsearch"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const searchQueryBytesMax = 256 << 10

// searches serves raftmq message search.
type searches struct{ *Deps }

func newSearches(d *Deps) *searches { return &searches{d} }

func (s *searches) Rules() []rpc.Rule {
	return []rpc.Rule{{Code: msgsearch.CodeSearch, Name: "SEARCH_MESSAGES", Class: protocol.Consume, Needs: rpc.OnTopic(access.Sub),
		Follower: rpc.FollowerForwards, ConfirmLeader: true, SearchesArchive: true, Handle: s.search}}
}

func (s *searches) search(r *rpc.Request) error {
	var q msgsearch.Query
	if len(r.Body) > searchQueryBytesMax || json.Unmarshal(r.Body, &q) != nil {
		return rpc.Refuse(rpc.ErrBadParameter, "the query must be JSON of at most %d bytes", searchQueryBytesMax)
	}
	name, _ := r.Ext.Get("topic")
	t := s.State.Topic(name)
	if t == nil {
		return rpc.Refuse(rpc.ErrNoTopic, "%s", protocol.RemarkNoTopic(rpc.Truncate(name)))
	}

	visible := func(m *message.Message) bool { // internal topics hold the scheduled and half messages of all topics
		owner := msginfo.OwningTopic(m)
		return owner == t.Name || !s.Auth.Check(r.Account, r.Client.Addr(), rpc.TopicResource(owner), access.Sub).Denied()
	}
	s.Workers.Go(r, r.WaitUntil(rpc.ArchiveWaitMax), func(ctx context.Context) {
		page, err := s.Searcher.Step(ctx, t, q, visible)
		if err == nil {
			err = s.Auth.Reauthorize(r)
		}
		switch {
		case errors.Is(err, msgsearch.ErrQuery):
			r.Fail(rpc.Refuse(rpc.ErrBadParameter, "%s", err))
		case err != nil:
			r.Fail(err)
		default:
			r.Succeed(page.Encode())
		}
	})
	return nil
}
