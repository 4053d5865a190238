package legacy

import (
	"context"
	"fmt"
	"slices"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/state"
)

func unavailable(format string, args ...any) error {
	return &catalogserver.Error{Failure: catalogserver.Unavailable, Remark: fmt.Sprintf(format, args...)}
}

// Prepare founds or invalidates a catalog for a request, if the catalog group or the sender is from before release 0.8.
func (t *Term) Prepare(ctx context.Context, req *catalogserver.Request) error {
	switch {
	case req.Op == catalogserver.OpJoin && !t.isUpgraded():
		return t.FoundFirst()
	case (req.Lineage == "" || !t.isUpgraded()) && t.isBehind(req):
		return t.Server.Invalidate(ctx, req.Epoch)
	}
	return nil
}

// Check refuses a request unless its sender follows the catalog of epoch, which is "" if there is no valid one.
func (t *Term) Check(epoch string, req *catalogserver.Request) error {
	switch {
	case epoch == "":
		return unavailable("broker group %s has no valid catalog: it was restored, recovered or replaced, or has lost changes; run raftmq cluster adopt", t.Group)
	case req.Op == catalogserver.OpJoin || req.Op == catalogserver.OpAdopt:
	case req.Op == catalogserver.OpProbe || req.Op == catalogserver.OpOffer:
		return unavailable("broker group %s does not follow the catalog in %s; run raftmq cluster adopt", req.Group, t.Group)
	case req.Epoch != epoch || req.Revision > t.State.Catalog().Position().Revision:
		return unavailable("broker group %s followed another catalog than the one in %s; run raftmq cluster adopt", req.Group, t.Group)
	}
	return nil
}

// isBehind reports whether the sender of req has copied a revision or a topic that the catalog has never had, as after
// a power failure with asynchronous flushing. The catalog would issue those revisions again, and the broker group would
// take an updated topic for a re-created one.
func (t *Term) isBehind(req *catalogserver.Request) bool {
	catalog := t.State.Catalog()
	p := catalog.Position()
	if req.Epoch == "" || req.Epoch != p.Epoch || req.Detached {
		return false
	}
	return req.Revision > p.Revision || slices.ContainsFunc(req.Records, func(rec *state.CatalogRecord) bool {
		old := catalog.Get(rec.CatalogKey)
		isKnown := old != nil && old.Created == rec.Created
		if rec.Kind != catalogserver.KindTopic || rec.Created == 0 || isKnown {
			return false
		}
		now, changes := catalog.Changes(rec.Created) // a deleted topic has left a tombstone, or a newer record
		return rec.Created > now.Horizon && !slices.ContainsFunc(changes, func(c *state.CatalogRecord) bool { return c.CatalogKey == rec.CatalogKey })
	})
}

// CheckConflicts returns an error if raftmq cluster adopt would find a conflict between the catalog and the tables in
// req. It names no record, because the status shows it to anybody.
func (t *Term) CheckConflicts(req *catalogserver.Request) error {
	ours, theirs := catalogserver.Index(compared(t.State.Catalog().Records(""))), catalogserver.Index(compared(req.Records))
	for _, side := range [][2]catalogserver.Records{{ours, theirs}, {theirs, ours}} {
		for k, rec := range side[0] {
			other := side[1][k]
			isMissing := other == nil && catalogserver.IsAccessControl(k)
			differs := other != nil && other.Value != rec.Value
			if isMissing || differs {
				return unavailable("broker group %s and the catalog disagree about users, consumer groups or settings; run raftmq cluster adopt", req.Group)
			}
		}
	}
	return nil
}

// permit lets groups be adopted during this term, and withdraws earlier permits. The records of preferred, if it is one
// of them, replace the catalog's.
func (t *Term) permit(groups []string, preferred string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.permits = map[string]bool{}
	for _, g := range groups {
		t.permits[g] = g == preferred
	}
}

// PlanAdoption merges the records of a broker group into the catalog. Its own records replace those of its scope. Of
// the cluster-wide ones it adds those that the catalog lacks, except for access control. If the group is the preferred
// one, its values win and its access control replaces the catalog's.
func (t *Term) PlanAdoption(req *catalogserver.Request) (records []*state.CatalogRecord, _ error) {
	t.mu.Lock()
	preferred, permitted := t.permits[req.Group]
	delete(t.permits, req.Group)
	t.mu.Unlock()
	if !permitted {
		return nil, unavailable("the leader of %s has no permit to adopt broker group %s; run raftmq cluster adopt again", t.Group, req.Group)
	}
	member := catalogserver.OfferedMembership(req)
	req.Records = slices.DeleteFunc(req.Records, func(rec *state.CatalogRecord) bool { return !catalogserver.IsAdoptable(rec.CatalogKey) })
	offered := map[state.CatalogKey]bool{member.CatalogKey: true}
	for _, rec := range req.Records {
		offered[rec.CatalogKey] = true
	}
	for _, rec := range t.State.Catalog().Records("") {
		offerPrevails := rec.Scope == req.Group || (preferred && catalogserver.IsAccessControl(rec.CatalogKey))
		if offerPrevails && !offered[rec.CatalogKey] {
			records = append(records, &state.CatalogRecord{CatalogKey: rec.CatalogKey})
		}
	}
	for _, rec := range req.Records {
		fillsGap := !catalogserver.IsAccessControl(rec.CatalogKey) && t.State.Catalog().Get(rec.CatalogKey) == nil
		if rec.Scope == req.Group || preferred || fillsGap {
			records = append(records, rec)
		}
	}
	return append(records, member), nil
}
