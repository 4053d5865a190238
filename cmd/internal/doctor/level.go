package doctor

import (
	"fmt"

	"github.com/raftmq/raftmq/console"
)

// heldLevel reminds the operator of feature_level_max, and says if it was set too late.
func heldLevel(r *report, held uint32, found *console.Nodes) {
	if held == 0 {
		return
	}
	const release = "remove feature_level_max from the cluster file on all nodes, and reload them"
	for _, m := range found.Members {
		if m.Level > held {
			r.warn("feature level", m.Group, fmt.Sprintf("it is at level %d already, and cannot go back to %d", m.Level, held), release)
			return
		}
	}
	r.warn("feature level", "the cluster", fmt.Sprintf("it is held at %d, so newer features are off", held), "once you trust this release, "+release)
}
