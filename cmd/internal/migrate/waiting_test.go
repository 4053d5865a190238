package migrate

import (
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// givesSign reports whether a report tells the operator to stop the old cluster.
func givesSign(r *Report) bool { return r.Left == 0 && r.Delayed == 0 }

func dryRun(t *testing.T, from, to *client.Client, o Options) *Report {
	t.Helper()
	m := NewMirror(from, to, o)
	m.census.settle = 0
	r, err := m.Plan(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestWhatWaitsInRocketMQ(t *testing.T) {
	const revive = "rmq_sys_REVIVE_LOG_C"
	timed := func(b *rocketMQ, id, due string, more ...string) {
		b.store(message.TimerTopic, 0, "x", append(more, "REAL_TOPIC", "T", "UNIQ_KEY", id, "TIMER_OUT_MS", due)...)
		b.reached, b.queued = 5000, b.queued+1
	}
	halves := func(b *rocketMQ, n int) {
		for range n {
			b.store(message.HalfTopic, 0, "x")
		}
	}
	for _, c := range []struct {
		name    string
		state   func(*rocketMQ)
		want    []Waiting
		unknown string
	}{
		{name: "nothing waits in RocketMQ 4, which knows no timers", state: func(b *rocketMQ) {
			b.runtime, b.refuses[protocol.CodeGetTimerMetrics] = nil, protocol.RequestCodeNotSupported
		}},
		{name: "a delay level has released one of two", want: []Waiting{{kindDelayed, 1}}, state: func(b *rocketMQ) {
			b.store(message.ScheduleTopic, 2, "x")
			b.store(message.ScheduleTopic, 2, "x")
			b.released = map[int32]int64{3: 1}
		}},
		{name: "a delay level beyond the 18th", want: []Waiting{{kindDelayed, 1}}, state: func(b *rocketMQ) {
			b.config = "messageDelayLevel=" + strings.Repeat("1h ", 19)
			b.store(message.ScheduleTopic, 18, "x")
		}},
		{name: "timed messages in the wheel and before it", want: []Waiting{{kindTimed, 3}}, state: func(b *rocketMQ) {
			timed(b, "a", "9000")
			b.runtime["timerCongestNum"], b.runtime["timerOffsetBehind"] = "2", "1"
		}},
		{name: "a timed message is being rolled, and in no counter", want: []Waiting{{kindTimed, 1}}, state: func(b *rocketMQ) {
			timed(b, "a", "9000")
			timed(b, "a", "9000", "TIMER_ROLL_TIMES", "1")
		}},
		{name: "an overdue message is not enqueued yet", want: []Waiting{{kindTimed, 1}}, state: func(b *rocketMQ) {
			timed(b, "a", "1000")
			b.queued = 0
		}},
		{name: "a recall of nothing cancels a timed message in the counters", want: []Waiting{{kindTimed, 1}}, state: func(b *rocketMQ) {
			timed(b, "a", "9000")
			timed(b, "b", "9000", propertyRecalls, "T+other")
		}},
		{name: "timed messages were delivered or recalled", state: func(b *rocketMQ) {
			timed(b, "a", "1000")
			timed(b, "b", "9000")
			timed(b, "c", "9000", propertyRecalls, "T+b")
		}},
		{name: "a pop checkpoint waits in the wheel", want: []Waiting{{kindPop, 1}}, state: func(b *rocketMQ) {
			timed(b, "a", "9000")
			b.runtime["timerCongestNum"], b.timers = "1", map[string]protocol.TimerMetric{revive: {Count: 1}}
		}},
		{name: "one of two pop checkpoints is handled", want: []Waiting{{kindPop, 1}}, state: func(b *rocketMQ) {
			for _, tag := range []string{"ck", "ack", "ck", "ack"} {
				b.store(revive, 0, "x", "TAGS", tag)
			}
			b.commit(reviveGroup, revive, 0)
		}},
		{name: "of five transactions one is checked and two have ended", want: []Waiting{{kindOpen, 2}}, state: func(b *rocketMQ) {
			halves(b, 5)
			b.commit(transactionGroup, message.HalfTopic, 1)
			b.store(message.OpHalfTopic, 0, "0,2,")
			b.store(message.OpHalfTopic, 0, "4")
		}},
		{name: "a transaction was given up", want: []Waiting{{kindGivenUp, 1}}, state: func(b *rocketMQ) { b.store(message.CheckMaxTimeTopic, 0, "x") }},
		{name: "a message is between two places during the first count", want: []Waiting{{kindDelayed, 1}}, state: func(b *rocketMQ) {
			counts := 0
			b.before = func(code int32) {
				if code == protocol.CodeGetBrokerRuntimeInfo {
					if counts++; counts == 2 {
						b.store(message.ScheduleTopic, 0, "x")
					}
				}
			}
		}},
		{name: "the delay levels are refused", unknown: "delay levels", state: func(b *rocketMQ) {
			b.refuses[protocol.CodeGetTopicStatsInfo] = protocol.SystemError
		}},
		{name: "the runtime information is refused", unknown: "broker-a", state: func(b *rocketMQ) {
			b.refuses[protocol.CodeGetBrokerRuntimeInfo] = protocol.NoPermission
		}},
		{name: "the timer checkpoint is refused", unknown: "scheduled messages", state: func(b *rocketMQ) {
			timed(b, "a", "1000")
			b.refuses[protocol.CodeGetTimerCheckPoint] = protocol.NoPermission
		}},
		{name: "the op topic may not be read", unknown: "open transactions", state: func(b *rocketMQ) {
			halves(b, 1)
			b.store(message.OpHalfTopic, 0, "0")
			b.refuses[protocol.CodePullMessage] = protocol.NoPermission
		}},
		{name: "the list of consumers is refused", unknown: "consumers of consumer group g", state: func(b *rocketMQ) {
			b.queues[client.Queue{Topic: "T"}], b.groups = nil, []string{"g"}
			b.commit("g", "T", 0)
			b.refuses[protocol.CodeGetConsumerListByGroup] = protocol.NoPermission
		}},
		{name: "only a slave is registered", unknown: "no leader", state: func(b *rocketMQ) { b.id = 1 }},
		{name: "timers are in RocksDB", unknown: "timerRocksDBEnable", state: func(b *rocketMQ) { b.config = "timerRocksDBEnable=true" }},
		{name: "transactions are in RocksDB", unknown: "transRocksDBEnable", state: func(b *rocketMQ) { b.config = "transRocksDBEnable=true" }},
		{name: "pop leases are in RocksDB", unknown: "popConsumerKVServiceEnable", state: func(b *rocketMQ) { b.config = "popConsumerKVServiceEnable=true" }},
		{name: "an earlier raftmq has stored half messages", unknown: "upgrade it", state: func(b *rocketMQ) {
			b.runtime["raftState"] = "leader"
			halves(b, 1)
		}},
		{name: "a follower of raftmq is registered as the leader", unknown: "no leader", state: func(b *rocketMQ) { b.runtime["raftState"] = "follower" }},
	} {
		t.Run(c.name, func(t *testing.T) {
			old, new := startRocketMQ(t), startRocketMQ(t)
			old.change(func() { c.state(old) })
			r := dryRun(t, old.Client, new.Client, Options{})
			if !slices.Equal(r.Waiting, c.want) {
				t.Errorf("waiting: %v, want %v", r.Waiting, c.want)
			}
			if unknown := strings.Join(r.Unknown, "\n"); !strings.Contains(unknown, c.unknown) || (unknown == "") != (c.unknown == "") {
				t.Errorf("unknown: %q, want %q", unknown, c.unknown)
			}
			if want := c.want == nil && c.unknown == ""; givesSign(r) != want || strings.HasSuffix(r.line(), "delayed there 0") != want {
				t.Errorf("the sign should be given: %t; the report is %s", want, r.line())
			}
		})
	}
}

func TestGivenUpTransactionsCanBeIgnored(t *testing.T) {
	old, new := startRocketMQ(t), startRocketMQ(t)
	old.change(func() { old.store(message.CheckMaxTimeTopic, 0, "x") })
	if r := dryRun(t, old.Client, new.Client, Options{IgnoreGivenUp: true}); !givesSign(r) || !strings.HasSuffix(r.waitingLine(), "given-up transactions 1") {
		t.Errorf("%s; %s", r.waitingLine(), r.line())
	}
}

func TestAMessageThatIsReleasedDuringTheReportIsLeft(t *testing.T) {
	old, new := startRocketMQ(t), startRocketMQ(t)
	old.change(func() {
		old.before = func(code int32) {
			if code == protocol.CodeGetAllDelayOffset && len(old.queues) == 0 {
				old.store("%DLQ%g", 0, "x")
			}
		}
	})
	if r := dryRun(t, old.Client, new.Client, Options{}); r.Left != 1 {
		t.Errorf("a message in a new topic is not counted: %s", r.line())
	}
}

func TestABrokerThatFailsLaterWithholdsTheSign(t *testing.T) {
	for name, fail := range map[string]func(*rocketMQ){
		"it refuses":         func(b *rocketMQ) { b.refuses[protocol.CodeGetAllTopicConfig] = protocol.NoPermission },
		"it is unregistered": func(b *rocketMQ) { b.name = "broker-b" },
	} {
		t.Run(name, func(t *testing.T) {
			old, new := startRocketMQ(t), startRocketMQ(t)
			m := NewMirror(old.Client, new.Client, Options{})
			m.census.settle = 0
			if r := m.report(t.Context()); !givesSign(r) {
				t.Fatalf("an empty cluster: %s", r.line())
			}
			old.change(func() { fail(old) })
			r := m.report(t.Context())
			if r.Left == 0 || r.Delayed == 0 || !strings.Contains(r.line(), "; unknown: ") || !strings.Contains(r.line(), "broker-a") || r.verdict() == nil {
				t.Errorf("%s; verdict: %v", r.line(), r.verdict())
			}
		})
	}
}

func TestPopRetryTopicsAreRecognised(t *testing.T) {
	b := broker{
		topics:  map[string]protocol.TopicConfig{"jobs": {}, "b_jobs": {}},
		groups:  map[string]protocol.SubscriptionGroupConfig{"a": {}, "a_b": {}, "c": {}, "c_jobs": {}},
		offsets: map[subscription]map[int32]int64{{"%RETRY%a_b_jobs", "a"}: {}},
	}
	for topic, want := range map[string]subscription{
		"%RETRY%a_jobs": {"jobs", "a"}, "%RETRY%a+jobs": {"jobs", "a"}, "%RETRY%a_b_jobs": {"b_jobs", "a"},
		"%RETRY%c_jobs": {}, "%RETRY%a_b": {}, "%RETRY%a": {}, "a_jobs": {},
	} {
		if got, ok := b.popRetryOf(topic); got != want || ok != (want != subscription{}) {
			t.Errorf("%s holds the pop retries of %v, want %v", topic, got, want)
		}
	}
}
