package catalogserver

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/state"
)

// limits bounds the cluster-wide records of a kind, so that every broker group can apply them. A broker group holds
// 100,000 access texts and 1,000 settings, of which some are its own.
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
	records = append(slices.DeleteFunc(slices.Clone(records), s.changesNothing), s.stamps(records)...)
	if err := s.checkLimits(records); err != nil {
		return nil, err
	}
	UserFirst(records)
	if err := s.storeStamped(p, records); err != nil {
		return nil, err
	}
	resp := &Response{Epoch: p.Epoch}
	for _, rec := range s.state.Catalog().Records(KindBrokerGroup) {
		resp.Groups = append(resp.Groups, rec.Name)
	}
	return resp, nil
}

// changesNothing reports whether a record need not be written. A topic always is, because its broker group may have
// changed it without the catalog, as it does with retry topics. A subscription keeps its first value.
func (s *Server) changesNothing(rec *state.CatalogRecord) bool {
	old := s.state.Catalog().Get(rec.CatalogKey)
	if old == nil || rec.Value == "" {
		return old == nil && rec.Value == ""
	}
	return rec.Kind == KindSubscription || (rec.Kind != KindTopic && rec.Value == old.Value)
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

// store is storeStamped for records that have no stamps yet.
func (s *Server) store(p state.CatalogPosition, records []*state.CatalogRecord) error {
	return s.storeStamped(p, slices.Concat(records, s.stamps(records)))
}

// storeStamped proposes records in entries of bounded size, starting from position p, and waits until they are applied.
// This server's first entry also begins its branch of the history.
func (s *Server) storeStamped(p state.CatalogPosition, records []*state.CatalogRecord) error {
	if len(records) == 0 {
		return nil
	}
	defer s.wakeWatchers()
	h := History{Root: p.Epoch, Branches: []Branch{{ID: p.Epoch}}}
	if p.Epoch == s.state.Catalog().Position().Epoch {
		h = s.point().History
	}
	for wrote := false; len(records) > 0; wrote = true {
		var batch []*state.CatalogRecord
		batch, records = NextBatch(records)
		if s.hasIdentity() && h.Head().ID != s.branch {
			h = h.branched(p.Revision)
			s.branch = h.Head().ID
			batch = append(slices.Clip(batch), encode(HistoryKey, h))
		}
		if err := s.propose(state.AppendPutCatalog(nil, p, batch)); err != nil {
			return proposalError(err, wrote)
		}
		p.Version, p.Revision = p.Version+1, p.Revision+1
	}
	return nil
}

func (s *Server) propose(command []byte) error {
	results, err := rpc.ProposeAndWait(s.term, s.node.ProposeReserved, command, 1)
	if err != nil {
		return err
	}
	return rpc.ResultError(results[0])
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
	catalog, records := s.state.Catalog(), planSubscriptions(s, req)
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
	return append(s.planGroupDeletion(req), records...), nil
}

// join admits a broker group that has never served. The lineage of one that has lost its data is recorded only with
// its first fetch, so that a repeated request gets the same answer.
func (s *Server) join(ctx context.Context, req *Request) (*Response, error) {
	resp, err := s.write(ctx, req, s.planJoin)
	if err == nil {
		resp.Emptied = s.hasIdentity() && LineageIn(s.state.Catalog(), req.Group) != req.Lineage
	}
	return resp, err
}

// planJoin gives a new broker group the settings of the catalog group, except brokerPermission, which takes a single
// broker group out of service. A broker group that the catalog knows by name has lost its data, or asks again; it keeps
// its records.
func (s *Server) planJoin(req *Request) (records []*state.CatalogRecord, _ error) {
	member := membership(req.Group)
	if s.state.Catalog().Get(member.CatalogKey) != nil {
		return nil, nil
	}
	records, _ = s.planLineage(req)
	for _, rec := range s.state.Catalog().Records(KindSetting) {
		if rec.Scope == s.group && rec.Name != settings.KeyPermission && rec.Name != settings.KeyRetirement {
			inherited := *rec
			inherited.Scope = req.Group
			records = append(records, &inherited)
		}
	}
	return append(records, member), nil
}

// OfferedMembership returns the record with which a broker group that brings its tables follows the catalog.
func OfferedMembership(req *Request) *state.CatalogRecord {
	return membershipIn(req.Group, offeredState(req))
}

// Found replaces the catalog by a new one that has the catalog group's records, and returns its epoch. The catalog is
// served once the catalog group has begun to copy it. From feature level 13 on, Resume does this.
func (s *Server) Found(records []*state.CatalogRecord) (epoch string, err error) {
	s.writing <- struct{}{}
	defer func() { <-s.writing }()
	p := s.state.Catalog().Position()
	p.Epoch = rand.Text()
	p.Lineage = s.node.Lineage()
	p.Revision = 0
	return p.Epoch, s.store(p, append(slices.Clip(records), membership(s.group)))
}
