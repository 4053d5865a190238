package catalogserver

import (
	"testing"

	"github.com/raftmq/raftmq/broker/state"
)

// led returns p after a number of leaders, each of which has issued ten revisions.
func led(p point, leaders int) point {
	for range leaders {
		p = point{p.branched(p.revision), p.revision + 10}
	}
	return p
}

func TestCommonRevision(t *testing.T) {
	upgraded := point{HistoryIn(Records{}, "epoch"), 5}
	base := led(upgraded, 2)
	for name, c := range map[string]struct {
		p, q point
		want uint64
	}{
		"equal":                        {base, base, 25},
		"from before the upgrade":      {upgraded, base, 5},
		"the end of a branch was lost": {base, led(point{base.History, 18}, 3), 18},
		"both went on":                 {led(base, 1), led(base, 2), 25},
		"forgotten":                    {base, led(base, 2*historyMax), 25},
	} {
		if a, b := c.p.common(c.q), c.q.common(c.p); a != c.want || b != c.want {
			t.Errorf("%s: %d and %d, want %d", name, a, b, c.want)
		}
	}
}

func TestAMergeLeavesAUserAndTheTopicsOfOthers(t *testing.T) {
	record := func(kind, scope, name string) *state.CatalogRecord {
		return &state.CatalogRecord{CatalogKey: state.CatalogKey{Kind: kind, Scope: scope, Name: name}, Value: "x", Revision: 1, Created: 1}
	}
	base, g0, g1, own := point{HistoryIn(Records{}, "epoch"), 5}, membership("g0"), membership("g1"), record(KindTopic, "g1", "orders")
	catalog := Index([]*state.CatalogRecord{g0, g1, record(KindAccess, "", "User:a"), record(KindTopic, "g0", "orders"), own})
	copied := Index([]*state.CatalogRecord{g0, g1, record(KindAccess, "", "User:b"), ownerRecord("g1")})
	if changes := lostChanges(led(base, 1), catalog, &offer{led(base, 1), copied, "g1"}); len(changes) != 1 || *changes[0] != *tombstone(own.CatalogKey) {
		t.Errorf("changes %v", Index(changes))
	}
}
