package broker

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestWhoHoldsTheOldestUnreadMessage(t *testing.T) {
	const first = "CONSUME_FROM_FIRST_OFFSET"
	send := func(g *testGroup, topic, properties string) { g.send(0, topic, 0, properties, "m", protocol.Success) }
	commit := func(g *testGroup, topic string, at int) {
		g.wantCode(0, protocol.Success, protocol.CodeUpdateConsumerOffset, fields("consumerGroup", "g", "topic", topic, "queueId", 0, "commitOffset", at), nil)
	}
	for name, scenario := range map[string]func(g *testGroup, want func(string)){
		"pull": func(g *testGroup, want func(string)) {
			send(g, "T", "")
			want("no_group T")
			g.subscribe("c", "g", "T", first)
			send(g, "A", "")
			want("lag T g")
			commit(g, "T", 1)
			want("no_group A")
		},
		"benchmarks": func(g *testGroup, want func(string)) {
			send(g, "raftmq-bench", "")
			send(g, "raftmq-bench-mixed-1", "")
			g.subscribe("b", "raftmq-bench-1", "raftmq-bench-mixed-1", first)
			send(g, "%RETRY%raftmq-bench-1", "")
			want("")
			send(g, "T", "")
			g.subscribe("b", "raftmq-bench", "T", first)
			g.wantCode(0, protocol.Success, protocol.CodeUpdateConsumerOffset,
				fields("consumerGroup", "raftmq-bench", "topic", "T", "queueId", 0, "commitOffset", 1), nil)
			want("no_group T")
			send(g, "T", "")
			g.subscribe("c", "g", "T", first)
			commit(g, "T", 2)
			want("")
			send(g, "raftmq-bench-results", "")
			want("no_group raftmq-bench-results")
		},
		"pop": func(g *testGroup, want func(string)) {
			send(g, "T", "")
			leased := g.pop(0, popFields("g", "T"))
			want("lag T g")
			g.ack(0, "g", "T", leased[0], protocol.Success)
			want("")
		},
		"unsubscribed": func(g *testGroup, want func(string)) {
			send(g, "T", "")
			g.subscribe("c", "g", "T", first)
			commit(g, "T", 1)
			g.subscribe("c", "g", "U", first)
			want("")
			send(g, "T", "")
			want("no_group T")
			g.local(nil).subscribe("other", "g", "T", first)
			g.subscribe("c", "g", "U", first)
			want("lag T g")
		},
		"retries without a subscription": func(g *testGroup, want func(string)) {
			g.subscribe("c", "g", "T", first)
			send(g, "%RETRY%g", "")
			want("lag %RETRY%g g")
		},
		"broadcasting": func(g *testGroup, want func(string)) {
			send(g, "T", "")
			g.subscribe("c", "g", "T", first)
			commit(g, "T", 1)
			g.wantCode(0, protocol.Success, protocol.CodeHeartBeat, nil, []byte(`{"clientID":"c","consumerDataSet":[
				{"groupName":"all","messageModel":"BROADCASTING","subscriptionDataSet":[{"topic":"T","subString":"*"}]}]}`))
			want("broadcast T all")
		},
		"light queues": func(g *testGroup, want func(string)) {
			send(g, "T", "INNER_MULTI_DISPATCH\x01%LMQ%a\x02")
			want("light_queues T")
			g.subscribe("c", "g", "U", first)
			commit(g, "%LMQ%a", 0)
			want("light_queues T g")
			commit(g, "%LMQ%a", 1)
			want("")
			send(g, "T", "")
			want("no_group T")
		},
		"pending, expired and system messages": func(g *testGroup, want func(string)) {
			g.updateTopicAttributes("T", "+retention=1m")
			send(g, "T", "DELAY\x0118\x02")
			send(g, "RMQ_SYS_TRACE_TOPIC", "")
			send(g, "T", "")
			g.pass(90 * time.Second)
			want("")
		},
	} {
		t.Run(name, func(t *testing.T) {
			one(t, func(*Options) {}, func(t *testing.T, g *testGroup) {
				view := g.members[0].broker.member.Load().backlog
				g.pass(2 * time.Second)
				scenario(g, func(want string) {
					t.Helper()
					g.pass(2 * time.Second)
					u, found, err := view.FirstUnreadBefore(math.MaxInt64)
					if got := strings.TrimSpace(string(u.Kind) + " " + u.Topic + " " + u.Group); err != nil || got != want || found != (want != "") {
						t.Errorf("unread: %q, %v; want %q", got, err, want)
					}
					if older, found, _ := view.FirstUnreadBefore(u.Position); found {
						t.Errorf("%+v is before %+v", older, u)
					}
				})
			})
		})
	}
}
