package clients

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/auth"
	"github.com/raftmq/raftmq/broker/internal/users"
	"github.com/raftmq/raftmq/internal/awake"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	clientExpiry = 120 * time.Second // without a heartbeat (ClientHousekeepingService)
	// ClientScanInterval is how often Registry.Run looks for expired clients.
	ClientScanInterval = time.Second
	clientPauseMin     = 2 * time.Second // a scan that is this late means that the process was paused
)

// Client is a client's connection as a member of a group.
type Client struct {
	Conn          Conn
	ClientID      string
	Account       *users.Account // the user that the client authenticated as; nil if it did not authenticate
	Transport     Transport
	IsFull        bool // its last heartbeat had protocol.FieldFull
	Language      protocol.Language
	Version       int32
	LastHeartbeat time.Time // of the last heartbeat
	lastSeen      time.Time // LastHeartbeat on table.clock, which skips pauses of the process
	lostAt        time.Time // on table.clock, when the connection was lost (see ReconnectGrace); zero while it is alive
	declared                // in this consumer group
}

// update overwrites ch with next. It does nothing and reports false if ch is nil or has a different client id.
func (ch *Client) update(next *Client) bool {
	if ch == nil || ch.ClientID != next.ClientID {
		return false
	}
	id := ch.ClientID // keep the string that the maps already use as their key
	*ch = *next
	ch.ClientID = id
	return true
}

func (ch *Client) sharesQueues() bool { return !ch.broadcasts }

// Registry tracks the producers and consumers of the broker group. It learns of this member's clients from their heartbeats, and of the other members'
// clients from their reports (remote.go). It is kept in memory only.
type Registry struct {
	*table
	Consumers Consumers
	Producers Producers

	policyChanged wait.Bell // signals that users, ACL rules or settings have changed
}

// Consumers answers questions about the connected consumers.
type Consumers struct{ *table }

// Producers answers questions about the connected producers.
type Producers struct {
	*table
	Requesters Requesters
}

// table is the state that a Registry shares with its Consumers and Producers. Its methods keep the indexes consistent.
type table struct {
	// notices reports whether the consumers of a group want to be told of changes. It is called with mu held, and must take no lock.
	notices          func(group string) bool
	filtersMayDiffer func(group string) bool    // like notices
	isLeader         func() bool                // the leader also notifies the clients of other members
	reportToPeers    func(conn uint64)          // reports a changed connection to the other members
	onConsumerLeft   func(group, client string) // called when a remote consumer is no longer connected to any member
	clock            *awake.Clock
	auth             *auth.Authorizer
	LastUses         LastUses // has a lock of its own

	mu            sync.Mutex
	producers     map[string]*producerGroup
	producersByID producerIndex
	consumers     map[string]*consumerGroup
	groups        map[uint64]*groupsOf // by connection
	remote        map[remoteKey]*remoteConn
	reportStreams map[uint64]reportStream // by stream id
	revisions     uint64                  // the highest Consumers.Revision
	noExpiryUntil time.Time               // on clock; no client expires before then
}

// groupsOf are the groups that a connection belongs to.
type groupsOf struct {
	producers, consumers nameSet
	account              *users.Account // the user of the connection, the same in all its groups
}

func (of *groupsOf) isEmpty() bool { return len(of.producers)+len(of.consumers) == 0 }

// producerGroup holds the connections of one producer group. It is guarded by table.mu.
type producerGroup struct {
	name     string
	channels map[uint64]*Client // by connection
}

// NewRegistry returns an empty registry. notices reports whether the consumers of a group want NOTIFY_CONSUMER_IDS_CHANGED.
func NewRegistry(notices func(group string) bool, authorizer *auth.Authorizer) *Registry {
	t := &table{
		filtersMayDiffer: func(string) bool { return false },
		auth:             authorizer, notices: notices, isLeader: func() bool { return false }, reportToPeers: func(uint64) {}, onConsumerLeft: func(string, string) {},
		clock: awake.New(ClientScanInterval + clientPauseMin), producers: map[string]*producerGroup{}, consumers: map[string]*consumerGroup{},
		producersByID: producerIndex{}, groups: map[uint64]*groupsOf{}, remote: map[remoteKey]*remoteConn{}, reportStreams: map[uint64]reportStream{},
	}
	return &Registry{table: t, Consumers: Consumers{t}, Producers: Producers{t, newRequesters()}, policyChanged: wait.NewBell()}
}

// Attach connects the registry to the rest of the member, and must be called before the registry is used. Changed connections are reported through peers.
// onConsumerLeft is called for a consumer that was connected to another member and is now connected to none.
func (c *Registry) Attach(isLeader func() bool, peers *PeerSync, onConsumerLeft func(group, clientID string)) {
	c.isLeader, c.reportToPeers, c.onConsumerLeft = isLeader, peers.connChanged, onConsumerLeft
}

// AllowDifferentFilters sets the function that says which consumer groups may have clients with different filters. It
// must be called before the registry is used.
func (c *Registry) AllowDifferentFilters(filtersMayDiffer func(group string) bool) {
	c.filtersMayDiffer = filtersMayDiffer
}

// PolicyChanged makes Run check the permissions of all connected clients again. It does not block.
func (c *Registry) PolicyChanged() { c.policyChanged.Ring() }

// Heartbeat records what a client says about itself. changed is what a V2 heartbeat is answered in IS_SUB_CHANGE: the client must send its subscriptions
// in full next time. mustReport is true if the heartbeat has information that the other members lack.
func (c *Registry) Heartbeat(ch Client, h *protocol.HeartbeatData) (changed, mustReport bool) {
	var notices []notice
	ch.lastSeen = c.clock.Now()
	c.mu.Lock()
	if known := c.clientLocked(ch.Conn.ID()); known != nil && known.IsFull != ch.IsFull {
		mustReport = true
	}
	for i := range h.ProducerDataSet {
		mustReport = c.produceLocked(ch, h.ProducerDataSet[i].GroupName) || mustReport
	}
	for i := range h.ConsumerDataSet {
		altered, report, unsure := c.consumeLocked(ch, &h.ConsumerDataSet[i], h.HeartbeatFingerprint, h.WithoutSub)
		changed, mustReport = changed || unsure, mustReport || report
		if altered {
			notices = append(notices, c.noticeLocked(h.ConsumerDataSet[i].GroupName))
		}
	}
	mustReport = c.setAccountLocked(ch.Conn.ID(), ch.Account) || mustReport
	c.mu.Unlock()
	if mustReport {
		c.reportToPeers(ch.Conn.ID())
	}
	c.send(notices)
	return changed, mustReport
}

func (c *table) produceLocked(ch Client, group string) (joined bool) {
	g := c.producers[group]
	if g == nil {
		g = &producerGroup{name: group, channels: map[uint64]*Client{}}
		c.producers[group] = g
	}
	known := g.channels[ch.Conn.ID()]
	if known.update(&ch) {
		c.producersByID.add(known)
		return false
	}
	if known != nil {
		c.producersByID.remove(known)
	}
	g.channels[ch.Conn.ID()] = &ch
	c.producersByID.add(&ch)
	c.groupsLocked(ch.Conn.ID()).producers.add(g.name)
	return known == nil
}

func (c *table) groupLocked(name string) *consumerGroup {
	g := c.consumers[name]
	if g == nil {
		g = newConsumerGroup(name)
		c.consumers[name] = g
	}
	return g
}

// consumeLocked adds or refreshes a local consumer. changed means that the group's consumers must be notified, because the client is new or the set of
// topics changed. mustReport means that the other members must be told. unsure means that a V2 heartbeat leaves open what the client subscribes to.
func (c *table) consumeLocked(ch Client, d *protocol.ConsumerData, fingerprint int32, withoutSub bool) (changed, mustReport, unsure bool) {
	g := c.groupLocked(d.GroupName)
	g.consumeType, g.messageModel, g.fromWhere = d.ConsumeType, d.MessageModel, d.ConsumeFromWhere
	changed = !g.has(ch.ClientID)
	if known := g.channels[ch.Conn.ID()]; known != nil {
		ch.declared, unsure = known.declared, known.fingerprint != fingerprint
	}
	unsure = unsure || withoutSub && (ch.subscriptions == nil || ch.versionAwaited)
	ch.fingerprint, ch.broadcasts = fingerprint, d.MessageModel == ModelBroadcasting
	if !withoutSub {
		g.subscribe(&ch.declared, d.SubscriptionDataSet)
	}
	mustReport = g.join(ch)
	c.dropLostLocked(g, ch.ClientID)
	if n := len(ch.subscriptions); withoutSub && !unsure && 0 < n && n < len(g.subscriptions) { // the other topics may have lost their last instance
		d, withoutSub = &protocol.ConsumerData{SubscriptionDataSet: ch.subscriptionData()}, false
	}
	// A pull consumer that picks its own queues has no subscriptions, and must not erase those of the others.
	if only := g.isOnly(ch.ClientID); !withoutSub && (only || len(d.SubscriptionDataSet) > 0) {
		topics, altered := g.describe(d, only)
		changed, mustReport = changed || topics, mustReport || altered
	}
	c.groupsLocked(ch.Conn.ID()).consumers.add(g.name)
	return changed, mustReport, unsure
}

func (c *table) groupsLocked(conn uint64) *groupsOf {
	g := c.groups[conn]
	if g == nil {
		g = &groupsOf{}
		c.groups[conn] = g
	}
	return g
}

// Unregister removes a client from a producer and a consumer group; empty names are none.
func (c *Registry) Unregister(conn uint64, producerGroup, consumerGroup string) {
	c.mu.Lock()
	c.leaveProducersLocked(conn, producerGroup)
	left := c.leaveConsumersLocked(conn, consumerGroup)
	c.mu.Unlock()
	c.reportToPeers(conn)
	c.send(left)
}

// ConnectionClosed removes a connection from all its groups.
func (c *Registry) ConnectionClosed(conn uint64) {
	var notices []notice
	woke := c.clock.Woke()
	c.mu.Lock()
	of := c.groups[conn]
	if now := c.clock.Now(); of != nil && !woke.IsZero() && now.Sub(woke) < ClientScanInterval {
		c.markLostLocked(conn, now) // the client may have moved to another member while this process was paused
		c.mu.Unlock()
		c.reportToPeers(conn)
		return
	}
	if of != nil {
		for _, group := range slices.Clone(of.producers) {
			c.leaveProducersLocked(conn, group)
		}
		for _, group := range slices.Clone(of.consumers) {
			notices = append(notices, c.leaveConsumersLocked(conn, group)...)
		}
		delete(c.groups, conn)
	}
	c.mu.Unlock()
	if of != nil {
		c.reportToPeers(conn)
	}
	c.send(notices)
}

func (c *table) leaveProducersLocked(conn uint64, group string) {
	g := c.producers[group]
	if g == nil || g.channels[conn] == nil {
		return
	}
	left := g.channels[conn]
	if delete(g.channels, conn); len(g.channels) == 0 {
		delete(c.producers, group)
	}
	if of := c.groups[conn]; of != nil {
		if of.producers.remove(group); len(of.producers) == 0 {
			c.producersByID.remove(left)
		}
	}
}

func (c *table) leaveConsumersLocked(conn uint64, group string) []notice {
	g := c.consumers[group]
	if g == nil || g.channels[conn] == nil {
		return nil
	}
	ch := g.remove(conn)
	for _, s := range ch.subscriptions {
		if current := g.subscriptions[s.Data.Topic]; current != nil {
			g.subscriptions[s.Data.Topic] = cmp.Or(g.inUse(current), current)
		}
	}
	if of := c.groups[conn]; of != nil {
		of.consumers.remove(group)
	}
	if len(g.channels) == 0 {
		delete(c.consumers, group)
	}
	if g.has(ch.ClientID) || ch.IsRemote() && !c.isLeader() {
		return nil // the list of client ids is unchanged, or the leader sends the notice
	}
	n := c.noticeLocked(group)
	if n.group = group; ch.IsRemote() {
		n.departed = ch.ClientID
	}
	return []notice{n}
}

// Count returns the number of local connections that have sent a heartbeat.
func (c *Registry) Count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := 0
	for conn := range c.groups {
		if conn&remoteBit == 0 {
			n++
		}
	}
	return n
}

// Run removes clients that have sent no heartbeat for clientExpiry, and clients whose user has lost its permissions, until ctx ends.
func (c *Registry) Run(ctx context.Context) {
	tick := wait.NewTicker(ClientScanInterval)
	defer tick.Stop()
	var checked users.Version
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			c.expire()
		case <-c.policyChanged:
		}
		if now := c.auth.Version(); now != checked {
			checked = now
			c.Evict()
		}
	}
}

func (c *Registry) expire() {
	var notices []notice
	expired := map[uint64]bool{}
	now := c.clock.Now()
	c.closeIdleStreams(now)
	c.mu.Lock()
	if now.Before(c.noExpiryUntil) {
		c.mu.Unlock()
		return
	}
	c.noExpiryUntil = now.Add(min(ReconnectGrace, clientExpiry)) // for connections that are lost or join from now on
	hasExpired := func(ch *Client) bool {
		at, expires := ch.expiry()
		if expires && at.Before(c.noExpiryUntil) {
			c.noExpiryUntil = at
		}
		return expires && now.After(at)
	}
	for group, g := range c.producers {
		for conn, ch := range g.channels {
			if hasExpired(ch) {
				expired[conn] = true
				c.leaveProducersLocked(conn, group)
			}
		}
	}
	for group, g := range c.consumers {
		for conn, ch := range g.channels {
			if hasExpired(ch) {
				expired[conn] = true
				notices = append(notices, c.leaveConsumersLocked(conn, group)...)
			}
		}
	}
	for conn := range expired {
		if of := c.groups[conn]; of != nil && of.isEmpty() {
			delete(c.groups, conn)
		}
	}
	c.mu.Unlock()
	for conn := range expired {
		c.reportToPeers(conn)
	}
	c.send(notices)
}

// expiry returns when the client should be removed. A remote client does not expire here unless its connection was lost: its own member reports when
// it does.
func (ch *Client) expiry() (at time.Time, expires bool) {
	if !ch.lostAt.IsZero() {
		return ch.lostAt.Add(ReconnectGrace), true
	}
	return ch.lastSeen.Add(clientExpiry), !ch.IsRemote()
}

// notice is a NOTIFY_CONSUMER_IDS_CHANGED to send once the lock is released.
type notice struct {
	group    string
	to       []Conn
	departed string // the id of a remote consumer that has left, or ""
}

// noticeLocked addresses a notice to every local connection of the group. The leader also addresses the clients that are connected only to other members.
// Broadcasting clients get no notice, nor does a group that wants none.
func (c *table) noticeLocked(group string) notice {
	g := c.consumers[group]
	if g == nil || !c.notices(group) {
		return notice{}
	}
	n := notice{group: group}
	isLeader := c.isLeader()
	for _, all := range g.clients {
		if !slices.ContainsFunc(all, (*Client).sharesQueues) {
			continue
		}
		notifyRemote := isLeader
		for _, ch := range all {
			if !ch.IsRemote() {
				n.to, notifyRemote = append(n.to, ch.Conn), false
			}
		}
		if notifyRemote {
			for _, ch := range g.instancesWithID(all[0].ClientID) {
				n.to = append(n.to, ch.Conn)
			}
		}
	}
	return n
}

func (c *table) send(notices []notice) {
	for _, n := range notices {
		if n.departed != "" {
			c.onConsumerLeft(n.group, n.departed)
		}
		for _, conn := range n.to {
			// Lost if the connection is going: its client rebalances by itself every 20 s.
			_ = conn.Oneway(&remoting.Command{
				Code: protocol.CodeNotifyConsumerIDsChanged, Flag: remoting.FlagOneway, Language: protocol.Java, Version: protocol.Version,
				Ext: protocol.Fields{{Key: "consumerGroup", Value: n.group}},
			})
		}
	}
}

// Subscriptions returns the subscriptions of all connected consumer groups.
func (c Consumers) Subscriptions() []protocol.ConsumerData {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make([]protocol.ConsumerData, 0, len(c.consumers))
	for _, g := range c.consumers {
		all = append(all, g.consumerData())
	}
	return all
}

// SubscriptionsOfGroups is like Subscriptions, but only for the groups in consumers. It serves heartbeats that omit their subscriptions.
func (c Consumers) SubscriptionsOfGroups(consumers []protocol.ConsumerData) []protocol.ConsumerData {
	c.mu.Lock()
	defer c.mu.Unlock()
	var all []protocol.ConsumerData
	for i := range consumers {
		if g := c.consumers[consumers[i].GroupName]; g != nil {
			all = append(all, g.consumerData())
		}
	}
	return all
}

// nameSet is a small set of names.
type nameSet []string

func (n nameSet) has(name string) bool { return slices.Contains(n, name) }

func (n *nameSet) add(name string) {
	if !n.has(name) {
		*n = append(*n, name)
	}
}

func (n *nameSet) remove(name string) {
	*n = slices.DeleteFunc(*n, func(other string) bool { return other == name })
}

// IDMax is what a client id may have; it is made of an address and an instance name.
const IDMax = 512
