package catalog

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestATopicThatAMessageCreatesIsPlacedLikeAnyOther(t *testing.T) {
	simulateMinutes(t, 3, func(c *cluster, op placement.Cluster) {
		g0, g1, g2 := c.groups[0], c.groups[1], c.groups[2]
		c.must(g1.at().send("first"))
		c.wantQueues("first", "1/1 1/1 1/1")
		c.must(g0.at().deleteTopic("first", true))
		c.run(time.Second)
		c.wantQueues("first", "- - -")

		c.createTopic(op, "placed", 2, true, "g0")
		c.run(time.Second)
		c.refused(g1.at().send("placed"), "it is placed in g0")

		for i, closed := range []string{"brokerPermission=4", "brokerPermission=6\nautoCreateTopicEnable=false"} {
			c.must(g2.at().set(closed))
			c.must(g1.at().send(fmt.Sprint("open", i)))
			c.wantQueues(fmt.Sprint("open", i), "1/1 1/1 -")
		}
	})
}

func TestAFirstMessageDoesNotNeedTheCatalog(t *testing.T) {
	simulateMinutes(t, 3, func(c *cluster, _ placement.Cluster) {
		g0, g1, g2 := c.groups[0], c.groups[1], c.groups[2]
		g0.crash()
		c.must(g1.at().send("one"))
		c.must(g1.at().send("both"))
		wider := sendHeader("both", 2, "")
		wider[slices.Index(wider, "defaultTopicQueueNums")+1] = "3"
		c.must(g2.at().ask(protocol.CodeSendMessage, wider, []byte("hello")))
		g1.crash() // its next term must make the reports
		c.start(g0, g1)
		c.run(5 * time.Second)
		c.wantQueues("one", "1/1 1/1 1/1")
		c.wantQueues("both", fmt.Sprintf("%d/%[1]d 1/1 3/3", g0.state().Topic("both").ReadQueues))
		if g1.messages("one") != 1 || g1.messages("both") != 1 {
			c.t.Error("placing a topic has lost its message")
		}
	})
}

func TestNothingIsRecordedAtFirstUseBelowLevel13(t *testing.T) {
	simulateMinutesAt(t, 2, state.LevelTopicKinds, func(c *cluster, op placement.Cluster) {
		c.must(c.groups[0].at().send("first"))
		c.createTopic(op, orders, 2, true)
		c.wantQueues("first", "1/1 -")
		if s := c.groups[0].state(); len(s.Topic("first").Attributes) > 0 || len(s.Topic(orders).Attributes) > 1 {
			c.t.Errorf("got %v and %v", s.Topic("first"), s.Topic(orders))
		}
	})
}

// RocketMQ's tools send the request for each broker group themselves, and check nothing.
func TestNoRequestMovesTheKeysOfACompactedTopic(t *testing.T) {
	simulateMinutes(t, 3, func(c *cluster, _ placement.Cluster) {
		const compact = "+cleanup.policy=COMPACTION"
		put := func(g int, queues int32, attributes string) error {
			return c.client.Admin().CreateTopicAt(c.ctx, c.groups[g].at().addr, client.TopicSpec{Name: orders, ReadQueues: queues, Attributes: attributes})
		}
		c.must(put(0, 1, compact))
		c.refused(put(1, 1, ""), "must be compacted in all its broker groups")
		c.must(put(1, 1, compact))
		c.refused(c.groups[1].at().sendTo(orders, -1, "KEYS\x01k\x02"), "must name the queue")
		c.must(c.groups[1].at().sendTo(orders, 0, "KEYS\x01k\x02"))
		c.run(time.Second)
		c.refused(put(2, 1, compact), "cannot get queues in broker group g2")
		c.refused(put(0, 2, ""), "its keys would move") // although this broker group has no message
		c.must(put(1, 1, "+retention=1h"))
		c.refused(put(2, 1, compact), "cannot get queues in broker group g2")
		c.wantQueues(orders, "1/1 1/1 -")
	})
}
