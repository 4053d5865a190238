package light

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state/litesub"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func (c *cluster) liteSubscriptions() (count int) {
	c.State().ReadLiteSubscriptions(func(t *litesub.Table) { count = t.Count() })
	return count
}

func TestEvictedLiteClientGetsTheNoticeAndNothingMore(t *testing.T) {
	simulateLite(t, 3, exclusiveGroup, func(c *cluster) {
		old, next := c.liteClient("old"), c.liteClient("next")
		old.via = func() target { return c.via(c.Follower()) }
		old.subscribe("a b")
		c.say("a0")
		held := old.gets("a0")
		waiting := old.poll()
		next.subscribe("a")
		c.oneGets("lost:a", waiting)

		c.say("a1")
		next.gets("") // the previous owner may finish what it holds
		old.ack(held...)
		if lost := old.sync(protocol.LiteCompleteAdd, "a b"); lost != "a" {
			t.Errorf("the full sync reports %q", lost)
		}
		old.gets("")

		c.Leader().Node.Crash()
		c.say("b0")
		old.sync(protocol.LiteCompleteAdd, "a b")
		old.gets("b0 lost:a")
		next.ack(next.gets("a1")...)

		next.sync(protocol.LiteCompleteRemove, "")
		c.say("a2")
		old.sync(protocol.LiteCompleteAdd, "a b")
		old.gets("")
		old.subscribe("a").gets("a2")
		if lost := next.sync(protocol.LiteCompleteAdd, "a"); lost != "a" {
			t.Errorf("a full sync with another client's lite topic reports %q", lost)
		}
	})
}

// The pop reads its messages while the take-over is in the log but not applied.
func TestLiteClientThatIsEvictedDuringItsPopGetsNothing(t *testing.T) {
	simulateLite(t, 3, exclusiveGroup, func(c *cluster) {
		old, next := c.liteClient("old").subscribe("a"), c.liteClient("next")
		old.gets("")
		c.say("a0")
		to := c.at()
		next.via = func() target { return to }
		for _, m := range c.Members {
			if m != c.Leader() {
				c.Net.SetLatency(c.Leader().Node.Host, m.Node.Host, 20*time.Millisecond)
			}
		}
		end := c.State().LogEnd()
		c.Go(func() { _, _ = next.trySync(protocol.LitePartialAdd, "a", nil) })
		for c.State().LogEnd() == end {
			c.Pass(time.Millisecond)
		}
		old.gets("lost:a")
		c.wantBatch(next.tryPop(time.Second), "a0")
	})
}

func TestLiteSubscriptionsAreWrittenOnChangeAndEndInSilence(t *testing.T) {
	race.SkipSlow(t)
	simulateLite(t, 1, nil, func(c *cluster) {
		x := c.liteClient("x").subscribe("a b")
		c.liteClient("silent").subscribe("a c d")
		end := c.State().LogEnd()
		x.subscribe("a").sync(protocol.LiteCompleteAdd, "b a b")
		x.sync(protocol.LitePartialRemove, "z")
		if c.State().LogEnd() != end || c.State().Light().Usage().Queues != 0 {
			t.Error("a sync without a change was written to the log, or a subscription has created a lite topic")
		}
		c.Leader().Node.Crash()
		c.Start()
		for _, want := range []int{5, 5, 5, 5, 5, -1, 2} {
			c.Pass(30 * time.Second)
			x.sync(protocol.LiteCompleteAdd, "a b")
			if got := c.liteSubscriptions(); want >= 0 && got != want {
				t.Fatalf("%d subscriptions, want %d", got, want)
			}
		}
		c.say("a0 c0")
		c.liteClient("silent").gets("")
		x.sync(protocol.LiteCompleteAdd, "c")
		x.gets("c0")
		c.Must(c.at().ask(protocol.CodeDeleteSubscriptionGroup, fields{"groupName", liteGroup}, nil))
		x.sync(protocol.LiteCompleteRemove, "")
		if c.liteSubscriptions() != 0 {
			t.Error("the subscriptions have not ended with their client")
		}
	})
}

func TestLiteSubscriptionQuotaIsExact(t *testing.T) {
	race.SkipSlow(t)
	simulateLite(t, 1, []string{topicattr.AttributeLiteQuota, "3"}, func(c *cluster) {
		x := c.liteClient("x")
		for i, step := range []struct {
			action, names string
			code          int32
			count         int
		}{
			{protocol.LiteCompleteAdd, "a b c d", protocol.LiteSubscriptionQuotaExceeded, 0},
			{protocol.LitePartialAdd, "a b c", 0, 3},
			{protocol.LitePartialAdd, "d", protocol.LiteSubscriptionQuotaExceeded, 3},
			{protocol.LitePartialAdd, "c", 0, 3},
			{protocol.LiteCompleteAdd, "a e f", 0, 3},
			{protocol.LitePartialRemove, "a b c d e g h", 0, 1},
			{protocol.LitePartialAdd, "g a*", protocol.MessageIllegal, 1},
			{"ADD", "g", protocol.InvalidParameter, 1},
		} {
			if _, err := x.trySync(step.action, step.names, nil); step.code != 0 || err != nil {
				c.refused(err, step.code, "")
			}
			if got := c.liteSubscriptions(); got != step.count {
				t.Errorf("step %d: %d subscriptions, want %d", i, got, step.count)
			}
		}
		two := protocol.LiteSubscriptionRequest{Subscriptions: []protocol.LiteSubscription{
			{Action: protocol.LitePartialAdd, ClientID: "y", Group: liteGroup, Topic: liteParent},
			{Action: protocol.LitePartialAdd, ClientID: "y", Group: liteGroup, Topic: "missing"},
		}}
		c.refused(c.at().ask(protocol.CodeLiteSubscriptionCtl, nil, two.Encode()), protocol.TopicNotExist, "missing")
	})
}

func TestWildcardCanBeSwitchedOnAndOff(t *testing.T) {
	simulateLite(t, 1, []string{topicattr.AttributeLiteWildcard, "false"}, func(c *cluster) {
		x := c.liteClient("x").subscribe("a")
		c.say("b0")
		waiting := x.poll()
		c.stillWait(waiting)
		c.Must(c.at().putLiteGroup(liteGroup, wildcardGroup...))
		c.Pass(15 * time.Second)
		c.oneGets("b0", waiting)
		_, err := x.trySync(protocol.LitePartialAdd, "a", nil)
		c.refused(err, protocol.IllegalOperation, "wildcard")
		x.sync(protocol.LiteCompleteAdd, "")
		c.refused(c.at().putLiteGroup(liteGroup, exclusiveGroup...), protocol.SystemError, "exclude each other")
		c.Must(c.at().putLiteGroup(liteGroup, topicattr.AttributeLiteWildcard, "false"))
		c.say("c0 a0")
		x.gets("a0")
	})
}

func TestLiteOffsetOptionsAndResets(t *testing.T) {
	race.SkipSlow(t)
	simulateLite(t, 1, nil, func(c *cluster) {
		c.say("a0 a1 a2")
		c.Pass(time.Second)
		between := time.Now().UnixMilli()
		c.say("a3 a4")
		x := c.liteClient("x")
		for _, tt := range []struct {
			kind  string
			value int64
			want  string
		}{
			{protocol.LiteOffsetAt, 1, "a1 a2 a3 a4"},
			{protocol.LiteOffsetPolicy, protocol.LitePolicyLast, ""},
			{protocol.LiteOffsetPolicy, protocol.LitePolicyMin, "a0 a1 a2 a3 a4"},
			{protocol.LiteOffsetTail, 1, "a4"},
			{protocol.LiteOffsetTail, 9, "a0 a1 a2 a3 a4"},
			{protocol.LiteOffsetTimestamp, between, "a3 a4"},
			{protocol.LiteOffsetAt, 9, ""},
			{protocol.LiteOffsetPolicy, protocol.LitePolicyMax, ""},
		} {
			_, err := x.trySync(protocol.LitePartialAdd, "a b", &protocol.LiteOffsetOption{Type: tt.kind, Value: tt.value})
			c.Must(err)
			x.gets(tt.want)
		}
		_, err := x.trySync(protocol.LitePartialAdd, "a", &protocol.LiteOffsetOption{Type: protocol.LiteOffsetPolicy, Value: 3})
		c.refused(err, protocol.InvalidParameter, "offsetOption")
		if queues := c.State().Light().Usage().Queues; queues != 1 {
			t.Errorf("%d lite topics, want only the one with messages", queues)
		}
		c.say("b0")
		x.gets("b0")

		reset := func(topic string, timestamp int64) {
			c.Must(c.at().ask(protocol.CodeInvokeBrokerToResetOffset,
				fields{"group", liteGroup, "topic", topic, "timestamp", timestamp, "queueId", -1, "isForce", true}, nil))
		}
		waiting := x.poll()
		reset(topicattr.LiteQueue(liteParent, "b"), 0)
		c.oneGets("b0", waiting)
		reset(liteParent, between)
		x.gets("a3 a4 b0")
		reset(liteParent, -1)
		if c.liteLag() != 0 {
			t.Errorf("lag %d after a reset to the end", c.liteLag())
		}
	})
}

func TestLiteGroupRewindsOnTakeOverAndOnUnsubscribing(t *testing.T) {
	race.SkipSlow(t)
	simulateLite(t, 1, append([]string{topicattr.AttributeResetOnTakeover, "true"}, exclusiveGroup...), func(c *cluster) {
		c.say("a0 a1")
		x, y := c.liteClient("x").subscribe("a"), c.liteClient("y")
		x.ack(x.gets("a0 a1")[0])
		y.ack(y.subscribe("a").gets("a0 a1")...)
		y.sync(protocol.LitePartialRemove, "a")
		y.subscribe("a").gets("")
		c.Must(c.at().putLiteGroup(liteGroup, topicattr.AttributeResetOnUnsubscribe, "true"))
		x.sync(protocol.LitePartialRemove, "a") // it was evicted
		y.gets("")
		y.sync(protocol.LitePartialRemove, "a")
		y.subscribe("a").gets("a0 a1")
	})
}

func TestLiteGroupsSpreadToAllBrokerGroups(t *testing.T) {
	race.SkipSlow(t)
	simulateGroups(t, []int{1, 1}, func(c *cluster) {
		c.startLite(exclusiveGroup...)
		other := c.Groups[1]
		c.Must(c.via(other.Leader()).putTopic(liteParent, 1, "+message.type=LITE"))
		c.Until(func() string {
			return unless(other.State().Group(liteGroup) != nil, "the consumer group has not spread")
		})
		var config protocol.SubscriptionGroupConfig
		c.via(other.Leader()).liteInfo(protocol.CodeGetSubscriptionGroupConfig, fields{"group", liteGroup}, &config)
		c.Must(c.via(other.Leader()).ask(protocol.CodeUpdateAndCreateSubscriptionGroup, nil, config.Encode())) // as tools do that change another setting
		if got := topicattr.LiteGroupOf(c.State().Group(liteGroup).Attributes); got != topicattr.LiteGroupOf(config.Attributes) ||
			!got.Exclusive || got.Parent != liteParent {
			t.Errorf("the attributes are %+v here and %v there", got, config.Attributes)
		}
	})
}

func TestLiteAdminRequests(t *testing.T) {
	simulateLite(t, 3, nil, func(c *cluster) {
		c.Must(c.at().putLiteGroup("all", wildcardGroup...))
		for _, words := range []string{"a0", "b0 b1 b2", "c0 c1", "a1"} {
			c.say(words)
			c.Pass(time.Second)
		}
		x, to := c.liteClient("x").subscribe("a q"), c.via(c.Follower())
		x.ack(x.gets("a0 a1")[0])

		var whole protocol.BrokerLiteInfo
		var parent protocol.ParentTopicInfo
		var topic protocol.LiteTopicInfo
		var client, unknown protocol.LiteClientInfo
		var group, one protocol.LiteGroupInfo
		var stats protocol.ConsumeStats
		to.liteInfo(protocol.CodeGetBrokerLiteInfo, nil, &whole)
		to.liteInfo(protocol.CodeGetParentTopicInfo, fields{"topic", liteParent}, &parent)
		to.liteInfo(protocol.CodeGetLiteTopicInfo, &protocol.LiteTopicHeader{ParentTopic: liteParent, LiteTopic: "a"}, &topic)
		to.liteInfo(protocol.CodeGetLiteClientInfo, &protocol.LiteClientHeader{ParentTopic: liteParent, Group: liteGroup, ClientID: "x", MaxCount: 1}, &client)
		to.liteInfo(protocol.CodeGetLiteClientInfo, &protocol.LiteClientHeader{ParentTopic: liteParent, Group: liteGroup, ClientID: "y"}, &unknown)
		to.liteInfo(protocol.CodeGetLiteGroupInfo, &protocol.LiteGroupHeader{Group: liteGroup, TopK: 2}, &group)
		to.liteInfo(protocol.CodeGetLiteGroupInfo, &protocol.LiteGroupHeader{Group: liteGroup, LiteTopic: "a"}, &one)
		to.liteInfo(protocol.CodeGetConsumeStats, fields{"consumerGroup", liteGroup}, &stats)
		names := func(lags []protocol.LiteLag) (text string) {
			for _, l := range lags {
				text += fmt.Sprint(l.LiteTopic, l.Lag)
			}
			return text
		}
		var lag int64
		for _, o := range stats.OffsetTable {
			lag += o.BrokerOffset - o.ConsumerOffset - o.AckedCount
		}
		for i, pair := range [][2][]any{
			{{whole.LightQueues, whole.SubscriptionCount, whole.LeaseCount, whole.Expirations[liteParent], whole.Groups[liteParent]},
				{3, 2, 1, -1, []string{"all", liteGroup}}},
			{{parent.LiteTopics, parent.Groups}, {3, []string{"all", liteGroup}}},
			{{topic.IsHere, topic.Offsets.MaxOffset, topic.Offsets.LastUpdateTimestamp, fmt.Sprint(topic.Subscribers)},
				{true, int64(2), one.Oldest, "[{* all} {x readers}]"}},
			{{client.LiteTopicCount, client.LightQueues, client.LastConsumeTime > 0, unknown.LiteTopicCount}, {2, []string{"%LMQ%$chat$a"}, true, -1}},
			{{group.Lag, names(group.ByLag), names(group.ByAge), group.Oldest > 0 && group.Oldest < one.Oldest}, {int64(6), "b3c2", "b3c2", true}},
			{{one.Lag, one.Offsets.BrokerOffset, one.Offsets.ConsumerOffset, lag}, {int64(1), int64(2), int64(1), int64(6)}},
		} {
			if !reflect.DeepEqual(pair[0], pair[1]) {
				t.Errorf("row %d: %v, want %v", i, pair[0], pair[1])
			}
		}

		waiting := x.poll()
		c.Must(to.ask(protocol.CodeTriggerLiteDispatch, &protocol.LiteGroupHeader{Group: liteGroup}, nil))
		c.say("q0")
		c.oneGets("q0", waiting)
	})
}

func TestLiteLagIsAMetricAndHoldsUpARetirement(t *testing.T) {
	race.SkipSlow(t)
	simulate(t, 1, func(c *cluster) {
		registry := prometheus.NewRegistry()
		c.configure(func(o *broker.Options) { o.Metrics = registry })
		c.startLite(wildcardGroup...)
		check := func(want int) {
			t.Helper()
			c.Until(func() string {
				families, err := registry.Gather()
				c.Must(err)
				var lags []float64
				for _, f := range families {
					for _, m := range f.Metric {
						if f.GetName() == "rocketmq_consumer_lag_messages" && strings.Contains(m.String(), liteGroup) {
							lags = append(lags, m.Gauge.GetValue())
						}
					}
				}
				return unless(len(lags) == 1 && lags[0] == float64(want), "the metrics have the lags %v, want %d", lags, want)
			})
			resp, err := c.at().invoke(placement.CodeHoldings, nil, []byte("{}"))
			c.Must(err)
			if held := strings.Contains(string(resp.Body), liteParent+","); held != (want > 0) ||
				(held && !strings.Contains(string(resp.Body), fmt.Sprintf("has %d messages", want))) {
				t.Errorf("with a lag of %d the broker group holds %s", want, resp.Body)
			}
		}
		c.say("a0 a1 a2 b0")
		check(4)
		x := c.liteClient("x")
		x.header.InvisibleTime = time.Hour.Milliseconds()
		got := x.gets("a0 a1 a2 b0")
		x.ack(got[1], got[3])
		check(2)
		x.ack(got[0], got[2])
		check(0)
	})
}

// A restore starts from a snapshot, and shifts the offsets.
func TestLiteConsumersGoOnAfterARestore(t *testing.T) {
	race.SkipSlow(t)
	simulateLite(t, 1, exclusiveGroup, func(c *cluster) {
		old, x := c.liteClient("old").subscribe("a"), c.liteClient("x").subscribe("a")
		c.say("a0")
		x.ack(x.gets("a0")...)
		c.say("a1")
		_, err := c.Leader().Broker().Boundary(c.Ctx)
		c.Must(err)
		c.restore()
		c.say("a2")
		old.gets("lost:a")
		x.ack(x.gets("a1 a2")...)
	})
}
