package placement

import (
	"cmp"
	"context"
	"encoding/json"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// lossHandler tells the users who may make a change what it would destroy.
type lossHandler struct{ Deps }

func newLossHandler(d *Deps) *lossHandler { return &lossHandler{*d} }

func (h *lossHandler) Rules() []rpc.Rule {
	rule := func(code int32, name string, needs rpc.Permissions, handle func(*rpc.Request) error) rpc.Rule {
		return rpc.Rule{
			Code:            code,
			Name:            name,
			Class:           protocol.Admin,
			Needs:           needs,
			Follower:        rpc.FollowerForwards,
			ConfirmLeader:   true,
			ReadsDisk:       true,
			SearchesArchive: true,
			Handle:          handle,
			AuditsItself:    true,
		} // it changes nothing
	}
	return []rpc.Rule{
		rule(loss.CodeOfTopic, "TOPIC_LOSS", rpc.OnTopic(access.Create|access.Update), h.ofTopic),
		rule(loss.CodeOfBrokerGroup, "BROKER_GROUP_LOSS", rpc.OnCluster(access.Update), h.ofBrokerGroup),
	}
}

func (h *lossHandler) ofTopic(r *rpc.Request) error {
	if topicOf(r) == "" {
		return rpc.Refuse(rpc.ErrBadParameter, "no topic is named")
	}
	report, err := h.check(r, topicOf(r))
	if err != nil {
		return err
	}
	for i, item := range report.Items {
		if item.Group != "" && h.Auth.Check(r.Account, r.Client.Addr(), rpc.GroupResource(item.Group), access.Sub|access.Get).Denied() {
			report.Items[i].Group = loss.OtherGroup
		}
	}
	return reply(r, report)
}

func (h *lossHandler) ofBrokerGroup(r *rpc.Request) error {
	report, err := h.check(r, "")
	if err != nil {
		return err
	}
	if r.RequireSuperUser("see the topics of all users") != nil {
		report.Items, report.More = nil, 0
	}
	return reply(r, report)
}

func (h *lossHandler) check(r *rpc.Request, topic string) (loss.Report, error) {
	q := loss.Query{Topic: topic}
	if err := json.Unmarshal(r.Body, &q); err != nil {
		return loss.Report{}, rpc.Refuse(rpc.ErrBadParameter, "request does not decode: %s", err)
	}
	messages := h.State.NonBlocking()
	if r.ArchiveWait != nil {
		messages = h.State.Blocking(r.ArchiveWait)
	}
	report, err := h.Backlog.Check(cmp.Or(r.ArchiveWait, context.Background()), messages, q)
	return report.Truncated(), err
}
