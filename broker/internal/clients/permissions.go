package clients

import (
	"maps"
	"slices"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/auth"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/users"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A connection belongs to the user who signed its latest heartbeat. Within a consumer group, a client id belongs to the
// user of the connection that uses it.

// setAccountLocked makes u the user of a connection in all its groups, and reports whether the user's name has changed.
func (c *table) setAccountLocked(conn uint64, u *users.Account) (changed bool) {
	of := c.groups[conn]
	if of == nil || of.account == u {
		return false
	}
	changed, of.account = of.account.UserName() != u.UserName(), u
	for _, group := range of.producers {
		c.producers[group].channels[conn].Account = u
	}
	for _, group := range of.consumers {
		c.consumers[group].channels[conn].Account = u
	}
	return changed
}

// MayActAs returns an error if clientID belongs to a user other than that of r in the consumer group. A super user may
// use any client id.
func (c *Registry) MayActAs(r *rpc.Request, group, clientID string) error {
	user := r.Account.UserName()
	if user == "" || r.Account.Super || !c.auth.AuthenticationEnabled() || !c.hasOtherUser(r, group, clientID) {
		return nil
	}
	return c.auth.Deny(r, users.Denial{
		Reason: users.NoRule,
		Text: "User:" + user + " cannot act as client " +
			rpc.Truncate(clientID) + " of consumer group " + group + ": another user is connected with that client id",
	}, true)
}

// hasOtherUser reports whether a user other than that of r is connected with clientID in a consumer group. It is false
// if r comes from a connection that already has the id, because a connection may change its user.
func (c *Registry) hasOtherUser(r *rpc.Request, group, clientID string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	g := c.consumers[group]
	if g == nil {
		return false
	}
	own := func(ch *Client) bool {
		return ch.Conn.ID() == r.Conn.ID() || (r.Forwarded && ch.Conn.RemoteAddr() == r.Client)
	}
	foreign := func(ch *Client) bool {
		user := ch.Account.UserName()
		return user != "" && user != r.Account.Name && ch.lostAt.IsZero()
	}
	return slices.ContainsFunc(g.clients[clientID], foreign) && !slices.ContainsFunc(g.clients[clientID], own)
}

// MayJoin returns an error if the heartbeat r may not add its client to a consumer group. A heartbeat that omits its
// subscriptions joins with those of the group, so it needs permission for the group's topics.
func (c *Registry) MayJoin(r *rpc.Request, h *protocol.HeartbeatData, group string) error {
	if h.WithoutSub && r.Account != nil {
		for _, topic := range c.topicsToJoin(r.Conn.ID(), group) {
			if err := c.auth.May(r, rpc.TopicResource(topic), access.Sub); err != nil {
				return err
			}
		}
	}
	return c.MayActAs(r, group, h.ClientID)
}

// topicsToJoin returns the topics that a consumer group subscribes to, or nil if the connection is already in the
// group.
func (c *Registry) topicsToJoin(conn uint64, group string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if g := c.consumers[group]; g != nil && g.channels[conn] == nil {
		return slices.Sorted(maps.Keys(g.subscriptions))
	}
	return nil
}

// Evict removes local connections from the groups that their user is no longer allowed in. A consumer whose pulls are
// denied must not keep its share of the queues. Each member evicts its own connections.
func (c *Registry) Evict() {
	var notices []notice
	var changed []uint64
	c.mu.Lock()
	for conn, of := range c.groups {
		if conn&remoteBit != 0 {
			continue
		}
		before := len(of.producers) + len(of.consumers)
		if !c.auth.Authenticated(of.account) {
			for _, group := range slices.Clone(of.producers) {
				c.leaveProducersLocked(conn, group)
			}
		}
		for _, group := range slices.Clone(of.consumers) {
			if !c.mayConsume(c.consumers[group].channels[conn], group) {
				notices = append(notices, c.leaveConsumersLocked(conn, group)...)
			}
		}
		if len(of.producers)+len(of.consumers) < before {
			changed = append(changed, conn)
		}
	}
	c.mu.Unlock()
	for _, conn := range changed {
		c.reportToPeers(conn)
	}
	c.send(notices)
}

// mayConsume reports whether the user of ch may consume in the group, and from every topic that the client subscribes
// to. The client's next heartbeat would need the same permissions.
func (c *Registry) mayConsume(ch *Client, group string) bool {
	for i := range ch.subscriptions {
		if !ch.MayReceive(c.auth, rpc.TopicResource(ch.subscriptions[i].Data.Topic), access.Sub) {
			return false
		}
	}
	return ch.MayReceive(c.auth, rpc.GroupResource(group), access.Sub)
}

// MayReceive reports whether the client's user is allowed one of the actions on a resource. The broker checks this
// before it pushes anything to the client.
func (ch *Client) MayReceive(authorizer *auth.Authorizer, on access.Resource, actions access.Action) bool {
	own, isLocal := ch.Conn.(*remoting.Conn)
	if isLocal && authorizer.CheckProxied(ch.Account, own).Denied() && authorizer.AuthorizationEnabled() {
		return false
	}
	return !authorizer.Check(ch.Account, ch.Conn.RemoteAddr().Addr(), on, actions).Denied()
}
