package layout

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/internal/hostport"
)

// viewsMax is the most client views that a NameServer accepts of a member.
const viewsMax = 256

// Views are the addresses for clients in certain networks, as sorted NETWORK=ADDRESS entries between semicolons.
type Views string

// ViewsOf returns the views with these addresses, by network.
func ViewsOf(addresses map[string]string) Views {
	var entries []string
	for network, address := range addresses {
		if prefix, err := netip.ParsePrefix(network); err == nil {
			network = prefix.Masked().String()
		}
		entries = append(entries, network+"="+address)
	}
	slices.Sort(entries)
	return Views(strings.Join(entries, ";"))
}

// Map returns the addresses by network.
func (v Views) Map() map[string]string {
	addresses := map[string]string{}
	for entry := range strings.SplitSeq(string(v), ";") {
		if network, address, _ := strings.Cut(entry, "="); entry != "" {
			addresses[network] = address
		}
	}
	return addresses
}

// ParseViews reads the views of a node: NETWORK=HOST, NETWORK=HOST:PORT, or NETWORK= to delete one.
func ParseViews(entries []string) (Views, error) {
	addresses := map[string]string{}
	for _, entry := range entries {
		network, address, found := strings.Cut(entry, "=")
		_, err := netip.ParsePrefix(network)
		if _, _, valid := splitView(address); !found || err != nil || (!valid && address != "") {
			return "", fmt.Errorf("%q is not a client view: write NETWORK=HOST or NETWORK=HOST:PORT, e.g. 192.168.0.0/16=192.168.1.13", entry)
		}
		addresses[network] = address
	}
	return ViewsOf(addresses), nil
}

// splitView splits an address whose port is optional.
func splitView(address string) (host string, port int, valid bool) {
	host = strings.Trim(address, "[]")
	if _, err := netip.ParseAddr(host); err == nil || !strings.Contains(address, ":") {
		return host, 0, hostport.IsHost(host)
	}
	host, port = split(address) // which also reads an IPv6 address and a port without brackets
	return host, port, hostport.IsHost(host) && port > 0 && port <= portMax
}

// setViews changes the views of a node.
func (l *Layout) setViews(n *Node, asked Views) error {
	if asked == "" {
		return nil
	}
	asked, err := ParseViews(strings.Split(string(asked), ";"))
	if err != nil {
		return err
	}
	views := n.Views.Map()
	maps.Copy(views, asked.Map())
	maps.DeleteFunc(views, func(_, address string) bool { return address == "" })
	if len(views) > viewsMax {
		return fmt.Errorf("a node has at most %d client views", viewsMax)
	}
	n.Views = ViewsOf(views)
	if n.ViewPort == 0 {
		first := l.Groups[0].Member(n.Name)
		if first == nil {
			first = new(l.newMember(&l.Groups[0], n))
		}
		n.ViewPort = first.clientPort()
	}
	return nil
}

// MemberViews returns a member's addresses by network: its own, and those that follow from the views of its node.
func (l *Layout) MemberViews(m *Member) map[string]string {
	views := m.Views.Map()
	if n := l.Node(m.Node); n != nil {
		for network, address := range n.Views.Map() {
			host, port, _ := splitView(address)
			if port == 0 {
				port = n.ViewPort
			}
			if port += m.clientPort() - n.ViewPort; views[network] == "" && port > 0 && port <= portMax {
				views[network] = join(host, port)
			}
		}
	}
	return views
}

// sharedViews returns the views in which all members have one address, such as that of a load balancer.
func (g *Group) sharedViews() Views {
	running := g.Running()
	if len(running) < 2 {
		return ""
	}
	shared := running[0].Views.Map()
	for _, m := range running[1:] {
		views := m.Views.Map()
		maps.DeleteFunc(shared, func(network, address string) bool { return views[network] != address })
	}
	return ViewsOf(shared)
}

// checkViews returns an error if l plans a member, which before does not, that some clients of its broker group could
// not reach. A new broker group has the clients of the catalog group.
func (l *Layout) checkViews(before *Layout) error {
	planned, final := before.Final(), l.Final()
	for _, g := range final.Groups {
		was, like := planned.Group(g.Name), before.Group(g.Name)
		if like == nil {
			like = &before.Groups[0]
		}
		for _, m := range g.Running() {
			isUnchanged := func() bool { return was.RunsOn(m.Node) && l.Node(m.Node).Views == before.Node(m.Node).Views }
			if was != nil && (like.RunsOn(m.Node) || isUnchanged()) {
				continue
			}
			if network := before.missingView(like, final.MemberViews(&m)); network != "" {
				return fmt.Errorf("node %s has no address for the clients of broker group %s in %s; give it one with: raftmq node add %[1]s --client-view %[3]s=HOST",
					m.Node, g.Name, network)
			}
		}
	}
	return nil
}

// missingView returns a network for which a member of g has an address and views has none, or "".
func (l *Layout) missingView(g *Group, views map[string]string) string {
	for _, m := range g.Running() {
		for _, network := range slices.Sorted(maps.Keys(l.MemberViews(&m))) {
			if views[network] == "" {
				return network
			}
		}
	}
	return ""
}
