package catalogserver

import (
	"maps"
	"slices"
	"strconv"

	"github.com/raftmq/raftmq/broker/state"
)

// lostChanges returns the records that repeat what a copy has and the catalog has lost. at is the catalog's point, and
// catalog has its tombstones too.
//
// Where both have changed a record, the catalog wins, except that a revocation always counts. No topic is deleted in
// another broker group than the copy's, which has deleted it already.
func lostChanges(at point, catalog Records, o *offer) (changes []*state.CatalogRecord) {
	common, seen := at.common(o.point), at.seen(o.point)
	known := func(revision uint64) bool { return revision <= common || at.repeats(revision, o.point) } // to the copy
	merged := func(k state.CatalogKey) bool {
		return !IsBookkeeping(k) && o.covers(k) && (k.Scope == "" || catalog.Get(BrokerGroupKey(k.Scope)) != nil && o.Get(BrokerGroupKey(k.Scope)) != nil)
	}
	for k, theirs := range o.Records {
		ours := catalog[k]
		switch {
		case !merged(k) || theirs.Revision <= seen:
		case ours == nil && theirs.Created <= seen: // the catalog has deleted it, and dropped the tombstone
		case ours != nil && !known(ours.Revision):
		case k.Kind == KindSubscription: // its value is a revision
			since, _ := strconv.ParseUint(theirs.Value, 10, 64)
			changes = append(changes, &state.CatalogRecord{CatalogKey: k, Value: strconv.FormatUint(min(since, common), 10)})
		default:
			changes = append(changes, theirs)
		}
	}
	for k, ours := range catalog {
		deleted := merged(k) && ours.Value != "" && o.Get(k) == nil && (k.Kind != KindTopic || k.Scope == o.group)
		if deleted && (known(ours.Revision) || k.Kind == KindAccess && IsAccessControl(k) && known(ours.Created)) {
			changes = append(changes, tombstone(k))
		}
	}
	// A broker group without users allows every request. That must not result from each side revoking the other's.
	after := maps.Clone(catalog)
	maps.Copy(after, Index(changes))
	if hasUsers(o.Records) && !hasUsers(after) {
		changes = slices.DeleteFunc(changes, func(rec *state.CatalogRecord) bool { return IsAccessControl(rec.CatalogKey) })
	}
	return changes
}

func hasUsers(records Records) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(records)), isUser)
}
