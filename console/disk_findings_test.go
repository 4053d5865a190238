package console

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/health"
)

func TestATenantLearnsOnlyThatItsOwnConsumerGroupHoldsTheLog(t *testing.T) {
	c := startCluster(t, "", "g")
	c.addTenants()
	n := c.nodes[0]
	node := n.broker.Status().Node
	for holder, want := range map[broker.LogHolder][]string{
		{Kind: "consumer_group", ConsumerGroup: "billing", Topic: "news"}: {health.LogHeldByConsumer.ID},
		{Kind: "consumer_group", ConsumerGroup: "foreign", Topic: "news"}: nil,
		{Kind: "topic", Topic: "foreign"}:                                 nil,
	} {
		usage := broker.Usage{DiskTotal: 100, DiskFree: 10, Outlook: broker.DiskOutlook{Held: 90, Deletes: true}, LogHolder: holder}
		n.server.handlers.series.recorders["g"].RecordNodes(time.Now(), map[string]broker.Usage{node: usage}, []string{node})
		var got []string
		for _, f := range fetch[health.Report](c, n, asUser(tenantA), "/v1/groups/g/health").Findings {
			if strings.HasPrefix(f.ID, "log_") || strings.HasPrefix(f.ID, "disk_") {
				got = append(got, f.ID)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%+v: the tenant sees %v", holder, got)
		}
	}
}
