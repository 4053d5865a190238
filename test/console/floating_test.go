package console

import (
	"testing"

	adminport "github.com/raftmq/raftmq/console"
)

func TestFloatingAddressesAreShownAsAllNodesSeeThem(t *testing.T) {
	t.Parallel()
	c := newFaultyCluster(t, "g", "g")
	for _, n := range c.nodes {
		n.floating = []adminport.FloatingAddress{
			{Address: "192.0.2.20", Owner: "n0", Holders: []string{"n0"}},
			{Address: "192.0.2.21", Owner: "n1", Holders: []string{n.name}},
			{Address: "192.0.2.22", Owner: "n2", Holders: []string{"n1"}},
			{Address: "192.0.2.23", Owner: "n3", Holders: []string{}},
		}
	}
	p := open(t, c.up().nodes[0].admin, "en")
	p.visit(calmOverview)
	p.showsFinding("address_contested", "192.0.2.21", "n0, n1")
	p.showsFinding("address_taken_over", "n1 holds the floating address 192.0.2.22 of n2")
	p.showsFinding("address_unheld", "192.0.2.23 of n3")
	p.press("Nodes")
	p.reads("Floating addresses", "192.0.2.20", "n0, n1", "n1 (stand-in)", "Nobody")
}
