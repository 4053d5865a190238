package fulldisk

import (
	"fmt"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/simcluster"
)

const (
	quiet   = "audit" // a topic that no consumer group reads
	diskMiB = 8
)

// unread is a cluster whose busy topic is consumed at once, and which has the bodies of all other messages.
type unread struct {
	*cluster
	g      *simcluster.Group
	bodies map[string][]string // by topic
}

func (c *cluster) startWithQuietTopic() *unread {
	c.start([]int64{diskMiB, diskMiB, diskMiB}[:len(c.Nodes)]...)
	c.Must(c.Client.Admin().CreateTopic(c.Ctx, simcluster.Name, client.TopicSpec{Name: quiet, ReadQueues: 1}))
	return &unread{cluster: c, g: c.Groups[0], bodies: map[string][]string{}}
}

func (c *cluster) configure(change func(*broker.Options)) {
	before := c.Configure
	c.Configure = func(o *broker.Options) { before(o); change(o) }
}

func (u *unread) queue(topic string) client.Queue {
	return client.Queue{Topic: topic, Broker: u.g.Name}
}

func (u *unread) sendQuiet(count int) {
	for range count {
		body := fmt.Sprint("record ", len(u.bodies[quiet]))
		_, err := u.producer.SendTo(u.Ctx, u.queue(quiet), &client.Message{Topic: quiet, Body: []byte(body), Keys: []string{"k"}})
		u.Must(err)
		u.bodies[quiet] = append(u.bodies[quiet], body)
	}
}

func (u *unread) sendDeadLetter() {
	dlq := message.DLQTopic(consumers)
	body := fmt.Sprint("malformed order ", len(u.bodies[dlq]))
	h := protocol.SendMessageHeader{ProducerGroup: "CLIENT_INNER_PRODUCER", Topic: message.RetryTopic(consumers), ReconsumeTimes: 17, MaxReconsumeTimes: 16}
	_, err := u.Client.Invoke(u.Ctx, u.g.Leader().Address, protocol.CodeSendMessage, &h, []byte(body))
	u.Must(err)
	u.bodies[dlq] = append(u.bodies[dlq], body)
}

// traffic sends size bytes to the busy topic and commits them, one interval in each second. It stops at a refusal.
func (u *unread) traffic(size int) error {
	for range size / interval {
		for range interval / bodyBytes {
			if err := u.send(u.g, 0); err != nil {
				return err
			}
		}
		acked := u.acked[u.g]
		u.Must(u.Client.CommitOffset(u.Ctx, consumers, queueOf(u.g), acked[len(acked)-1]+1))
		u.Pass(time.Second)
	}
	return nil
}

// check fails the test unless the leader has the messages of a topic from an offset on, in order, and no earlier one.
func (u *unread) check(topic string, from offset.Queue) {
	u.T.Helper()
	puller, want := u.Client.NewPullConsumer(message.ToolsConsumerGroup), u.bodies[topic]
	for next := from; int(next) < len(want); {
		request := client.NewPullRequest(u.queue(topic), next)
		request.LeaderOnly = true
		var result client.PullResult
		u.Retry(func() (err error) { result, err = puller.Pull(u.Ctx, request); return err })
		if len(result.Messages) == 0 || result.Bounds.Min != from {
			u.T.Fatalf("message %d of %s: %v, in %v", next, topic, result.Status, result.Bounds)
		}
		for _, m := range result.Messages {
			if m.QueueOffset != next || string(m.Body) != want[next] {
				u.T.Fatalf("message %d of %s is %q at %d", next, topic, m.Body, m.QueueOffset)
			}
			next++
		}
	}
}

func TestTenDisksPassDeadLettersAndAQuietTopic(t *testing.T) {
	simulate(t, oneGroup, func(c *cluster) {
		u := c.startWithQuietTopic()
		for round := range 10 {
			u.sendDeadLetter()
			u.sendQuiet(40)
			c.Must(u.traffic(diskMiB * mib))
			switch m := u.g.Follower(); round % 3 {
			case 0:
				old := u.g.Leader().Node
				old.Crash()
				c.Pass(10 * time.Second)
				old.Boot()
			case 1: // the next leader has only a snapshot and the log after it
				m.Node.Wipe()
				m.Node.Boot()
				m.Rejoin()
				u.g.TransferLeadership(m)
			case 2:
				u.g.Crash()
				u.g.Boot()
			}
			c.Pass(35 * time.Second)
			for topic := range u.bodies {
				u.check(topic, 0)
			}
		}
		if first := u.g.Leader().Broker().Status().Raft.FirstPosition; first < 9*diskMiB*mib {
			t.Errorf("the log begins at %d", first)
		}
	})
}

func TestCarriedMessagesEndAsOthersDo(t *testing.T) {
	for name, end := range map[string]func(u *unread){
		"by their age": func(u *unread) {
			u.Pass(25 * time.Minute)
		},
		"when they have been read": func(u *unread) {
			u.Must(u.Client.CommitOffset(u.Ctx, consumers, u.queue(quiet), 3))
			u.Must(u.traffic(diskMiB * mib))
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, oneMember, func(c *cluster) {
				c.configure(func(o *broker.Options) { o.Retention = time.Hour })
				u := c.startWithQuietTopic()
				u.sendQuiet(3)
				c.Pass(40 * time.Minute)
				u.sendQuiet(2)
				c.Must(u.traffic(2 * diskMiB * mib))
				u.check(quiet, 0)
				end(u)
				u.check(quiet, 3)
			})
		})
	}
}

// A message that waits for its next delivery must neither hold the log nor become a dead letter.
func TestPoppedMessagesAreCarried(t *testing.T) {
	simulate(t, oneMember, func(c *cluster) {
		u := c.startWithQuietTopic()
		u.sendQuiet(1)
		c.Must(c.Client.Admin().CreateGroup(c.Ctx, simcluster.Name, protocol.SubscriptionGroupConfig{GroupName: "auditors", ConsumeEnable: true, RetryMaxTimes: 16}))
		pop := func() message.Message {
			h := protocol.PopMessageHeader{ConsumerGroup: "auditors", Topic: quiet, MaxMsgNums: 1, InvisibleTime: 120_000}
			resp, err := c.Client.Invoke(c.Ctx, u.g.Leader().Address, protocol.CodePopMessage, &h, nil)
			c.Must(err)
			m, _, err := message.DecodeStored(resp.Body)
			c.Must(err)
			return m
		}
		first := pop()
		c.Must(u.traffic(3 * diskMiB * mib))
		c.Pass(2 * time.Minute)
		if again := pop(); string(again.Body) != string(first.Body) || again.PhysicalOffset != first.PhysicalOffset {
			t.Errorf("popped %+v and then %+v", first, again)
		}
		if u.g.State().Topic(message.DLQTopic("auditors")) != nil {
			t.Error("there is a dead letter")
		}
		back := protocol.SendBackHeader{Offset: int64(first.PhysicalOffset), Group: "auditors", DelayLevel: 1, MaxReconsumeTimes: 16}
		_, err := c.Client.Invoke(c.Ctx, u.g.Leader().Address, protocol.CodeConsumerSendMsgBack, &back, nil)
		c.Must(err)
	})
}

func TestCarriedMessagesOutliveTheStartOfATier(t *testing.T) {
	simulate(t, simcluster.Options{Layout: oneMember.Layout, Tier: true}, func(c *cluster) {
		hasTier := false
		c.configure(func(o *broker.Options) {
			if !hasTier {
				o.Tier = broker.TierOptions{}
			}
		})
		u := c.startWithQuietTopic()
		u.sendQuiet(3)
		c.Must(u.traffic(diskMiB * mib))
		hasTier = true
		c.Nodes[0].Restart()
		u.g.AwaitTier()
		c.Pass(35 * time.Second)
		u.sendQuiet(2)
		c.Must(u.traffic(2 * diskMiB * mib))
		u.check(quiet, 0)
	})
}

// Carried messages are not archived. Once the log holds nothing else, moving them on frees no space.
func TestCarriedMessagesAreNotRewrittenForEver(t *testing.T) {
	simulate(t, simcluster.Options{Layout: oneMember.Layout, Tier: true}, func(c *cluster) {
		hasTier := false
		c.configure(func(o *broker.Options) {
			o.Tier.LocalRetention = time.Hour
			if !hasTier {
				o.Tier = broker.TierOptions{}
			}
		})
		u := c.startWithQuietTopic()
		for range 2 * interval / bodyBytes {
			body := make([]byte, bodyBytes)
			_, err := u.producer.SendTo(u.Ctx, u.queue(quiet), &client.Message{Topic: quiet, Body: body})
			u.Must(err)
			u.bodies[quiet] = append(u.bodies[quiet], string(body))
		}
		c.Must(u.traffic(diskMiB * mib))
		hasTier = true
		c.Nodes[0].Restart()
		u.g.AwaitTier()
		logEndAfter := func(seconds int) offset.Physical {
			for range seconds {
				c.leaveFree(c.Nodes[0], freeMin-interval) // other files take all that the log frees
				c.Pass(time.Second)
			}
			return u.g.Leader().Broker().Status().Raft.NextPosition
		}
		settled := logEndAfter(60)
		if grown := logEndAfter(60) - settled; grown > interval/8 {
			t.Errorf("an idle log grew by %d bytes in a minute", grown)
		}
		u.check(quiet, 0)
	})
}

// Members of release 0.8 do not know the command.
func TestNothingIsCarriedBeforeTheFeatureLevel(t *testing.T) {
	simulate(t, oneMember, func(c *cluster) {
		level := uint32(state.LevelSafeguards)
		c.configure(func(o *broker.Options) { o.Raft.Level = level })
		u := c.startWithQuietTopic()
		u.sendQuiet(1)
		c.Refused(u.traffic(diskMiB*mib), "disk full")
		level = state.LevelHardening
		c.Nodes[0].Restart()
		c.Pass(35 * time.Second)
		c.awaitRecovery()
		c.Must(u.traffic(diskMiB * mib))
		u.check(quiet, 0)
	})
}
