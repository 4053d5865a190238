package lightqueue

import (
	"encoding/json"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/internal/admin/lightadmin"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The administration of light queues and lite topics: the requests of package lightadmin, and 215 DELETE_TOPIC_IN_BROKER for a light queue.

type adminHandler struct{ *Queues }

func newAdminHandler(d *Deps) *adminHandler { return &adminHandler{d.Queues} }

func (h *adminHandler) Rules() []rpc.Rule {
	if h == nil {
		h = &adminHandler{}
	}
	claimsDeletion := func(ext protocol.Fields) bool { // another broker group may have an ordinary topic of that name
		everywhere, _ := ext.Get(protocol.AllGroupsField)
		return everywhere != "true" && h.claims(ext)
	}
	return []rpc.Rule{
		{Code: lightadmin.CodeList, Name: "LIST_LIGHT_QUEUES", Class: protocol.Admin, Needs: listPermission, Follower: rpc.FollowerForwards, ConfirmLeader: true, ReadsDisk: true, Handle: h.list},
		{Code: lightadmin.CodeDescribe, Name: "DESCRIBE_LIGHT_QUEUE", Class: protocol.Admin, Needs: rpc.OnTopic(access.Get), Follower: rpc.FollowerForwards, ConfirmLeader: true, Handle: h.describe},
		{Code: lightadmin.CodeDelete, Name: "DELETE_LIGHT_QUEUE", Class: protocol.Admin, Needs: rpc.OnTopic(access.Delete), Follower: rpc.FollowerForwards, Handle: h.remove},
		{Code: protocol.CodeDeleteTopicInBroker, Claims: claimsDeletion, Class: protocol.Admin, Needs: rpc.OnTopic(access.Delete), Follower: rpc.FollowerForwards, Handle: h.remove},
	}
}

// listPermission requires permission for the parent topic, or for the cluster if the request names none.
func listPermission(r *rpc.Request, need rpc.Require) {
	if parent, _ := r.Ext.Get("topic"); parent != "" {
		need(rpc.TopicResource(parent), access.Get)
	} else {
		need(rpc.ClusterResource, access.Get|access.List)
	}
}

func decodeRequest(r *rpc.Request) (req lightadmin.Request, err error) {
	if err := req.Decode(r.Ext); err != nil {
		return req, err
	}
	if req.Limit < 1 || req.Limit > lightadmin.LimitMax {
		return req, rpc.Refuse(rpc.ErrBadParameter, "limit is %d, allowed are 1 to %d", req.Limit, lightadmin.LimitMax)
	}
	return req, nil
}

func answerJSON(r *rpc.Request, v any) error {
	body, err := json.Marshal(v)
	if err == nil {
		r.Succeed(nil, body)
	}
	return err
}

func (h *adminHandler) list(r *rpc.Request) error {
	req, err := decodeRequest(r)
	if err != nil {
		return err
	}
	view, filter := h.State.Light(), light.Filter{Prefix: req.Prefix, After: req.After}
	page := lightadmin.Page{Queues: []lightadmin.Queue{}, Total: view.Usage().Queues}
	if req.Topic != "" {
		parent := h.State.Topic(req.Topic)
		if parent == nil {
			return rpc.Refuse(rpc.ErrNoTopic, "topic[%s] not exist", rpc.Truncate(req.Topic))
		}
		if filter.Parent, page.Total = parent.ID, view.Count(parent.ID); page.Total == 0 {
			return answerJSON(r, page)
		}
	}
	for q := range view.Queues(filter) {
		if page.More = len(page.Queues) == req.Limit; page.More {
			break
		}
		page.Queues = append(page.Queues, h.summary(q))
	}
	return answerJSON(r, page)
}

func (h *adminHandler) summary(q light.Queue) lightadmin.Queue {
	held, now := h.State.LightRange(q.Name), h.groupTime()
	summary := lightadmin.Queue{
		Name: q.Name, MinOffset: int64(held.Min), MaxOffset: int64(held.Max), SinceWriteMillis: max(now-q.LastWrite, 0), SinceUseMillis: max(now-q.LastUse, 0),
	}
	if parent := h.State.TopicByID(q.Parent); parent != nil {
		summary.Parent = parent.Name
	}
	return summary
}

func (h *adminHandler) describe(r *rpc.Request) error {
	req, err := decodeRequest(r)
	if err != nil {
		return err
	}
	q, err := h.Open(r, req.Topic, 0, access.Get)
	if err != nil {
		return err
	}
	view := h.State.Light()
	if _, exists := view.Queue(q.Name); !exists {
		return rpc.Refuse(rpc.ErrNoTopic, "light queue %s does not exist in broker group %s", q.Name, h.settings.Config().Name)
	}
	details := lightadmin.Details{Queue: h.summary(q.Queue), Consumers: []lightadmin.Consumer{}}
	for _, c := range view.Consumers(q.Name, req.After, req.Limit+1) {
		if details.More = len(details.Consumers) == req.Limit; details.More {
			break
		}
		inFlight := 0
		for _, l := range c.Leases {
			if int64(l.Offset) >= details.MinOffset {
				inFlight++
			}
		}
		lag := max(details.MaxOffset-max(int64(c.Next), details.MinOffset), 0) + int64(inFlight)
		details.Consumers = append(details.Consumers, lightadmin.Consumer{Group: c.Group, Offset: int64(c.Offset()), Lag: lag, InFlight: inFlight})
	}
	return answerJSON(r, details)
}

func (h *adminHandler) remove(r *rpc.Request) error {
	req, err := decodeRequest(r)
	if err != nil {
		return err
	}
	q, err := h.Open(r, req.Topic, 0, access.Delete)
	switch {
	case err != nil:
		return err
	case len(req.Group) > light.NameBytesMax:
		return rpc.Refuse(rpc.ErrBadParameter, "the name of a consumer group with the prefix %s has at most %d bytes", msginfo.LightPrefix, light.NameBytesMax)
	case h.requireEnabled() != nil: // there is no light queue yet
		r.Succeed(nil, nil)
		return nil
	}
	command := light.AppendDelete(nil, q.Name)
	if req.Group != "" {
		command = light.AppendCommits(nil, light.Commit{Queue: q.Name, Group: req.Group, Mode: light.Forget})
	}
	return h.proposeFor(r, command, func(result raftlog.Result) error {
		if err := rpc.ResultError(result); err != nil {
			return err
		}
		r.Succeed(nil, nil)
		return nil
	})
}
