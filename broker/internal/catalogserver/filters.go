package catalogserver

import (
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/instances"
)

// KindFilters is the kind of the records that list the filters in force in one broker group, for a subscription that
// routes by filter. They are named like those of KindSubscription.
const KindFilters = "subscriptionFilters"

// filtersBytesMax bounds the value of such a record. The latest filters are left out of a longer one.
const filtersBytesMax = 256 << 10

// ChangedFilters returns the records that bring the catalog up to date with the filters of the broker group self.
func ChangedFilters(s *state.State, self string) (changes []*state.CatalogRecord) {
	inForce := map[state.CatalogKey]bool{}
	for _, group := range s.GroupsWithInstanceRows() {
		for key, row := range s.InstanceRows(group) {
			if len(row.Filters) == 0 {
				continue
			}
			k := state.CatalogKey{Kind: KindFilters, Scope: self, Name: SubscriptionKey(key.Topic, group).Name}
			rec := encode(k, row.Filters)
			for n := len(row.Filters) - 1; len(rec.Value) > filtersBytesMax; n-- {
				rec = encode(k, row.Filters[:n])
			}
			if held := s.CatalogCopy().Get(k); held == nil || held.Value != rec.Value {
				changes = append(changes, rec)
			}
			inForce[k] = true
		}
	}
	for _, rec := range s.CatalogCopy().Records(KindFilters) {
		if rec.Scope == self && !inForce[rec.CatalogKey] {
			changes = append(changes, tombstone(rec.CatalogKey))
		}
	}
	return changes
}

// FiltersElsewhere returns the filters that are in force in broker groups other than self, under state.WholeTopic.
func FiltersElsewhere(t state.CatalogTable, self string) map[state.GroupQueue][]instances.Filter {
	all, ignored := map[state.GroupQueue][]instances.Filter{}, append(retiredIn(t), self)
	for _, rec := range t.Records(KindFilters) {
		topic, group, _ := strings.Cut(rec.Name, "/")
		row := state.GroupQueue{Group: group, Topic: topic, Queue: state.WholeTopic}
		for _, f := range decode[[]instances.Filter](rec) {
			if !slices.Contains(ignored, rec.Scope) && !slices.Contains(all[row], f) {
				all[row] = append(all[row], f)
			}
		}
	}
	return all
}
