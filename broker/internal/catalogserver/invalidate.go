package catalogserver

import (
	"context"
	"slices"

	"github.com/raftmq/raftmq/broker/state"
)

// invalidateIfBehind ends the catalog's epoch if req shows that the catalog has lost changes without a change of lineage, as after a power failure with
// asynchronous flushing. Otherwise it would issue their revisions again, and the broker group would take an updated topic for a re-created one.
func (s *Server) invalidateIfBehind(ctx context.Context, req *Request) error {
	if !s.isBehind(s.state.Catalog().Position(), req) {
		return nil
	}
	select {
	case s.writing <- struct{}{}:
		defer func() { <-s.writing }()
	case <-ctx.Done():
		return errBusy
	}
	// A deposed leader may merely not know the changes. Its write fails, because the catalog is no longer at this version.
	p := s.state.Catalog().Position()
	if !s.isBehind(p, req) {
		return nil
	}
	p.Lineage = ""
	if s.store(p, []*state.CatalogRecord{membership(s.group)}) != nil {
		return errNotLeader // req has had no effect, and may be sent again
	}
	return nil
}

// isBehind reports whether the sender of req has copied a revision or a topic that the catalog at p has never had.
func (s *Server) isBehind(p state.CatalogPosition, req *Request) bool {
	if req.Epoch == "" || req.Epoch != p.Epoch || s.Epoch() == "" {
		return false
	}
	catalog := s.state.Catalog()
	return req.Revision > p.Revision || slices.ContainsFunc(req.Records, func(rec *state.CatalogRecord) bool {
		if old := catalog.Get(rec.CatalogKey); rec.Kind != KindTopic || rec.Created == 0 || old != nil && old.Created == rec.Created {
			return false
		}
		now, changes := catalog.Changes(rec.Created) // a deleted topic has left a tombstone, or a newer record
		return rec.Created > now.Horizon && !slices.ContainsFunc(changes, func(c *state.CatalogRecord) bool { return c.CatalogKey == rec.CatalogKey })
	})
}
