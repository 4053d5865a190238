package catalog

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/test/simcluster"
)

// The leader keeps its connection to the catalog, and followers have none. All must notice that a new one would fail.
func TestAChangedCatalogSecretIsTriedAtOnce(t *testing.T) {
	simcluster.Run(t, simcluster.Options{Layout: simcluster.Separate(1, 3)}, func(c *simcluster.Cluster) {
		var isWrong atomic.Bool
		c.Configure = func(o *broker.Options) {
			o.Catalog.Secrets = func() [][]byte {
				if isWrong.Load() {
					return [][]byte{[]byte("another secret")}
				}
				return nil
			}
		}
		c.Start()
		for _, wrong := range []bool{false, true, false} {
			isWrong.Store(wrong)
			c.Pass(3 * time.Second)
			for _, m := range c.Groups[1].Members {
				if got := m.Broker().Status().CredentialErrors; (len(got) > 0) != wrong {
					c.T.Errorf("the secret is wrong: %v; %s reports %v", wrong, m, got)
				}
			}
		}
	})
}
