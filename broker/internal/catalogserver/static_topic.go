package catalogserver

import (
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/admin/placement"
)

// checkStaticTopic enforces invariant 4 of package topicattr for a topic's new record. Only the catalog sees all broker
// groups, and the changes of concurrent tools in one order.
func (s placements) checkStaticTopic(rec *state.CatalogRecord) error {
	mapping := describe(rec).Mapping
	for group, other := range s.topicRecords(rec.Name) {
		theirs := describe(other).Mapping
		switch {
		case group == rec.Scope:
			if mapping.IsStatic() != theirs.IsStatic() || mapping.CheckFollows(theirs) != nil {
				return ErrPlacementChanged // the sender validates its request again
			}
		case theirs.IsStatic() && !mapping.IsStatic():
			return invalid("topic %s is static in broker group %s; only mqadmin updateStaticTopic adds it to %s", rec.Name, group, rec.Scope)
		case mapping.IsStatic() && !theirs.IsStatic():
			return invalid("static topic %s: an ordinary topic of that name exists in broker group %s; delete it first", rec.Name, group)
		default:
			if err := mapping.CheckDisjoint(group, theirs); err != nil {
				return invalid("static topic %s: %s", rec.Name, err)
			}
		}
	}
	if len(mapping.Hosted()) > 0 && s.stateOf(rec.Scope) != placement.Active {
		return invalid("static topic %s: broker group %s is being retired", rec.Name, rec.Scope)
	}
	return nil
}
