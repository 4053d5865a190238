package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/lightadmin"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// consumerHandler serves consumer groups: their settings, lag, offset resets and dead letters.
type consumerHandler struct {
	local     localMembers
	topology  *topology
	peers     *peers
	router    *router
	leaders   *leaders
	histories lagHistories
	recorders recorders
}

// ConsumerGroup is the summary of a consumer group, with values from the newest sample.
type ConsumerGroup struct {
	broker.ConsumerGroup
	RateOut    float32 `json:"rate_out,omitempty"`    // messages consumed per second
	LagSeconds int64   `json:"lag_seconds,omitempty"` // age of the oldest message of Lag
}

func (h *consumerHandler) getConsumers() http.HandlerFunc {
	return serveQuery(h.router, nil, func(i *broker.Inspector, r *http.Request) ([]ConsumerGroup, bool, error) {
		groups, latest := callerOf(r).visibleGroups(i.ConsumerGroups()), h.recorders.of(r).Latest()
		all := make([]ConsumerGroup, len(groups))
		for n, g := range groups {
			current := latest.Consumer(g.Name)
			all[n] = (ConsumerGroup{ConsumerGroup: g, RateOut: roundRate(current.Out)})
			if g.Lag > 0 {
				all[n].LagSeconds = int64(current.LagSeconds)
			}
		}
		return all, true, nil
	})
}

func (h *consumerHandler) getConsumer() http.HandlerFunc {
	return serveQuery(h.router, errNoConsumer, func(i *broker.Inspector, r *http.Request) (*broker.Consumer, bool, error) {
		c := i.Consumer(r.PathValue("consumer"))
		if c != nil {
			h.addQueueOwners(r, c)
			callerOf(r).hideOtherGroups(c)
			callerOf(r).hideUsers(c.Members)
		}
		return c, c != nil, nil
	})
}

// addQueueOwners asks the leader which client pulls each queue, because consumers normally pull from the leader. If the
// leader is slow, the owners are left out.
func (h *consumerHandler) addQueueOwners(r *http.Request, c *broker.Consumer) {
	group := r.PathValue("group")
	leader := ""
	for _, m := range h.local {
		if st := m.Status(); st.Name == group && st.Raft.Leader != st.Raft.Self {
			leader = h.topology.adminOfLeader(st)
		}
	}
	if leader == "" || len(c.Members) == 0 || r.Header.Get(headerFor) != "" { // no second hop: the sender may believe that this node leads
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), enrichTimeout)
	defer cancel()
	seen, err := h.peers.onBehalfOf(r).Client(leader).Consumer(ctx, group, c.Name)
	if err != nil || len(seen.Queues) != len(c.Queues) {
		return // the next refresh of the page retries
	}
	for n := range c.Queues {
		if q, there := &c.Queues[n], seen.Queues[n]; q.Topic == there.Topic && q.Queue == there.Queue && q.Holder == "" {
			q.Holder, q.Held = there.Holder, there.Held
		}
	}
}

// ConsumerChange is the body of a request that creates or updates a consumer group. Absent fields keep their value, or
// get the default.
type ConsumerChange struct {
	Enabled   *bool  `json:"enabled,omitempty"`   // clients may consume
	RetryMax  *int32 `json:"retry_max,omitempty"` // redeliveries before a message becomes a dead letter
	Ordered   *bool  `json:"ordered,omitempty"`   // deliver messages in order to gRPC consumers
	Broadcast *bool  `json:"broadcast,omitempty"` // clients may consume in broadcasting mode
	// LiteParent binds the consumer group to the lite topics of a topic; "" ends that. LiteMode, which needs it, is
	// shared, exclusive or wildcard.
	LiteParent *string `json:"lite_parent,omitempty"`
	LiteMode   *string `json:"lite_mode,omitempty"`
	Start      *string `json:"start,omitempty"` // where it starts in a new topic: first, last, a time, or "" for the default
	// Settings changes any setting that is an attribute, such as priority_factor.
	Settings *Settings `json:"settings,omitempty"`
}

// changeableConsumer returns the consumer group of the path, unless its name is invalid or that of a system group.
func changeableConsumer(r *http.Request) (string, error) {
	name := r.PathValue("consumer")
	if err := message.ValidateGroup(name); err != nil {
		return "", badParameter{"consumer", err}
	}
	if message.IsSystemGroup(name) {
		return "", badParameter{"consumer", say("system_group", "{name} is a system consumer group", "name", name)}
	}
	return name, nil
}

func putConsumer(r *http.Request, c ConsumerChange) (change, error) {
	name, err := changeableConsumer(r)
	binding := lightadmin.Binding{Parent: c.LiteParent, Mode: c.LiteMode}
	if err == nil && binding.Check(nil) != nil {
		err = badParameter{"lite_parent", say("bad_binding", "name a parent topic; lite_mode needs one, and is shared, exclusive or wildcard")}
	}

	fields := map[string]string{}
	for key, text := range map[string]*string{"start": c.Start, "lite_parent": c.LiteParent, "lite_mode": c.LiteMode} {
		if text != nil {
			fields[key] = *text
		}
	}
	attributes, invalid := parseSettings(topicattr.OfGroups, c.Settings, fields)
	err = cmp.Or(err, invalid)

	wanted := admin.GroupChange{
		Defaults:   protocol.DefaultSubscriptionGroupConfig(name),
		Enabled:    c.Enabled,
		RetryMax:   c.RetryMax,
		Ordered:    c.Ordered,
		Broadcast:  c.Broadcast,
		Attributes: attributes.Entries(),
	}

	return func(ctx context.Context, in targets) admin.Results {
		return in.PutGroup(ctx, wanted, func(leader admin.Leader, g protocol.SubscriptionGroupConfig, _ bool) {
			awaitApplied(ctx, in.inspector(leader.Name), func(i *broker.Inspector) bool {
				seen := i.Consumer(name)
				if seen == nil {
					return false
				}
				hasSwitches := seen.Enabled == g.ConsumeEnable && seen.Ordered == g.ConsumeMessageOrderly && seen.Broadcast == g.ConsumeBroadcastEnable
				return hasSwitches && seen.RetryMax == g.RetryMaxTimes && maps.Equal(seen.Settings, topicattr.OfGroups.Texts(g.Attributes))
			})
		})
	}, err
}

// readConsumer returns the consumer group of the path after it was created or updated.
func readConsumer(i *broker.Inspector, r *http.Request) (*broker.Consumer, error) {
	c := i.Consumer(r.PathValue("consumer"))
	if c == nil {
		return nil, say("consumer_late", "the consumer group was created, but this node has not applied that yet; reload in a moment")
	}
	if !callerOf(r).seesGroup(c.Name) { // the right to update it does not include the right to see its clients and offsets
		return &broker.Consumer{
			ConsumerGroup: broker.ConsumerGroup{Name: c.Name, Enabled: c.Enabled},
			RetryMax:      c.RetryMax,
			Ordered:       c.Ordered,
			Broadcast:     c.Broadcast,
		}, nil
	}
	callerOf(r).hideOtherGroups(c)
	callerOf(r).hideUsers(c.Members)
	return c, nil
}

// hasClients reports whether a consumer group has connected clients in a broker group that the request changes. A
// client connects only to the broker groups that have its topics, so those on other nodes are asked too. One that does
// not answer counts as having none.
func (h *consumerHandler) hasClients(r *http.Request, name string) (found bool) {
	isConnected := func(i *broker.Inspector) bool { c := i.Consumer(name); return c != nil && c.Clients > 0 }
	if group := r.PathValue("group"); group != "" {
		return isConnected(h.local.recovered(group).Inspector())
	}
	_, _ = h.leaders.applyAsTenant(r, func(ctx context.Context, in targets) admin.Results { // the deletion reports the same error
		ask := admin.Request(protocol.CodeGetConsumerConnectionList, &protocol.ConsumerGroupHeader{ConsumerGroup: name}, nil)
		found = slices.ContainsFunc(in.All, func(leader admin.Leader) bool {
			if i := in.inspector(leader.Name); i != nil {
				return isConnected(i)
			}
			return ask(ctx, leader) == nil
		})
		return nil
	})
	return found
}

// deleteConsumer refuses a consumer group with connected clients unless the request has ?force, as raftmq group delete
// does.
func (h *consumerHandler) deleteConsumer(r *http.Request, _ struct{}) (change, error) {
	name, err := changeableConsumer(r)
	if err != nil {
		return nil, err
	}
	if r.URL.Query().Get("force") != "true" && h.hasClients(r, name) {
		return nil, badParameter{"force", say("has_clients", "consumer group {name} has connected clients; stop them first, or force the deletion", "name", name)}
	}
	return func(ctx context.Context, in targets) admin.Results {
		remove := admin.DeleteGroup(name, admin.Keep{Elsewhere: !in.whole})
		return in.Change(ctx, func(ctx context.Context, leader admin.Leader) error {
			err := remove(ctx, leader)
			if err != nil && !errors.Is(err, admin.ErrDeadLettersKept) {
				return err
			}
			// A client that is still connected may create it again at once.
			awaitApplied(ctx, in.inspector(leader.Name), func(i *broker.Inspector) bool { c := i.Consumer(name); return c == nil || c.Clients > 0 })
			if err == nil || in.isEmpty(ctx, leader, message.DLQTopic(name)) {
				return nil
			}
			const format = "consumer group %s was deleted, but %w: %s; raftmq dlq purge deletes them"
			return admin.Denied(notAllowed(fmt.Errorf(format, name, admin.ErrDeadLettersKept, remarkOf(err))))
		})
	}, nil
}

// clientHandler serves the list of connected clients.
type clientHandler struct {
	router *router
}

func (h *clientHandler) getClients() http.HandlerFunc {
	return serveQuery(h.router, nil, func(i *broker.Inspector, r *http.Request) ([]broker.Client, bool, error) {
		all := i.Clients()
		callerOf(r).hideUsers(all)
		return all, true, nil
	})
}
