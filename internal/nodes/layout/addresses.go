package layout

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/internal/hostport"
)

const (
	// portStride is the distance between the ports of members that share a machine.
	portStride = 10
	// vipOffset is how far below its client port a member may listen for old clients.
	vipOffset = 2
	portMax   = 65535
)

// split takes apart an address of the layout. Unlike hostport.Split it accepts any port, so that a caller can report
// one that it has computed and that is too high.
func split(address string) (host string, port int) {
	colon := strings.LastIndexByte(address, ':')
	port, _ = strconv.Atoi(address[colon+1:]) // an empty address has port 0
	return strings.Trim(address[:max(colon, 0)], "[]"), port
}

func join(host string, port int) string { return hostport.Join(host, port) }

func portOf(address string) int {
	_, port := split(address)
	return port
}

func isLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || (err == nil && ip.IsLoopback())
}

func sameMachine(a, b string) bool { return a == b || (isLoopback(a) && isLoopback(b)) }

// clientPort is the port on which the member listens for clients.
func (m *Member) clientPort() int { return portOf(cmp.Or(m.Listen, m.Client)) }

// usedPorts returns the ports that are or were in use on a machine (invariant 4).
func (l *Layout) usedPorts(host string) map[int]bool {
	used, here := map[int]bool{}, map[string]bool{}
	for _, address := range l.NameServers {
		if at, port := split(address); sameMachine(at, host) {
			used[port] = true
		}
	}
	for _, n := range l.Nodes {
		if sameMachine(n.Host, host) {
			here[n.Name], used[portOf(n.Admin)], used[portOf(n.GRPC)] = true, true, true
		}
	}
	for _, g := range l.Groups {
		for _, m := range g.Members {
			if here[m.Node] {
				used[portOf(m.Raft)], used[m.clientPort()], used[m.clientPort()-vipOffset] = true, true, true
			}
		}
	}
	return used
}

// listenAddress returns a listen address for a new node on host that resembles the one of an existing node. It returns
// "" if that has none.
func listenAddress(like, host string, stride int, used map[int]bool) string {
	if like == "" {
		return ""
	}
	bind, port := split(like)
	if ip, _ := netip.ParseAddr(bind); bind != "" && !ip.IsUnspecified() && (!isLoopback(bind) || isLoopback(host)) {
		bind = host
	}
	for port != 0 && used[port] {
		port += stride
	}
	used[port] = true
	return join(bind, port)
}

// addMember gives g a member on a node. It comes last, because the first member of a list may bootstrap the broker
// group. A node that had a member of g before gets the same ports again.
func (l *Layout) addMember(g *Group, node string) {
	var m Member
	if former := g.Member(node); former != nil {
		m = *former
		m.Removed = 0
		m.Lineage = ""
		m.Membership = Membership{}
	} else {
		m = l.newMember(g, l.Node(node))
	}
	g.Members = append(slices.DeleteFunc(g.Members, func(other Member) bool { return other.Node == node }), m)
}

// newMember chooses the first free ports from the broker group's usual ones on. If the members share a client address,
// the new one does, too.
func (l *Layout) newMember(g *Group, n *Node) Member {
	usual := l.Groups[0].Members[0]
	if len(g.Members) > 0 {
		usual = g.Members[0]
	}
	client := usual.clientPort()
	raft := portOf(usual.Raft)
	used := l.usedPorts(n.Host)
	if n.Port != 0 {
		client, raft = n.Port+vipOffset, n.Port+vipOffset+1
	}
	for used[client] || used[client-vipOffset] {
		client += portStride
	}
	for used[raft] || raft == client || raft == client-vipOffset {
		raft += portStride
	}
	m := Member{Node: n.Name, Raft: join(n.RaftHost, raft), Client: join(n.Host, client), Views: g.sharedViews()}
	if running := g.Running(); len(running) > 1 && running[0].Client == running[1].Client {
		m.Client, m.Listen = running[0].Client, join("", client)
	}
	return m
}
