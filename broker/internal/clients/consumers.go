package clients

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/selector"
	"github.com/raftmq/raftmq/broker/state/instances"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// consumerGroup is what the connected consumers of a group say about themselves. It is guarded by table.mu.
type consumerGroup struct {
	name          string
	consumeType   string
	messageModel  string
	fromWhere     string
	subscriptions map[string]*Subscription   // for each topic of any instance, the newest; replaced, never changed
	channels      map[uint64]*Client         // by connection id; changed only by add and remove
	clients       map[string][]*Client       // the same connections by client id
	remoteByAddr  map[netip.AddrPort]*Client // those to other members, by the address of the client
	described     bool                       // one had subscriptions; false on a member that restarted until clients with fingerprints tell them again
	interned      []*Subscription            // the latest subscriptions of one client, shared by those that have the same
	variants      map[string][]Variant       // by topic; the cache of variantsOf
	revision      uint64                     // see Consumers.Revision; 0 until that is called after a change
	unregistered  []string                   // the latest client ids that have unregistered and not joined again
}

// Subscription is a consumer group's subscription to one topic. It is immutable.
type Subscription struct {
	Data   protocol.SubscriptionData
	Filter selector.Selector
	Err    error // set if the filter expression does not parse

	Canonical instances.Filter // equal for subscriptions with the same filter
}

func newSubscription(data *protocol.SubscriptionData) *Subscription {
	s := &Subscription{Data: *data, Canonical: selector.Canonical(data.ExpressionType, data.SubString)}
	s.Filter, s.Err = selector.Parse(data.ExpressionType, data.SubString)
	return s
}

func newConsumerGroup(name string) *consumerGroup {
	return &consumerGroup{name: name, subscriptions: map[string]*Subscription{}, channels: map[uint64]*Client{}, clients: map[string][]*Client{}}
}

// ModelBroadcasting is the message model in which every consumer of a group gets every message.
const ModelBroadcasting = "BROADCASTING"

func (g *consumerGroup) broadcasts() bool { return g.messageModel == ModelBroadcasting }

// invalidate drops what was derived from the connections and their subscriptions.
func (g *consumerGroup) invalidate() { g.variants, g.revision = nil, 0 }

// join adds or refreshes a channel and reports whether it is new or has declared something new.
func (g *consumerGroup) join(ch Client) (changed bool) {
	g.unregistered = slices.DeleteFunc(g.unregistered, func(id string) bool { return id == ch.ClientID })
	known := g.channels[ch.Conn.ID()]
	if changed = known == nil || !known.equal(&ch.declared); changed {
		g.invalidate()
	}
	if known.update(&ch) {
		return changed
	}
	g.remove(ch.Conn.ID())
	g.add(&ch)
	return true
}

// describe merges a heartbeat's subscriptions into the group's. topics reports whether the set of topics changed, and altered whether anything did. A
// subscription with a lower version than the known one is older and ignored, unless the group has no other client who could know better.
func (g *consumerGroup) describe(d *protocol.ConsumerData, only bool) (topics, altered bool) {
	altered = !g.described
	g.described = true
	listed := make(map[string]bool, len(d.SubscriptionDataSet))
	for i := range d.SubscriptionDataSet {
		data := &d.SubscriptionDataSet[i]
		listed[data.Topic] = true
		old := g.subscriptions[data.Topic]
		switch {
		case old == nil:
			topics = true
		case !only && data.SubVersion <= old.Data.SubVersion && g.inUse(old) == old:
			continue
		}
		altered = altered || old == nil || old.Data.SubVersion != data.SubVersion || old.Data.SubString != data.SubString
		g.subscriptions[data.Topic] = newSubscription(data)
	}
	for topic, s := range g.subscriptions {
		if listed[topic] {
			continue
		}
		if g.subscriptions[topic] = g.inUse(s); g.subscriptions[topic] == nil || only && g.isSingleInstance() {
			delete(g.subscriptions, topic)
			topics = true
		}
	}
	return topics, altered || topics
}

// maxSubVersion returns the highest SubVersion in all.
func maxSubVersion(all []protocol.SubscriptionData) (version int64) {
	for i := range all {
		version = max(version, all[i].SubVersion)
	}
	return version
}

func (g *consumerGroup) maxSubVersion() (version int64) {
	for _, s := range g.subscriptions {
		version = max(version, s.Data.SubVersion)
	}
	return version
}

// add adds a connection that is not yet in the group.
func (g *consumerGroup) add(ch *Client) {
	g.channels[ch.Conn.ID()] = ch
	g.invalidate()
	if ch.IsRemote() && ch.Conn.RemoteAddr().IsValid() {
		if g.remoteByAddr == nil {
			g.remoteByAddr = map[netip.AddrPort]*Client{}
		}
		g.remoteByAddr[ch.Conn.RemoteAddr()] = ch
	}
	g.clients[ch.ClientID] = append(g.clients[ch.ClientID], ch)
}

// remove removes a connection from the group and returns its Client, or nil if it was not in the group.
func (g *consumerGroup) remove(conn uint64) *Client {
	ch := g.channels[conn]
	if ch == nil {
		return nil
	}
	delete(g.channels, conn)
	if g.invalidate(); g.remoteByAddr[ch.Conn.RemoteAddr()] == ch {
		delete(g.remoteByAddr, ch.Conn.RemoteAddr())
	}
	rest := slices.DeleteFunc(g.clients[ch.ClientID], func(other *Client) bool { return other == ch })
	if g.clients[ch.ClientID] = rest; len(rest) == 0 {
		delete(g.clients, ch.ClientID)
	}
	return ch
}

// bestConn returns the connection of a client with the lowest Rank, and among equals the one with the latest heartbeat. It returns nil if the client is
// not in the group.
func (g *consumerGroup) bestConn(clientID string) (best *Client) {
	for _, ch := range g.clients[clientID] {
		if best == nil || ch.Rank() < best.Rank() || ch.Rank() == best.Rank() && !ch.LastHeartbeat.Before(best.LastHeartbeat) {
			best = ch
		}
	}
	return best
}

func (g *consumerGroup) has(clientID string) bool { return len(g.clients[clientID]) > 0 }

// isConnected reports whether the client has a connection, to any member, that is not lost.
func (g *consumerGroup) isConnected(clientID string) bool {
	ch := g.bestConn(clientID)
	return ch != nil && ch.lostAt.IsZero()
}

// isOnly reports whether clientID is the only client of the group.
func (g *consumerGroup) isOnly(clientID string) bool { return len(g.clients) == 1 && g.has(clientID) }

// isSingleInstance reports whether all connections of the group belong to one instance.
func (g *consumerGroup) isSingleInstance() bool {
	for id := range g.clients {
		return len(g.clients) == 1 && len(g.instancesWithID(id)) == 1
	}
	return false
}

// consumerData returns the group's settings and subscriptions in the form that a heartbeat has them.
func (g *consumerGroup) consumerData() protocol.ConsumerData {
	d := protocol.ConsumerData{GroupName: g.name, ConsumeType: g.consumeType, MessageModel: g.messageModel, ConsumeFromWhere: g.fromWhere}
	for _, s := range g.subscriptions {
		d.SubscriptionDataSet = append(d.SubscriptionDataSet, s.Data)
	}
	return d
}

// GroupSubscription is what a pull needs to know of a group.
type GroupSubscription struct {
	Known        bool // the group has a live consumer, and this member has received its subscriptions
	Broadcasting bool
	Subscription *Subscription // nil if it is not subscribed to the topic
}

// Subscription looks up the subscription of a group to a topic.
func (c Consumers) Subscription(group, topic string) GroupSubscription {
	c.mu.Lock()
	defer c.mu.Unlock()
	g := c.consumers[group]
	if g == nil {
		return GroupSubscription{}
	}
	return GroupSubscription{Known: g.described, Broadcasting: g.broadcasts(), Subscription: g.subscriptions[topic]}
}

// BeginsAtTimestamp reports whether the live consumers of a group use CONSUME_FROM_TIMESTAMP for queues in which the group has no offset.
func (c Consumers) BeginsAtTimestamp(group string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	g := c.consumers[group]
	return g != nil && g.fromWhere == "CONSUME_FROM_TIMESTAMP"
}

// AwaitSubscription makes the next heartbeat response ask a client for its full subscriptions, or all clients of the group if clientID is "". Call it
// when a pull has a newer subscription version than the known one.
func (c Consumers) AwaitSubscription(group, clientID string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if g := c.consumers[group]; g != nil {
		for _, ch := range g.channels {
			ch.versionAwaited = ch.versionAwaited || clientID == "" || ch.ClientID == clientID
		}
	}
}

// HasUnsubscribed reports whether the live consumers of a group subscribe to other topics but not to this one, so that the group's offsets in it are
// obsolete. It is false for pull consumers that pick their own queues: they subscribe to nothing, which says nothing about the topic.
func (c Consumers) HasUnsubscribed(group, topic string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	g := c.consumers[group]
	return g != nil && len(g.subscriptions) > 0 && g.subscriptions[topic] == nil && g.hasSubscriber()
}

// AllHaveUnsubscribed is HasUnsubscribed for decisions that lose messages. The group's subscriptions are those of the
// last heartbeat, so it also requires each client to be known to subscribe only to other topics.
func (c Consumers) AllHaveUnsubscribed(group, topic string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	g := c.consumers[group]
	if g == nil || g.subscriptions[topic] != nil {
		return false
	}
	for _, ch := range g.channels {
		if s, _ := ch.subscription(topic); s != nil || len(ch.subscriptions) == 0 {
			return false
		}
	}
	return len(g.channels) > 0
}

// hasSubscriber reports whether any client of the group has, or may have, a subscription. g.subscriptions cannot tell, because it keeps the subscriptions
// of a client that has left until another client sends its own.
func (g *consumerGroup) hasSubscriber() bool {
	for _, ch := range g.channels {
		if ch.subscriptions == nil || len(ch.subscriptions) > 0 {
			return true
		}
	}
	return false
}

// ConsumerIDs returns the sorted client ids of a group, each once. Clients divide the queues by this list, so if a client that reconnected before its old
// connection was known to be dead were listed twice, nobody would read the queues of the second entry. has reports whether match is true for any
// connection. match is called with the registry locked.
func (c Consumers) ConsumerIDs(group string, match func(*Client) bool) (ids []string, has bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	g := c.consumers[group]
	if g == nil {
		return nil, false
	}
	var broadcasting []string
	for _, ch := range g.channels {
		if has = has || match(ch); ch.broadcasts {
			broadcasting = append(broadcasting, ch.ClientID)
		} else {
			ids = append(ids, ch.ClientID)
		}
	}
	if len(ids) == 0 { // beside others they are left out, because they would not take their share of the queues
		ids = broadcasting
	}
	slices.Sort(ids)
	return slices.Compact(ids), has
}

// ClientIDOf returns the client id of the consumers on a connection, or "" if it has none.
func (c Consumers) ClientIDOf(conn uint64) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if of := c.groups[conn]; of != nil {
		for _, group := range of.consumers {
			return c.consumers[group].channels[conn].ClientID
		}
	}
	return ""
}

// Find returns the best connection (see Client.Rank) of a client in a consumer group. It reports false if the client is not in the group.
// clientID may also be a SharedIDName.
func (c Consumers) Find(group, clientID string) (Client, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if g := c.consumers[group]; g != nil {
		if ch := g.bestConn(clientID); ch != nil {
			return *ch, true
		}
		for _, ch := range g.channels {
			if SharedIDName(ch.ClientID, ch.Conn.RemoteAddr()) == clientID {
				return *ch, true
			}
		}
	}
	return Client{}, false
}

// GroupView is a copy of what is known of a group, for administration.
type GroupView struct {
	ConsumeType, MessageModel, ConsumeFromWhere string
	Subscriptions                               map[string]*Subscription
	Clients                                     []Client
}

// Group returns a copy of what is known of a consumer group. ok is false if the group has no consumers.
func (c Consumers) Group(group string) (v GroupView, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	g := c.consumers[group]
	if g == nil {
		return v, false
	}
	return GroupView{g.consumeType, g.messageModel, g.fromWhere, maps.Clone(g.subscriptions), sorted(g.channels)}, true
}

// Group returns the channels of a producer group.
func (c Producers) Group(group string) []Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	if g := c.producers[group]; g != nil {
		return sorted(g.channels)
	}
	return nil
}

// AllowedToSend returns the connections of a producer group whose user may send to topic.
func (c Producers) AllowedToSend(group, topic string) []Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	g := c.producers[group]
	if g == nil {
		return nil
	}
	allowed := maps.Clone(g.channels)
	maps.DeleteFunc(allowed, func(_ uint64, ch *Client) bool { return !ch.MayReceive(c.auth, rpc.TopicResource(topic), access.Pub) })
	return sorted(allowed)
}

// Groups returns all producer groups.
func (c Producers) Groups() map[string][]Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make(map[string][]Client, len(c.producers))
	for group, g := range c.producers {
		all[group] = sorted(g.channels)
	}
	return all
}

// GroupsOfTopic are the groups with a live consumer subscribed to topic, sorted.
func (c Consumers) GroupsOfTopic(topic string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var names []string
	for name, g := range c.consumers {
		if g.subscriptions[topic] != nil {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// sorted returns copies of all local connections, plus one connection of each client that is connected only to other members, ordered by client id.
func sorted(channels map[uint64]*Client) []Client {
	local := map[string]bool{}
	for _, ch := range channels {
		if !ch.IsRemote() {
			local[ch.ClientID] = true
		}
	}
	all := make([]Client, 0, len(channels))
	for _, ch := range channels {
		if !ch.IsRemote() || !local[ch.ClientID] {
			all = append(all, *ch)
		}
	}
	slices.SortFunc(all, func(a, b Client) int {
		return cmp.Or(strings.Compare(a.ClientID, b.ClientID), cmp.Compare(a.Rank(), b.Rank()), cmp.Compare(a.Conn.ID(), b.Conn.ID()))
	})
	return slices.CompactFunc(all, func(a, b Client) bool { return b.IsRemote() && a.ClientID == b.ClientID })
}

// consumerAt returns the client id of the group's consumer that is connected from an address. It returns "" if there is none, or if the group is
// broadcasting, in which case every client pulls all queues.
func (c Consumers) consumerAt(group string, from netip.AddrPort) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if g := c.consumers[group]; g != nil && g.messageModel != ModelBroadcasting {
		for _, ch := range g.channels {
			if ch.Conn.RemoteAddr() == from {
				return ch.ClientID
			}
		}
	}
	return ""
}

// Matches reports whether m passes the subscription's filter. A filter that does not parse matches nothing.
func (s *Subscription) Matches(m *message.Message) bool {
	return s.Err == nil && s.Filter.Selects(m.Properties)
}
