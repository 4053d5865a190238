package catalogserver

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/broker/internal/users"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/topicattr"
)

// version is what the catalog or a copy has for one key.
type version struct {
	stamp
	record  *state.CatalogRecord // nil if there is none
	written uint64               // the last revision of the record or its stamp; 0 if there is neither
}

func (o *offer) version(k state.CatalogKey) (v version) {
	if v.record = o.Get(k); v.record != nil {
		v.Changed, v.written = o.timeOf(v.record.Revision), v.record.Revision
	}
	if rec := o.Get(stampKey(k)); rec != nil {
		v.stamp, v.written = decode[stamp](rec), max(v.written, rec.Revision)
	}
	return v
}

// unstampedKey identifies the stamp that keeps offer.unstamped across merges.
var unstampedKey = stampKey(HistoryKey)

// unstamped returns the last revision from below feature level 13 whose cluster-wide changes o has.
func (o *offer) unstamped() int64 {
	return max(int64(o.end(o.Root)), decode[stamp](o.Get(unstampedKey)).Changed)
}

// merger compares the catalog with a copy that has the same root.
type merger struct {
	ours, theirs *offer
	common       uint64 // the last revision that they share
}

// lostChanges returns the records and stamps that repeat what a copy has and the catalog has lost. Of two versions the
// later wins, unless it was made without knowing of a revocation or a resize. A merged version keeps its stamp, so it
// does not matter in which order copies come, or how often the catalog is lost in between.
func lostChanges(catalog, copied *offer) (changes []*state.CatalogRecord) {
	m, merged := merger{catalog, copied, catalog.common(copied.point)}, maps.Clone(catalog.Records)
	for k := range m.keys() {
		ours, theirs := catalog.version(k), copied.version(k)
		if !m.wins(k, ours, theirs) || m.endangersMessages(k, ours, theirs) {
			continue
		}
		merged[k] = cmp.Or(theirs.record, tombstone(k))
		if k.Kind == KindSubscription && theirs.record != nil { // its value is a revision
			since, _ := strconv.ParseUint(theirs.record.Value, 10, 64)
			merged[k] = &state.CatalogRecord{CatalogKey: k, Value: strconv.FormatUint(min(since, m.common), 10)}
		}
		merged[stampKey(k)] = tombstone(stampKey(k))
		if theirs.written > 0 {
			merged[stampKey(k)] = encode(stampKey(k), theirs.stamp)
		}
	}

	if retired := append(retiredIn(catalog), retiredIn(copied)...); len(retired) > 0 { // a retirement is final
		slices.Sort(retired)
		merged[retiredKey] = &state.CatalogRecord{CatalogKey: retiredKey, Value: strings.Join(slices.Compact(retired), ",")}
	}
	m.keepSuperUsers(merged)

	for k, rec := range merged {
		if rec.Value != cmp.Or(catalog.Get(k), tombstone(k)).Value {
			changes = append(changes, rec)
		}
	}
	slices.SortFunc(changes, mergeOrder)
	if copied.unstamped() > catalog.unstamped() {
		changes = append(changes, encode(unstampedKey, stamp{Changed: copied.unstamped()}))
	}
	return changes
}

// mergeOrder puts each stamp behind its record, so that a merge which is interrupted between two entries can be
// repeated.
func mergeOrder(a, b *state.CatalogRecord) int {
	return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Scope, b.Scope), cmp.Compare(len(a.Kind), len(b.Kind)))
}

// keys returns the keys that the copy has a say in.
func (m merger) keys() map[state.CatalogKey]bool {
	keys := map[state.CatalogKey]bool{}
	for _, side := range []Records{m.ours.Records, m.theirs.Records} {
		for k := range side {
			k.Kind = strings.TrimPrefix(k.Kind, stampPrefix)
			if !IsBookkeeping(k) && m.theirs.covers(k) && (k.Scope == "" || m.shares(k.Scope)) {
				keys[k] = true
			}
		}
	}
	return keys
}

// shares reports whether both sides have a broker group, or it has joined in the lost history. A copy of a cluster has
// only the broker groups that were restored.
func (m merger) shares(group string) bool {
	theirs := m.theirs.Get(BrokerGroupKey(group))
	if theirs == nil {
		return false
	}
	joinedInLostHistory := theirs.Created > m.common && m.ours.Copied == m.theirs.Copied
	return m.ours.Get(BrokerGroupKey(group)) != nil || joinedInLostHistory
}

// wins reports whether the copy's version replaces the catalog's.
func (m merger) wins(k state.CatalogKey, ours, theirs version) bool {
	switch {
	case ours.Revoked != theirs.Revoked:
		return theirs.Revoked > ours.Revoked
	case ours.written == 0:
		return theirs.written > m.common && !m.hasDeleted(m.ours, theirs)
	case theirs.written == 0:
		return m.hasDeleted(m.theirs, ours)
	case theirs.written <= min(m.common, ours.written):
		return false
	case ours.written <= m.common:
		return true
	case k.Kind == KindTopic && ours.record != nil && theirs.record != nil && ours.record.Created == theirs.record.Created:
		return cmp.Or(cmp.Compare(placementVersion(theirs.record), placementVersion(ours.record)), cmp.Compare(theirs.Changed, ours.Changed)) > 0
	}
	return theirs.Changed > ours.Changed
}

// hasDeleted reports whether a side that has no trace of a record once had the other side's version v. It has then
// deleted it below feature level 13, or so long ago that the stamp is gone.
func (m merger) hasDeleted(side *offer, v version) bool {
	rec := v.record
	if rec == nil {
		return false
	}
	wasShared := rec.Revision <= m.common || (isRevocable(rec.CatalogKey) && rec.Created <= m.common)
	return wasShared || (rec.Scope == "" && v.Changed <= side.unstamped())
}

// endangersMessages reports whether the copy has deleted a topic of another broker group, which may still have it. That
// topic is neither deleted, nor given the retention or the kind of a successor.
func (m merger) endangersMessages(k state.CatalogKey, ours, theirs version) bool {
	isForeignTopic := k.Kind == KindTopic && k.Scope != m.theirs.group
	if !isForeignTopic || ours.record == nil {
		return false
	}
	wasRecreated := theirs.record != nil && ours.record.Created <= m.common && theirs.record.Created > m.common
	return theirs.record == nil || wasRecreated
}

// keepSuperUsers brings back the super users of a side that asks for credentials, if the merge would leave none. Nobody
// could change anything then, and a broker group without any user allows every request.
func (m merger) keepSuperUsers(merged Records) {
	for _, side := range []*offer{m.ours, m.theirs} {
		if asksForCredentials(merged) && asksForCredentials(side) && len(superUsers(merged)) == 0 {
			for _, rec := range superUsers(side.Records) {
				k := stampKey(rec.CatalogKey)
				merged[rec.CatalogKey], merged[k] = rec, encode(k, decode[stamp](merged.Get(k)).renewed(rec))
			}
		}
	}
}

func superUsers(records Records) (found []*state.CatalogRecord) {
	for _, rec := range records {
		if !isUser(rec) {
			continue
		}
		if u := decode[users.Record](rec); u.Super && !u.Disabled {
			found = append(found, rec)
		}
	}
	return found
}

func placementVersion(rec *state.CatalogRecord) int64 {
	version, _ := topicattr.SplitLayout(decodeTopic(rec).Attributes[topicattr.AttributeLayout])
	return version
}
