package catalog

import (
	"testing"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// createBeyondTheLog leaves the topic orders in g1 with a retention of 30 days, and all broker groups with a log of 3
// days. raftmq tier off has the same result.
func (c *cluster) createBeyondTheLog(op placement.Cluster) {
	c.t.Helper()
	c.must(c.groups[1].at().set("fileReservedTime=720"))
	_, err := op.Create(c.ctx, client.TopicChange{Name: orders, Attributes: "+retention=30d"}, named("g1"), false)
	c.must(err)
	for _, g := range c.groups {
		c.must(g.at().set("fileReservedTime=72"))
	}
}

func (c *cluster) changeEverywhere(change client.TopicChange) error {
	leaders, err := c.client.Admin().Leaders(c.ctx, "")
	c.must(err)
	_, err = c.client.Admin().ChangeTopic(c.ctx, leaders, change)
	return err
}

func TestARetentionBeyondTheLogRefusesNoOtherChange(t *testing.T) {
	readOnly := int32(protocol.PermRead)
	for name, change := range map[string]func(*cluster, placement.Cluster) error{
		"expand": func(c *cluster, op placement.Cluster) error {
			_, err := op.Expand(c.ctx, orders, placement.Selection{})
			return err
		},
		"update in all broker groups": func(c *cluster, _ placement.Cluster) error {
			return c.changeEverywhere(client.TopicChange{Name: orders, Perm: &readOnly, Attributes: "+dedup.window=2m"})
		},
		"update after a preflight": func(c *cluster, op placement.Cluster) error {
			leaders, err := c.client.Admin().Leaders(c.ctx, "")
			c.must(err)
			_, err = op.Put(c.ctx, client.TopicChange{Name: orders, Perm: &readOnly}, placement.Where{Brokers: leaders})
			return err
		},
		"resize": func(c *cluster, op placement.Cluster) error {
			return resize(c.ctx, newResizer(op), placement.Target{Groups: named("g0", "g1")})
		},
		"retirement": func(c *cluster, op placement.Cluster) error { return retire(c.ctx, newRetirer(op, "g1")) },
	} {
		t.Run(name, func(t *testing.T) {
			if testing.Short() && (name == "resize" || name == "retirement") {
				t.Skip("it takes minutes of virtual time")
			}
			simulateMinutes(t, 2, func(c *cluster, op placement.Cluster) {
				c.createBeyondTheLog(op)
				c.must(change(c, op))
				if topic := c.groups[0].state().Topic(orders); topic == nil || topic.Attributes[topicattr.AttributeRetention] != "30d" {
					c.t.Errorf("the added broker group has %+v, want the topic with its retention", topic)
				}
			})
		})
	}
}

func TestAnAddedBrokerGroupRefusesARetentionThatItWouldCutShort(t *testing.T) {
	simulate(t, []int{1, 1}, func(c *cluster) {
		c.start(c.groups...)
		op := c.operator("", "", nil)
		c.createBeyondTheLog(op)
		c.refused(c.changeEverywhere(client.TopicChange{Name: orders, Attributes: "+retention=40d"}), "asks for 40d, but broker group g0 keeps its log for 3d")
		c.refused(c.changeEverywhere(client.TopicChange{Name: orders, Attributes: "+reserve.time=960"}), "asks for 40d, but broker group g0 keeps its log for 3d")

		c.must(c.groups[1].at().set("fileReservedTime=720"))
		_, err := op.Expand(c.ctx, orders, placement.Selection{})
		c.refused(err, "asks for 30d, but broker group g0 keeps its log for 3d")
		c.wantQueues(orders, "- 8/8")
	})
}
