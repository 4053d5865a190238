package catalogserver

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// areUpgraded reports whether the catalog group and the given broker groups are known to have feature level 13, and no
// other, whose nodes may run a gRPC proxy, is known to lack it.
func (s *Server) areUpgraded(groups []string) bool {
	return s.hasIdentity() && !slices.ContainsFunc(s.state.Catalog().Records(KindBrokerGroup), func(group *state.CatalogRecord) bool {
		upgraded, known := s.upgraded.Load(group.Name)
		return upgraded == false || (!known && slices.Contains(groups, group.Name))
	})
}

// IsRetired reports whether a record of KindBrokerGroup is that of a retired broker group.
func IsRetired(group *state.CatalogRecord) bool {
	return group.Value == membershipIn(group.Name, placement.Retired).Value
}

// IsConfined reports whether no message may add a broker group to the topic in a record: it was placed, or it is not
// normal.
func IsConfined(topic *state.CatalogRecord) bool {
	is := describe(topic)
	return is.Version != 0 || is.Kind != topicattr.Normal
}

// planFirstUse returns the records for an OpFirstUse.
func (s *Server) planFirstUse(req *Request) (records []*state.CatalogRecord, _ error) {
	if !s.hasIdentity() || len(req.Records) != 1 {
		return nil, invalid("the catalog in broker group %s cannot record the first use of a topic", s.group)
	}
	reported := req.Records[0]
	held, intent := placements{s.state, s.group}.topicRecords(reported.Name), describe(reported)
	switch own, isNew := held[req.Group], intent.Unplaced && reported.Created == 0; {
	case isNew && len(held) == 0:
		return s.placeEverywhere(reported)
	case isNew && own == nil && !slices.ContainsFunc(slices.Collect(maps.Values(held)), IsConfined):
		return req.Records, nil
	case intent.Unplaced || own == nil || own.Created != reported.Created:
		return nil, nil
	}
	for group, rec := range held {
		if is := describe(rec); is.Selector == topicattr.Undecided || (is.Layout == "" && group == req.Group) {
			t := decodeTopic(rec)
			t.Attributes = topicattr.With(t.Attributes, topicattr.AttributeSelector, string(intent.Selector))
			records = append(records, encode(rec.CatalogKey, t))
		}
	}
	return records, nil
}

// placeEverywhere gives a new topic to all broker groups that are up, accept sends and create topics on first use.
func (s *Server) placeEverywhere(topic *state.CatalogRecord) (records []*state.CatalogRecord, _ error) {
	for _, group := range s.state.Catalog().Records(KindBrokerGroup) {
		setting := func(name string) string {
			return cmp.Or(s.state.Catalog().Get(state.CatalogKey{Kind: KindSetting, Scope: group.Name, Name: name}), &state.CatalogRecord{}).Value
		}
		perm, unset := strconv.Atoi(setting(settings.KeyPermission))
		open := setting(settings.KeyRetirement) == "" && setting(settings.KeyAutoTopic) != "false" && (unset != nil || int32(perm)&protocol.PermWrite != 0)
		switch upgraded, known := s.upgraded.Load(group.Name); {
		case open && !known && time.Since(s.began) < 2*WatchTime: // it may not have found this leader yet
			return nil, errBusy
		case (open && upgraded == true) || group.Name == topic.Scope:
			records = append(records, &state.CatalogRecord{
				CatalogKey: state.CatalogKey{Kind: KindTopic, Scope: group.Name, Name: topic.Name},
				Value:      topic.Value,
			})
		}
	}
	return records, nil
}
