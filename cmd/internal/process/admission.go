package process

import (
	"context"
	"os"
	"slices"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/agent"
	"github.com/raftmq/raftmq/config"
)

// askTime limits how long a start waits for the catalog. A new cluster has none yet.
const askTime = 5 * time.Second

// mayHaveLostLayout reports whether node is about to bootstrap a broker group on the word of the cluster file alone, although another node may hold the
// catalog. After a lost disk, that broker group may have moved to other nodes, and would then exist twice.
func mayHaveLostLayout(c *config.Loaded, node string) bool {
	return c.Layout() == nil && slices.ContainsFunc(c.Groups(node), func(g *config.Broker) bool {
		_, err := os.Stat(c.MemberDir(node, g.Name))
		return err != nil && g.Peers[0].ID == node && (len(c.Join) > 0 || g.Name != c.Brokers[0].Name)
	})
}

// awaitAdmission returns when node is in the cluster, or with the error of ctx. Until then the node does not know its ports.
func (p *process) awaitAdmission(ctx context.Context, a *agent.Agent, node string) error {
	if mayHaveLostLayout(p.config, node) {
		asking, cancel := context.WithTimeout(ctx, askTime)
		defer cancel()
		if a.Ask(asking) == nil && a.Layout() != nil {
			p.config = p.config.WithLayout(a.Layout())
		}
	}
	if slices.Contains(p.config.Nodes(), node) {
		return ctx.Err()
	}
	p.logger.Info("this node is not in the cluster yet; waiting for raftmq node add", "node", node)
	p.notifier.ready()
	if err := a.AwaitAdmission(ctx); err != nil {
		return err
	}
	p.config = p.config.WithLayout(a.Layout())
	return nil
}
