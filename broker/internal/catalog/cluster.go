package catalog

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/identity"
)

// ClusterID returns the id of the cluster as far as this member has applied, or "" if it knows none. A broker group
// that was restored as a copy knows none until its new cluster has admitted it.
func (c *Catalog) ClusterID() identity.ClusterID {
	if c.isDetached() {
		return ""
	}
	return catalogserver.ClusterIn(c.deps.State.CatalogCopy()).ID
}

// IsAlone reports whether the broker group shares no catalog with another, so that nothing coordinates their queues.
func (c *Catalog) IsAlone() bool {
	if c.position().Epoch == "" {
		return true
	}
	return c.holdsCatalog() && len(c.deps.State.Catalog().Records(catalogserver.KindBrokerGroup)) == 1
}

// MayLackAccessControl reports whether the node knows that the cluster asks for credentials, and the broker group has
// not synced since it was restored or recovered. Its data may be from before authentication was turned on.
func (c *Catalog) MayLackAccessControl() bool {
	node, p := c.deps.Surroundings(), c.position()
	isMember := node.Cluster != "" && node.Cluster == c.ClusterID() && !c.isRenamed() // any other needs cluster adopt
	return node.AccessControl && isMember && (p.Lineage != c.deps.Node.Lineage() || p.Revision == 0)
}

// hasIdentity reports whether the broker group has the feature level for a cluster id and a full copy.
func (c *Catalog) hasIdentity() bool { return c.deps.State.FeatureLevel() >= state.LevelSafeguards }

func (c *Catalog) origin() identity.Origin {
	return identity.ParseLineage(c.deps.Node.Lineage()).Origin()
}

// isDetached reports whether the broker group was restored as a copy, and has followed no catalog since.
func (c *Catalog) isDetached() bool {
	if c.position().Lineage == c.deps.Node.Lineage() {
		return false
	}
	if c.origin() == identity.Copied {
		return true
	}
	return c.origin() == identity.Recovered && c.deps.State.CatalogCopy().Get(catalogserver.DetachedKey) != nil
}

// isRenamed reports whether the copy was made by a broker group of another name, whose backup this one was restored
// from.
func (c *Catalog) isRenamed() bool {
	held := c.deps.State.CatalogCopy()
	if owner := held.Get(catalogserver.OwnerKey); owner != nil {
		return owner.Value != c.deps.Config.Name
	}
	return c.position().Revision > 0 && held.Get(catalogserver.BrokerGroupKey(c.deps.Config.Name)) == nil
}

// prepare does what must precede a fetch. Above all, it makes sure that the catalog group has a catalog with an id.
func (s *session) prepare(ctx context.Context) error {
	if p := s.position(); s.hasIdentity() && p.Epoch != "" && s.isDetached() && s.deps.State.CatalogCopy().Get(catalogserver.DetachedKey) == nil {
		mark := []*state.CatalogRecord{{CatalogKey: catalogserver.DetachedKey, Value: "true"}} // it outlasts a recovery
		if err := s.propose(state.AppendSyncCatalog(nil, p, mark, 0), 1); err != nil {
			return err
		}
	}
	switch holds := s.server != nil && s.hasIdentity(); {
	case holds && s.server.Epoch() == "":
		return s.replaceCopy(s.server.Resume(catalogserver.Holder{
			Surroundings: s.deps.Surroundings(),
			Offer:        s.signed(s.offer()),
			Empty:        s.Joining(),
			Renamed:      s.isRenamed(),
			Outdated:     s.MayLackAccessControl(),
			First:        s.firstRecords,
		}))
	case holds:
		return s.server.Identify(ctx, s.deps.Surroundings())
	case s.isRenamed():
		return fmt.Errorf("broker group %s was restored from the backup of another one; run raftmq cluster adopt", s.deps.Config.Name)
	}
	return nil
}

func (s *session) offer() *catalogserver.Request {
	p := s.position()
	return &catalogserver.Request{
		Op:       catalogserver.OpOffer,
		Epoch:    p.Epoch,
		Revision: p.Revision,
		Copy:     s.deps.State.CatalogCopy().Records(""),
		Records:  ownRecords(s.deps.State, s.deps.Config),
	}
}

// A broker group whose offers keep failing, as in a conflict, sends one in each offerPause after the first offersFree.
const (
	offersFree = 3
	offerPause = 5 * time.Second
)

// offerCopy hands in a copy that the catalog does not continue, and replaces it.
func (s *session) offerCopy(ctx context.Context) error {
	if s.refusals >= offersFree && time.Since(s.refusal.since) < offerPause {
		return errors.New(s.refusal.cause)
	}
	if err := s.replaceCopy(s.request(ctx, s.offer())); err != nil {
		s.refusals, s.refusal = s.refusals+1, failure{err.Error(), time.Now()}
		return err
	}
	s.refusals = 0
	return nil
}

func (s *session) replaceCopy(resp *catalogserver.Response, err error) error {
	if err == nil && resp.Emptied {
		err = s.renumber()
	}
	if err != nil {
		return err
	}
	s.switchTo(resp.Epoch)
	return s.apply(s.position(), resp)
}
