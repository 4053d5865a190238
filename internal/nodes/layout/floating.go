package layout

import (
	"cmp"
	"fmt"
	"net/netip"
)

// checkFloating returns why a node cannot be added to a cluster with floating addresses. The node would announce its
// Host on the network, and so cut off whoever has that address.
func (l *Layout) checkFloating(n Node) error {
	if l.Has(n.Name) {
		return nil
	}
	if removed := l.Node(n.Name); removed != nil {
		n = *removed
	}
	if ip, _ := netip.ParseAddr(n.Host); !ip.Is4() || !ip.IsGlobalUnicast() || cmp.Or(n.RaftHost, n.Host) == n.Host {
		return fmt.Errorf("this cluster has floating addresses: give %s an unused IPv4 address with --host, and that of its machine with --raft-host", n.Name)
	}
	for _, address := range l.NameServers {
		if host, _ := split(address); host == n.Host {
			return fmt.Errorf("%s cannot float, because a NameServer uses it", host)
		}
	}
	for _, other := range l.Nodes {
		for _, host := range []string{n.Host, n.RaftHost} {
			if other.State != Removed && (host == other.Host || host == other.RaftHost) {
				return fmt.Errorf("%s belongs to node %s; each node needs its own machine and its own floating address", host, other.Name)
			}
		}
	}
	return nil
}
