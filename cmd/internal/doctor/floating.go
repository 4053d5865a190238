package doctor

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/node/floating"
	"github.com/raftmq/raftmq/cmd/internal/node/floating/netif"
	"github.com/raftmq/raftmq/cmd/internal/node/tlsport"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/health"
)

const checkFloating = "floating addresses"

// floatingConditions checks what the machine of a node needs for floating addresses.
func floatingConditions(r *report, m *machine, found *console.Nodes) {
	c := m.config
	if !c.Floating.Enabled || m.apart {
		return
	}

	nodes := floating.NodesOf(c)
	addresses := floating.Addresses(nodes)
	if len(nodes) < 3 {
		r.warn(checkFloating, m.node, "no address can move, because that needs the votes of a majority of the nodes", "use at least three nodes")
	}
	if !c.FloatingAddress(m.node).IsValid() {
		r.warn(checkFloating, m.node, "it has no floating address", "replace it by a node that is added with --host FLOATING_ADDRESS --raft-host HOST")
	}
	floatingCertificate(r, m, addresses)

	device, err := netif.Find(c.Floating.Interface, addresses)
	if err != nil {
		r.wrong(checkFloating, m.node, err.Error(), "")
		return
	}
	r.ok(checkFloating, m.node, "they use the interface %s", device.Name)
	for _, address := range addresses {
		if on, err := netif.Find(c.Floating.Interface, []netip.Addr{address}); err != nil || on.Index != device.Index {
			r.wrong(checkFloating, address.String(), "it is not in the network of "+device.Name, "use addresses of one network")
		}
	}

	if err := netif.CheckCapabilities(); err != nil && !m.runs { // a broker without them does not start
		r.warn(checkFloating, m.node, "the broker needs CAP_NET_ADMIN and CAP_NET_RAW, which this user lacks", netif.CapabilityAdvice)
	}
	floatingNeighbours(r, m.node, device, addresses, found)
}

func floatingCertificate(r *report, m *machine, addresses []netip.Addr) {
	t := m.config.TLS.Of(m.node)
	if t.CertFile == "" {
		return
	}
	leaf, err := tlsport.ReadLeaf(t.CertFile)
	if err != nil {
		r.warn(checkFloating, t.CertFile, "the certificate was not checked: "+err.Error(), "")
		return
	}
	if lacking := slices.DeleteFunc(slices.Clone(addresses), func(a netip.Addr) bool { return leaf.VerifyHostname(a.String()) == nil }); len(lacking) > 0 {
		r.warn(checkFloating, t.CertFile, fmt.Sprintf("it is not valid for %v, so clients that verify it refuse %s there", lacking, m.node),
			"issue one that also lists all floating addresses: raftmq config certificate "+m.node+" --hosts HOSTS")
	}
}

// floatingNeighbours compares who answers ARP requests with who should.
func floatingNeighbours(r *report, node string, device *net.Interface, addresses []netip.Addr, found *console.Nodes) {
	answers, err := netif.Probe(device, addresses)
	if err != nil {
		r.warn(checkFloating, node, "other machines were not checked for the same addresses: "+err.Error(), "run raftmq doctor as root")
		return
	}
	for _, address := range addresses {
		var others []string
		for _, a := range found.Floating {
			if a.Address == address.String() {
				others = slices.DeleteFunc(slices.Clone(a.Holders), func(holder string) bool { return holder == node })
			}
		}
		switch machines := answers[address]; {
		case len(machines) > len(others) && len(found.Denied) == 0:
			r.wrong(checkFloating, address.String(), "a machine that is not known to hold it answers for it; the answers came from "+strings.Join(machines, ", "),
				"choose an unused address, and exclude it from DHCP")
		case len(machines) < len(others):
			r.wrong(checkFloating, address.String(), "ARP requests from "+node+" do not reach "+strings.Join(others, ", "),
				"put all nodes on one layer-2 network, or use a load balancer")
		}
	}
}

// floatingHolders checks where the addresses are, and that every running node knows it.
func floatingHolders(ctx context.Context, r *report, found *console.Nodes) {
	if len(found.Floating) == 0 {
		return
	}
	for _, a := range found.Floating {
		switch f := health.NewReport(health.CheckAddress(a.Address, a.Owner, a.Holders)).Findings; {
		case len(f) == 0:
			r.ok(checkFloating, a.Address, "%s holds its own address", a.Owner)
		case f[0].ID == health.AddressTakenOver.ID:
			r.warn(checkFloating, a.Address, f[0].Summary, f[0].Action)
		default:
			r.wrong(checkFloating, a.Address, f[0].Summary, f[0].Action)
		}
	}

	ctx, cancel := command.WithTimeout(ctx, command.LookTimeout)
	defer cancel()
	asked := map[string]bool{}
	for _, m := range found.Members {
		if asked[m.Node] {
			continue
		}
		asked[m.Node] = true
		process, _ := found.Client(m.Admin).Process(ctx) // the check of the members reports a failure
		for _, a := range process.Floating {
			if holders := found.HoldersOf(a.Owner); len(a.Holders) == 0 && len(holders) > 0 {
				r.wrong(checkFloating, m.Node, "it gets no votes from "+strings.Join(holders, ", "), "open floating.port between the nodes")
			}
		}
	}
}
