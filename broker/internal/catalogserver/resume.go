package catalogserver

import (
	"cmp"
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/identity"
)

const (
	// CollectTime is how long a catalog group that has a copy waits for those of the other broker groups.
	CollectTime = 3 * time.Second
	// emptyTime is how long a catalog group without a copy waits before it starts empty, if the cluster is known to
	// require no credentials.
	emptyTime = 30 * time.Second
)

// Surroundings is the information about the cluster that a member gets from its node. It is available even if the
// member has no data.
type Surroundings struct {
	Groups        []string           // the broker groups; nil if they are unknown
	Cluster       identity.ClusterID // "" if the node has not been in a cluster
	AccessControl bool               // that cluster asks for credentials
	NameServers   []string
	Claim         identity.Claim // the claim of its broker group, whose age a new cluster id gets
}

// Holder describes a catalog group without a valid catalog.
type Holder struct {
	Surroundings
	Offer    *Request // its own copy and tables
	Empty    bool     // it has never served
	Outdated bool     // see catalog.Catalog.MayLackAccessControl
	Renamed  bool     // it was restored from the backup of another broker group

	First func() ([]*state.CatalogRecord, error) // the records of a catalog that is made from nothing
}

// collection gathers the copies of the broker groups while there is no valid catalog. It keeps only the newest; the
// others are offered again afterwards.
type collection struct {
	mu       sync.Mutex
	began    time.Time
	cluster  identity.ClusterID // whose copies count; "" if any
	detached bool               // only the copies of broker groups that were restored as copies count
	answered map[string]bool    // nil until the collection begins
	newest   *offer
}

var errCollecting = &Error{Unavailable, "the catalog group is collecting the copies of the catalog"}

// add notes what a request says about its sender's copy, and returns the error that answers it.
func (c *collection) add(req *Request) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.answered == nil || c.answered[req.Group] || req.Detached != c.detached:
	case c.cluster != "" && req.Cluster != "" && req.Cluster != c.cluster:
	case req.Revision == 0 && (req.Op == OpJoin || req.Op == OpProbe || req.Op == OpFetch):
		c.answered[req.Group] = true
	case req.Op != OpOffer:
		return errDiverged
	default:
		c.answered[req.Group] = true
		if o := offerIn(req); o.isNewerThan(c.newest) {
			c.newest = o
		}
	}
	return errCollecting
}

// prefer makes the next collection begin with a copy instead of the catalog group's own.
func (c *collection) prefer(o *offer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.newest, c.answered = o, nil
}

// result begins the collection if necessary. It returns the newest copy, or an error that says what it waits for.
func (c *collection) result(h *Holder, own *offer) (*offer, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.answered == nil {
		c.began = time.Now()
		c.answered = map[string]bool{own.group: true}
		c.newest = cmp.Or(c.newest, own)
		c.cluster, c.detached = cmp.Or(ClusterIn(c.newest).ID, h.Cluster), h.Offer.Detached
	}
	missing, waited := c.missingLocked(h), time.Since(c.began)
	waiting := unavailable("waiting for the copies of the catalog in %s", strings.Join(missing, ", "))
	isFirst := h.Cluster == "" && identity.ParseLineage(h.Offer.Lineage).Origin() == identity.Founded
	none := c.newest.revision == 0
	needsUsers := func() bool { return h.AccessControl && (h.Empty || (h.Outdated && !asksForCredentials(own))) }
	waitsWhileEmpty := h.Empty && (h.AccessControl || h.Cluster == "" || waited < emptyTime)
	switch {
	case none && isFirst:
	case none && h.Empty && len(missing) == 0 && h.AccessControl:
		return nil, unavailable("the cluster asks for credentials, but no broker group has its users any more; " +
			"run raftmq backup restore, or stop all nodes and delete their data directories to start a new cluster")
	case len(missing) > 0 && !none && needsUsers() && !asksForCredentials(c.newest):
		return nil, unavailable("the cluster asks for credentials, but the newest copy of the catalog is from before that; start or restore %s",
			strings.Join(missing, ", "))
	case len(missing) > 0 && (waited < CollectTime || (none && waitsWhileEmpty)):
		return nil, waiting
	}
	return c.newest, nil
}

// missingLocked returns the broker groups that have not answered, except for retired ones.
func (c *collection) missingLocked(h *Holder) []string {
	groups := slices.Clone(h.Groups)
	for k := range c.newest.Records {
		if k.Kind == KindBrokerGroup && !c.detached && !h.Renamed {
			groups = append(groups, k.Name)
		}
	}
	retired := retiredIn(c.newest)
	slices.Sort(groups)
	return slices.DeleteFunc(slices.Compact(groups), func(g string) bool { return c.answered[g] || slices.Contains(retired, g) })
}

// Resume makes a catalog from the newest copy, or from the catalog group's tables if there is none. It does not wait
// for copies, but returns an error until they are collected. The catalog is served once the catalog group has begun to
// replace its own copy by the result.
func (s *Server) Resume(h Holder) (*Response, error) {
	s.writing <- struct{}{}
	defer func() { <-s.writing }()
	req := h.Offer
	if req.Detached {
		h.Cluster = ""
	}
	if p := s.state.Catalog().Position(); p.Epoch != "" && p.Epoch == req.Epoch { // it is at least as new as the copy
		req.Revision, req.Copy = p.Revision, append(s.state.Catalog().Records(""), ownerRecord(s.group))
	}

	own := offerIn(req)
	base, err := s.collection.result(&h, own)
	if err != nil {
		return nil, err
	}
	if base.revision == 0 && h.Empty {
		first, err := h.First()
		if err != nil {
			return nil, err
		}
		req.Records = append(req.Records, first...)
	}

	p := s.state.Catalog().Position()
	p.Epoch, p.Lineage = rand.Text(), s.node.Lineage()
	var rest, batch []*state.CatalogRecord
	for rest, p.Revision = seed(&h, base, p.Epoch); len(rest) > 0; p.Version++ {
		batch, rest = NextBatch(rest)
		if err := s.propose(state.AppendSeedCatalog(nil, p, batch)); err != nil {
			return nil, err
		}
	}

	s.branch = s.point().Head().ID
	if err := s.admit(req, own); err != nil {
		return nil, err
	}
	s.collection.prefer(nil)
	resp := s.replacement(req, own)
	resp.Emptied = own.revision > 0 && own.Root != base.Root && identity.ParseLineage(req.Lineage).Origin() == identity.Founded && own.Founded > 0
	return resp, nil
}

// seed returns the first records of the catalog that continues base, and its revision.
func seed(h *Holder, base *offer, epoch string) (_ []*state.CatalogRecord, revision uint64) {
	req := h.Offer
	records := maps.Clone(base.Records)
	history := base.History
	cluster := ClusterIn(base)
	var added []*state.CatalogRecord
	if base.revision == 0 {
		records, history = Records{}, HistoryIn(Records{}, epoch)
		history.Founded = time.Now().UnixMilli()
		added = slices.DeleteFunc(slices.Clone(req.Records), func(rec *state.CatalogRecord) bool { return rec.Scope != "" })
	}

	revision = base.revision + 1
	for k, rec := range records {
		revision = max(revision, rec.Revision+1) // a sync may have been interrupted
		// A copy of a cluster consists of the broker groups that are restored, and each brings its own records.
		isDroppedBookkeeping := IsBookkeeping(k) && k.Kind != kindLineage && k.Kind != KindGroupDeletion && !IsStamp(k)
		comesWithGroup := k.Scope != "" && (req.Detached || h.Renamed)
		if isDroppedBookkeeping || comesWithGroup {
			delete(records, k)
		}
	}

	if req.Detached {
		cluster, history.Copied = identity.Cluster{CopyOf: cluster.ID}, true
	}
	added = append(added, h.clusterRecord(cluster), encode(HistoryKey, history.branched(base.revision)))
	for _, rec := range added {
		records[rec.CatalogKey] = &state.CatalogRecord{
			CatalogKey: rec.CatalogKey,
			Value:      rec.Value,
			Revision:   revision,
			Created:    revision,
		}
	}
	return slices.SortedFunc(maps.Values(records), func(a, b *state.CatalogRecord) int { return cmp.Compare(a.Revision, b.Revision) }), revision
}

func (n Surroundings) clusterRecord(c identity.Cluster) *state.CatalogRecord {
	c.ID, c.NameServers = cmp.Or(c.ID, n.Cluster, n.Claim.NewClusterID(time.Now())), n.NameServers
	return encode(ClusterKey, c)
}

// Identify gives a valid catalog a cluster id if it has none, and records the present NameServers.
func (s *Server) Identify(ctx context.Context, n Surroundings) error {
	if c := ClusterIn(s.state.Catalog()); c.ID != "" && slices.Equal(c.NameServers, n.NameServers) {
		return nil
	}
	_, err := s.write(ctx, &Request{Epoch: s.Epoch()}, func(*Request) ([]*state.CatalogRecord, error) {
		return []*state.CatalogRecord{n.clusterRecord(ClusterIn(s.state.Catalog()))}, nil
	})
	return err
}
