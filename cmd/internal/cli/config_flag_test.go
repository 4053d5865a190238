package cli

import (
	"strings"
	"testing"

	"github.com/raftmq/raftmq/test/harness"
)

func TestAClusterFileAfterCPointsToConfig(t *testing.T) {
	if testing.Short() {
		t.Skip("starts processes")
	}
	for _, kind := range []string{"produce", "e2e", "failover"} {
		if r := harness.Run(t, "bench", kind, "-c", "cluster.hcl"); r.Code != 2 || !strings.Contains(r.Stderr, "give a cluster file with --config") {
			t.Errorf("%s: %+v", kind, r)
		}
	}
}
