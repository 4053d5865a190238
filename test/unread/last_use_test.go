package unread

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/state/subscription"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func (c *cluster) unusedFor() time.Duration {
	var sums map[string]admin.GroupSummary
	c.Must(admin.LeaderAt(c.Client, c.g.Leader().Address).InvokeJSON(c.Ctx, admin.CodeGroupSummaries, nil, []string{consumers}, &sums))
	return time.Since(sums[consumers].LastNeeded)
}

func (c *cluster) pull(group string, q client.Queue) {
	request := client.NewPullRequest(q, 0)
	request.LeaderOnly, request.Wait = true, 0
	_, err := c.Client.NewPullConsumer(group).Pull(c.Ctx, request)
	c.Must(err)
}

func TestUsesThatMoveNoOffsetCountAndOutliveTheLeader(t *testing.T) {
	for name, use := range map[string]func(c *cluster){
		"a pull":   func(c *cluster) { c.pull(consumers, c.last) },
		"a commit": func(c *cluster) { c.Must(c.Client.CommitOffset(c.Ctx, consumers, c.last, 0)) },
		"a pop": func(c *cluster) {
			header := fields{
				"consumerGroup": consumers, "topic": topic, "queueId": "3", "maxMsgNums": "1", "invisibleTime": "60000",
				"pollTime": "0", "bornTime": "0", "initMode": "0",
			}
			_ = c.ask(c.g.Follower(), protocol.CodePopMessage, header, "") // it finds nothing
		},
		"a heartbeat without subscriptions": func(c *cluster) {
			c.Must(c.ask(c.g.Leader(), protocol.CodeHeartBeat, nil, `{"clientID":"job","consumerDataSet":[{"groupName":"billing"}]}`))
			c.Must(c.ask(c.g.Leader(), protocol.CodeUnregisterClient, fields{"clientID": "job", "consumerGroup": consumers}, ""))
		},
		"a reader of its dead letters": func(c *cluster) {
			q := client.Queue{Topic: message.DLQTopic(consumers), Broker: c.g.Name}
			c.createTopic(client.TopicSpec{Name: q.Topic, ReadQueues: 1})
			c.subscribe("auditors", q)
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(c *cluster) {
				use(c)
				c.Pass(time.Minute)
				if unused := c.unusedFor(); unused < 45*time.Second {
					c.T.Fatalf("a minute after a use, it is unused for %v", unused)
				}

				use(c)
				if unused := c.unusedFor(); unused > time.Second {
					c.T.Fatalf("right after a use, it is unused for %v", unused)
				}

				used := time.Now()
				c.Pass(11 * time.Second)
				c.g.Leader().Node.Crash()
				if unused := c.unusedFor(); unused > time.Since(used) {
					c.T.Errorf("%v after a use, the next leader finds it unused for %v", time.Since(used), unused)
				}
				if rec, _ := c.g.State().Subscription(consumers, topic); rec.Status != subscription.Idle {
					c.T.Errorf("the subscription is %v", rec.Status)
				}
			})
		})
	}
}

func TestPollingAQuietTopicWritesNoLog(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.Pass(20 * time.Second)
		before, _ := c.g.State().Subscription(consumers, topic)
		for range 60 {
			c.pull(consumers, c.last)
			c.Pass(time.Second)
		}
		if after, _ := c.g.State().Subscription(consumers, topic); after.LastUsed != before.LastUsed {
			c.T.Error("the use was replicated while it went on")
		}
	})
}
