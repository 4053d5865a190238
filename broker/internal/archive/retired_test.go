package archive

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/tier/backup"
)

func TestOnlyRetiredAndStoppedBrokerGroupsOfThisClusterExpire(t *testing.T) {
	before, by, after := time.Unix(1, 0), time.Unix(2, 0), time.Unix(3, 0)
	catalog := backup.Entry{Cluster: "c", Group: "g0", Retired: map[string]time.Time{"g0": before, "old": before, "recent": after}}
	for name, e := range map[string]backup.Entry{
		"expired":            {Cluster: "c", Group: "old", Alive: before},
		"still running":      {Cluster: "c", Group: "old", Alive: after},
		"of another cluster": {Cluster: "d", Group: "old", Alive: before},
		"just retired":       {Cluster: "c", Group: "recent", Alive: before},
		"only down":          {Cluster: "c", Group: "g1", Alive: before},
		"the catalog group":  {Cluster: "c", Group: "g0", Alive: before},
	} {
		if got := hasExpired(e, catalog, by); got != (name == "expired") {
			t.Errorf("%s: %v", name, got)
		}
	}
}
