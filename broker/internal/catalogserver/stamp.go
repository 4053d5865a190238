package catalogserver

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/historylimit"
)

const (
	// stampPrefix and the kind of a record make the kind of its stamp, which has the same scope and name.
	stampPrefix = "stamp/"
	// stampsMax bounds the stamps of one kind. Beyond it, the oldest tenth is dropped.
	stampsMax = 10_000
)

// stamp orders the versions of a record across histories that have diverged, where revisions cannot. The History dates
// most records, so a stamp is stored only once its record has been deleted, merged or confirmed. Unlike a tombstone, it
// reaches the copies. Its times are Unix times in microseconds, or revisions from below feature level 13.
type stamp struct {
	Changed int64 `json:"changed"`
	Revoked int64 `json:"revoked,omitempty"` // the last deletion of a user, of its rules or of a quota
	Deleted int64 `json:"deleted,omitempty"` // the last deletion of a topic
}

func stampKey(k state.CatalogKey) state.CatalogKey {
	k.Kind = stampPrefix + k.Kind
	return k
}

// IsStamp reports whether a record only dates another one.
func IsStamp(k state.CatalogKey) bool { return strings.HasPrefix(k.Kind, stampPrefix) }

func isRevocable(k state.CatalogKey) bool { return k.Kind == KindAccess && IsAccessControl(k) }

// renewed returns the stamp after rec is written.
func (s stamp) renewed(rec *state.CatalogRecord) stamp {
	s.Changed = max(s.Changed+1, time.Now().UnixMicro())
	if rec.Value == "" && isRevocable(rec.CatalogKey) {
		s.Revoked = s.Changed
	} else if rec.Value == "" && rec.Kind == KindTopic {
		s.Deleted = s.Changed
	}
	return s
}

// DeletionAge returns how long before now, a Response.Now, a topic was last deleted. It is 0 if t does not know.
func DeletionAge(t Table, topic state.CatalogKey, now int64) time.Duration {
	deleted := cmp.Or(decode[stamp](t.Get(stampKey(topic))).Deleted, now)
	return time.Duration(now-deleted) * time.Microsecond
}

// stamps returns the stamps that must be written with records. A revocation or a setting gets one even if it changes
// nothing, because it must also overrule a change that the catalog has lost.
func (s *Server) stamps(records []*state.CatalogRecord) (stamps []*state.CatalogRecord) {
	if !s.hasIdentity() {
		return nil
	}
	grown := map[string]bool{}
	for _, rec := range records {
		k := stampKey(rec.CatalogKey)
		old := s.state.Catalog().Get(k)
		needed := old != nil || rec.Value == ""
		if s.changesNothing(rec) {
			needed = rec.Kind == KindSetting || (rec.Value == "" && isRevocable(rec.CatalogKey))
		}
		if needed && !IsBookkeeping(rec.CatalogKey) {
			stamps = append(stamps, encode(k, decode[stamp](old).renewed(rec)))
			grown[k.Kind] = grown[k.Kind] || old == nil
		}
	}
	for kind, grows := range grown {
		if grows {
			stamps = append(surplusStamps(s.state.Catalog().Records(kind)), stamps...) // the last record with a key counts
		}
	}
	return stamps
}

// surplusStamps returns the tombstones that bound the stamps of one kind.
func surplusStamps(all []*state.CatalogRecord) (dropped []*state.CatalogRecord) {
	limit := historylimit.Count(stampsMax)
	if len(all) < limit {
		return nil
	}
	slices.SortFunc(all, func(a, b *state.CatalogRecord) int { return cmp.Compare(a.Revision, b.Revision) })
	for _, rec := range all[:len(all)-limit*9/10] {
		dropped = append(dropped, tombstone(rec.CatalogKey))
	}
	return dropped
}
