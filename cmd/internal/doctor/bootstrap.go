package doctor

import "github.com/raftmq/raftmq/config"

// bootstrap recommends the setting that keeps empty nodes from creating a cluster. It waits until the cluster has an
// id: from then on there is no way back to a release that rejects the key.
func bootstrap(r *report, c *config.Config) {
	switch l := c.Layout(); {
	case l == nil || l.Cluster == "":
	case c.Bootstrap:
		r.warn("cluster file", "bootstrap", "the cluster exists, but nodes that lose their disks and cannot reach it would create a new one",
			"set bootstrap = false in the cluster file of every node")
	default:
		r.ok("cluster file", "bootstrap", "empty nodes only join cluster %s", l.Cluster)
	}
}
