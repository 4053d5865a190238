package cluster

import (
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/admin"
)

func TestStatusHasACatalogColumnOnlyWithACatalog(t *testing.T) {
	lastColumn := func(views ...console.MemberView) (cells []string) {
		var nodes console.Nodes
		for _, v := range views {
			v.Recovered, v.Serving = true, true
			nodes.Members = append(nodes.Members, console.NodeMember{MemberView: v})
		}
		for _, row := range statusTable(&nodes) {
			cells = append(cells, row[len(row)-1])
		}
		return cells
	}
	if got := lastColumn(console.MemberView{}); got[0] != "NOTE" {
		t.Errorf("without a catalog: %q", got)
	}
	if got := lastColumn(console.MemberView{ClusterID: "id"}, console.MemberView{}); !slices.Equal(got, []string{"CLUSTER", "id", "-"}) {
		t.Errorf("with a cluster id: %q", got)
	}
	got := lastColumn(console.MemberView{Catalog: "following", CatalogRevision: 7},
		console.MemberView{Catalog: "joining", CatalogProblem: "secrets differ"}, console.MemberView{})
	if want := []string{"CATALOG", "revision 7", "joining, cannot sync: secrets differ", "not adopted"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAdoptPrintsConflictsOrWhatItDoes(t *testing.T) {
	conflict := admin.Conflict{Kind: "access", Name: "User:shop", Variants: [][]string{{"g0", "g2"}, {"g3"}}, Missing: []string{"g1"}}
	for want, result := range map[string]adoption{
		"in g0, g2; different in g3; missing in g1\n":             {Adoption: &admin.Adoption{Adopt: []string{"g0"}, Conflicts: []admin.Conflict{conflict}}},
		"would be adopted into the catalog in g0: g0, g1\n":       {Adoption: &admin.Adoption{CatalogGroup: "g0", Adopt: []string{"g0", "g1"}}},
		"adopted into the catalog in g0: g1\n":                    {Adoption: &admin.Adoption{CatalogGroup: "g0", Adopt: []string{"g1"}}, Done: true},
		"nothing to adopt: the catalog in g0 is followed by g0\n": {Adoption: &admin.Adoption{CatalogGroup: "g0", Following: []string{"g0"}}, Done: true},
	} {
		var out strings.Builder
		new(adoptCommand).print(&out, result)
		if !strings.HasSuffix(out.String(), want) {
			t.Errorf("got %q, want it to end with %q", out.String(), want)
		}
	}
}

func TestStatusNamesBrokerGroupsThatItDidNotCheck(t *testing.T) {
	f := &console.Nodes{Members: []console.NodeMember{{MemberView: console.MemberView{Group: "g0"}}}, Known: []string{"g0"}}
	if got := uncheckedNotice(f); got != "" {
		t.Errorf("all broker groups answered, but the notice is %q", got)
	}
	f.Known = []string{"g2", "g0", "g1", "g2"}
	if got, want := uncheckedNotice(f), "broker groups on other nodes were not checked: g1, g2; use -c or -n to see the whole cluster\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestANarrowStatusKeepsTheColumnsWithSomethingUnusual(t *testing.T) {
	usual := console.NodeMember{MemberView: console.MemberView{Catalog: "following"}}
	for title, change := range map[string]func(*console.NodeMember){
		"CLUSTER": func(m *console.NodeMember) { m.ClusterID = "other" },
		"CATALOG": func(m *console.NodeMember) { m.CatalogProblem = "secrets differ" },
		"FLUSH":   func(m *console.NodeMember) { m.Flush = "async" },
		"LEVEL":   func(m *console.NodeMember) { m.Level++ },
		"BUILD":   func(m *console.NodeMember) { m.Build = "0.9.0" },
	} {
		members := []console.NodeMember{usual, usual}
		before := optionalColumns(members)
		change(&members[1])
		if after := optionalColumns(members); slices.Contains(after, title) || len(after) != len(before)-1 {
			t.Errorf("with an unusual %s, the optional columns change from %q to %q", title, before, after)
		}
	}
}
