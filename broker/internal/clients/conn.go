package clients

import (
	"errors"
	"net/netip"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Conn sends requests to a client. It is either the client's connection to this member (*remoting.Conn) or a
// remoteConn.
type Conn interface {
	ID() uint64
	RemoteAddr() netip.AddrPort
	Oneway(req *remoting.Command) error
	Go(req *remoting.Command, timeout time.Duration, done func(*remoting.Command, error))
}

// Transport says whether a client's connection is encrypted.
type Transport uint8

// The values are sent in client reports.
const (
	TransportUnknown Transport = iota // the client is behind the gRPC proxy, or connected to a member of an older release
	TransportPlain
	TransportTLS
)

// transportKey is the extField of a report that has the Transport.
const transportKey = "raftmq.transport"

// TransportOf returns the transport of a connection to this member.
func TransportOf(c *remoting.Conn) Transport {
	switch encrypted, known := c.Encrypted(); {
	case !known:
		return TransportUnknown
	case encrypted:
		return TransportTLS
	}
	return TransportPlain
}

// ReportedTransport returns the transport in the extFields of another member's report.
func ReportedTransport(ext protocol.Fields) Transport {
	for _, f := range ext {
		if f.Key != transportKey {
			continue
		}
		if n, err := strconv.ParseUint(f.Value, 10, 8); err == nil && Transport(n) <= TransportTLS {
			return Transport(n)
		}
	}
	return TransportUnknown
}

// remoteConn reaches a client through the member that has its connection. It uses the stream on which that member
// reported the connection.
type remoteConn struct {
	id         uint64 // the id on this member, with remoteBit set
	peerConnID uint64 // the id of the connection on the other member
	stream     *remoting.Conn
	addr       netip.AddrPort
}

// remoteBit is set in the ids of remote connections, so that they never equal the ids of local ones.
const remoteBit = 1 << 63

var remoteConnCount atomic.Uint64

func newRemoteConn(stream *remoting.Conn, peerConnID uint64, addr netip.AddrPort) *remoteConn {
	return &remoteConn{id: remoteBit | remoteConnCount.Add(1), peerConnID: peerConnID, stream: stream, addr: addr}
}

func (c *remoteConn) ID() uint64 { return c.id }

func (c *remoteConn) RemoteAddr() netip.AddrPort { return c.addr }

// ConnKey is the extField with a connection id. In a report the connection belongs to the sender; in a request to be
// relayed to a client it belongs to the receiver.
const ConnKey = "raftmq.line"

func (c *remoteConn) withConnID(req *remoting.Command) *remoting.Command {
	to := *req
	to.Ext = append(append(make(protocol.Fields, 0, len(req.Ext)+1), req.Ext...), protocol.Field{
		Key:   ConnKey,
		Value: strconv.FormatUint(c.peerConnID, 10),
	})
	to.Serialize = remoting.RocketMQ
	return &to
}

func (c *remoteConn) Oneway(req *remoting.Command) error { return c.stream.Oneway(c.withConnID(req)) }

var errClientGone = errors.New("the connection of the client has ended")

func (c *remoteConn) Go(req *remoting.Command, timeout time.Duration, done func(*remoting.Command, error)) {
	c.stream.Go(c.withConnID(req), timeout, func(resp *remoting.Command, err error) {
		if err == nil {
			if _, gone := resp.Ext.Get(rpc.NotLeaderKey); gone {
				resp, err = nil, errClientGone
			}
		}
		done(resp, err)
	})
}

// IsRemote reports whether this connection of the client is to another member.
func (ch *Client) IsRemote() bool {
	_, remote := ch.Conn.(*remoteConn)
	return remote
}

// Rank orders the connections of one client, best first: 0 for a local connection, 1 for a remote one and 2 for one
// that was lost.
func (ch *Client) Rank() int {
	switch {
	case !ch.lostAt.IsZero():
		return 2
	case ch.IsRemote():
		return 1
	}
	return 0
}

// TakeConnID removes ConnKey from the extFields of r and returns its value. ok is false if the field is missing or is
// not a number.
func TakeConnID(r *remoting.Request) (id uint64, ok bool) {
	for i, f := range r.Ext {
		if f.Key == ConnKey {
			r.Ext = append(r.Ext[:i], r.Ext[i+1:]...)
			id, err := strconv.ParseUint(f.Value, 10, 64)
			return id, err == nil
		}
	}
	return 0, false
}

const (
	// RelayTimeout is how long a client may take for its answer.
	RelayTimeout = 10 * time.Second
	// RelayVersion is the first version of a Java client that answers (V3_1_8_SNAPSHOT); others name newer ones.
	RelayVersion = 62
)
