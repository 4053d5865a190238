package relay

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/raftmq/raftmq/internal/reqcode"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// unnamed is the value of a connection whose member does not know the address of the client.
type unnamed struct{}

var refusedUnnamed = remoting.Command{
	Code: protocol.NoPermission,
	Remark: "this broker cannot check the source address of a client behind a proxy, so the proxy relays no credentials from other machines: " +
		"upgrade the brokers to raftmq 0.13, or run a proxy on the client's machine",
}

// isOwnMachine reports whether a client that has connected at local could itself reach a member from source, as the
// proxy has.
func isOwnMachine(client, local, source netip.Addr) bool {
	return client == source || client == local || (client.IsLoopback() && !source.IsLoopback())
}

// describeClient tells a member what the proxy hides about the client, before anything else (invariant 6).
func (s *session) describeClient(ctx context.Context, conn *remoting.Conn) error {
	plain := func(a netip.AddrPort) netip.Addr { return a.Addr().Unmap().WithZone("") }
	client := protocol.ProxiedClient{IsVIP: s.portGroup != "" && int(s.conn.LocalAddr().Port()) != s.relay.ports.portOf(s.portGroup)}
	if address := plain(s.conn.RemoteAddr()); !isOwnMachine(address, plain(s.conn.LocalAddr()), plain(conn.LocalAddr())) {
		client.Address = address
	}
	if client == (protocol.ProxiedClient{}) {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, probeMax)
	defer cancel()
	resp, err := conn.Invoke(ctx, &remoting.Command{Code: reqcode.DescribeClient, Body: client.Encode()})
	switch {
	case err != nil:
		return err
	case resp.Code == protocol.RequestCodeNotSupported:
		if client.Address.IsValid() {
			conn.SetValue(unnamed{})
		}
	case resp.Code != protocol.Success:
		return fmt.Errorf("the client's description was refused with code %d: %s", resp.Code, resp.Remark)
	}
	return nil
}

// mayCarry reports whether req may be sent on conn. ACL rules belong to users, so they give nothing to a request that
// names none.
func mayCarry(conn *remoting.Conn, req *remoting.Command) bool {
	namesUser := func(f protocol.Field) bool { return f.Key == protocol.FieldAccessKey && f.Value != "" }
	return conn.Value() != (unnamed{}) || !slices.ContainsFunc(req.Ext, namesUser)
}
