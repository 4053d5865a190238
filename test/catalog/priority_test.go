package catalog

import (
	"testing"

	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestAPriorityTopicKeepsItsTypeWhereverItIsPlaced(t *testing.T) {
	for name, tt := range map[string]struct {
		move    func(*cluster, placement.Cluster) error
		highest string // the queue of the most urgent messages afterwards
	}{
		"resize": {func(c *cluster, op placement.Cluster) error {
			return resize(c.ctx, newResizer(op), placement.Target{Groups: named("g0", "g1"), PerGroup: 2})
		}, "1"},
		"retirement": {func(c *cluster, op placement.Cluster) error { return retire(c.ctx, newRetirer(op, "g1")) }, "3"},
	} {
		t.Run(name, func(t *testing.T) {
			if testing.Short() {
				t.Skip("it takes minutes of virtual time")
			}
			simulateMinutes(t, 2, func(c *cluster, op placement.Cluster) {
				c.must(c.groups[1].updateAsJava(4, 4, 6, "+message.type=PRIORITY"))
				c.must(tt.move(c, op))
				resp, err := c.groups[0].at().invoke(protocol.CodeSendMessage, sendHeader(orders, 0, message.PropertyPriority+"\x019\x02"), []byte("urgent"))
				c.must(err)
				if queue, _ := resp.Ext.Get("queueId"); queue != tt.highest {
					c.t.Errorf("an urgent message is in queue %s, want %s", queue, tt.highest)
				}
			})
		})
	}
}
