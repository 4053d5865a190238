package rpc

import (
	"sync/atomic"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// ConnState is the broker's own state for one client connection. It is stored as the value of the remoting.Conn.
type ConnState struct {
	offsetQueryFailed atomic.Int64 // when a consumer offset query last failed, in Unix nanoseconds; see FollowsFailedOffsetQuery

	ConfirmsChecks atomic.Bool // the connection comes from a proxy, which acknowledges transaction checks

	proxied atomic.Pointer[protocol.ProxiedClient] // nil unless a proxy has described its client
}

// InitConn attaches a new ConnState to c. Call it before the first request is read from c.
func InitConn(c *remoting.Conn) { c.SetValue(&ConnState{}) }

// StateOf returns the state of c, or nil if c was not accepted on the client port.
func StateOf(c *remoting.Conn) *ConnState {
	v, _ := c.Value().(*ConnState)
	return v
}

// DescribeClient serves reqcode.DescribeClient. It needs no credentials, because it gives no right.
func DescribeClient(r *remoting.Request) {
	var client protocol.ProxiedClient
	err := client.Decode(r.Body)
	switch state := StateOf(r.Conn); {
	case err != nil:
		r.ReplyCode(protocol.SystemError, "the client's description does not decode: "+Truncate(err.Error()))
	case state == nil || !state.proxied.CompareAndSwap(nil, &client):
		r.ReplyCode(protocol.SystemError, "this connection already has a client")
	default:
		r.ReplyCode(protocol.Success, "")
	}
}

// ProxiedOn returns what a proxy has said about the client of c, or the zero value. Anybody may say it, so it must
// never give a right.
func ProxiedOn(c *remoting.Conn) (client protocol.ProxiedClient) {
	if state := StateOf(c); state != nil && state.proxied.Load() != nil {
		client = *state.proxied.Load()
	}
	return client
}
