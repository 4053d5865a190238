package health

import (
	"slices"
	"testing"
)

func TestCatalogRules(t *testing.T) {
	following := Catalog{Following: true}
	for name, c := range map[string]struct {
		first, second Catalog
		want          []string
	}{
		"no catalog":                       {},
		"in sync":                          {following, following, nil},
		"a fail-over of the catalog group": {following, Catalog{Following: true, Problem: "no leader", Failing: CatalogBehindAfter - 1}, nil},
		"cut off":                          {following, Catalog{Following: true, Problem: "timeout", Failing: CatalogBehindAfter}, []string{CatalogBehind.ID}},
		"new":                              {Catalog{}, Catalog{Joining: true}, []string{CatalogJoining.ID}},
		"left out":                         {following, Catalog{}, []string{CatalogNotAdopted.ID}},
	} {
		var got []string
		for _, f := range CheckNodes([]Group{{Name: "g0", Leader: &Member{Serving: true, Catalog: c.first}},
			{Name: "g1", Leader: &Member{Serving: true, Catalog: c.second}}}) {
			got = append(got, f.ID)
			if f.Params["group"] != "g1" || f.Detail != c.second.Problem {
				t.Errorf("%s: %+v", name, f)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
