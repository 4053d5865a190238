package broker

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmq/raftmq/broker/internal/stats"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// scrape has the value of every counter and gauge by its name and labels.
func scrape(t *testing.T, r prometheus.Gatherer) map[string]float64 {
	t.Helper()
	families, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]float64{}
	for _, f := range families {
		for _, m := range f.Metric {
			name := f.GetName()
			for _, l := range m.GetLabel() {
				name += " " + l.GetName() + "=" + l.GetValue()
			}
			values[name] = m.GetCounter().GetValue() + m.GetGauge().GetValue()
		}
	}
	return values
}

func checkValues(t *testing.T, got, want map[string]float64) {
	t.Helper()
	for name, value := range want {
		if v, ok := got[name]; !ok || v != value {
			t.Errorf("%s = %v (there: %v), want %v", name, v, ok, value)
		}
	}
}

// A group fails at one message until it is a dead letter, and leaves two others unread. What the metrics, code 208 and
// code 315 say of it.
func TestTrafficOfTopicsAndGroups(t *testing.T) {
	registry := prometheus.NewRegistry()
	one(t, func(o *Options) { o.Metrics = registry }, func(t *testing.T, g *testGroup) {
		g.nearby()
		for _, body := range []string{"one", "three", "fifteen"} {
			g.send(0, "T", 0, "", body, protocol.Success)
		}
		_, all := g.pulled(0, pullFields("g", "T", 0, 0))
		if len(all) != 3 {
			t.Fatalf("%d messages", len(all))
		}
		back := func(times int32) {
			header := protocol.SendBackHeader{Group: "g", Offset: int64(all[0].PhysicalOffset), DelayLevel: times, OriginTopic: "T", MaxReconsumeTimes: 16}
			if resp := g.call(0, protocol.CodeConsumerSendMsgBack, header.AppendFields(nil), nil); resp.Code != protocol.Success {
				t.Fatalf("send back = %d %q", resp.Code, resp.Remark)
			}
		}
		back(1)  // again after a second
		back(-1) // not again
		g.oneway(0, protocol.CodeUpdateConsumerOffset, fields("consumerGroup", "g", "topic", "T", "queueId", 0, "commitOffset", 1), nil)
		g.pass(25 * time.Second)

		got := scrape(t, registry)
		checkValues(t, got, map[string]float64{
			"raftmq_topic_messages_in_total topic=T":                      3,
			"raftmq_topic_bytes_in_total topic=T":                         15,
			"raftmq_topic_messages_in_total topic=%RETRY%g":               1,
			"raftmq_consumer_messages_out_total consumer_group=g topic=T": 3,
			"raftmq_consumer_retries_total consumer_group=g":              1,
			"rocketmq_send_to_dlq_messages_total consumer_group=g":        1,
			"rocketmq_consumer_lag_messages consumer_group=g topic=T":     2,
		})
		if age := got["raftmq_consumer_lag_seconds consumer_group=g topic=T"]; age < 25 || age > 26 {
			t.Errorf("the oldest message that is not consumed is %v s old", age)
		}
		for key, want := range map[[2]string]protocol.BrokerStatsItem{
			{"TOPIC_PUT_NUMS", "T"}:            {Sum: 3, AvgPT: 1},
			{"TOPIC_PUT_SIZE", "T"}:            {Sum: 15, AvgPT: 5},
			{"GROUP_GET_NUMS", "T@g"}:          {Sum: 3, AvgPT: 3},
			{"SNDBCK_PUT_NUMS", "T@g"}:         {Sum: 2, AvgPT: 1},
			{"BROKER_PUT_NUMS", "TestCluster"}: {Sum: 3},
			{"BROKER_GET_NUMS", "TestCluster"}: {Sum: 3},
		} {
			stats := g.stats(0, key[0], key[1])
			if s := stats.Minute; s.Sum != want.Sum || s.AvgPT != want.AvgPT || s.TPS < float64(want.Sum)/60 || s.TPS > float64(want.Sum)/20 {
				t.Errorf("%v = %+v, want %+v", key, s, want)
			}
			if stats.Day != stats.Minute || stats.Hour != stats.Minute {
				t.Errorf("%v: all came in the last minute, but not in the last hour or day: %+v", key, stats)
			}
		}
		var progress protocol.ConsumeStats
		if err := progress.Decode(g.call(0, protocol.CodeGetConsumeStats, fields("consumerGroup", "g"), nil).Body); err != nil || progress.ConsumeTps == 0 {
			t.Errorf("208 = %+v, %v", progress, err)
		}

		g.pass(2 * time.Minute)
		if s := g.stats(0, "TOPIC_PUT_NUMS", "T"); s.Minute.Sum != 0 || s.Hour.Sum != 3 {
			t.Errorf("two minutes later: %+v", s)
		}
		for _, key := range [][2]string{{"TOPIC_PUT_NUMS", "nowhere"}, {"GROUP_GET_NUMS", "T"}, {"GROUP_GET_NUMS", "T@nobody"},
			{"GROUP_GET_LATENCY", "T@g"}, {"GROUP_GET_LATENCY", "1@T@g"}, {"BROKER_PUT_NUMS", "other"}, {"MOONS", "T"}} {
			if resp := g.call(0, protocol.CodeViewBrokerStatsData, fields("statsName", key[0], "statsKey", key[1]), nil); resp.Code != protocol.SystemError ||
				!strings.Contains(resp.Remark, "not exist") {
				t.Errorf("%v = %d %q", key, resp.Code, resp.Remark)
			}
		}

		g.call(0, protocol.CodeDeleteTopicInBroker, fields("topic", "T"), nil)
		g.pass(stats.SampleInterval)
		for name := range scrape(t, registry) {
			if strings.HasSuffix(name, "topic=T") {
				t.Errorf("the topic is gone, but not %s", name)
			}
		}
	})
}

// How far a group is behind is told once in its broker group, also after the leader has died: sums over all members are
// right.
func TestOnlyTheLeaderTellsBacklogs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		registries := map[string]*prometheus.Registry{"n0": prometheus.NewRegistry(), "n1": prometheus.NewRegistry(), "n2": prometheus.NewRegistry()}
		g := newTestGroup(t, 3, func(o *Options) { o.Metrics = registries[o.Node] })
		check := func(leader int) {
			t.Helper()
			g.pass(2 * stats.SampleInterval)
			for i, m := range g.members {
				behind, told := scrape(t, registries[m.name])["rocketmq_consumer_lag_messages consumer_group=g topic=T"]
				if told != (i == leader) || (told && behind != 2) {
					t.Errorf("%s tells a backlog: %v (%v), the leader is %s", m.name, told, behind, g.members[leader].name)
				}
			}
		}
		first := g.leader()
		for range 3 {
			g.send(first, "T", 0, "", "x", protocol.Success)
		}
		g.pulled(first, pullFields("g", "T", 0, 0)) // makes the group
		g.oneway(first, protocol.CodeUpdateConsumerOffset, fields("consumerGroup", "g", "topic", "T", "queueId", 0, "commitOffset", 1), nil)
		check(first)
		g.kill(first)
		check(g.leader(first))
	})
}

// Transactions that nobody ends, and messages for later, are seen before somebody misses them; also by the next leader.
func TestTheLeaderTellsWhatWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		registries := map[string]*prometheus.Registry{"n0": prometheus.NewRegistry(), "n1": prometheus.NewRegistry(), "n2": prometheus.NewRegistry()}
		g := newTestGroup(t, 3, func(o *Options) { o.Metrics = registries[o.Node] })
		check := func(leader int, half, timed float64) {
			t.Helper()
			for i, m := range g.members {
				if m.cancel == nil { // it is dead
					continue
				}
				now := scrape(t, registries[m.name])
				for name, want := range map[string]float64{"rocketmq_half_messages": half, "rocketmq_timing_messages": timed} {
					if got, told := now[name]; told != (i == leader) || (told && got != want) {
						t.Errorf("%s tells %s %v (%v), want %v of %s", m.name, name, got, told, want, g.members[leader].name)
					}
				}
			}
		}
		first := g.leader()
		g.waitTransactions()
		check(first, 0, 0)
		g.send(first, "T", 0, "", "makes the topic", protocol.Success)
		ended := g.half(first, "T", "a")
		g.half(first, "T", "b")
		for i := range 3 {
			g.send(first, "T", 0, fmt.Sprint("TIMER_DELAY_SEC\x01600\x02UNIQ_KEY\x01", i, "\x02"), "timed", protocol.Success)
		}
		check(first, 2, 3)
		g.end(first, ended, message.FlagCommit)
		check(first, 1, 3)
		g.kill(first)
		next := g.leader(first)
		g.eventually("the next leader", func() bool { return g.members[next].broker.Status().Serving })
		check(next, 1, 3)
	})
}

// nearby lets the requests of g come from the members' machine, which may ask everything.
func (g *testGroup) nearby() {
	client := remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("127.0.0.1").Dial})
	g.t.Cleanup(func() { _ = client.Close() })
	g.client = client
}

// stats asks a member for a statistic.
func (g *testGroup) stats(i int, name, key string) (s protocol.BrokerStats) {
	g.t.Helper()
	resp := g.call(i, protocol.CodeViewBrokerStatsData, fields("statsName", name, "statsKey", key), nil)
	if err := s.Decode(resp.Body); err != nil || resp.Code != protocol.Success {
		g.t.Fatalf("%s of %s = %d %q, %v", name, key, resp.Code, resp.Remark, err)
	}
	return s
}

// What a group waited for a queue that lies on a slow disk.
func TestHowLongPullsRead(t *testing.T) {
	one(t, func(o *Options) { o.Raft.TailCacheBytes = 1 }, func(t *testing.T, g *testGroup) {
		g.nearby()
		for range 2 {
			g.send(0, "T", 1, "", "x", protocol.Success)
		}
		defer readHook(g.members[0].fs, func() { time.Sleep(10 * time.Millisecond) })()
		for from := range int64(2) {
			g.pulled(0, pullFields("g", "T", 1, from, "maxMsgNums", 1))
		}
		if s := g.stats(0, "GROUP_GET_LATENCY", "1@T@g").Minute; s.Sum < 20 || s.AvgPT != float64(s.Sum)/2 {
			t.Errorf("two reads took %+v ms, want 10 each at least", s)
		}
	})
}

// Metrics that are in the list are exported, and no others.
func TestListedMetricsAreExported(t *testing.T) {
	registry := prometheus.NewRegistry()
	one(t, func(o *Options) { o.Metrics = registry }, func(t *testing.T, g *testGroup) {
		g.pass(time.Second)
		listed := map[string]bool{}
		for _, m := range Metrics() {
			listed[m.Name] = true
		}
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			if !listed[f.GetName()] {
				t.Errorf("%s is not in the list", f.GetName())
			}
		}
	})
}
