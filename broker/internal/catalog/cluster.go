package catalog

import (
	"encoding/json"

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
