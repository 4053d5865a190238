package identity

import (
	"crypto/rand"
	"fmt"
	"time"
)

// ClusterID names a cluster. Ids sort by the time of founding. A cluster that is below feature level 13 has the empty
// id.
type ClusterID string

// NewClusterID returns the id of a cluster that is founded now.
func NewClusterID(now time.Time) ClusterID {
	var random [8]byte
	rand.Read(random[:]) // never fails
	return ClusterID(fmt.Sprintf("%012x-%x", max(now.UnixMilli(), 0), random))
}

// ClusterRecord is the kind and the name of the catalog record that holds the JSON of a Cluster.
const ClusterRecord = "cluster"

// Cluster is what every broker group, and so every backup, knows about its cluster.
type Cluster struct {
	ID          ClusterID `json:"id"`
	CopyOf      ClusterID `json:"copyOf,omitempty"` // the cluster from whose backups it was restored
	NameServers []string  `json:"nameServers,omitempty"`
}
