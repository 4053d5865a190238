package contract

import (
	"encoding/json"
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/simcluster"
)

var consumerGroups = flag.Int("consumer-groups", 40, "number of consumer groups in TestUnchangedHeartbeatsWriteNothing, on half as many topics")

// consumer is one instance of a consumer group, which reads queue 0 of one topic.
type consumer struct {
	cluster
	protocol.ConsumerData
	client *client.Client
	topic  string
}

func (c cluster) newConsumer(group, topic, filter string) *consumer {
	return &consumer{cluster: c, client: c.NewClient("root", password), topic: topic, ConsumerData: pushConsumer(group, topic, filter)}
}

func pushConsumer(group, topic, filter string) protocol.ConsumerData {
	return protocol.ConsumerData{GroupName: group, ConsumeType: "CONSUME_PASSIVELY", MessageModel: "CLUSTERING", ConsumeFromWhere: "CONSUME_FROM_LAST_OFFSET",
		SubscriptionDataSet: []protocol.SubscriptionData{{Topic: topic, SubString: filter, ExpressionType: "TAG", SubVersion: time.Now().UnixMilli()}}}
}

func (c *consumer) join(groups ...*simcluster.Group) *consumer {
	c.T.Helper()
	heartbeat := protocol.HeartbeatData{ClientID: fmt.Sprintf("%p", c), ConsumerDataSet: []protocol.ConsumerData{c.ConsumerData}}
	for _, g := range groups {
		_, err := c.client.Invoke(c.Ctx, g.Leader().Address, protocol.CodeHeartBeat, nil, heartbeat.Encode())
		c.Must(err)
	}
	return c
}

func (c *consumer) leave() {
	c.client.Close()
	c.Pass(10 * time.Second)
}

func (c *consumer) ask(g *simcluster.Group, code int32, more ...any) *remoting.Command {
	c.T.Helper()
	header := append(fields{"consumerGroup", c.GroupName, "topic", c.topic, "queueId", 0}, more...)
	resp, err := c.client.Invoke(c.Ctx, g.Leader().Address, code, header, nil, protocol.QueryNotFound, protocol.PollingTimeout, protocol.PullNotFound)
	c.Must(err)
	return resp
}

// startsAt checks the offset that the consumer is given. With "" it has to choose.
func (c *consumer) startsAt(g *simcluster.Group, want string) {
	c.T.Helper()
	if got, _ := c.ask(g, protocol.CodeQueryConsumerOffset).Ext.Get("offset"); got != want {
		c.T.Errorf("%s starts at %q in %s, want %q", c.GroupName, got, g.Name, want)
	}
}

func (c *consumer) pop(g *simcluster.Group, lease time.Duration) (header protocol.PopMessageResponseHeader) {
	c.T.Helper()
	resp := c.ask(g, protocol.CodePopMessage, "maxMsgNums", 1, "invisibleTime", lease.Milliseconds(), "pollTime", 0, "bornTime", 0, "initMode", 0)
	_ = header.Decode(resp.Ext) // there may be no message
	return header
}

// fill sends one message for each tag to queue 0 in each of the broker groups.
func (c cluster) fill(topic, tags string, groups ...*simcluster.Group) {
	c.T.Helper()
	for _, g := range groups {
		for tag := range strings.FieldsSeq(tags) {
			header := &protocol.SendMessageHeader{ProducerGroup: "shop", Topic: topic, Properties: message.SetProperty("", message.PropertyTags, tag)}
			_, err := c.Client.Invoke(c.Ctx, g.Leader().Address, protocol.CodeSendMessage, header, []byte(tag))
			c.Must(err)
		}
	}
	c.Pass(time.Second)
}

func (c cluster) messageAt(g *simcluster.Group, topic string, at offset.Queue) *message.Message {
	got, err := c.Client.NewPullConsumer(message.ToolsConsumerGroup).Pull(c.Ctx, client.NewPullRequest(client.Queue{Topic: topic, Broker: g.Name}, at))
	c.Must(err)
	return got.Messages[0]
}

// wantBacklog checks the command, and the console's data on the members of each node.
func (c cluster) wantBacklog(group string, want offset.Backlog) {
	c.T.Helper()
	c.Pass(time.Second)
	var described struct{ Backlog offset.Backlog }
	c.Must(json.Unmarshal([]byte(c.must("group describe "+group+" -o json")), &described))
	for i := range c.Groups[0].Members {
		var shown offset.Backlog
		for _, g := range c.Groups {
			shown = shown.Plus(g.Members[i].Broker().Inspector().Consumer(group).Backlog)
		}
		if described.Backlog != want || shown != want {
			c.T.Errorf("the backlog of %s is %+v in the command and %+v in the console, want %+v", group, described.Backlog, shown, want)
		}
	}
}

func (c cluster) refuses(line, text string) {
	c.T.Helper()
	_, err := c.run(line)
	c.Refused(err, text)
}

func TestStartingPoints(t *testing.T) {
	simulate(t, simcluster.Separate(1), func(c cluster) {
		g := c.Groups[0]
		c.must("topic create orders --queues 1")
		c.fill("orders", "a a", g)
		between := time.Now().Format(time.RFC3339Nano)
		c.fill("orders", "a a a", g)
		for want, start := range map[string]string{"0": "first", "2": between, "5": "last"} {
			for _, how := range []string{"LAST_OFFSET", "FIRST_OFFSET", "TIMESTAMP", "pull", "silent", "pop"} {
				one := c.newConsumer(how+want, "orders", "*")
				c.must("group create " + one.GroupName + " --start " + start)
				switch how {
				case "silent":
				case "pop":
					one.pop(g, time.Minute)
				case "pull":
					one.ConsumeType = "CONSUME_ACTIVELY"
					one.join(g)
				default:
					one.ConsumeFromWhere = "CONSUME_FROM_" + how
					one.join(g)
				}
				one.startsAt(g, want)
			}
		}
		c.must("group create plain --start last")
		c.must("group create plain --start default")
		c.newConsumer("plain", "orders", "*").join(g).startsAt(g, "0")
		timed := c.newConsumer("timed", "orders", "*")
		timed.ConsumeFromWhere = "CONSUME_FROM_TIMESTAMP"
		timed.join(g).startsAt(g, "")
		timed.leave()
		c.newConsumer("timed", "orders", "*").startsAt(g, "")
		c.refuses("group create plain --start 2999-01-01", "future")
		c.refuses("group create plain --start soon", "first, last")
	})
}

func TestSubscriptionsReachABrokerGroupThatWasDown(t *testing.T) {
	simulate(t, simcluster.Separate(1, 1, 1), func(c cluster) {
		down := c.Groups[2]
		c.must("topic create orders --queues 1")
		c.must("group create billing --start last")
		c.fill("orders", "a a", c.Groups...)
		down.Crash()
		one := c.newConsumer("billing", "orders", "*").join(c.Groups[:2]...)
		c.refuses("group unsubscribe billing --topic orders --yes", "still subscribe")
		one.leave()
		c.Start(down)
		c.fill("orders", "a a a", c.Groups...)
		c.Pass(10 * time.Second)
		c.wantBacklog("billing", offset.Backlog{Ready: 9})

		down.Crash()
		c.Pass(time.Second)
		c.refuses("group unsubscribe billing --topic order --yes", "no such subscription")
		c.must("group unsubscribe billing --topic orders --yes")
		c.Start(down)
		c.Pass(15 * time.Second)
		c.refuses("group unsubscribe billing --topic orders --dry-run", "no such subscription")
		c.wantBacklog("billing", offset.Backlog{})

		c.newConsumer("billing", "orders", "*").join(c.Groups[1]).leave()
		c.fill("orders", "a", c.Groups...)
		c.Pass(10 * time.Second)
		c.wantBacklog("billing", offset.Backlog{Ready: 3})
		c.Must(c.request(step{route: "DELETE /consumers/billing/subscriptions/orders"}))
		c.Pass(15 * time.Second)
		c.refuses("group unsubscribe billing --topic orders --dry-run", "no such subscription")
	})
}

func TestObsoleteOffsetsAreNoLag(t *testing.T) {
	simulate(t, simcluster.Separate(1, 1), func(c cluster) {
		c.must("topic create orders --queues 1 --ordered")
		c.newConsumer("deleted", "orders", "*").join(c.Groups...).leave()
		c.must("topic delete orders --yes")
		early := c.newConsumer("early", "orders", "*").join(c.Groups...)
		c.must("topic create orders --queues 1 --ordered")
		early.leave()
		for _, group := range []string{"moved", "broadcasting"} {
			c.newConsumer(group, "orders", "*").join(c.Groups...).leave()
		}
		moved, all := c.newConsumer("moved", "prices", "*").join(c.Groups...), c.newConsumer("broadcasting", "orders", "*")
		all.MessageModel = "BROADCASTING"
		all.stay(11*time.Minute, moved)
		all.leave()
		c.fill("orders", "a a", c.Groups...)
		c.Pass(10 * time.Second)
		moved.leave()
		c.Nodes[0].Restart()
		c.Start()
		obsolete := []string{"deleted", "moved", "broadcasting"}
		for _, group := range obsolete {
			c.wantBacklog(group, offset.Backlog{})
		}
		for group, unread := range map[string]int64{"deleted": 0, "moved": 4, "broadcasting": 4, "early": 0} {
			c.wantAbandoned(group, unread)
		}
		c.wantBacklog("early", offset.Backlog{Ready: 4})
		c.refuses("topic resize orders --queues 2 --yes --wait 5s", "early has 4 messages")
		c.must("group unsubscribe early --topic orders --yes")
		c.must("topic resize orders --queues 2 --yes")
		for _, group := range obsolete { // a consumer that returns has lost nothing
			c.newConsumer(group, "orders", "*").join(c.Groups...)
			c.wantBacklog(group, offset.Backlog{Ready: 4})
		}
	})
}

func TestDeliveryStatusUsesTheFilterOfItsTime(t *testing.T) {
	simulate(t, simcluster.Separate(1), func(c cluster) {
		g := c.Groups[0]
		want := func(statuses string) {
			c.T.Helper()
			for at, status := range strings.Fields(statuses) {
				if got := g.Leader().Broker().Inspector().Fates(c.messageAt(g, "orders", offset.Queue(at))); len(got) != 1 || got[0].Fate != status {
					c.T.Errorf("message %d: got %+v, want %s", at, got, status)
				}
			}
		}
		run := func(filter string, upTo int) {
			one := c.newConsumer("billing", "orders", filter).join(g)
			one.ask(g, protocol.CodeUpdateConsumerOffset, "commitOffset", upTo)
			one.leave()
		}
		c.must("topic create orders --queues 1")
		c.fill("orders", "a b a b", g)
		run("a", 2)
		want("passed filtered unattended filtered")
		run("b", 4)
		c.Nodes[0].Restart()
		c.Start()
		want("passed filtered filtered passed")
		run("b", 0)
		run("b", 4)
		want("passed passed filtered passed")
	})
}

func TestBacklogIsTheSameEverywhere(t *testing.T) {
	simulate(t, simcluster.Separate(3), func(c cluster) {
		g := c.Groups[0]
		c.must("topic create orders --queues 1")
		c.fill("orders", "a a a a a a", g)
		pulls := c.newConsumer("pulls", "orders", "*").join(g)
		for at, level := range []int{1, 9, 10} {
			position := int64(c.messageAt(g, "orders", offset.Queue(at)).PhysicalOffset)
			pulls.ask(g, protocol.CodeConsumerSendMsgBack, "group", "pulls", "offset", position, "delayLevel", level, "maxReconsumeTimes", 16)
		}
		pulls.ask(g, protocol.CodeUpdateConsumerOffset, "commitOffset", 4)
		c.wantBacklog("pulls", offset.Backlog{Ready: 2, Retrying: 3})
		for group, kind := range map[string]string{"push": "CONSUME_PASSIVELY", "simple": "CONSUME_ACTIVELY"} {
			one := c.newConsumer(group, "orders", "*")
			one.ConsumeType = kind
			first := one.join(g).pop(g, time.Hour)
			one.ask(g, protocol.CodeChangeMessageInvisibleTime, "extraInfo", first.Receipt(g.Name, 0, 0).String(), "offset", 0, "invisibleTime", 3_600_000)
			one.pop(g, time.Hour)
			one.pop(g, 5*time.Second)
		}

		registries := map[string]*prometheus.Registry{}
		for _, n := range c.Nodes {
			registries[n.Name] = prometheus.NewRegistry()
		}
		c.Configure = func(o *broker.Options) { o.Metrics = registries[o.Node] }
		for _, n := range c.Nodes {
			n.Restart()
			c.Start()
		}
		c.Pass(25 * time.Second)
		families, err := registries[g.Leader().Node.Name].Gather()
		c.Must(err)
		exported := map[string]int64{}
		for _, f := range families {
			for _, m := range f.Metric {
				labels := map[string]string{}
				for _, l := range m.Label {
					labels[l.GetName()] = l.GetValue()
				}
				if f.GetName() == "raftmq_consumer_backlog_messages" {
					exported[labels["consumer_group"]+" "+labels["state"]] += int64(m.Gauge.GetValue())
				}
			}
		}
		for group, want := range map[string]offset.Backlog{
			"pulls": {Ready: 2, Retrying: 3}, "push": {Ready: 3, InFlight: 1, Retrying: 2}, "simple": {Ready: 3, InFlight: 2, Retrying: 1},
		} {
			c.wantBacklog(group, want)
			if got := (offset.Backlog{Ready: exported[group+" ready"], InFlight: exported[group+" in_flight"], Retrying: exported[group+" retrying"]}); got != want {
				c.T.Errorf("the backlog of %s is %+v in the metrics, want %+v", group, got, want)
			}
		}
	})
}

func TestUnchangedHeartbeatsWriteNothing(t *testing.T) {
	simulate(t, simcluster.Separate(3), func(c cluster) {
		g, topics := c.Groups[0], *consumerGroups/2
		for i := range topics {
			c.must(fmt.Sprintf("topic create t%d --queues 4", i))
		}
		// Each consumer group has three instances that differ in filter and model. One reaches only a follower.
		heartbeats := map[*client.Client]func() error{}
		for from := 0; from < *consumerGroups; from += 100 {
			for n, m := range []*simcluster.Member{g.Leader(), g.Leader(), g.Follower()} {
				conn, d := c.NewClient("root", password), protocol.HeartbeatData{ClientID: fmt.Sprint(from, "-", n)}
				for i := from; i < min(from+100, *consumerGroups); i++ {
					one := pushConsumer(fmt.Sprint("g", i), fmt.Sprint("t", i%topics), fmt.Sprint("tag", n))
					if n == i%4 {
						one.MessageModel = "BROADCASTING"
					}
					d.ConsumerDataSet = append(d.ConsumerDataSet, one)
				}
				heartbeats[conn] = func() error {
					_, err := conn.Invoke(c.Ctx, m.Address, protocol.CodeHeartBeat, nil, d.Encode())
					return err
				}
			}
		}
		rounds := func(n int) offset.Physical {
			before := g.State().LogEnd()
			for range n {
				for _, send := range heartbeats {
					c.Must(send())
				}
				c.Pass(30 * time.Second)
			}
			return g.State().LogEnd() - before
		}
		first, unchanged := rounds(1), rounds(6)
		c.T.Logf("%d topics, %d consumer groups: the first heartbeats add %d bytes to the log, six more rounds %d", topics, *consumerGroups, first, unchanged)
		if rec, _ := g.State().Subscription("g0", "t0"); unchanged != 0 || len(rec.Current()) != 3 || rec.Broadcast {
			c.T.Errorf("unchanged heartbeats added %d bytes, and the record is %+v", unchanged, rec)
		}
	})
}

// This consumer answers no question about itself.
func TestLagNamesTheClientWithoutAskingIt(t *testing.T) {
	simulate(t, simcluster.Separate(1, 1), func(c cluster) {
		c.must("topic create orders --queues 1")
		c.must("group create billing")
		reader := c.newConsumer("billing", "orders", "*").join(c.Groups...)
		reader.ask(c.Groups[0], protocol.CodeUpdateConsumerOffset, "commitOffset", 0)
		if out := c.must("group lag billing --topic orders"); strings.Count(out, fmt.Sprintf("%p", reader)) != 1 {
			t.Errorf("want the client in one row:\n%s", out)
		}
	})
}
