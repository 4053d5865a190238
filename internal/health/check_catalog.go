package health

import (
	"slices"
	"time"
)

// CatalogBehindAfter is how long a leader may fail to sync with the cluster catalog. A fail-over of the catalog group
// takes less.
const CatalogBehindAfter = 15 * time.Second

// Catalog is a member's view of the cluster catalog.
type Catalog struct {
	Joining, Following bool
	Problem            string        // why the leader cannot sync, or ""
	Failing            time.Duration // for how long it has had a problem
}

// checkCatalog names the broker groups that miss the cluster's admin changes. A cluster in which no broker group
// follows a catalog is healthy.
func checkCatalog(groups []Group) (found []Finding) {
	exists := slices.ContainsFunc(groups, func(g Group) bool { return g.Leader != nil && g.Leader.Catalog.Following })
	for _, g := range groups {
		if g.Leader == nil {
			continue
		}
		switch c := g.Leader.Catalog; {
		case c.Joining:
			found = append(found, CatalogJoining.Find("group", g.Name).withDetail(c.Problem))
		case c.Failing >= CatalogBehindAfter:
			found = append(found, CatalogBehind.Find("group", g.Name, "seconds", number(int64(c.Failing/time.Second))).withDetail(c.Problem))
		case exists && !c.Following && g.Leader.Serving:
			found = append(found, CatalogNotAdopted.Find("group", g.Name))
		}
	}
	return found
}
