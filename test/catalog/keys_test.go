package catalog

import (
	"errors"
	"fmt"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc/metadata"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/test/simcluster/simproxy"
)

var compaction = topicattr.Change{topicattr.AttributeCleanup: topicattr.CleanupCompaction}

// simulateKeys runs a test on three broker groups, with a topic of two queues in each, and a way to send to it by gRPC.
func simulateKeys(t *testing.T, change topicattr.Change, test func(c *cluster, grpc func(key, messageGroup string) error)) {
	simulate(t, []int{1, 1, 1}, func(c *cluster) {
		c.OnBoot = simproxy.Start
		c.start(c.groups...)
		queues := int32(2)
		topic := client.TopicChange{Name: orders, ReadQueues: &queues, WriteQueues: &queues, Attributes: change.String()}
		_, err := c.operator("", "", nil).Create(c.ctx, topic, placement.Selection{}, true)
		c.must(err)
		c.run(time.Second)
		app := simproxy.Dial(c.Cluster, c.Nodes[1])
		var ids message.UniqueIDs
		test(c, func(key, messageGroup string) error {
			resp, err := app.SendMessage(metadata.AppendToOutgoingContext(c.ctx, "x-mq-client-id", "app"), &pb.SendMessageRequest{Messages: []*pb.Message{{
				Topic: &pb.Resource{Name: orders}, Body: []byte("x"),
				SystemProperties: &pb.SystemProperties{MessageId: ids.Next(), Keys: []string{key}, MessageGroup: &messageGroup},
			}}})
			if err == nil && resp.Status.Code != pb.Code_OK {
				err = errors.New(resp.Status.Message)
			}
			return err
		})
	})
}

// javaQueue returns the queue that lies shift places after the one that SelectMessageQueueByHash chooses among six.
func (c *cluster) javaQueue(key string, shift int32) (*group, int32) {
	n := message.HashCode(key) % 6
	n = (max(n, -n) + shift) % 6
	return c.groups[n/2], n % 2
}

func (c *cluster) sendAsJava(key string, shift int32) error {
	g, queue := c.javaQueue(key, shift)
	return g.at().sendTo(orders, queue, "KEYS\x01"+key+"\x02")
}

func TestAKeyHasOneQueueWhicheverClientSends(t *testing.T) {
	for name, change := range map[string]topicattr.Change{"ordered": {}, "FIFO": {topicattr.AttributeType: topicattr.TypeFIFO}, "compacted": compaction} {
		t.Run(name, func(t *testing.T) {
			simulateKeys(t, change, func(c *cluster, grpc func(key, messageGroup string) error) {
				p := c.client.NewProducer(client.ProducerOptions{})
				for _, key := range []string{"a", "b", "c", "colour", "order-17", "polygenelubricants", "订单"} {
					g, queue := c.javaQueue(key, 0)
					home := consumequeue.Key{Topic: g.state().Topic(orders).ID, Queue: queue}
					want := g.state().Range(home).Max + 3
					c.must(c.sendAsJava(key, 0))
					c.must(grpc(key, key))
					m := &client.Message{Topic: orders, Keys: []string{key}, Body: []byte("x")}
					q, err := admin.KeyQueue(c.ctx, c.client, m)
					c.must(err)
					_, err = p.SendTo(c.ctx, *q, m)
					c.must(err)
					if change[topicattr.AttributeCleanup] != "" {
						c.must(grpc(key, ""))
						_, err = p.SendBatch(c.ctx, []*client.Message{m, m})
						c.must(err)
						want += 3
						for shift := range int32(5) {
							c.refused(c.sendAsJava(key, shift+1), fmt.Sprintf("belongs in queue %d of broker group %s", queue, g.name))
						}
					}
					if got := g.state().Range(home).Max; got != want {
						c.t.Errorf("the queue of key %s ends at %d, want %d", key, got, want)
					}
				}
			})
		})
	}
}

func TestTwoSelectorsNeverMeetInACompactedTopic(t *testing.T) {
	for _, lead := range []time.Duration{-time.Second, -2 * step, 0, 2 * step, time.Second} {
		if testing.Short() && lead != 0 {
			continue
		}
		simulateKeys(t, compaction, func(c *cluster, grpc func(key, messageGroup string) error) {
			result := make(chan error)
			go func() { pass(c.ctx, lead); result <- grpc("k", "") }()
			pass(c.ctx, -lead)
			custom, chosen := c.sendAsJava("k", 2), <-result
			firstIsRefused := (lead == time.Second && custom != nil) || (lead == -time.Second && chosen != nil)
			if (custom == nil) == (chosen == nil) || firstIsRefused {
				c.t.Errorf("a custom selector that leads by %s gets %v, and gRPC gets %v; want only the first accepted", lead, custom, chosen)
			}
		})
	}
}
