package catalogserver

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/internal/users"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/identity"
)

const (
	kindHistory = "history"
	kindLineage = "lineage"
	kindCopy    = "copy"
	// localScope is the scope of records that never leave their table.
	localScope = "/"
)

var (
	// ClusterKey identifies the record of an identity.Cluster.
	ClusterKey = state.CatalogKey{Kind: identity.ClusterRecord, Name: identity.ClusterRecord}
	// HistoryKey identifies the record of a History.
	HistoryKey = state.CatalogKey{Kind: kindHistory, Name: kindHistory}
	// OwnerKey identifies a record that only a full copy has. Its value is the broker group that made the copy.
	OwnerKey = state.CatalogKey{Kind: kindCopy, Scope: localScope, Name: "owner"}
	// DetachedKey identifies a record that marks a copy as that of another cluster.
	DetachedKey = state.CatalogKey{Kind: kindCopy, Scope: localScope, Name: "detached"}
	// TargetKey identifies a record that a copy has between the entries of one sync. Its value and its revision are the
	// branch and the revision that the sync leads to, some of whose changes the copy has already.
	TargetKey = state.CatalogKey{Kind: kindCopy, Scope: localScope, Name: "target"}
	// UnsyncedKey identifies a record of a copy whose syncs fail. Its value says since when, in Unix milliseconds.
	UnsyncedKey = state.CatalogKey{Kind: kindCopy, Scope: localScope, Name: "unsynced"}
)

func lineageKey(group string) state.CatalogKey {
	return state.CatalogKey{Kind: kindLineage, Scope: group, Name: group}
}

// IsBookkeeping reports whether a record describes a catalog itself or its past, and so is never merged into another. A
// GroupDeletion would otherwise take away what a restore has brought back.
func IsBookkeeping(k state.CatalogKey) bool {
	isOfCatalog := k == ClusterKey || k == HistoryKey || k.Kind == kindLineage
	return isOfCatalog || IsStamp(k) || k.Kind == KindGroupDeletion || k.Scope == localScope
}

// IsAdoptable reports whether a broker group may bring a record into a catalog that it did not follow. An operation may
// have been cancelled since it was copied.
func IsAdoptable(k state.CatalogKey) bool { return !IsBookkeeping(k) && k.Kind != KindOperation }

// Table reads records. Get returns nil for a missing or deleted one.
type Table interface {
	Get(state.CatalogKey) *state.CatalogRecord
}

// Records is a Table in memory.
type Records map[state.CatalogKey]*state.CatalogRecord

// Index returns the last record of each key.
func Index(records []*state.CatalogRecord) Records {
	index := make(Records, len(records))
	for _, rec := range records {
		index[rec.CatalogKey] = rec
	}
	return index
}

// Get implements Table.
func (r Records) Get(k state.CatalogKey) *state.CatalogRecord {
	if rec := r[k]; rec != nil && rec.Value != "" {
		return rec
	}
	return nil
}

func isUser(rec *state.CatalogRecord) bool {
	return rec.Kind == KindAccess && rec.Value != "" && strings.HasPrefix(rec.Name, users.UserPrefix)
}

func (r Records) hasUsers() bool { return slices.ContainsFunc(slices.Collect(maps.Values(r)), isUser) }

func asksForCredentials(t Table) bool {
	return slices.ContainsFunc([]string{settings.KeyAuthentication, settings.KeyAuthorization}, func(name string) bool {
		rec := t.Get(state.CatalogKey{Kind: KindSetting, Name: name})
		return rec != nil && rec.Value == "true"
	})
}

// retiredIn returns the retired broker groups.
func retiredIn(t Table) []string {
	if rec := t.Get(retiredKey); rec != nil {
		return strings.Split(rec.Value, ",")
	}
	return nil
}

func decode[T any](rec *state.CatalogRecord) (value T) {
	if rec != nil {
		_ = json.Unmarshal([]byte(rec.Value), &value) // a broker has encoded it
	}
	return value
}

func encode(k state.CatalogKey, value any) *state.CatalogRecord {
	text, _ := json.Marshal(value) // plain structs always encode
	return &state.CatalogRecord{CatalogKey: k, Value: string(text)}
}

// ClusterIn returns the cluster that a catalog or a copy names, or the zero Cluster.
func ClusterIn(t Table) identity.Cluster { return decode[identity.Cluster](t.Get(ClusterKey)) }

// LineageIn returns the lineage that a catalog or a copy has recorded for a broker group, or "".
func LineageIn(t Table, group string) string {
	if rec := t.Get(lineageKey(group)); rec != nil {
		return rec.Value
	}
	return ""
}

// offer is a broker group's copy of the catalog. It has revision 0 if the broker group has no complete one.
type offer struct {
	point
	Records
	group string
}

func offerIn(req *Request) *offer {
	records := Index(req.Copy)
	return &offer{point{HistoryIn(records, req.Epoch), req.Revision}, records, req.Group}
}

// covers reports whether the copy would have a record if the catalog had had it.
func (o *offer) covers(k state.CatalogKey) bool { return o.isFull() || Concerns(k, o.group) }

func (o *offer) isFull() bool { return o.Get(OwnerKey) != nil }

// isNewerThan reports whether a catalog should rather continue o than other.
func (o *offer) isNewerThan(other *offer) bool {
	switch {
	case o.revision == 0 || other.revision == 0:
		return o.revision > 0
	case o.Root == other.Root:
		order := cmp.Or(cmp.Compare(o.Head().Began, other.Head().Began), cmp.Compare(o.revision, other.revision))
		if order != 0 {
			return order > 0
		}
		return o.isFull() && !other.isFull()
	case o.Get(ClusterKey) == nil || other.Get(ClusterKey) == nil: // their revisions are unrelated
		return o.Get(ClusterKey) != nil
	case o.Founded > other.Founded: // the later one began empty for want of a copy, and gives way until it has users
		return o.hasUsers()
	}
	return !other.hasUsers()
}
