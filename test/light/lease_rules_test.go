package light

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

var longHolds = flag.Bool("long-holds", false, "let leases delay the retention of a topic for the full three hours")

// popKind is a way to pop messages. The tests of this file require the same of each, for the consumer group liteGroup.
type popKind struct {
	name, attributes string
	queue            string // what a reset names to reach only these messages
	properties       []string
}

var popKinds = []popKind{
	{"topic", "", liteParent, nil},
	{"lite topic", "+message.type=LITE", topicattr.LiteQueue(liteParent, "a"), []string{message.PropertyLiteTopic, "a"}},
	{"light queue", "", queueA, []string{message.PropertyMultiDispatch, queueA}},
}

type popper struct {
	*cluster
	kind popKind
}

func forEachPopKind(t *testing.T, members int, configure func(*broker.Options), test func(p popper)) {
	for _, kind := range popKinds {
		t.Run(kind.name, func(t *testing.T) {
			simulate(t, members, func(c *cluster) {
				c.configure(configure)
				c.Start()
				c.Must(c.at().putTopic(liteParent, 1, kind.attributes))
				p := popper{c, kind}
				p.createGroup(liteGroup)
				test(p)
			})
		})
	}
}

func (p popper) isLite() bool { return p.kind.attributes != "" }

func (p popper) createGroup(name string) {
	if p.isLite() {
		p.Must(p.at().putLiteGroup(name, wildcardGroup...))
	}
	p.Must(p.at().putGroup(name, func(g *protocol.SubscriptionGroupConfig) { g.RetryMaxTimes = 1 }))
}

func (p popper) send(bodies ...string) {
	for _, body := range bodies {
		p.Must(p.at().send(liteParent, body, p.kind.properties...))
	}
}

// pop requires the next message of a consumer group to be want, and returns a function that acknowledges it.
func (p popper) pop(group, want string, invisible time.Duration) (ack func(deadLetter bool) error) {
	p.T.Helper()
	topic, liteTopic, code := p.kind.queue, "", protocol.CodePopMessage
	if p.isLite() {
		topic, liteTopic, code = liteParent, "a", protocol.CodePopLiteMessage
	}
	resp, err := p.at().invoke(code, fields{"consumerGroup", group, "topic", topic, "queueId", 0, "clientId", "x", "maxMsgNums", 1, "maxMsgNum", 1,
		"invisibleTime", invisible.Milliseconds(), "pollTime", 1000, "bornTime", 0, "initMode", protocol.InitFromFirst}, nil, protocol.PollingTimeout)
	p.Must(err)
	got := p.decodeMessages(resp.Body)
	if bodiesOf(got) != want {
		p.T.Fatalf("%s popped %q, want %q", group, bodiesOf(got), want)
	}
	return func(deadLetter bool) error {
		at := int64(got[0].QueueOffset)
		receipt := protocol.Receipt{StartOffset: at, QueueOffset: at, PopTime: numberField(resp, "popTime"), Mark: protocol.MarkTopic, BrokerName: p.Name}
		return p.at().ask(protocol.CodeAckMessage, &protocol.AckMessageHeader{
			ConsumerGroup: group, Topic: topic, LiteTopic: liteTopic, Offset: at, Receipt: receipt.String(), DeadLetter: deadLetter,
		}, nil)
	}
}

func (p popper) wantDeadLetters(want string) {
	p.T.Helper()
	p.at().wantQueue(message.DLQTopic(liteGroup), 0, want, "consumerGroup", "other")
}

func (p popper) wantLag(group string, want int64) {
	p.T.Helper()
	var stats protocol.ConsumeStats
	p.at().liteInfo(protocol.CodeGetConsumeStats, &protocol.ConsumeStatsHeader{ConsumerGroup: group}, &stats)
	o, listed := stats.OffsetTable[protocol.MessageQueue{Topic: liteParent, BrokerName: p.Name}]
	if lag := o.BrokerOffset - o.ConsumerOffset - o.AckedCount; !listed || lag != want {
		p.T.Fatalf("%s has the offsets %+v, want a lag of %d", group, stats.OffsetTable, want)
	}
}

// wantLosses compares the events about unread messages, each written as GROUP:COUNT.
func (c *cluster) wantLosses(want ...string) {
	c.T.Helper()
	var got []string
	for _, e := range c.State().Events(0) {
		if e.Kind == broker.EventUnread {
			got = append(got, e.Fields["group"]+":"+e.Fields["messages"])
		}
	}
	if !slices.Equal(got, want) {
		c.T.Errorf("losses %v, want %v", got, want)
	}
}

func withSmallLog(o *broker.Options) {
	o.BoundaryBytes, o.Raft.SegmentBytes, o.RetentionBytes = 1<<20, 1<<20, 1<<20
}

// outgrow writes about 4 MiB to another topic, slowly enough for retention to follow.
func (c *cluster) outgrow() {
	c.Must(c.at().putTopic("other", 1, ""))
	for range 64 {
		c.Must(c.at().send("other", strings.Repeat("x", 60<<10)))
		c.Pass(time.Second / 8)
	}
}

func skipIfShort(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for retention")
	}
}

func TestReceiptsAndRetriesFollowTheSameRules(t *testing.T) {
	forEachPopKind(t, 1, nil, func(p popper) {
		p.send("late", "fails", "rejected")
		ack := p.pop(liteGroup, "late", time.Second)
		p.Pass(2 * time.Second)
		p.Must(ack(false))
		p.Must(ack(false))

		stale := p.pop(liteGroup, "fails", time.Second)
		p.Pass(2 * time.Second)
		p.pop(liteGroup, "fails", time.Second)
		p.refused(stale(false), protocol.NoMessage, "somebody else")
		p.Pass(3 * time.Second) // nobody pops
		p.wantDeadLetters("fails")

		ack = p.pop(liteGroup, "rejected", time.Minute)
		p.Must(ack(true))
		p.Must(ack(true))
		p.wantDeadLetters("fails rejected")
		p.wantLag(liteGroup, 0)
	})
}

func TestProgressIsShownClonedAndReset(t *testing.T) {
	forEachPopKind(t, 1, nil, func(p popper) {
		p.send("m0", "m1", "m2")
		p.Must(p.pop(liteGroup, "m0", time.Minute)(false))
		p.pop(liteGroup, "m1", time.Minute)
		p.wantLag(liteGroup, 2)
		for i, topic := range []string{"", liteParent, p.kind.queue} {
			clone := fmt.Sprint("clone", i)
			p.createGroup(clone)
			p.Must(p.at().ask(protocol.CodeCloneGroupOffset, &protocol.CloneOffsetHeader{From: liteGroup, To: clone, Topic: topic}, nil))
			p.wantLag(clone, 2)
			p.pop(clone, "m1", time.Minute)
		}
		leader := p.at().firstLeader()
		p.Must(resetOffset(p.Ctx, leader, liteGroup, p.kind.queue, 0, admin.Target{ByOffset: true}))
		p.wantLag(liteGroup, 3)
		p.pop(liteGroup, "m0", time.Minute)
		p.Must(resetOffset(p.Ctx, leader, liteGroup, liteParent, admin.AllQueues, admin.Target{}))
		p.wantLag(liteGroup, 0)
		p.pop(liteGroup, "", time.Minute)
		p.refused(resetOffset(p.Ctx, leader, "mistyped", p.kind.queue, 0, admin.Target{}), protocol.SubscriptionGroupNotExist, "")
	})
}

func TestResetOfALightQueueNeedsThePermissionForItAndItsParent(t *testing.T) {
	simulate(t, 1, func(c *cluster) {
		c.startWithParent()
		c.Must(c.at().putGroup("g", func(*protocol.SubscriptionGroupConfig) {}))
		c.at().dispatchAll(queueA, "m0")
		c.Must(c.at().commitQueue(queueA, "g", 0))
		c.enableAuthorization()
		for i, topic := range []string{queueA, parentTopic} {
			user := c.newUserWith(fmt.Sprint("user", i), `"Update"`, "Topic:"+topic, "Group:g")
			err := resetOffset(c.Ctx, admin.LeaderAt(user, c.Leader().Address), "g", topic, admin.AllQueues, admin.Target{})
			c.refused(err, protocol.NoPermission, []string{parentTopic, queueA}[i])
		}
		c.at().wantOffset(protocol.CodeQueryConsumerOffset, queueA, 0, "consumerGroup", "g")
	})
}

func TestRetentionWaitsForALeaseAndReportsWhatIsUnread(t *testing.T) {
	skipIfShort(t)
	for name, pressure := range map[string]func(popper){
		"size of the log":        popper.outgrow,
		"retention of the topic": func(p popper) { p.Must(p.at().putTopic(liteParent, 1, "+retention=1m")) },
	} {
		t.Run(name, func(t *testing.T) {
			forEachPopKind(t, 3, withSmallLog, func(p popper) {
				p.send("retried", "unread")
				p.pop(liteGroup, "retried", time.Minute)
				pressure(p)
				p.transferLeadership()
				p.Pass(100 * time.Second)
				p.wantLosses()
				p.Must(p.pop(liteGroup, "retried", time.Minute)(false))
				p.Pass(20 * time.Second)
				p.wantLosses(liteGroup + ":1")
				p.pop(liteGroup, "", time.Minute)
			})
		})
	}
}

func TestLeasesBecomeDeadLettersWhenRetentionCannotWait(t *testing.T) {
	skipIfShort(t)
	configure := func(o *broker.Options) {
		o.DiskFreeMin, o.BoundaryBytes, o.Raft.ReserveBytes, o.Raft.SegmentBytes = 17<<20, 1<<20, 16<<20, 1<<20
	}
	for name, pressure := range map[string]func(popper){
		"full disk": func(p popper) {
			node := p.Leader().Node
			node.SetDiskBytes(1 << 30)
			p.outgrow()
			node.SetDiskBytes(1<<30 - node.FreeBytes() + 31<<19)
			p.Until(func() string { return unless(p.State().Retained() > 0, "the log is not cut") })
			node.SetDiskBytes(1 << 30)
			p.Pass(5 * time.Second)
		},
		"retention of the topic": func(p popper) {
			p.Must(p.at().putTopic(liteParent, 1, "+retention=1m"))
			p.Pass(3*time.Hour + 2*time.Minute)
		},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "full disk" && !*longHolds {
				t.Skip("needs -long-holds")
			}
			forEachPopKind(t, 1, configure, func(p popper) {
				p.send("waits")
				p.pop(liteGroup, "waits", 24*time.Hour)
				var lost []string
				if p.kind.queue == queueA { // a consumer group that has no dead-letter queue
					p.pop(deviceGroup, "waits", 24*time.Hour)
					lost = []string{deviceGroup + ":1"}
				}
				pressure(p)
				p.wantDeadLetters("waits")
				p.wantLosses(lost...)
			})
		})
	}
}
