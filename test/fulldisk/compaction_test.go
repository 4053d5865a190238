package fulldisk

import (
	"fmt"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/test/simcluster"
)

const table = "table"

// writeTable starts the cluster on a disk of diskMiB, and sends logMiB of very small messages to a compacted topic.
// They cycle through the given number of keys. It returns the number of messages.
func (c *cluster) writeTable(diskMiB, logMiB int64, keys int) (sent int) {
	c.keepUnread = false
	c.start(diskMiB)
	g := c.Groups[0]
	c.Must(c.Client.Admin().CreateTopic(c.Ctx, simcluster.Name, client.TopicSpec{Name: table, ReadQueues: 1, Attributes: "+cleanup.policy=COMPACTION"}))
	c.Must(c.send(g, 0))
	for int64(g.Leader().Broker().Status().Raft.NextPosition) < logMiB*mib {
		c.Must(c.sendBatch(table, func() string { sent++; return fmt.Sprint(sent % keys) }))
	}
	return sent
}

// Each interval of distinct keys takes more room after it was copied than before, and what can be freed lies behind
// them.
func TestCompactionPassesManyIntervalsOfDistinctKeys(t *testing.T) {
	simulate(t, oneMember, func(c *cluster) {
		keys := c.writeTable(56, 12, 1<<30)
		g := c.Groups[0]
		for range 64 * mib / interval {
			c.sendIntervals(g, 1)
			if free := c.Nodes[0].FreeBytes(); free < reserve {
				c.T.Fatalf("compaction takes more room than was set aside: %d bytes are free", free)
			}
		}
		if kept := g.State().Survivors().TopicCount(g.State().Topic(table).ID); kept != int64(keys) {
			c.T.Errorf("%d of %d keys are left", kept, keys)
		}
	})
}

// The same log with few keys needs no such room, so neither are sends refused nor messages removed for it.
func TestRoomForCompactionCostsNoMessagesIfKeysRepeat(t *testing.T) {
	simulate(t, oneMember, func(c *cluster) {
		c.writeTable(22, 12, 10)
		c.Pass(time.Minute)
		c.read(c.Groups[0], false)
	})
}
