package clients

import (
	"math"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// This file builds and applies the client reports that members exchange. Each member reports every connection that
// belongs to a producer or consumer group to every other member. A client that is connected to one member is therefore
// known to all, even when they are behind a single load balancer.

// ReconnectGrace is how long the consumers of a lost member stay in their groups without being heard from. They
// reconnect through another member, but some identify themselves only with their next heartbeat, up to 30 s later.
// Without the grace period the other consumers would take over their queues and then have to give them back.
const ReconnectGrace = 35 * time.Second

// remoteKey identifies a connection to another member by the stream that reported it and its id on that member.
type remoteKey struct{ stream, peerConnID uint64 }

// Report builds the request that tells other members which groups a local connection belongs to. An empty body means
// that it belongs to none.
func (c *Registry) Report(conn uint64) *remoting.Command {
	c.mu.Lock()
	defer c.mu.Unlock()
	req := &remoting.Command{
		Code:      rpc.CodeClientReport,
		Serialize: remoting.RocketMQ,
		Ext:       protocol.Fields{{Key: ConnKey, Value: strconv.FormatUint(conn, 10)}},
	}
	ch := c.clientLocked(conn)
	if ch == nil {
		return req
	}

	data := protocol.HeartbeatData{ClientID: ch.ClientID}
	for _, group := range c.groups[conn].producers {
		data.ProducerDataSet = append(data.ProducerDataSet, protocol.ProducerData{GroupName: group})
	}
	for _, group := range c.groups[conn].consumers {
		consumer := c.consumers[group].consumerData()
		own := c.consumers[group].channels[conn]
		if consumer.Own = own.subscriptionData(); len(consumer.Own) > 0 {
			consumer.SubscriptionDataSet = consumer.Own
		}
		if own.broadcasts {
			consumer.MessageModel = ModelBroadcasting
		} else if consumer.MessageModel == ModelBroadcasting {
			consumer.MessageModel = "CLUSTERING"
		}
		data.ConsumerDataSet = append(data.ConsumerDataSet, consumer)
	}

	req.Ext = append(req.Ext, protocol.Field{Key: transportKey, Value: strconv.Itoa(int(ch.Transport))})
	if ch.IsFull {
		req.Ext = append(req.Ext, protocol.Field{Key: protocol.FieldFull, Value: "true"})
	}
	req.Ext = rpc.WithUser(rpc.WithClient(req.Ext, ch.Conn.RemoteAddr()), ch.Account)
	req.Body = data.Encode()
	req.Language = ch.Language
	req.Version = max(math.MinInt16, min(ch.Version, math.MaxInt16))
	return req
}

// clientLocked returns the Client of a connection from any one of its groups, or nil if it is in no group.
func (c *table) clientLocked(conn uint64) *Client {
	of := c.groups[conn]
	if of == nil {
		return nil
	}
	for _, group := range of.consumers {
		return c.consumers[group].channels[conn]
	}
	for _, group := range of.producers {
		return c.producers[group].channels[conn]
	}
	return nil
}

// localConn returns the local connection with an id, or nil if it is no longer in any group.
func (c *Registry) localConn(conn uint64) *remoting.Conn {
	c.mu.Lock()
	defer c.mu.Unlock()
	if ch := c.clientLocked(conn); ch != nil {
		own, _ := ch.Conn.(*remoting.Conn)
		return own
	}
	return nil
}

// localConnIDs returns the ids of the local connections that belong to groups.
func (c *Registry) localConnIDs() []uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	var all []uint64
	for conn := range c.groups {
		if conn&remoteBit == 0 {
			all = append(all, conn)
		}
	}
	return all
}

// reportStream is a stream on which another member reports its clients.
type reportStream struct {
	stream   *remoting.Conn
	lastSeen time.Time // on table.clock
}

// reportStreamTimeout is how long a report stream may be idle before it is closed. A live peer sends a ping every
// peerPingInterval.
const reportStreamTimeout = 4 * peerPingInterval

// PeerSeen records that another member sent a report or a ping on stream. Run closes a stream that has been idle for
// too long.
func (c *Registry) PeerSeen(stream *remoting.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !stream.Closed() {
		c.reportStreams[stream.ID()] = reportStream{stream, c.clock.Now()}
	}
}

// closeIdleStreams closes the report streams that have been idle for reportStreamTimeout.
func (c *Registry) closeIdleStreams(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range c.reportStreams {
		if now.Sub(t.lastSeen) > reportStreamTimeout {
			_ = t.stream.Close() // leads to a call of StreamClosed
		}
	}
}

// ApplyReport records another member's report, received on stream, of its connection peerConnID from addr. The
// connection joins the groups in data and leaves all others.
func (c *Registry) ApplyReport(stream *remoting.Conn, peerConnID uint64, addr netip.AddrPort, ch Client, data *protocol.HeartbeatData) {
	var notices []notice
	key := remoteKey{stream.ID(), peerConnID}
	c.mu.Lock()
	defer func() {
		c.mu.Unlock()
		c.send(notices)
	}()

	conn := c.remote[key]
	if conn == nil {
		if stream.Closed() {
			return // StreamClosed may have run already, and nothing else would remove the connection
		}
		conn = newRemoteConn(stream, peerConnID, addr)
		c.remote[key] = conn
	}
	ch.Conn = conn

	var producers, consumers nameSet
	for i := range data.ProducerDataSet {
		producers.add(data.ProducerDataSet[i].GroupName)
		c.produceLocked(ch, data.ProducerDataSet[i].GroupName)
	}
	for i := range data.ConsumerDataSet {
		d := &data.ConsumerDataSet[i]
		consumers.add(d.GroupName)
		if c.consumeRemoteLocked(ch, d) && c.isLeader() {
			notices = append(notices, c.noticeLocked(d.GroupName))
		}
	}

	of := c.groupsLocked(conn.id)
	for _, group := range slices.Clone(of.producers) {
		if !producers.has(group) {
			c.leaveProducersLocked(conn.id, group)
		}
	}
	for _, group := range slices.Clone(of.consumers) {
		if !consumers.has(group) {
			notices = append(notices, c.leaveConsumersLocked(conn.id, group)...)
		}
	}

	c.setAccountLocked(conn.id, ch.Account)
	if of.isEmpty() {
		delete(c.groups, conn.id)
		delete(c.remote, key)
	}
}

// consumeRemoteLocked adds or refreshes a remote consumer, and reports whether the client is new or the group's set of
// topics changed. The reported subscriptions replace the group's only if they are newer, none are known yet, or the
// group has no other client. Otherwise they are merged into them.
func (c *table) consumeRemoteLocked(ch Client, d *protocol.ConsumerData) (changed bool) {
	g := c.groupLocked(d.GroupName)
	known := g.has(ch.ClientID)
	ch.broadcasts = d.MessageModel == ModelBroadcasting
	g.subscribe(&ch.declared, d.Own)
	g.join(ch)
	c.groupsLocked(ch.Conn.ID()).consumers.add(g.name)
	c.dropLostLocked(g, ch.ClientID)
	if len(d.SubscriptionDataSet) > 0 && (!g.described || g.isOnly(ch.ClientID) || maxSubVersion(d.SubscriptionDataSet) > g.maxSubVersion()) {
		g.consumeType = d.ConsumeType
		g.messageModel = d.MessageModel
		g.fromWhere = d.ConsumeFromWhere
		changed, _ = g.describe(d, true)
	} else if len(d.Own) > 0 {
		changed, _ = g.describe(&protocol.ConsumerData{SubscriptionDataSet: d.Own}, false)
	}
	return changed || !known
}

// dropLostLocked removes the lost remote connections of a client that has reconnected.
func (c *table) dropLostLocked(g *consumerGroup, clientID string) {
	for _, ch := range slices.Clone(g.clients[clientID]) {
		if ch.IsRemote() && !ch.lostAt.IsZero() {
			c.dropRemoteLocked(g, ch.Conn.ID())
		}
	}
}

// dropRemoteLocked removes a remote connection from a group in which its client has another connection.
func (c *table) dropRemoteLocked(g *consumerGroup, id uint64) {
	g.remove(id)
	of := c.groups[id]
	of.consumers.remove(g.name)
	if of.isEmpty() {
		delete(c.groups, id)
	}
}

// StreamClosed must be called when a stream from another member has closed. The connections reported on it are removed,
// except that a consumer without another live connection stays in its group for ReconnectGrace.
func (c *Registry) StreamClosed(stream uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.reportStreams, stream)
	now := c.clock.Now()
	for key, conn := range c.remote {
		if key.stream != stream {
			continue
		}
		delete(c.remote, key)
		of := c.groups[conn.id]
		c.markLostLocked(conn.id, now)
		for _, group := range slices.Clone(of.consumers) {
			if g := c.consumers[group]; g.isConnected(g.channels[conn.id].ClientID) {
				c.dropRemoteLocked(g, conn.id)
			}
		}
	}
}

// ConnectionLost is ConnectionClosed for a connection that the client has not ended, because its address has moved to
// another member. Its consumers stay in their groups for ReconnectGrace.
func (c *Registry) ConnectionLost(conn uint64) {
	c.mu.Lock()
	known := c.groups[conn] != nil
	if known {
		c.markLostLocked(conn, c.clock.Now())
	}
	c.mu.Unlock()
	if known {
		c.reportToPeers(conn)
	}
}

// markLostLocked records that a connection is lost, although its client may have reconnected elsewhere. The connection
// leaves its producer groups at once, and stays in its consumer groups for ReconnectGrace.
func (c *table) markLostLocked(conn uint64, now time.Time) {
	of := c.groups[conn]
	for _, group := range slices.Clone(of.producers) {
		c.leaveProducersLocked(conn, group)
	}
	for _, group := range of.consumers {
		c.consumers[group].channels[conn].lostAt = now
	}
	if len(of.consumers) == 0 {
		delete(c.groups, conn)
	}
}
