package nodes

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/nodes/layout"
)

func TestWhichProcessHoldsANodesName(t *testing.T) {
	type report struct {
		second  int64
		nodeID  string
		started int64
		want    claimResult
	}
	for name, reports := range map[string][]report{
		"a restart":    {{0, "known", 1, claimHolds}, {1, "known", 2, claimHolds}, {2, "known", 2, claimHolds}},
		"a wiped disk": {{0, "known", 1, claimHolds}, {1, "new", 2, claimPending}, {4, "new", 2, claimHolds}},
		"a second node, which reports first, and remains": {
			{0, "new", 1, claimPending}, {1, "known", 2, claimHolds}, {4, "new", 1, claimTaken}, {10, "new", 1, claimHolds},
		},
		"a cloned directory": {{0, "known", 2, claimHolds}, {1, "known", 1, claimHolds}, {2, "known", 2, claimTaken}, {3, "known", 1, claimHolds}},
	} {
		var c claims
		for _, r := range reports {
			if got, _ := c.enter(&layout.Report{Node: "n0", NodeID: r.nodeID, Started: r.started}, "known", time.Unix(r.second, 0)); got != r.want {
				t.Errorf("%s: %+v gives %d", name, r, got)
			}
		}
	}
}
