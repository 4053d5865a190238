package health

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// checkCredentials names the members that could not connect again. Of two that disagree, it blames the one that
// disagrees with more members. Servers outside the broker group count only if its members agree, because a node with
// old files would otherwise make all others look wrong.
func checkCredentials(g *Group) (found []Finding) {
	conflicts := map[string]map[string]string{} // by both nodes in either order, the error
	note := func(node, other, why string) {
		if conflicts[node] == nil {
			conflicts[node] = map[string]string{}
		}
		conflicts[node][other] = why
	}

	for _, m := range g.Members {
		for other, why := range m.CredentialErrors {
			if isAddress := strings.Contains(other, ":"); !isAddress {
				note(m.Node, other, why)
				note(other, m.Node, why)
			}
		}
	}
	if len(conflicts) == 0 {
		for _, m := range g.Members {
			conflicts[m.Node] = m.CredentialErrors
		}
	}

	mostFirst := func(a, b string) int { return cmp.Or(len(conflicts[b])-len(conflicts[a]), cmp.Compare(a, b)) }
	for _, node := range slices.SortedFunc(maps.Keys(conflicts), mostFirst) {
		others := slices.Sorted(maps.Keys(conflicts[node]))
		for _, other := range others {
			delete(conflicts[other], node)
		}
		if len(others) > 0 {
			f := CredentialsDiffer.Find("node", node, "nodes", strings.Join(others, ", "), "group", g.Name)
			found = append(found, f.withDetail(conflicts[node][others[0]]).Failing())
		}
	}
	return found
}
