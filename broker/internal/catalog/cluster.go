package catalog

import (
	"encoding/json"
	"time"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/identity"
)

// ClusterID returns the id of the cluster as far as this member has applied, or "" if it knows none.
func (c *Catalog) ClusterID() identity.ClusterID {
	var cluster identity.Cluster
	if rec := c.deps.State.CatalogCopy().Get(state.CatalogKey{Kind: identity.ClusterRecord, Name: identity.ClusterRecord}); rec != nil {
		json.Unmarshal([]byte(rec.Value), &cluster) // a record that does not decode names no cluster
	}
	return cluster.ID
}

// establish gives the cluster a catalog and an id once the catalog group has the feature level for that.
func (s *session) establish() {
	for ; s.ctx.Err() == nil; s.pause(retryMin) {
		if s.deps.State.FeatureLevel() < state.LevelSafeguards || s.foundFirst() != nil {
			continue
		}
		key := state.CatalogKey{Kind: identity.ClusterRecord, Name: identity.ClusterRecord}
		if s.deps.State.Catalog().Get(key) != nil {
			return
		}
		value, _ := json.Marshal(identity.Cluster{ID: identity.NewClusterID(time.Now()), NameServers: s.deps.Config.NameServers})
		records := []*state.CatalogRecord{{CatalogKey: key, Value: string(value)}}
		s.request(s.ctx, &catalogserver.Request{Op: catalogserver.OpChange, Epoch: s.Epoch(), Records: records})
	}
}
