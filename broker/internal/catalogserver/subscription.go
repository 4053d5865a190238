package catalogserver

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/historylimit"
)

// KindLifetime is the kind of the records that hold a Lifetime. They are named like those of KindSubscription, whose
// value earlier releases parse as a number.
const KindLifetime = "subscriptionLifetime"

// Lifetime tells the broker groups that have missed it when a subscription began, or that it has ended. Times are Unix
// milliseconds.
type Lifetime struct {
	Since int64  `json:"since,omitempty"`
	Start string `json:"start,omitempty"`

	Ended        int64 `json:"ended,omitempty"`
	TopicDeleted bool  `json:"topicDeleted,omitempty"` // otherwise an administrator has ended it
}

func lifetimeKey(name string) state.CatalogKey {
	return state.CatalogKey{Kind: KindLifetime, Name: name}
}

// Record returns l as the record for a subscription.
func (l Lifetime) Record(subscription state.CatalogKey) *state.CatalogRecord {
	return encode(lifetimeKey(subscription.Name), l)
}

// LifetimeOf decodes a record, which may be nil.
func LifetimeOf(rec *state.CatalogRecord) Lifetime { return decode[Lifetime](rec) }

// Beginning returns when and where a subscription began in the cluster. ok is false if t does not know.
func Beginning(t Table, topic, group string) (l Lifetime, ok bool) {
	k := SubscriptionKey(topic, group)
	l = LifetimeOf(t.Get(lifetimeKey(k.Name)))
	return l, l.Since > 0 && t.Get(k) != nil
}

// EndSubscription returns the records that end a subscription in all broker groups.
func EndSubscription(subscription state.CatalogKey, end Lifetime) []*state.CatalogRecord {
	return []*state.CatalogRecord{tombstone(subscription), end.Record(subscription)}
}

// planSubscriptions returns the records of req without the outdated reports of subscriptions, and with the ends of the
// subscriptions whose topic or consumer group it deletes. A report is outdated if another came first, or if its sender
// has yet to apply the end of that subscription.
func planSubscriptions(s *Server, req *Request) (records []*state.CatalogRecord) {
	catalog := s.state.Catalog()
	reported, deletedTopic := Index(req.Records), req.DeleteTopic
	for _, rec := range req.Records {
		switch {
		case rec.Kind == KindLifetime && LifetimeOf(rec).Ended == 0: // it goes with its report
			continue
		case rec.Kind == KindSubscription && rec.Value != "":
			k := lifetimeKey(rec.Name)
			if catalog.Get(rec.CatalogKey) != nil {
				continue
			}
			old := catalog.Get(k)
			endedUnseen := req.Full && LifetimeOf(old).Ended > 0 && old.Revision > req.Revision
			if endedUnseen {
				continue
			}
			records = append(records, cmp.Or(reported.Get(k), tombstone(k)))
		case rec.Kind == KindTopic && rec.Value == "":
			holders := placements{s.state, s.group}.topicRecords(rec.Name)
			delete(holders, rec.Scope)
			if len(holders) == 0 {
				deletedTopic = rec.Name
			}
		}
		records = append(records, rec)
	}

	if deletedTopic == "" && req.DeleteSubscriptions == "" {
		return withoutOldestEnds(catalog.Records, records)
	}
	for _, rec := range slices.Concat(catalog.Records(KindSubscription), catalog.Records(KindLifetime)) {
		switch topic, group, _ := strings.Cut(rec.Name, "/"); {
		case group == req.DeleteSubscriptions:
			records = append(records, tombstone(rec.CatalogKey))
		case topic == deletedTopic && rec.Kind == KindSubscription && s.hasIdentity():
			records = append(records, EndSubscription(rec.CatalogKey, Lifetime{
				Ended:        time.Now().UnixMilli(),
				TopicDeleted: true,
			})...)
		}
	}
	return withoutOldestEnds(catalog.Records, records)
}

// withoutOldestEnds adds to records the tombstones that bound the ended lifetimes in the catalog like its stamps.
// stored returns the catalog's records of a kind.
func withoutOldestEnds(stored func(kind string) []*state.CatalogRecord, records []*state.CatalogRecord) []*state.CatalogRecord {
	isEnd := func(rec *state.CatalogRecord) bool { return rec.Kind == KindLifetime && LifetimeOf(rec).Ended > 0 }
	if !slices.ContainsFunc(records, isEnd) {
		return records
	}
	ends := stored(KindLifetime)
	if len(ends) < historylimit.Count(stampsMax) { // which saves decoding them
		return records
	}
	ends = slices.DeleteFunc(ends, func(rec *state.CatalogRecord) bool { return !isEnd(rec) })
	return append(surplusStamps(ends), records...) // the last record with a key counts
}
