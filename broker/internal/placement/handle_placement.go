package placement

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/auth"
	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/catalog"
	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/clock"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Deps holds what the handlers of this package need from the member.
type Deps struct {
	State      *state.State
	Config     *settings.Config
	Settings   *settings.Settings
	GroupClock *clock.Group
	Auth       *auth.Authorizer
	Backlog    *backlog.View
	Catalog    catalog.Placements
	Dial       func(ctx context.Context, addr string) (net.Conn, error) // to NameServers; nil for TCP
	ServePeer  func(*remoting.Request)                                  // serves a request as if a member had sent it
	Logger     hclog.Logger
}

// Feature lists the handlers of this package.
var Feature = rpc.Feature[Deps]{rpc.Factory(newHandler), rpc.Factory(newLossHandler), rpc.Factory(newCoordinator)}

type handler struct {
	Deps
	system map[string]bool // the names of this broker group's own topics
}

func newHandler(d *Deps) *handler { return &handler{Deps: *d, system: topics.SystemNames(d.Config)} }

func (h *handler) Rules() []rpc.Rule {
	return []rpc.Rule{
		// The status has the lag of other users' consumer groups, which only a resize needs. The permission to read the topic
		// is not enough.
		{Code: placement.CodeStatus, Name: "PLACEMENT_STATUS", Class: protocol.Admin, Needs: rpc.OnTopic(access.Create | access.Update),
			Follower: rpc.FollowerForwards, ConfirmLeader: true, ChangesCatalog: true, Handle: h.status,
			AuditsItself: true}, // it changes nothing
		{Code: placement.CodeChange, Name: "PLACEMENT_CHANGE", Class: protocol.Admin, Needs: rpc.OnTopic(access.Create | access.Update),
			Follower: rpc.FollowerForwards, ChangesCatalog: true, Handle: h.change},
		{Code: placement.CodeFixLayout, Name: "PLACEMENT_FIX_LAYOUT", Class: protocol.Produce, Needs: rpc.OnTopic(access.Pub),
			Follower: rpc.FollowerForwards, ChangesCatalog: true, Handle: h.fixLayout},
		{Code: placement.CodeHoldings, Name: "BROKER_GROUP_HOLDINGS", Class: protocol.Admin, Needs: rpc.OnCluster(access.Get),
			Follower: rpc.FollowerForwards, ConfirmLeader: true, Handle: h.holdings},
		{Code: placement.CodeSetState, Name: "BROKER_GROUP_SET_STATE", Class: protocol.Admin, Needs: rpc.OnCluster(access.Update),
			Follower: rpc.FollowerForwards, ChangesCatalog: true, Handle: h.setState},
	}
}

// decode reads the body of a request that needs state.LevelResize.
func (h *handler) decode(r *rpc.Request, body any) error {
	if h.State.FeatureLevel() < state.LevelResize {
		return rpc.Refuse(rpc.ErrUnavailable, "placing topics needs all members of broker group %s to be running release 0.6 or later", h.Config.Name)
	}
	if err := json.Unmarshal(r.Body, body); err != nil {
		return rpc.Refuse(rpc.ErrBadParameter, "request does not decode: %s", err)
	}
	return nil
}

func reply(r *rpc.Request, result any) error {
	body, _ := json.Marshal(result) // plain structs always encode
	r.Succeed(nil, body)
	return nil
}

// isManaged reports whether the brokers decide about the queues of a topic.
func (h *handler) isManaged(topic string) bool {
	return h.system[topic] || message.IsSystemTopic(topic) || message.IsRetryTopic(topic) || message.IsDLQTopic(topic)
}

func topicOf(r *rpc.Request) string { return rpc.FirstField(r, []string{"topic"}) }

func (h *handler) status(r *rpc.Request) error {
	var req placement.StatusRequest
	if err := h.decode(r, &req); err != nil {
		return err
	}
	status := placement.Status{
		State:        h.Settings.Retirement(),
		CatalogGroup: h.Catalog.Group(),
		Retired:      h.Settings.RetiredGroups(),
	}
	status.ReadOnly = h.Settings.Permission()&protocol.PermWrite == 0
	status.Operations = h.takesPart()
	if status.CatalogGroup == h.Config.Name {
		status.Holders = catalogserver.Holders(h.State, topicOf(r))
	}
	if req.Load {
		all, _ := h.State.Topics()
		for _, t := range all {
			if !h.isManaged(t.Name) {
				status.Load += int64(t.WriteQueues)
			}
		}
	}
	if t := h.State.Topic(topicOf(r)); t != nil {
		status.Topic = h.topicStatus(t, req.Ends)
	}
	return reply(r, status)
}

func (h *handler) topicStatus(t *state.Topic, ends []int64) *placement.TopicStatus {
	if len(ends) == 0 {
		ends = topics.Ends(h.State, t)
	}
	subscribers := h.Backlog.Subscribers()[t.Name]
	status := &placement.TopicStatus{Queues: h.queues(t), Ordered: h.whyOrdered(t, subscribers), Ends: ends}
	status.Lag = h.Backlog.Lag(t, h.Backlog.Awaited(t.Name, subscribers), ends)
	status.Static, status.Managed = t.Described().Mapping.IsStatic(), h.isManaged(t.Name)
	status.Version, status.Layout = t.Described().Version, t.Described().Layout
	if t.Described().Resizing {
		_ = json.Unmarshal([]byte(t.Attributes[topicattr.AttributeResize]), &status.Resize) // a broker has encoded it
	}
	return status
}

func (h *handler) queues(t *state.Topic) placement.Queues {
	return placement.Queues{Read: t.ReadQueues, Write: t.WriteQueues, Created: h.Catalog.TopicCreated(t.Name)}
}

// whyOrdered says why a topic counts as ordered, or returns "".
func (h *handler) whyOrdered(t *state.Topic, subscribers []string) string {
	switch {
	case t.Described().Resizing:
		return "it is being resized"
	case t.Compacted():
		return placement.OrderedByCompaction
	case t.Described().Layout != "":
		return "it has a fixed layout"
	case t.Order:
		return "it has the order flag"
	case t.Kind().Rules().Keyed:
		return "it has the type " + t.Attributes[topicattr.AttributeType]
	}
	return topics.OrderlyConsumer(h.State, t, subscribers, h.GroupClock.Now())
}

func (h *handler) change(r *rpc.Request) error {
	var change placement.Change
	if err := cmp.Or(h.decode(r, &change), validateChange(&change)); err != nil {
		return err
	}
	t := h.State.Topic(topicOf(r))
	switch {
	case t == nil:
		return rpc.Refuse(rpc.ErrNoTopic, "%s", protocol.RemarkNoTopic(rpc.Truncate(topicOf(r))))
	case h.isManaged(t.Name):
		return rpc.Refuse(rpc.ErrBadParameter, "the brokers manage the queues of topic %s", t.Name)
	case !t.Kind().Rules().Layout:
		return rpc.Refuse(rpc.ErrBadParameter, "%s", placement.RemarkStaticQueues(t.Name))
	}
	if t.Described().Version > change.Expected {
		return rpc.Refuse(rpc.ErrUnavailable, "the queues of topic %s were changed at the same time; try again", t.Name)
	}
	if !t.Kind().Rules().Resize && (change.Resize != nil || t.WriteQueues > 0) { // a new topic gets its queues with its first placement
		return rpc.Refuse(rpc.ErrBadParameter, "%s", topicattr.RemarkCompactedQueues(t.Name))
	}
	return h.Catalog.Place(r, change, *t)
}

// fixLayout gives a LITE topic a fixed layout, so that no lite topic moves to another broker group while its own is
// down. RocketMQ's tools create a topic in one broker group after the other, so the layout is known only when the first
// message comes.
func (h *handler) fixLayout(r *rpc.Request) error {
	t := h.State.Topic(topicOf(r))
	brokerGroups, _ := r.Ext.Get(placement.FieldBrokerGroups)
	switch alone := h.Catalog.IsAlone(); {
	case t == nil:
		return rpc.Refuse(rpc.ErrNoTopic, "%s", protocol.RemarkNoTopic(rpc.Truncate(topicOf(r))))
	case !t.Kind().Is(topicattr.Lite):
		return rpc.Refuse(rpc.ErrBadParameter, "topic %s does not have the type LITE in broker group %s", t.Name, h.Config.Name)
	case h.State.FeatureLevel() < state.LevelTopicKinds:
		return rpc.Refuse(rpc.ErrBadParameter, "lite topics need all members of broker group %s to be running release 0.7 or later", h.Config.Name)
	case t.Described().Layout != "", t.Described().Resizing:
		r.Succeed(nil, nil)
		return nil
	case alone && brokerGroups != "1":
		return rpc.Refuse(rpc.ErrBadParameter, "lite topics in several broker groups need the cluster catalog, which %s does not follow; run raftmq cluster adopt", h.Config.Name)
	case alone && t.WriteQueues == 0:
		return rpc.Refuse(rpc.ErrBadParameter, "topic %s has no write queues", t.Name)
	}
	version := t.Described().Version
	return h.Catalog.FixLayout(r, placement.Change{
		Expected: version,
		Version:  max(version+1, time.Now().UnixMilli()),
		Groups:   map[string]placement.Queues{h.Config.Name: {Write: t.WriteQueues}},
		Layout:   topicattr.Layout{h.Config.Name: t.WriteQueues}.String(),
	}, *t)
}

const (
	// attributeBytesMax keeps the attributes of a placement well below the limit on strings in the log.
	attributeBytesMax = 32 << 10
	// versionMax leaves room for all later versions.
	versionMax = 1 << 53
)

func validateChange(c *placement.Change) error {
	fixed, err := topicattr.ParseLayout(c.Layout)
	resize, _ := json.Marshal(c.Resize)
	switch {
	case err != nil:
		return rpc.Refuse(rpc.ErrBadParameter, "%s", err)
	case c.Expected < 0 || c.Version <= c.Expected || c.Version > max(versionMax, c.Expected+1):
		return rpc.Refuse(rpc.ErrBadParameter, "version %d cannot follow version %d", c.Version, c.Expected)
	case len(c.Groups) == 0 || len(c.Layout) > attributeBytesMax || len(resize) > attributeBytesMax:
		return rpc.Refuse(rpc.ErrBadParameter, "the layout of a topic cannot have %d broker groups", len(c.Groups))
	}

	for group, q := range c.Groups {
		if min(q.Read, q.Write) < 0 || max(q.Read, q.Write) > placement.GroupQueuesMax {
			return rpc.Refuse(rpc.ErrBadParameter, "%d read and %d write queues, allowed are 0 to %d", q.Read, q.Write, placement.GroupQueuesMax)
		}
		if fixed != nil && fixed[group] != q.Write {
			return rpc.Refuse(rpc.ErrBadParameter, "broker group %.64s has %d write queues, but %d in the layout", group, q.Write, fixed[group])
		}
	}

	if rs := c.Resize; rs != nil {
		if _, err := topicattr.ParseLayout(rs.Previous); err != nil ||
			!slices.Contains([]string{placement.Pausing, placement.Switching, placement.Reverting}, rs.Phase) {
			return rpc.Refuse(rpc.ErrBadParameter, "a resize cannot have the phase %.64q and the previous layout %.64q", rs.Phase, rs.Previous)
		}
		for _, queues := range slices.AppendSeq(slices.Collect(maps.Values(rs.From)), maps.Values(rs.To)) {
			if queues < 0 || queues > placement.GroupQueuesMax {
				return rpc.Refuse(rpc.ErrBadParameter, "a resize with %d write queues, allowed are 0 to %d", queues, placement.GroupQueuesMax)
			}
		}
	}
	return nil
}

// predecessor has, for each state that a retirement enters, the state before it.
var predecessor = map[string]string{placement.Draining: placement.Active, placement.Closed: placement.Draining, placement.Retired: placement.Closed}

func (h *handler) setState(r *rpc.Request) error {
	var c placement.StateChange
	if err := cmp.Or(r.RequireSuperUser("retire a broker group"), h.decode(r, &c)); err != nil {
		return err
	}
	from, known := predecessor[c.To]
	isAllowed := c.To == placement.Active || (known && from == c.From)
	if c.Force {
		isAllowed = c.To == placement.Retired
	}
	if !isAllowed {
		return rpc.Refuse(rpc.ErrBadParameter, "a broker group cannot go from the state %.64q to %.64q", c.From, c.To)
	}
	return h.Catalog.SetState(r, c)
}
