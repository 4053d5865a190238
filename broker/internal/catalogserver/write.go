package catalogserver

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/state"
)

// limits bounds the cluster-wide records of a kind, so that every broker group can apply them. A broker group holds 100,000 access texts and 1,000
// settings, of which some are its own.
var limits = map[string]int{KindAccess: 100_000, KindSetting: 980}

var errBusy = &Error{Unavailable, "the catalog is busy, or its leader has changed"}

// plan returns the records that a request writes. It runs while no other change is under way.
type plan func(req *Request) ([]*state.CatalogRecord, error)

func (s *Server) write(ctx context.Context, req *Request, plan plan) (*Response, error) {
	select {
	case s.writing <- struct{}{}:
		defer func() { <-s.writing }()
	case <-ctx.Done():
		return nil, errBusy
	}
	p := s.state.Catalog().Position()
	if err := s.check(req); err != nil { // another catalog may have been founded while the request waited
		return nil, err
	}
	records, err := plan(req)
	if err != nil {
		return nil, err
	}
	records = slices.DeleteFunc(slices.Clone(records), s.changesNothing)
	if err := s.checkLimits(records); err != nil {
		return nil, err
	}
	UserFirst(records)
	if err := s.store(p, records); err != nil {
		return nil, err
	}
	resp := &Response{Epoch: p.Epoch}
	for _, rec := range s.state.Catalog().Records(KindBrokerGroup) {
		resp.Groups = append(resp.Groups, rec.Name)
	}
	return resp, nil
}

// changesNothing reports whether a record need not be written. A topic always is, because its broker group may have changed it without the catalog, as it
// does with retry topics. A subscription keeps its first value.
func (s *Server) changesNothing(rec *state.CatalogRecord) bool {
	old := s.state.Catalog().Get(rec.CatalogKey)
	if old == nil || rec.Value == "" {
		return old == nil && rec.Value == ""
	}
	return rec.Kind == KindSubscription || rec.Kind != KindTopic && rec.Value == old.Value
}

func (s *Server) checkLimits(records []*state.CatalogRecord) error {
	growth := map[string]int{}
	for _, rec := range records {
		if rec.Scope == "" && rec.Value == "" {
			growth[rec.Kind]--
		} else if rec.Scope == "" && s.state.Catalog().Get(rec.CatalogKey) == nil {
			growth[rec.Kind]++
		}
	}
	for kind, limit := range limits {
		if growth[kind] <= 0 {
			continue
		}
		shared := slices.DeleteFunc(s.state.Catalog().Records(kind), func(rec *state.CatalogRecord) bool { return rec.Scope != "" })
		if len(shared)+growth[kind] > limit {
			return &Error{Invalid, fmt.Sprintf("the catalog has reached its limit of %d %s records", limit, kind)}
		}
	}
	return nil
}

// store proposes records in entries of bounded size, starting from position p, and waits until they are applied.
func (s *Server) store(p state.CatalogPosition, records []*state.CatalogRecord) error {
	if len(records) == 0 {
		return nil
	}
	defer s.wakeWatchers()
	for wrote := false; len(records) > 0; wrote = true {
		var batch []*state.CatalogRecord
		batch, records = NextBatch(records)
		results, err := rpc.ProposeAndWait(s.term, s.node.ProposeReserved, state.AppendPutCatalog(nil, p, batch), 1)
		if err == nil {
			err = rpc.ResultError(results[0])
		}
		if err != nil {
			return proposalError(err, wrote)
		}
		p.Version++
	}
	return nil
}

func (s *Server) wakeWatchers() {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.changed)
	s.changed = make(chan struct{})
}

func tombstone(k state.CatalogKey) *state.CatalogRecord { return &state.CatalogRecord{CatalogKey: k} }

func membership(group string) *state.CatalogRecord {
	return &state.CatalogRecord{CatalogKey: BrokerGroupKey(group), Value: "{}"}
}

func (s *Server) planChange(req *Request) ([]*state.CatalogRecord, error) {
	catalog, records := s.state.Catalog(), slices.Clip(req.Records)
	isAccess := func(rec *state.CatalogRecord) bool { return rec.Kind == KindAccess && IsAccessControl(rec.CatalogKey) }
	if slices.ContainsFunc(records, isAccess) {
		if p, changes := catalog.Changes(req.Revision); req.Revision < p.Horizon || slices.ContainsFunc(changes, isAccess) {
			return nil, &Error{Conflict, "users or rules were changed at the same time; try again"}
		}
	}
	for _, rec := range records {
		if rec.Kind == KindTopic && rec.Value != "" {
			if err := (placements{s.state, s.group}).checkTopicUpdate(rec); err != nil {
				return nil, err
			}
		}
	}
	if req.DeleteTopic != "" {
		for _, group := range catalog.Records(KindBrokerGroup) {
			records = append(records, tombstone(state.CatalogKey{Kind: KindTopic, Scope: group.Name, Name: req.DeleteTopic}))
		}
	}
	if req.DeleteSubscriptions != "" {
		for _, rec := range catalog.Records(KindSubscription) {
			if _, group, _ := strings.Cut(rec.Name, "/"); group == req.DeleteSubscriptions {
				records = append(records, tombstone(rec.CatalogKey))
			}
		}
	}
	return records, nil
}

// planJoin gives a new broker group the settings of the catalog group, except brokerPermission, which takes a single broker group out of service. A broker
// group that the catalog knows by name has lost its data, or asks again; it keeps its records.
func (s *Server) planJoin(req *Request) (records []*state.CatalogRecord, _ error) {
	member := membership(req.Group)
	if s.state.Catalog().Get(member.CatalogKey) != nil {
		return nil, nil
	}
	for _, rec := range s.state.Catalog().Records(KindSetting) {
		if rec.Scope == s.group && rec.Name != settings.KeyPermission && rec.Name != settings.KeyRetirement {
			inherited := *rec
			inherited.Scope = req.Group
			records = append(records, &inherited)
		}
	}
	return append(records, member), nil
}

// Permit lets groups be adopted during this term, and withdraws earlier permits. The records of preferred, if it is one of them, replace the catalog's.
func (s *Server) Permit(groups []string, preferred string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.permits = map[string]bool{}
	for _, g := range groups {
		s.permits[g] = g == preferred
	}
}

// planAdoption merges the records of a broker group into the catalog. Its own records replace those of its scope. Of the cluster-wide ones it adds those
// that the catalog lacks, except for access control. If the group is the preferred one, its values win and its access control replaces the catalog's.
func (s *Server) planAdoption(req *Request) (records []*state.CatalogRecord, _ error) {
	s.mu.Lock()
	preferred, permitted := s.permits[req.Group]
	delete(s.permits, req.Group)
	s.mu.Unlock()
	if !permitted {
		return nil, &Error{Unavailable, fmt.Sprintf("the leader of %s has no permit to adopt broker group %s; run raftmq cluster adopt again", s.group, req.Group)}
	}
	member := membershipIn(req.Group, offeredState(req))
	offered := map[state.CatalogKey]bool{member.CatalogKey: true}
	for _, rec := range req.Records {
		offered[rec.CatalogKey] = true
	}
	for _, rec := range s.state.Catalog().Records("") {
		if !offered[rec.CatalogKey] && (rec.Scope == req.Group || preferred && IsAccessControl(rec.CatalogKey)) {
			records = append(records, tombstone(rec.CatalogKey))
		}
	}
	for _, rec := range req.Records {
		if rec.Scope == req.Group || preferred || !IsAccessControl(rec.CatalogKey) && s.state.Catalog().Get(rec.CatalogKey) == nil {
			records = append(records, rec)
		}
	}
	return append(records, member), nil
}

// Found replaces the catalog by a new one that has the catalog group's records, and returns its epoch. The catalog is served once the catalog group
// has begun to copy it.
func (s *Server) Found(records []*state.CatalogRecord) (epoch string, err error) {
	s.writing <- struct{}{}
	defer func() { <-s.writing }()
	p := s.state.Catalog().Position()
	p.Epoch, p.Lineage = rand.Text(), s.node.Lineage()
	return p.Epoch, s.store(p, append(slices.Clip(records), membership(s.group)))
}
