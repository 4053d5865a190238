package catalogserver

import (
	"context"
	"fmt"
	"slices"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/internal/remedy"
)

var errDiverged = &Error{Diverged, "the catalog has lost changes or has moved, and needs this broker group's copy"}

func unavailable(format string, args ...any) error {
	return &Error{Unavailable, fmt.Sprintf(format, args...)}
}

func supersedes(lineage, old string) bool {
	return identity.ParseLineage(lineage).Supersedes(identity.ParseLineage(old))
}

// hasIdentity reports whether the catalog group has the feature level for ids, histories and full copies.
func (s *Server) hasIdentity() bool { return s.state.FeatureLevel() >= state.LevelSafeguards }

func (s *Server) point() point {
	p := s.state.Catalog().Position()
	return point{HistoryIn(s.state.Catalog(), p.Epoch), p.Revision}
}

// check enforces invariants 3 and 4.
func (s *Server) check(req *Request) error {
	p := s.state.Catalog().Position()
	switch {
	case !s.hasIdentity() || req.Lineage == "":
		return s.legacy.Check(s.Epoch(), req)
	case s.Epoch() == "":
		return s.collection.add(req)
	case req.Op == OpAdopt: // it needs a permit
		return nil
	}
	if err := s.checkCluster(req); err != nil && (req.Op == OpJoin || !s.mayYield(req)) {
		return err
	}
	joinsOrOffers := req.Op == OpJoin || req.Op == OpOffer
	if !joinsOrOffers && (req.Op == OpProbe || req.Epoch != p.Epoch || !s.point().continues(req.Branch, req.Revision, req.Target)) {
		return errDiverged
	}
	return nil
}

// checkCluster refuses a broker group of another cluster. One that was restored as a copy belongs to the cluster that
// began as a copy of the same original, unless that has a broker group of its name.
func (s *Server) checkCluster(req *Request) error {
	cluster, known := ClusterIn(s.state.Catalog()), LineageIn(s.state.Catalog(), req.Group)
	belongsToCopy := func() bool {
		return s.point().Copied && req.Cluster == cluster.CopyOf && (known == "" || known == req.Lineage)
	}
	switch {
	case req.Detached && !belongsToCopy():
		return unavailable("broker group %s was restored as a copy, and is no part of cluster %s; %s", req.Group, cluster.ID,
			remedy.Advise("begin its cluster file with a broker group of the copy, or restore it again", remedy.ReplaceOriginal))
	case !req.Detached && req.Cluster != "" && req.Cluster != cluster.ID:
		return unavailable("broker group %s belongs to cluster %s, but the catalog in %s to cluster %s; "+
			"correct the cluster file, or merge them with raftmq cluster adopt", req.Group, req.Cluster, s.group, cluster.ID)
	}
	return nil
}

// mayYield reports whether this catalog can give way to the sender's copy, because it may have been founded only since
// that copy was missing. It must have no users. It must also have the sender's cluster id, or else be younger and have
// no other broker group.
func (s *Server) mayYield(req *Request) bool {
	catalog := s.state.Catalog()
	id := ClusterIn(catalog).ID
	namesCatalog := req.Cluster != "" && req.CatalogLineage != ""
	if req.Detached || !namesCatalog || s.point().Copied || slices.ContainsFunc(catalog.Records(KindAccess), isUser) {
		return false
	}
	isYoungerAndAlone := req.Cluster < id && len(catalog.Records(KindBrokerGroup)) == 1
	return req.Cluster == id || isYoungerAndAlone
}

// checkLineages returns the lineage that has replaced the sender's, if there is one. If the sender knows that the
// catalog group's own was replaced, this member stops.
func (s *Server) checkLineages(req *Request) (successor string, _ error) {
	if req.Lineage == "" || req.Detached || s.Epoch() == "" || s.checkCluster(req) != nil {
		return "", nil
	}
	if supersedes(req.CatalogLineage, s.node.Lineage()) && s.point().end(req.Branch) == 0 {
		s.node.Supersede(req.CatalogLineage, "broker group "+req.Group)
		return "", errNotLeader
	}
	if known := LineageIn(s.state.Catalog(), req.Group); req.Group != s.group && supersedes(known, req.Lineage) {
		return known, nil
	}
	return "", nil
}

// planLineage records the sender's lineage if that is news. Of two without a generation, the one that began its copy
// last counts.
func (s *Server) planLineage(req *Request) ([]*state.CatalogRecord, error) {
	known := LineageIn(s.state.Catalog(), req.Group)
	beginsCopy := req.Revision == 0 && !supersedes(known, req.Lineage)
	isNewer := known == "" || req.Group == s.group || supersedes(req.Lineage, known) || beginsCopy
	if !s.hasIdentity() || req.Lineage == "" || req.Lineage == known || !isNewer {
		return nil, nil
	}
	return []*state.CatalogRecord{{CatalogKey: lineageKey(req.Group), Value: req.Lineage}}, nil
}

// serveOffer takes what the catalog lacks from a broker group's copy, and returns the records that replace the copy.
func (s *Server) serveOffer(ctx context.Context, req *Request) (*Response, error) {
	o := offerIn(req)
	_, err := s.write(ctx, req, func(*Request) ([]*state.CatalogRecord, error) {
		if at := s.point(); o.revision == 0 || o.Root != at.Root {
			if o.revision > 0 && o.Founded < at.Founded && s.mayYield(req) {
				s.collection.prefer(o)
				return nil, s.invalidate()
			}
			if err := s.checkStranger(req); err != nil {
				return nil, err
			}
		} else if err := s.checkCluster(req); err != nil {
			return nil, err
		}
		return nil, s.admit(req, o)
	})
	if err == nil {
		err = s.confirmLeader(ctx)
	}
	if err != nil {
		return nil, err
	}
	return s.replacement(req, o), nil
}

// checkStranger returns why a broker group that has never followed this catalog needs raftmq cluster adopt, or nil.
func (s *Server) checkStranger(req *Request) error {
	if err := s.checkCluster(req); err != nil {
		return err
	}
	if known := LineageIn(s.state.Catalog(), req.Group); known != "" && known != req.Lineage && !supersedes(req.Lineage, known) {
		return unavailable("the catalog knows another broker group with the name %s; run raftmq cluster adopt to replace it", req.Group)
	}
	if req.Cluster != "" && !slices.ContainsFunc(req.Records, isUser) { // it followed a catalog that has given way
		return nil
	}
	return s.legacy.CheckConflicts(req)
}

// admit writes what a broker group adds to the catalog. The caller must hold s.writing.
func (s *Server) admit(req *Request, o *offer) error {
	catalog, at := s.state.Catalog(), s.point()
	related := o.revision > 0 && o.Root == at.Root
	if related && !at.continues(o.Head().ID, o.revision, o.Get(TargetKey)) {
		if err := s.merge(o); err != nil {
			return err
		}
	}
	var records []*state.CatalogRecord
	if isNew := catalog.Get(BrokerGroupKey(req.Group)) == nil; isNew || !related {
		for _, rec := range req.Records {
			fillsGap := !related && !IsAccessControl(rec.CatalogKey) && catalog.Get(rec.CatalogKey) == nil
			if rec.Scope == req.Group || fillsGap {
				records = append(records, rec)
			}
		}
		if isNew {
			records = append(records, OfferedMembership(req))
		}
	}
	if err := s.checkLimits(records); err != nil {
		return err
	}
	lineage, _ := s.planLineage(req)
	return s.store(catalog.Position(), append(records, lineage...))
}

// merge repeats the changes that only a copy has.
func (s *Server) merge(o *offer) error {
	catalog := s.state.Catalog()
	changes := slices.DeleteFunc(lostChanges(&offer{s.point(), Index(catalog.Records("")), s.group}, o), s.changesNothing)
	if err := s.checkLimits(changes); err != nil {
		return err
	}
	UserFirst(changes)
	return s.storeStamped(catalog.Position(), changes)
}

// replacement returns the records that replace a copy. They may delete topics only if the copy is an earlier state of
// this catalog, which has had the broker group's records ever since.
func (s *Server) replacement(req *Request, o *offer) *Response {
	resp := s.changesAfter(0, req)
	ours, theirs := s.state.Catalog().Get(BrokerGroupKey(req.Group)), o.Get(BrokerGroupKey(req.Group))
	resp.Replace = true
	isSameGroup := ours != nil && theirs != nil && ours.Created == theirs.Created
	resp.KeepTopics = !isSameGroup || o.revision > s.point().end(o.Head().ID) ||
		slices.ContainsFunc(req.Copy, func(rec *state.CatalogRecord) bool { return rec.Revision > o.revision })
	return resp
}

// invalidate ends the catalog's epoch, and returns the error for the request that caused it. The caller must hold
// s.writing.
func (s *Server) invalidate() error {
	p := s.state.Catalog().Position()
	p.Lineage = ""
	if s.store(p, []*state.CatalogRecord{membership(s.group)}) != nil {
		return errNotLeader // the request has had no effect, and may be sent again
	}
	return s.legacy.Check("", nil)
}
