package boards

import (
	"strings"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/test/harness"
)

// Alert rules for RocketMQ 5 fire while rocketmq_proxy_up is absent.
func TestANodeReportsItsProxyAsUp(t *testing.T) {
	t.Parallel()
	d, err := dev.Open(commandtest.NewCluster(t, 1).Dir)
	if err != nil {
		t.Fatal(err)
	}
	port := console.Client{Address: d.Config.DialAdmin("n0")}
	harness.Eventually(t, "rocketmq_proxy_up", func() bool {
		page, err := port.Page(t.Context(), "/metrics/rocketmq")
		return err == nil && strings.Contains(page, `rocketmq_proxy_up{cluster="DefaultCluster",node_id="n0",node_type="proxy",proxy_mode="local"} 1`)
	})
}
