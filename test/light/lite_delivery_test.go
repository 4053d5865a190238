package light

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/deadletter"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// forBothLiteModels runs a test with a client that subscribes to names, and with a client of a wildcard group.
func forBothLiteModels(t *testing.T, members int, names string, test func(c *cluster, newClient func(id string) *liteClient)) {
	race.SkipSlow(t)
	t.Run("subscribed", func(t *testing.T) {
		simulateLite(t, members, nil, func(c *cluster) {
			test(c, func(id string) *liteClient { return c.liteClient(id).subscribe(names) })
		})
	})
	t.Run("wildcard", func(t *testing.T) {
		simulateLite(t, members, wildcardGroup, func(c *cluster) { test(c, c.liteClient) })
	})
}

func TestLiteTopicIsDeliveredInOrderFromItsBeginning(t *testing.T) {
	forBothLiteModels(t, 1, "a b", func(c *cluster, newClient func(string) *liteClient) {
		c.say("a0 a1 a2")
		x, y := newClient("x"), newClient("y")
		x.header.MaxMsgNum = 2
		first := x.gets("a0 a1")
		waiting := y.poll()
		x.ack(first[1])
		c.stillWait(waiting)
		x.ack(first[0], first[0])
		y.ack(c.oneGets("a2", waiting)...)

		// A lite topic that is born while polls wait reaches exactly one of them, each time.
		polls := []<-chan liteBatch{x.poll(), y.poll(), newClient("z").poll()}
		for _, word := range []string{"b0", "b1", "b2"} {
			c.say(word)
			x.ack(c.oneGets(word, polls...)...)
		}
	})
}

func TestLiteTopicsShareABatchAndTakeTurns(t *testing.T) {
	forBothLiteModels(t, 1, "a b c", func(c *cluster, newClient func(string) *liteClient) {
		c.say("a0 a1 a2 a3 a4 a5 b0 b1 b2 b3 c0")
		x := newClient("x")
		x.header.MaxMsgNum = 1
		for _, word := range []string{"a0", "b0", "c0"} {
			x.ack(x.gets(word)...)
		}
		x.header.MaxMsgNum = 4
		x.ack(x.gets("a1 a2 b1 b2")...)
		x.header.OnePerLiteTopic = true
		x.gets("a3 b3")
	})
}

func TestSuspendedLiteTopicRestsAndKeepsItsAttempts(t *testing.T) {
	forBothLiteModels(t, 1, "a b", func(c *cluster, newClient func(string) *liteClient) {
		x := newClient("x")
		c.say("a0 a1")
		x.putBack(2*time.Second, true, x.gets("a0 a1")...)
		c.say("b0")
		x.ack(x.gets("b0")...)
		waiting := x.poll()
		c.Pass(1500 * time.Millisecond)
		c.stillWait(waiting)
		c.Pass(500 * time.Millisecond)
		c.oneGets("a0 a1", waiting)
	})
}

func TestFailingLiteMessageComesAloneAndBecomesADeadLetter(t *testing.T) {
	simulateLite(t, 1, nil, func(c *cluster) {
		c.Must(c.at().putGroup(liteGroup, func(g *protocol.SubscriptionGroupConfig) { g.RetryMaxTimes = 2 }))
		x, y := c.liteClient("x").subscribe("a"), c.liteClient("y").subscribe("a")
		c.say("a0 a1 a2")
		first := x.gets("a0 a1 a2")
		c.Pass(11 * time.Second)
		second := y.gets("a0'")
		for _, m := range first { // none of them may make x a second holder
			_, err := x.tryChange(m, protocol.ChangeInvisibleTimeHeader{InvisibleTime: 1000, Renew: true})
			c.refused(err, protocol.NoMessage, "somebody else")
			c.refused(x.tryAck(m, true), protocol.NoMessage, "somebody else")
		}
		y.putBack(0, false, second...)
		y.putBack(0, false, y.gets("a0''")...)
		given := c.oneGets("a1'", y.poll())
		for range 2 {
			c.Must(y.tryAck(given[0], true))
		}
		y.ack(y.gets("a2'")...)

		resp, err := c.at().invoke(protocol.CodePullMessage, liteRawPull("other", message.DLQTopic(liteGroup)), nil)
		c.Must(err)
		letters := c.decodeMessages(resp.Body)
		if name, _ := message.Property(letters[0].Properties, message.PropertyLiteTopic); bodiesOf(letters) != "a0 a1" || name != "a" || c.liteLag() != 0 {
			t.Errorf("dead letters %q of lite topic %q, lag %d", bodiesOf(letters), name, c.liteLag())
		}
	})
}

// No lite consumer reads a retry topic.
func TestDeadLettersOfALiteGroupAreResentOnlyToTheTopic(t *testing.T) {
	simulateLite(t, 1, nil, func(c *cluster) {
		x := c.liteClient("x").subscribe("a")
		c.say("a0")
		c.Must(x.tryAck(x.gets("a0")[0], true))
		c.Pass(time.Second)
		resender := deadletter.Resender{Reader: deadletter.Reader{Client: c.Client, Group: liteGroup, Timeout: time.Minute}}
		if err := resender.Check(c.Ctx); !errors.Is(err, deadletter.ErrOrderly) || !strings.Contains(err.Error(), "lite topics") {
			t.Errorf("a resend to the consumer group: %v", err)
		}
		resender.ToTopic = true
		c.Must(resender.Check(c.Ctx))
		c.Must(resender.Run(c.Ctx, func(*deadletter.Letter) error { return nil }))
		x.gets("a0")
	})
}

// The deletion removes offsets and leases without a change of any lite topic.
func TestLiteGroupThatIsCreatedAgainStartsAnew(t *testing.T) {
	forBothLiteModels(t, 1, "a b", func(c *cluster, newClient func(string) *liteClient) {
		x := newClient("x")
		x.header.InvisibleTime = time.Hour.Milliseconds()
		c.say("a0 b0")
		x.ack(x.gets("a0 b0")[0])
		var attributes []string
		for name, value := range c.State().Group(liteGroup).Attributes {
			attributes = append(attributes, name, value)
		}
		createAgain := func() {
			c.Must(c.at().ask(protocol.CodeDeleteSubscriptionGroup, fields{"groupName", liteGroup, "cleanOffset", true}, nil))
			c.Must(c.at().putLiteGroup(liteGroup, attributes...))
		}
		createAgain()
		x.gets("a0 b0")

		waiting := x.poll()
		createAgain()
		c.wantBatch(<-waiting, "a0 b0")
	})
}

func liteRawPull(group, topic string) fields {
	return fields{"consumerGroup", group, "topic", topic, "queueId", 0, "queueOffset", 0, "maxMsgNums", 32,
		"sysFlag", protocol.PullSubscription, "commitOffset", 0,
		"suspendTimeoutMillis", 0, "subscription", "*", "subVersion", 1, "expressionType", "TAG"}
}

func TestChangeOfALiteLeaseCanBeRepeated(t *testing.T) {
	simulateLite(t, 1, nil, func(c *cluster) {
		x := c.liteClient("x").subscribe("a")
		c.say("a0")
		old := x.gets("a0")[0]
		var changed liteMessage
		for range 2 {
			var err error
			changed, err = x.tryChange(old, protocol.ChangeInvisibleTimeHeader{InvisibleTime: 30_000, NextPopTime: old.receipt.PopTime + 7})
			c.Must(err)
		}
		c.Pass(20 * time.Second)
		x.gets("")
		c.refused(x.tryAck(old, false), protocol.NoMessage, "somebody else")
		x.ack(changed)
	})
}

// Leases, counts and attempts are all replicated, so everything is checked on a new leader.
func TestLiteClientPrefetchesAtMostAHundredMessagesAcrossAFailOver(t *testing.T) {
	forBothLiteModels(t, 3, "a b c d e", func(c *cluster, newClient func(string) *liteClient) {
		x := newClient("x")
		var batches []liteBatch
		for i, name := range []string{"a", "b", "c", "d"} {
			c.say(strings.Repeat(name+"0 ", 27))
			x.header.AttemptID = fmt.Sprint("attempt ", i)
			batches = append(batches, x.tryPop(0))
		}
		c.wantBatch(batches[3], strings.TrimSpace(strings.Repeat("d0 ", 23)))
		c.Leader().Node.Crash()
		c.say("e0 e1 e2 e3 e4")

		x.header.AttemptID = "attempt 1"
		again := x.gets(batches[1].String())
		c.refused(x.tryAck(batches[1].messages[0], false), protocol.NoMessage, "somebody else")
		x.header.AttemptID = ""
		x.ack(x.gets("e0")...)
		x.ack(again[0])
		x.putBack(time.Minute, true, batches[0].messages[0])
		x.gets("e1 e2 e3")
	})
}

// A client asks for a failed message again later, or keeps it and retries by itself.
func TestFailingLiteTopicsHoldUpNoOthers(t *testing.T) {
	simulateLite(t, 1, wildcardGroup, func(c *cluster) {
		x := c.liteClient("x")
		x.header.InvisibleTime = 600_000
		for i := range 220 {
			word := fmt.Sprintf("s%dx0", i)
			c.say(word)
			if got := x.gets(word); i%2 == 0 {
				x.putBack(10*time.Minute, false, got...)
			}
		}
	})
}

func TestLateCopyOfALitePopFreesNothing(t *testing.T) {
	simulateLite(t, 1, nil, func(c *cluster) {
		x := c.liteClient("x").subscribe("a")
		x.header.AttemptID = "same"
		numbered := func(sequence string) protocol.Fields {
			return protocol.Fields{}.Set(protocol.FieldSeries, "1").Set(protocol.FieldSequence, sequence)
		}
		c.say("a0")
		x.fields = numbered("2")
		running := x.gets("a0")

		x.fields = numbered("1")
		x.gets("")
		x.ack(running...)
	})
}

func TestRepeatedLitePollReplacesTheParkedOne(t *testing.T) {
	simulateLite(t, 1, nil, func(c *cluster) {
		x := c.liteClient("x").subscribe("a")
		x.header.AttemptID = "same"
		abandoned := x.poll()
		repeated := x.poll()
		c.oneGets("", abandoned)
		c.say("a0")
		c.oneGets("a0", repeated)
	})
}

func TestLiteNotificationsWakeOneClientAfterAnother(t *testing.T) {
	forBothLiteModels(t, 1, "a", func(c *cluster, newClient func(string) *liteClient) {
		notified := make(chan time.Time, 2)
		for _, id := range []string{"x", "y"} {
			newClient(id)
			to := c.at()
			c.Go(func() {
				resp, err := to.invoke(protocol.CodeNotification,
					&protocol.NotificationHeader{ConsumerGroup: liteGroup, Topic: liteParent, QueueID: -1, PollTime: 30_000, LiteConsumer: true, ClientID: id}, nil)
				var h protocol.NotificationResponseHeader
				if err != nil || h.Decode(resp.Ext) != nil || !h.HasMessage {
					c.T.Errorf("the notification of %s: %+v, %v", id, h, err)
				}
				notified <- time.Now()
			})
		}
		c.Pass(time.Second)
		c.say("a0")
		sent := time.Now()
		if first, second := <-notified, <-notified; first.Before(sent.Add(-10*time.Millisecond)) || !second.After(first) || second.Sub(sent) > time.Second {
			c.T.Errorf("notified %v and %v after the message", first.Sub(sent), second.Sub(sent))
		}
		newClient("x").gets("a0")
	})
}

func TestLiteTopicThatExpiredComesAgain(t *testing.T) {
	race.SkipSlow(t)
	simulateLite(t, 1, wildcardGroup, func(c *cluster) {
		c.Must(c.at().putTopic(liteParent, 2, "+lite.topic.expiration=1"))
		x := c.liteClient("x")
		c.say("a0 a1")
		old := x.gets("a0 a1")
		x.ack(old...)
		c.Until(func() string {
			x.gets("")
			c.Pass(10 * time.Second)
			return unless(c.State().Light().Usage().Queues == 0, "the lite topic has not expired")
		})
		waiting := x.poll()
		c.say("a2")
		c.oneGets("a2", waiting)
		x.ack(old...)
		if lag := c.liteLag(); lag != 1 {
			t.Errorf("after old receipts the lag is %d, want 1", lag)
		}
	})
}

func TestArchivedLiteTopicsDoNotBlockOthers(t *testing.T) {
	simulate(t, 1, func(c *cluster) {
		store := &memstore.Store{}
		c.configure(withTier(store))
		c.startLite(wildcardGroup...)
		const archived = 100 // more than a pop tries and than there are jobs
		for i := range archived {
			c.Must(c.at().send(liteParent, "old", message.PropertyLiteTopic, fmt.Sprint("old-", i)))
		}
		c.EvictAll()
		store.SetFaults(func(memstore.Request) memstore.Fault {
			return memstore.Fault{Err: errors.New("outage"), Delay: time.Second}
		})
		c.say("z0")
		x := c.liteClient("x")
		x.ack(x.gets("z0")...)
		c.wantBatch(x.tryPop(5*time.Second), "")
		store.SetFaults(nil)
		for got := 0; got < archived; {
			b := x.tryPop(30 * time.Second)
			if len(b.messages) == 0 || strings.Contains(b.String(), "'") {
				t.Fatalf("after %d messages: %q", got, b)
			}
			x.ack(b.messages...)
			got += len(b.messages)
		}
		x.gets("")
	})
}

func TestLiteConsumersAreBoundByQuotas(t *testing.T) {
	simulateLite(t, 1, wildcardGroup, func(c *cluster) {
		c.Must(c.at().ask(admin.CodeSetQuota, fields{"subject", "Group:" + liteGroup, "consumeMessages", 5}, nil))
		c.say(strings.Repeat("a0 b0 ", 15))
		x, began := c.liteClient("x"), time.Now()
		for got := 0; got < 30; {
			b := x.tryPop(30 * time.Second)
			if len(b.messages) == 0 {
				t.Fatalf("after %d messages: %q", got, b)
			}
			x.ack(b.messages...)
			got += len(b.messages)
		}
		if took := time.Since(began); took < 4*time.Second {
			t.Errorf("30 messages at 5 a second took %v of virtual time", took)
		}
	})
}

func TestLiteConsumersNeedRightsToParentAndGroup(t *testing.T) {
	race.SkipSlow(t)
	simulateLite(t, 3, nil, func(c *cluster) {
		c.enableAuthorization()
		as := func(user string, resources ...string) *liteClient {
			lc, cl := c.liteClient("x"), c.newUser(user, resources...)
			lc.via = func() target { return c.via(c.Follower()).as(cl) }
			c.Pass(time.Second)
			return lc
		}
		owner := as("owner", "Topic:"+liteParent, "Group:"+liteGroup).subscribe("a b")
		c.say("a0")
		held := owner.gets("a0")[0]
		for _, other := range []*liteClient{as("topiconly", "Topic:"+liteParent), as("grouponly", "Group:"+liteGroup)} {
			_, syncErr := other.trySync(protocol.LiteCompleteRemove, "", nil)
			_, changeErr := other.tryChange(held, protocol.ChangeInvisibleTimeHeader{})
			for _, err := range []error{syncErr, changeErr, other.tryPop(0).err, other.tryAck(held, false)} {
				c.refused(err, protocol.NoPermission, "")
			}
		}
		c.refused(owner.via().ask(protocol.CodeGetLiteTopicInfo, &protocol.LiteTopicHeader{ParentTopic: liteParent, LiteTopic: "a"}, nil), protocol.NoPermission, "")
		binder := c.newUser("binder")
		c.Must(c.at().ask(protocol.CodeAuthCreateACL, fields{"subject", "User:binder"},
			[]byte(`{"policies":[{"entries":[{"resource":"Group:*","actions":["All"],"decision":"Allow"}]}]}`)))
		c.refused(c.at().as(binder).putLiteGroup("own"), protocol.NoPermission, liteParent)
		c.Must(c.at().as(binder).putLiteGroup(liteGroup))
		waiting := owner.poll()
		c.Must(c.at().ask(protocol.CodeAuthDeleteACL, fields{"subject", "User:owner"}, nil))
		c.say("b0")
		c.refused((<-waiting).err, protocol.NoPermission, "")
		c.liteClient("x").gets("b0")
	})
}

func TestLiteRequestsAreRefusedWithTheirCause(t *testing.T) {
	race.SkipSlow(t)
	simulateLite(t, 1, nil, func(c *cluster) {
		c.Must(c.at().putTopic("plain", 1, ""))
		c.Must(c.at().putTopic("other", 1, "+message.type=LITE"))
		c.Must(c.at().putGroup("unbound", nil))
		pop := func(change ...any) fields {
			return append(fields{"clientId", "x", "consumerGroup", liteGroup, "topic", liteParent, "maxMsgNum", 1,
				"invisibleTime", 1000, "pollTime", 0, "bornTime", 0}, change...)
		}
		ack := func(change ...any) fields {
			return append(fields{"consumerGroup", liteGroup, "topic", liteParent, "liteTopic", "a", "queueId", 0, "offset", 0,
				"extraInfo", "0 1 1 999 0 g0 0 0", "invisibleTime", 0}, change...)
		}
		for _, tt := range []struct {
			code   int32
			header fields
			answer int32
			says   string
		}{
			{protocol.CodePopLiteMessage, pop("topic", "missing"), protocol.TopicNotExist, "missing"},
			{protocol.CodePopLiteMessage, pop("topic", "plain"), protocol.InvalidParameter, "message.type"},
			{protocol.CodePopLiteMessage, pop("topic", "other"), protocol.InvalidParameter, "not bound to topic other"},
			{protocol.CodePopLiteMessage, pop("consumerGroup", "missing"), protocol.SubscriptionGroupNotExist, "missing"},
			{protocol.CodePopLiteMessage, pop("consumerGroup", "unbound"), protocol.InvalidParameter, "lite.bind.topic"},
			{protocol.CodePopLiteMessage, pop("maxMsgNum", 33), protocol.InvalidParameter, "maxMsgNum"},
			{protocol.CodePopLiteMessage, pop("invisibleTime", 0), protocol.InvalidParameter, "invisibleTime"},
			{protocol.CodePopLiteMessage, pop("clientId", strings.Repeat("x", 256)), protocol.InvalidParameter, "clientId"},
			{protocol.CodePopMessage, pop("queueId", -1, "maxMsgNums", 1), protocol.NoPermission, "only lite consumers"},
			{protocol.CodePullMessage, liteRawPull(liteGroup, liteParent), protocol.NoPermission, "only lite consumers"},
			{protocol.CodePullMessage, liteRawPull(liteGroup, "%LMQ%$chat$a"), protocol.NoPermission, "only lite consumers"},
			{protocol.CodeAckMessage, ack(), protocol.NoMessage, "ends at 0"},
			{protocol.CodeAckMessage, ack("offset", 1), protocol.NoMessage, "receipt"},
			{protocol.CodeAckMessage, ack("liteTopic", "a$b"), protocol.MessageIllegal, "a$b"},
			{protocol.CodeChangeMessageInvisibleTime, ack("topic", "other"), protocol.InvalidParameter, "not bound"},
			{protocol.CodeChangeMessageInvisibleTime, ack("invisibleTime", -1), protocol.InvalidParameter, "invisibleTime"},
			{protocol.CodeLiteSubscriptionCtl, nil, protocol.IllegalOperation, "no subscriptions"},
			{protocol.CodeGetParentTopicInfo, fields{"topic", "plain"}, protocol.InvalidParameter, "message.type"},
			{protocol.CodeGetLiteGroupInfo, fields{"group", "unbound"}, protocol.InvalidParameter, "lite.bind.topic"},
			{protocol.CodeGetLiteGroupInfo, fields{"group", liteGroup, "topK", -1}, protocol.InvalidParameter, "topK"},
			{protocol.CodeTriggerLiteDispatch, fields{"group", "missing"}, protocol.SubscriptionGroupNotExist, "missing"},
			{protocol.CodeInvokeBrokerToResetOffset, fields{"group", liteGroup, "topic", liteParent, "timestamp", 0, "queueId", 0},
				protocol.InvalidParameter, "%LMQ%$chat$NAME"},
		} {
			c.refused(c.at().ask(tt.code, tt.header, nil), tt.answer, tt.says)
		}
		x := c.liteClient("x").subscribe("a")
		waiting := x.poll()
		c.Must(c.at().putGroup(liteGroup, func(g *protocol.SubscriptionGroupConfig) { g.ConsumeEnable = false }))
		c.say("a0")
		c.refused((<-waiting).err, protocol.NoPermission, liteGroup)
	})
}

func TestLiteRequestsWithoutALeaderAndOnAnOlderLevel(t *testing.T) {
	race.SkipSlow(t)
	unavailable := func(c *cluster, x *liteClient, text string) {
		_, err := x.trySync(protocol.LitePartialAdd, "a", nil)
		for _, err := range []error{err, x.tryPop(0).err, x.tryAck(liteMessage{liteTopic: "a"}, false)} {
			c.refused(err, protocol.ServiceNotAvailable, text)
		}
	}
	simulateLite(t, 3, nil, func(c *cluster) {
		x, last := c.liteClient("x"), c.Follower()
		x.via = func() target { return c.via(last) }
		for _, m := range c.Members {
			if m != last {
				m.Node.Crash()
			}
		}
		c.Pass(10 * time.Second)
		unavailable(c, x, "no leader")
	})
	simulate(t, 1, func(c *cluster) {
		c.configure(func(o *broker.Options) { o.Raft.Level = 11 })
		c.Start()
		c.refused(c.at().putLiteGroup(liteGroup), protocol.SystemError, "release 0.7")
		unavailable(c, c.liteClient("x"), "release 0.7")
	})
}
