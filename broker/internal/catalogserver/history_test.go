package catalogserver

import (
	"fmt"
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

func record(kind, scope, name string) *state.CatalogRecord {
	return &state.CatalogRecord{CatalogKey: state.CatalogKey{Kind: kind, Scope: scope, Name: name}, Value: "x", Revision: 1, Created: 1}
}

func TestAMergeLeavesTheTopicsOfOthers(t *testing.T) {
	base, own := point{HistoryIn(Records{}, "epoch"), 5}, record(KindTopic, "g1", "orders")
	g0, g1 := record(KindBrokerGroup, "g0", "g0"), record(KindBrokerGroup, "g1", "g1")
	catalog := &offer{led(base, 1), Index([]*state.CatalogRecord{g0, g1, record(KindTopic, "g0", "orders"), own}), "g0"}
	copied := &offer{led(base, 1), Index([]*state.CatalogRecord{g0, g1, ownerRecord("g1")}), "g1"}
	if changes := lostChanges(catalog, copied); len(changes) != 1 || *changes[0] != *tombstone(own.CatalogKey) {
		t.Errorf("changes %v", Index(changes))
	}
}

func TestRevisionsOfUnrelatedCatalogsAreNotCompared(t *testing.T) {
	own, leftOut := offerIn(&Request{Epoch: "adopted", Revision: 5}), offerIn(&Request{Epoch: "abandoned", Revision: 500})
	if leftOut.isNewerThan(own) {
		t.Error("the copy of a broker group that was left out of an adoption replaces the catalog")
	}
}

func TestTheOldestStampsAreDropped(t *testing.T) {
	var all []*state.CatalogRecord
	for n := uint64(stampsMax); n > 0; n-- {
		all = append(all, &state.CatalogRecord{CatalogKey: state.CatalogKey{Name: fmt.Sprint(n)}, Revision: n})
	}
	if early, dropped := surplusStamps(all[1:]), surplusStamps(all); early != nil || len(dropped) != stampsMax/10 || dropped[0].Name != "1" {
		t.Errorf("%d and %d stamps are dropped", len(early), len(dropped))
	}
}
