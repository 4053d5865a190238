package config

import (
	"fmt"
	"net/netip"
	"slices"
)

// use is one port that the file asks for.
type use struct{ key, what, address string }

// addresses finds two uses of one port on one host.
func (v *validator) addresses() {
	taken := map[string]use{}
	for _, u := range v.config.uses() {
		host, port, err := SplitAddress(u.address)
		if err != nil || port == 0 {
			continue
		}
		if host == "localhost" {
			host = "127.0.0.1"
		}
		at := JoinAddress(host, port)
		if first, clash := taken[at]; clash {
			v.clash(first, u)
			continue
		}
		taken[at] = u
	}
}

func (v *validator) clash(first, second use) {
	hint := "give one of them another port"
	for _, u := range []use{first, second} {
		if u.isVIP() {
			hint = "a broker also listens on its client port - 2: leave room, or set vip_channel = false"
		}
	}
	v.problem(second.key, fmt.Sprintf("%s and %s both use %s", first.what, second.what, second.address), hint)
}

func (u use) isVIP() bool { return len(u.what) > 3 && u.what[:3] == "VIP" }

// uses lists every port of the file with the host it is used on.
func (c *Config) uses() []use {
	var all []use
	for _, a := range c.Namesrv.Addrs {
		all = append(all, use{"namesrv.addrs", "a NameServer", a})
	}
	adminOf := map[string]bool{}
	for i := range c.Brokers {
		b := &c.Brokers[i]
		for _, p := range b.Peers {
			key, who := "broker."+b.Name+".peer."+p.ID, fmt.Sprintf("of peer %q of %q", p.ID, b.Name)
			client, at := b.clientOnHost(&p), key+".client"
			if _, port, err := SplitAddress(client); err == nil && c.Floating.Enabled {
				client = JoinAddress(c.host(p.ID), port)
			}
			if p.Listen != "" {
				at += "_listen"
			}
			all = append(all, use{key + ".raft", "raft " + who, p.Raft}, use{at, "client " + who, client})
			if vip := b.VIP(client); vip != "" {
				all = append(all, use{at, "VIP channel " + who, vip})
			}
			if !adminOf[p.ID] {
				adminOf[p.ID] = true
				all = append(all, use{key + ".admin", fmt.Sprintf("admin of node %q", p.ID), c.adminOnHost(p.ID)})
				if c.ChoseGRPC(p.ID) {
					all = append(all, use{key + ".grpc", fmt.Sprintf("grpc of node %q", p.ID), c.DialGRPC(p.ID)})
				}
			}
		}
	}
	return append(all, c.floatingUses()...)
}

// adminOnHost is the admin address of a node on the host that its clients are told, if it listens there or on all interfaces; an
// admin port on loopback of another host clashes with nothing that the file can tell.
func (c *Config) adminOnHost(node string) string {
	host, _, err := SplitAddress(c.AdminAddress(node))
	own := c.host(node)
	if err != nil || own == "" || IsLoopback(host) && !IsLoopback(own) {
		return ""
	}
	return c.DialAdmin(node)
}

// DialClient returns the address at which a load balancer reaches the client port of a member.
func (b *Broker) DialClient(p *Peer) string { return b.clientOnHost(p) }

// clientOnHost is the port on which a member listens for clients, with its host.
func (b *Broker) clientOnHost(p *Peer) string {
	host, port, err := SplitAddress(b.ClientListen(p))
	if ip, bad := netip.ParseAddr(host); p.Listen == "" || host == "" || bad == nil && ip.IsUnspecified() {
		host = b.hostOf(p)
	}
	if err != nil {
		return p.Client
	}
	return JoinAddress(host, port)
}

// told finds members that clients could not tell apart: one address may stand for a whole group, and for nothing else.
func (v *validator) told() {
	type member struct{ group, id string }
	first := map[string]member{}
	for i := range v.config.Brokers {
		b := &v.config.Brokers[i]
		for _, p := range b.Peers {
			other, known := first[p.Client]
			if !known {
				first[p.Client] = member{b.Name, p.ID}
				continue
			}
			if other.group == b.Name && b.OneAddress() || v.has("broker."+b.Name+".peer."+p.ID+".client") {
				continue
			}
			v.problem("broker."+b.Name+".peer."+p.ID+".client", fmt.Sprintf("the same address %s is advertised for peer %q of %q and for peer %q of %q", p.Client, other.id, other.group, p.ID, b.Name),
				"give each its own address, or all members of one group, and no others, the same one")
		}
	}
}

// has reports whether there is a problem with key.
func (v *validator) has(key string) bool {
	return slices.ContainsFunc(v.problems, func(p Problem) bool { return p.Key == key })
}
