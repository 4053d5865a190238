package founding

import (
	"context"
	"fmt"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
)

// firstStartTime is how long one request allows a first start. The operator's command repeats the request.
const firstStartTime = 10 * time.Second

// AllowFirstStart is console.Options.AllowFirstStart. It lifts bootstrap = false until the broker groups of this node
// exist, but for firstStartTime at most, so that the permission cannot outlast the operator's command. All other
// obstacles stay. It fails if any node knows a cluster.
//
// Only the node that bootstraps the catalog group does anything. Broker groups that begin on other nodes follow from
// the catalog's layout.
func (n *Node) AllowFirstStart(ctx context.Context) error {
	c := n.config()
	if c.Brokers[0].Peers[0].ID != n.options.Name {
		return nil
	}
	for _, d := range n.survey(ctx).nodes {
		if d.Cluster != "" || d.Layout != nil || len(d.Lineages) > 0 {
			return fmt.Errorf("node %s already belongs to a cluster; raftmq cluster status says what its members wait for", d.Node)
		}
	}
	if err := ctx.Err(); err != nil { // the survey is incomplete
		return err
	}
	n.options.Logger.Info("an administrator allows the first start of a new cluster")
	groups := c.Groups(n.options.Name)
	for _, g := range groups {
		n.standby.givenUp.Store(g.Name, true)
		defer n.standby.givenUp.Delete(g.Name)
	}
	ctx, cancel := context.WithTimeout(ctx, firstStartTime)
	defer cancel()
	_ = wait.Until(ctx, func() bool { return len(n.describe().Lineages) == len(groups) }) // a member that still waits says why
	return nil
}
