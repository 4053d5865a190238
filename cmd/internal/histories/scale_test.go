package histories

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/test/simcluster"
)

// TestScale does to a secure cluster what the job of the Helm chart does before and after the pods change.
func TestScale(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	withManual(t, func(m *manual) {
		job := func(args string) string {
			return m.workstation.run("raftmq cluster scale " + args + " -c cluster.hcl --timeout 5m")
		}
		expectMembers := func(want ...int) {
			var status layout.Status
			m.Must(json.Unmarshal([]byte(m.workstation.run("raftmq node list -o json")), &status))
			var got []int
			for _, n := range status.Nodes {
				got = append(got, len(n.Groups))
			}
			if !slices.Equal(got, want) || len(status.Moves) > 0 {
				m.T.Fatalf("want nodes with %v members and no moves: %+v", want, status)
			}
		}
		m.deploy()
		m.workstation.write("count", "3")
		m.expect(job("3 --prepare count"), "nothing to prepare", 1)

		job("4 --prepare count")
		expectMembers(3, 3, 3, 0)
		m.workstation.write("cluster.hcl", m.workstation.read("cluster.hcl")+`broker "RaftNode03" { port_offset = 30 }`+"\n")
		added := m.install(13)
		m.workstation.run("raftmq config certificate n3 --hosts " + added.host)
		m.workstation.run("raftmq config folders cluster.hcl n3 --join " + m.nodes[0].host + ":40911")
		m.workstation.run(m.block(copyBlock, "10.0.0.10", added.host, "n0", "n3")...)
		added.write("node.env", added.read("node.env")+"NODE_MACHINE=shared")
		added.startUnit("raftmq-broker")
		m.expect(job("4"), "added broker group RaftNode03", 1)
		expectMembers(3, 3, 3, 3)
		m.expect(job("4"), "added", 0)

		// n0 restarts with the new file, and on the machine of n3.
		m.workstation.run("scp cluster.hcl root@" + m.nodes[0].host + ":/etc/raftmq/")
		m.nodes[0].stopUnit("raftmq-broker")
		m.nodes[0].write("node.env", "RAFTMQ_NODE=n0 NODE_MACHINE=shared")
		m.nodes[0].startUnit("raftmq-broker")
		m.UntilEvery(time.Second, func() string {
			report, _ := m.workstation.raftmq("doctor")
			return simcluster.Unless(strings.Contains(report, "share the machine shared"), "doctor says:\n%s", report)
		})

		m.workstation.write("count", "4")
		job("3 --prepare count")
		added.destroy()
		job("3")
		expectMembers(4, 4, 4)
		m.checkOrders()
	})
}
