package catalog

import (
	"testing"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin/placement"
)

func TestTheKeysOfACompactedTopicStayInTheirQueues(t *testing.T) {
	simulateMinutes(t, 3, func(c *cluster, op placement.Cluster) {
		queues, g1 := int32(2), c.groups[1]
		for range 2 {
			_, err := op.Create(c.ctx, client.TopicChange{Name: orders, ReadQueues: &queues, WriteQueues: &queues,
				Attributes: "+cleanup.policy=COMPACTION"}, named("g0", "g1"), true)
			c.must(err)
		}
		c.refused(g1.at().sendTo(orders, 1, ""), "key is missing")
		c.must(g1.at().sendTo(orders, 1, "KEYS\x01k\x02"))

		c.refused(resize(c.ctx, newResizer(op), placement.Target{Total: 6}), "is compacted")
		_, err := op.Expand(c.ctx, orders, named("g2"))
		c.refused(err, "is compacted")
		c.refused(retire(c.ctx, newRetirer(op, "g1")), "is compacted")
		// The broker does not rely on the command, which may be that of an earlier release.
		c.refused(g1.at().ask(placement.CodeChange, fields{"topic", orders},
			[]byte(`{"expected":9000000000000,"version":9000000000001,"groups":{"g1":{"read":3,"write":3}}}`)), "its keys would move")
	})
}
