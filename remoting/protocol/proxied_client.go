package protocol

import "net/netip"

// ProxiedClient is the body of the request with which raftmq's proxy describes the remoting client for which it has
// opened a connection.
type ProxiedClient struct {
	Address netip.Addr `json:"address,omitzero"` // zero for a client on the proxy's machine
	IsVIP   bool       `json:"vip,omitempty"`    // the client uses the VIP channel, and sends its heartbeats on another connection
}

// Encode returns the body.
func (c ProxiedClient) Encode() []byte { return encode(c) }

// Decode reads the body.
func (c *ProxiedClient) Decode(b []byte) error { return decode(b, c) }
