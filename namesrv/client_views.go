package namesrv

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/remoting"
)

// What a client is told depends on where it asks from: a broker may have other addresses for the clients of some
// networks, and all members of a group may have the same one, of a balancer.

// viewsMax bounds the networks of one member.
const viewsMax = 256

// view is the address of a member for the clients of a network.
type view struct {
	network netip.Prefix
	addr    string
}

// parseViews reads protocol.RegisterViewsField, "NETWORK=HOST:PORT" separated by ";", with the smallest network first.
func parseViews(text string) ([]view, error) {
	if text == "" {
		return nil, nil
	}
	entries := strings.Split(text, ";")
	if len(entries) > viewsMax {
		return nil, fmt.Errorf("%d views of clients, at most %d", len(entries), viewsMax)
	}
	out := make([]view, 0, len(entries))
	for _, entry := range entries {
		network, addr, _ := strings.Cut(entry, "=")
		prefix, err := netip.ParsePrefix(network)
		if err != nil || !validAddr(addr) {
			return nil, fmt.Errorf("view of clients %.64q is not network=host:port", entry)
		}
		out = append(out, view{prefix.Masked(), strings.Clone(addr)})
	}
	slices.SortStableFunc(out, func(a, b view) int { return b.network.Bits() - a.network.Bits() })
	return out, nil
}

// toldTo is the address of the member for a client.
func (m *member) toldTo(client netip.Addr) string {
	for i := range m.views {
		if m.views[i].network.Contains(client) {
			return m.views[i].addr
		}
	}
	return m.addr
}

// askerOf is the address that a client has for this NameServer.
func askerOf(r *remoting.Request) netip.Addr {
	return r.Conn.RemoteAddr().Addr().Unmap().WithZone("")
}

// keyOf returns the key that identifies a member: its node if it names one, because other members of its broker group
// may have the same address.
func keyOf(node, addr string) string {
	if node != "" {
		return node
	}
	return addr
}
