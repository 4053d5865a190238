package config

import (
	"fmt"
	"net/netip"
	"time"
)

// Floating configures floating addresses: the host in a node's client addresses moves to another node while it is down.
type Floating struct {
	Enabled   bool          `key:"enabled" doc:"Treat the host in each node's client addresses as a floating IPv4 address, which another node takes over while that node is down. Needs Linux, one layer-2 network, CAP_NET_ADMIN and CAP_NET_RAW"`
	Interface string        `key:"interface" doc:"Network interface for the floating addresses. Empty: the one whose network contains them"`
	Port      int           `key:"port" min:"1" max:"65535" doc:"TCP port on the host of each node's Raft addresses, on which the nodes vote and relay clients"`
	Timeout   time.Duration `key:"timeout" min:"500ms" max:"10s" doc:"Time without contact after which a node loses its address. The address of a process that has ended moves at once"`
}

// hostsOf returns the hosts at which clients and other nodes reach a node.
func (c *Config) hostsOf(node string) (client, raft string) {
	client, raft = c.NodeHosts(node)
	if l := c.Layout(); raft == "" && l != nil && l.Node(node) != nil {
		client, raft = l.Node(node).Host, l.Node(node).RaftHost
	}
	return client, raft
}

// FloatingAddress returns the floating address of a node. It is invalid if the node has none.
func (c *Config) FloatingAddress(node string) netip.Addr {
	client, raft := c.hostsOf(node)
	if ip, _ := netip.ParseAddr(client); c.Floating.Enabled && ip.Is4() && ip.IsGlobalUnicast() && client != raft {
		return ip
	}
	return netip.Addr{}
}

// FloatingPeer returns where other nodes reach a node to vote on floating addresses.
func (c *Config) FloatingPeer(node string) string {
	_, raft := c.hostsOf(node)
	return JoinAddress(raft, c.Floating.Port)
}

// onFixedHost replaces a node's floating address in address by the host of its Raft addresses.
func (c *Config) onFixedHost(node, address string) string {
	if host, port, _ := SplitAddress(address); c.Floating.Enabled && host == c.FloatingAddress(node).String() {
		return JoinAddress(c.host(node), port)
	}
	return address
}

// floatingUses lists the ports that floating addresses need.
func (c *Config) floatingUses() (all []use) {
	if c.Floating.Enabled {
		for _, node := range c.Nodes() {
			all = append(all, use{"floating.port", fmt.Sprintf("floating.port of node %q", node), c.FloatingPeer(node)})
		}
	}
	return all
}

func (v *validator) floating() {
	c := v.config
	if !c.Floating.Enabled {
		return
	}
	if c.Tier.Rehearsal {
		v.problem("floating.enabled", "a rehearsal could take the floating addresses of the real cluster", "turn floating.enabled off, and advertise fixed addresses")
	}

	users := map[string]string{} // by host
	use := func(address, user string) {
		host, _, _ := SplitAddress(address)
		users[host] = user
	}
	for _, address := range c.Namesrv.Addrs {
		use(address, "a NameServer")
	}
	for i := range c.Brokers {
		for _, p := range c.Brokers[i].Peers {
			use(p.Admin, fmt.Sprintf("the admin port of node %q", p.ID))
			use(p.Raft, fmt.Sprintf("Raft on node %q", p.ID))
		}
		v.floatingListen("broker."+c.Brokers[i].Name+".listen", JoinAddress(c.Brokers[i].Listen, 1))
	}
	v.floatingListen("grpc.listen", c.GRPC.Listen)

	machines := map[string]string{}
	for _, node := range c.Nodes() {
		own, raft := c.hostsOf(node)
		if other := machines[raft]; other != "" {
			v.problem("floating.enabled", fmt.Sprintf("nodes %q and %q share the machine %s", other, node, raft), "floating addresses need one node per machine")
		}
		for i, g := range c.Groups(node) {
			p, key := g.Peer(node), "broker."+g.Name+".peer."+node+".client"
			switch host, _, _ := SplitAddress(p.Client); {
			case g.OneAddress():
				v.problem(key, fmt.Sprintf("the members of %q share one client address, which cannot float", g.Name), floatingHint)
			case host != own:
				v.problem(key, fmt.Sprintf("node %q has the client hosts %s and %s", node, own, host), "use its floating address in all its broker groups")
			case p.Listen != "":
				v.problem(key+"_listen", fmt.Sprintf("node %q has client_listen and a floating address", node), "remove client_listen")
			case i > 0:
			case users[host] != "":
				v.problem(key, fmt.Sprintf("%s cannot be the floating address of node %q: %s uses it", host, node, users[host]), floatingHint)
			case !c.FloatingAddress(node).IsValid():
				v.problem(key, fmt.Sprintf("%s cannot be the floating address of node %q", host, node), floatingHint)
			}
		}
		machines[raft], users[own] = node, fmt.Sprintf("node %q", node)
	}
}

const floatingHint = "give each node an unused IPv4 address in the network of the machines"

// floatingListen refuses a listen address that would keep a node from serving the addresses of others.
func (v *validator) floatingListen(key, address string) {
	host, _, _ := SplitAddress(address)
	if ip, _ := netip.ParseAddr(host); host != "" && !ip.IsUnspecified() {
		v.problem(key, fmt.Sprintf("%s binds only %s, but floating addresses come and go", key, host), "listen on all interfaces")
	}
}
