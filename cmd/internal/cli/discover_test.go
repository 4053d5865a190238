package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/test/harness"
)

// The NameServer either still lists the killed broker group or reports it as absent. The outcome is the same.
func TestNameServerDiscoveryDoesNotHideABrokerGroupThatIsDown(t *testing.T) {
	t.Parallel()
	c := commandtest.StartCluster(t, commandtest.ClusterOptions{Groups: 2, Nodes: 1})
	harness.MustRun(t, "dev", "kill", "n1", "--dir", c.Dir)
	var r harness.Result
	answered := func(args ...string) {
		t.Helper()
		harness.Eventually(t, "the admin port of n0 to answer", func() bool {
			r = c.Client(args...)
			return !strings.HasPrefix(r.Stderr, "error: no admin port")
		})
	}
	answered("cluster", "status")
	if r.Code != 3 || !strings.Contains(r.Stderr, "RaftNode01") {
		t.Errorf("cluster status: %+v", r)
	}
	answered("backup", "create", filepath.Join(t.TempDir(), "backup"))
	if r.Code != command.ExitUsage ||
		!strings.Contains(r.Stderr, "--group RaftNode00|RaftNode01") {
		t.Errorf("backup create without --group: %+v", r)
	}
}
