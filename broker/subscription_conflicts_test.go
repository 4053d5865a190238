package broker

import (
	"reflect"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// Clients of one group want different things, each connected to one member: every member says so, until they agree.
func TestContradictingSubscriptionsAreSeenEverywhere(t *testing.T) {
	threeKnown(t, func(t *testing.T, g *testGroup, leader int) {
		clients := []*attached{attach(g, "old"), attach(g, "new")}
		subscribe := func(i int, tags string, version int64) {
			d := protocol.ConsumerData{GroupName: "billing", ConsumeType: "CONSUME_PASSIVELY", MessageModel: "CLUSTERING",
				SubscriptionDataSet: []protocol.SubscriptionData{{Topic: "T", SubString: tags, SubVersion: version, ExpressionType: "TAG"}}}
			clients[i].ask((leader+i)%3, protocol.CodeHeartBeat, nil,
				protocol.HeartbeatData{ClientID: clients[i].id, ConsumerDataSet: []protocol.ConsumerData{d}}.Encode())
		}
		check := func(want ...protocol.Contradiction) {
			t.Helper()
			g.pass(5 * time.Second)
			for i := range g.members {
				c := g.members[i].broker.Inspector().Consumer("billing")
				if c == nil || !reflect.DeepEqual(c.Contradictions, want) || c.Contradicts != (want != nil) {
					t.Errorf("member %d: %+v, want %+v", i, c, want)
				}
			}
		}
		subscribe(0, "paid", 1)
		subscribe(1, "paid || refunded", 2)
		check(protocol.Contradiction{Topic: "T", Wishes: []protocol.Wish{{Type: "TAG", Filter: "paid", Clients: []string{"old"}},
			{Type: "TAG", Filter: "paid || refunded", Clients: []string{"new"}}}})
		subscribe(0, "refunded||paid", 1) // an older version than that of the other client
		check()
	})
}
