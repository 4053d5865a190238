package clients

import (
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/selector"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// An instance is one running consumer of a consumer group. The instances of a group may differ, as they do during a
// rolling deployment, so each connection keeps what its own heartbeats said.

// declared is what the heartbeats of one connection say about one consumer group. Its slices are never changed.
type declared struct {
	subscriptions  []*Subscription // sorted by topic, and shared with connections that have the same; nil if unknown
	versions       []int64         // this connection's SubVersion of each
	broadcasts     bool
	fingerprint    int32 // the fingerprint of the last heartbeat, 0 for V1
	versionAwaited bool  // a pull waits for a subscription version that no heartbeat has carried yet
}

// subscription returns the subscription to a topic and its version, or nil.
func (d *declared) subscription(topic string) (*Subscription, int64) {
	i, found := slices.BinarySearchFunc(d.subscriptions, topic, func(s *Subscription, topic string) int { return strings.Compare(s.Data.Topic, topic) })
	if !found {
		return nil, 0
	}
	return d.subscriptions[i], d.versions[i]
}

// subscriptionData returns the subscriptions as a heartbeat has them, or nil if they are unknown.
func (d *declared) subscriptionData() []protocol.SubscriptionData {
	if d.subscriptions == nil {
		return nil
	}
	all := make([]protocol.SubscriptionData, len(d.subscriptions))
	for i, s := range d.subscriptions {
		all[i] = s.Data
		all[i].SubVersion = d.versions[i]
	}
	return all
}

func (d *declared) equal(other *declared) bool {
	return d.broadcasts == other.broadcasts && slices.Equal(d.subscriptions, other.subscriptions) && slices.Equal(d.versions, other.versions)
}

// subscribe replaces the subscriptions in d.
func (g *consumerGroup) subscribe(d *declared, all []protocol.SubscriptionData) {
	d.versionAwaited = false
	if all == nil {
		d.subscriptions, d.versions = nil, nil
		return
	}
	all = slices.SortedFunc(slices.Values(all), func(a, b protocol.SubscriptionData) int { return strings.Compare(a.Topic, b.Topic) })
	d.versions = make([]int64, len(all))
	for i := range all {
		d.versions[i] = all[i].SubVersion
	}
	same := func(s *Subscription, data protocol.SubscriptionData) bool {
		return s.Data.Topic == data.Topic && s.Data.SubString == data.SubString && s.Data.ExpressionType == data.ExpressionType
	}
	if d.subscriptions != nil && slices.EqualFunc(d.subscriptions, all, same) {
		return
	}
	if g.interned == nil || !slices.EqualFunc(g.interned, all, same) {
		g.interned = make([]*Subscription, len(all))
		for i := range all {
			g.interned[i] = newSubscription(&all[i])
		}
	}
	d.subscriptions = g.interned
}

// inUse returns s if an instance has its filter, else some instance's subscription to the same topic, or else nil.
func (g *consumerGroup) inUse(s *Subscription) (other *Subscription) {
	for _, ch := range g.channels {
		switch own, version := ch.subscription(s.Data.Topic); {
		case own == nil:
		case own.Canonical == s.Canonical:
			return s
		case other == nil || version > other.Data.SubVersion:
			copied := *own
			other, copied.Data.SubVersion = &copied, version
		}
	}
	return other
}

// Variant is one of the filters with which the instances of a consumer group subscribe to a topic. It is immutable.
type Variant struct {
	*Subscription
	Clients []string // the sorted ids of those that do not broadcast
}

// variantsOf returns the different filters for a topic.
func (g *consumerGroup) variantsOf(topic string) []Variant {
	all, cached := g.variants[topic]
	if cached || g.subscriptions[topic] == nil {
		return all
	}
	for _, ch := range g.channels {
		s, version := ch.subscription(topic)
		if s == nil || g.isOutdated(ch, topic, version) {
			continue
		}
		i := slices.IndexFunc(all, func(v Variant) bool { return v.Canonical == s.Canonical })
		if i < 0 {
			i, all = len(all), append(all, Variant{Subscription: s})
		}
		if !ch.broadcasts {
			all[i].Clients = append(all[i].Clients, ch.ClientID)
		}
	}
	for i := range all {
		slices.Sort(all[i].Clients)
		all[i].Clients = slices.Compact(all[i].Clients)
	}
	if g.variants == nil {
		g.variants = map[string][]Variant{}
	}
	g.variants[strings.Clone(topic)] = all
	return all
}

// isOutdated reports whether the instance of ch has since sent a newer subscription to another member.
func (g *consumerGroup) isOutdated(ch *Client, topic string, version int64) bool {
	return slices.ContainsFunc(g.clients[ch.ClientID], func(other *Client) bool {
		_, newer := other.subscription(topic)
		return newer > version
	}) && len(g.instancesWithID(ch.ClientID)) == 1
}

// Variants returns the different filters with which the live instances of a consumer group subscribe to a topic.
func (c Consumers) Variants(group, topic string) []Variant {
	c.mu.Lock()
	defer c.mu.Unlock()
	if g := c.consumers[group]; g != nil {
		return g.variantsOf(topic)
	}
	return nil
}

// Puller is what is known of the instance that sent a pull.
type Puller struct {
	GroupSubscription           // its own, as far as that is known
	Version           int64     // the version of Subscription
	ClientID          string    // "" if its connection has sent no heartbeat
	Ambiguous         bool      // the instances differ, and it may be any of them
	Variants          []Variant // the variants of the whole consumer group

	Absent  []selector.Selector // further filters that it may have; see ConsiderAbsent
	unknown bool                // its version is an earlier one, which no connected instance is known to have
}

// ConsiderAbsent makes p ambiguous if it may be an instance that has reconnected, and whose filter only the record of
// its subscription still has.
func (p *Puller) ConsiderAbsent(s *state.State, group, topic string) {
	if !p.unknown {
		return
	}
	rec, _ := s.Subscription(group, topic)
	for _, u := range rec.Filters {
		endedLongAgo := u.Ended != 0 && time.Since(time.UnixMilli(u.Ended)) > clientExpiry
		if u.Filter == FilterOf(&p.Subscription.Data) || endedLongAgo {
			continue
		}
		if filter, err := selector.Parse(u.Type, u.Expression); err == nil {
			p.Ambiguous, p.Absent = true, append(p.Absent, filter)
		}
	}
}

// SharesQueues reports whether some instances divide the topic's queues among themselves.
func (p *Puller) SharesQueues() bool {
	return slices.ContainsFunc(p.Variants, func(v Variant) bool { return len(v.Clients) > 0 })
}

// Puller looks up the instance that pulls a topic from an address. version is the SubVersion of the pull. It identifies
// the filter of an instance that has reconnected and has yet to send a heartbeat.
func (c Consumers) Puller(group, topic string, from Origin, version int64) Puller {
	c.mu.Lock()
	defer c.mu.Unlock()
	g := c.consumers[group]
	if g == nil {
		return Puller{}
	}

	p := Puller{
		GroupSubscription: GroupSubscription{g.described, g.broadcasts(), g.subscriptions[topic]},
		Variants:          g.variantsOf(topic),
	}
	if p.Subscription != nil {
		p.Version = p.Subscription.Data.SubVersion
	}
	if ch := g.at(from); ch != nil {
		p.ClientID, p.Broadcasting = ch.ClientID, ch.broadcasts
		if own, known := ch.subscription(topic); own != nil && !g.isOutdated(ch, topic, known) {
			if ch.IsRemote() && own.Filter.Expression != nil && len(p.Variants) == 1 {
				known = max(known, p.Version) // members of release 0.7 report only the consumer group's version
			}
			p.Known = true
			p.Subscription = own
			p.Version = known
			return p
		}
	}

	if len(p.Variants) > 1 {
		own := g.withVersion(topic, from.Client.Addr(), version)
		p.Ambiguous = own == nil
		if own != nil {
			p.Subscription, p.Version = own, version
		}
	}
	p.unknown = p.Subscription != nil && version < p.Version && g.withVersion(topic, from.Client.Addr(), version) == nil
	return p
}

// withVersion returns the filter that the instances on a host have under a version, or nil unless there is exactly one.
func (g *consumerGroup) withVersion(topic string, host netip.Addr, version int64) (found *Subscription) {
	for _, ch := range g.channels {
		if s, known := ch.subscription(topic); s != nil && known == version && ch.Conn.RemoteAddr().Addr() == host {
			if found != nil && found.Canonical != s.Canonical {
				return nil
			}
			found = s
		}
	}
	return found
}

// ClientID returns the id of the consumer group's instance that a request came from, or "" if there is none.
func (c Consumers) ClientID(group string, from Origin) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if g := c.consumers[group]; g != nil {
		if ch := g.at(from); ch != nil {
			return ch.ClientID
		}
	}
	return ""
}

// Origin identifies the client connection that a request came from.
type Origin struct {
	conn   uint64 // 0 if another member forwarded the request
	Client netip.AddrPort
}

// OriginOf returns the origin of r.
func OriginOf(r *rpc.Request) Origin {
	if r.Forwarded {
		return Origin{Client: r.Client}
	}
	return Origin{r.Conn.ID(), r.Client}
}

// CameThrough reports whether r arrived on the port of a listener, which may be nil.
func CameThrough(ln net.Listener, r *rpc.Request) bool {
	if ln == nil {
		return false
	}
	a, ok := ln.Addr().(*net.TCPAddr)
	return ok && a.Port == int(r.Conn.LocalAddr().Port())
}

func (g *consumerGroup) at(from Origin) *Client {
	if from.conn != 0 {
		return g.channels[from.conn]
	}
	return g.remoteByAddr[from.Client]
}

// Instance is a running consumer with one of its connections.
type Instance struct {
	Client
	Name       string // its client id, or SharedIDName if other instances have the same
	Broadcasts bool
}

// SharedIDName names an instance whose client id does not tell it from others.
func SharedIDName(clientID string, from netip.AddrPort) string {
	return clientID + " at " + from.String()
}

// Subscribes reports whether the instance subscribes to a topic, or may do so.
func (i *Instance) Subscribes(topic string) bool {
	s, _ := i.subscription(topic)
	return s != nil || len(i.subscriptions) == 0
}

// instancesWithID returns one connection of each instance with a client id. An instance has at most one connection to
// each member, so the member with the most connections shows how many there are.
func (g *consumerGroup) instancesWithID(clientID string) []*Client {
	best := g.bestConn(clientID)
	most, byMember := []*Client{best}, map[*remoting.Conn][]*Client{}
	for _, ch := range g.clients[clientID] {
		var stream *remoting.Conn // nil for this member
		if remote, ok := ch.Conn.(*remoteConn); ok {
			stream = remote.stream
		}
		if !ch.lostAt.IsZero() {
			continue
		}
		same := append(byMember[stream], ch)
		byMember[stream] = same
		if len(same) > len(most) || (len(same) == len(most) && stream == nil) {
			most = same
		}
	}
	return most
}

// Instances returns the instances of a consumer group, ordered by client id.
func (c Consumers) Instances(group string) (all []Instance) {
	c.mu.Lock()
	defer c.mu.Unlock()
	g := c.consumers[group]
	if g == nil {
		return nil
	}
	for _, id := range slices.Sorted(maps.Keys(g.clients)) {
		same := g.instancesWithID(id)
		for _, ch := range same {
			one := Instance{*ch, id, ch.broadcasts}
			if len(same) > 1 {
				one.Name = SharedIDName(id, ch.Conn.RemoteAddr())
			}
			all = append(all, one)
		}
	}
	return all
}
