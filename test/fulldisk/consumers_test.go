package fulldisk

import (
	"slices"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin/deadletter"
	letter "github.com/raftmq/raftmq/internal/deadletter"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/simcluster"
)

var oneMember = simcluster.Options{Layout: simcluster.Shared(1, 1)}

const batchSize = 200

// sendBatch sends batchSize messages of one byte, with the keys that key returns if it is not nil.
func (c *cluster) sendBatch(topic string, key func() string) error {
	batch := make([]*client.Message, batchSize)
	for i := range batch {
		batch[i] = (&client.Message{Topic: topic, Body: []byte("x")})
		if key != nil {
			batch[i].Keys = []string{key()}
		}
	}
	_, err := c.producer.SendBatch(c.Ctx, batch)
	c.Pass(200 * time.Millisecond)
	return err
}

// popOne pops and acknowledges the next message.
func (c *cluster) popOne(g *simcluster.Group, group string) error {
	address := g.Leader().Address
	pop := protocol.PopMessageHeader{ConsumerGroup: group, Topic: topic, MaxMsgNums: 1, InvisibleTime: 10_000}
	resp, err := c.Client.Invoke(c.Ctx, address, protocol.CodePopMessage, &pop, nil)
	if err != nil {
		return err
	}
	var answer protocol.PopMessageResponseHeader
	c.Must(answer.Decode(resp.Ext))
	m, _, err := message.DecodeStored(resp.Body)
	c.Must(err)
	receipt := answer.Receipt(g.Name, 0, int64(m.QueueOffset))
	ack := protocol.AckMessageHeader{ConsumerGroup: group, Topic: topic, Receipt: receipt.String(), Offset: int64(m.QueueOffset)}
	_, err = c.Client.Invoke(c.Ctx, address, protocol.CodeAckMessage, &ack, nil)
	return err
}

// The leases and acknowledgements for the oldest interval take more than the reserve, as they do with the default
// sizes.
func TestPopConsumersDrainAFullDisk(t *testing.T) {
	simulate(t, oneMember, func(c *cluster) {
		c.setInterval(4 * mib)
		c.start(20)
		g, sent := c.Groups[0], 0
		batch := slices.Repeat([]*client.Message{{Topic: topic, Body: make([]byte, 300)}}, batchSize)
		for ; ; sent += batchSize {
			if _, err := c.producer.SendBatch(c.Ctx, batch); err != nil {
				c.Refused(err, "the oldest messages are unread")
				break
			}
			c.Pass(200 * time.Millisecond)
		}
		if free := c.Nodes[0].FreeBytes(); free > 11*mib { // besides the reserve, one interval each for consuming and for copying
			c.T.Errorf("sends are refused with %d bytes free", free)
		}
		if g.Leader().Broker().Status().Raft.DiskFull == "" {
			c.T.Error("sends are refused, but status and alerts do not show a full disk")
		}
		c.createGroup(busyConsumers) // it is ahead, and must leave the room that consumers needs
		for i := 0; c.Client.CommitOffset(c.Ctx, busyConsumers, queueOf(g), offset.Queue(sent-i%2)) == nil; i++ {
			c.Pass(10 * time.Millisecond)
		}
		for range sent / 2 {
			c.Retry(func() error { return c.popOne(g, consumers) })
		}
		c.awaitRecovery()
	})
}

// An orderly consumer gives up a message by sending it to its retry topic, and cannot go on until that succeeds.
func TestDeadLettersAreStoredResentAndPurgedOnAFullDisk(t *testing.T) {
	simulate(t, oneGroup, func(c *cluster) {
		c.start(8, 8, 8)
		g := c.Groups[0]
		group := consumers
		toRetryTopic := func(producerGroup string, reconsumed int32) error {
			h := protocol.SendMessageHeader{ProducerGroup: producerGroup, Topic: message.RetryTopic(group), ReconsumeTimes: reconsumed, MaxReconsumeTimes: 16}
			h.Properties = message.SetProperty("", message.PropertyDeadLetter, group+"/b/0/0")
			_, err := c.Client.Invoke(c.Ctx, g.Leader().Address, protocol.CodeSendMessage, &h, make([]byte, bodyBytes))
			return err
		}
		c.fill(0)
		c.Must(toRetryTopic("CLIENT_INNER_PRODUCER", 17))
		configure := c.Configure
		c.Configure = func(o *broker.Options) { configure(o); o.AdminAllow = nil }
		c.Reload()
		c.Refused(toRetryTopic(letter.ProducerGroup, 0), "disk full") // only an administrator can purge afterwards
		c.Configure = configure
		c.Reload()
		c.Must(toRetryTopic(letter.ProducerGroup, 0))
		group = "bystander"
		if toRetryTopic("CLIENT_INNER_PRODUCER", 17) == nil {
			c.T.Error("the dead letter of a consumer group that holds no log has used the reserve")
		}
		group = consumers
		for toRetryTopic("CLIENT_INNER_PRODUCER", 17) == nil { // they leave room for all that follows
		}
		if count, err := deadletter.Purge(c.Ctx, c.Client, consumers, false); count == 0 || err != nil {
			c.T.Errorf("purged %d dead letters: %v", count, err)
		}
		c.read(g, true)
		c.awaitRecovery()
	})
}
