package histories

import (
	"strings"
	"testing"
)

func TestARolloutWaitsOnlyIfItWouldStopABrokerGroup(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	withManual(t, func(m *manual) {
		const check = "cluster check-rollout -c cluster.hcl --timeout 20s"
		passes := func() { m.expect(m.workstation.run("raftmq "+check), "no working broker group loses", 1) }
		m.deploy()
		passes()
		m.nodes[2].stopUnit("raftmq-broker") // as after an upgrade that has broken its first pod
		passes()
		m.nodes[2].startUnit("raftmq-broker")
		m.workstation.run("raftmq cluster status")
		m.nodes[0].stopUnit("raftmq-broker")
		if _, err := m.workstation.raftmq(check); err == nil || !strings.Contains(err.Error(), "while n2 restarts") {
			m.T.Fatalf("without n0: %v", err)
		}
		const prepare = "cluster scale 3 --prepare count -c cluster.hcl --timeout 5s" // as the chart's job checks
		m.workstation.write("count", "3")
		m.workstation.run("raftmq " + prepare)
		if _, err := m.workstation.raftmq(prepare, "CHECK_ROLLOUT_UNLESS=missing"); err == nil || !strings.Contains(err.Error(), "while n2 restarts") {
			m.T.Fatalf("the job, without n0: %v", err)
		}
		m.expect(m.workstation.run("raftmq "+check+" --unless cluster.hcl"), "no pod restarts", 1)
		m.nodes[1].stopUnit("raftmq-broker") // nothing is left to protect
		passes()
	})
}
