package cli

import (
	"strings"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/test/harness"
)

func TestNoCommandWaitsForTheNodeOfARetiredGroup(t *testing.T) {
	if testing.Short() {
		t.Skip("starts processes")
	}
	t.Parallel()
	c := sharedNodes{commandtest.StartCluster(t, commandtest.ClusterOptions{Groups: 2, Nodes: 1}), t}
	c.until(0, "topic", "create", "orders")
	stopped := c.member("n1", "RaftNode01")
	c.until(0, "dev", "kill", stopped.ID)
	c.until(0, "cluster", "retire-group", stopped.Group, "--force", "--yes")
	harness.Eventually(t, "the node layout has the retirement", func() bool { return len(statusOf(t, c.Dir).Nodes) == 1 })

	c.until(0, "cluster", "status")
	if r := harness.Run(t, "doctor", "--dir", c.Dir); strings.Contains(r.Stdout+r.Stderr, stopped.Admin) {
		t.Errorf("doctor misses the node: %+v", r)
	}
	c.until(0, "dev", "down")
	c.until(0, "dev", "up")
	c.until(0, "cluster", "status")
}
