package broker

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Each member can tell what became of a message in each consumer group, whoever leads.
func TestWhatBecameOfAMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newTestGroup(t, 3, nil)
		leader := g.leader()
		follower := (leader + 1) % 3
		subscribe := func(group, tags string) {
			d := protocol.ConsumerData{GroupName: group, ConsumeType: "CONSUME_PASSIVELY", MessageModel: "CLUSTERING", ConsumeFromWhere: "CONSUME_FROM_FIRST_OFFSET",
				SubscriptionDataSet: []protocol.SubscriptionData{{Topic: "T", SubString: tags, SubVersion: 1, ExpressionType: "TAG"}}}
			g.call(leader, protocol.CodeHeartBeat, nil, protocol.HeartbeatData{ClientID: "client of " + group, ConsumerDataSet: []protocol.ConsumerData{d}}.Encode())
		}
		for i := range 3 {
			id := string(rune('A' + i))
			g.send(leader, "T", 0, message.EncodeProperties(message.KeyValue{Name: message.PropertyUniqueKey, Value: id},
				message.KeyValue{Name: message.PropertyTags, Value: "a"}), "body "+id, protocol.Success)
		}
		subscribe("all", "*")
		subscribe("some", "b || c")
		subscribe("fails", "a")
		g.oneway(leader, protocol.CodeUpdateConsumerOffset, fields("consumerGroup", "all", "topic", "T", "queueId", 0, "commitOffset", 1), nil)
		g.pass(10 * time.Second)

		if m, err := g.members[follower].broker.Inspector().ByID(t.Context(), "none"); m != nil || err != nil {
			t.Errorf("an id that no message has: %v, %v", m, err)
		}
		inspector := func() *Inspector { return g.members[follower].broker.Inspector() }
		find := func(id string) *message.Message {
			t.Helper()
			var found []*message.Message
			err := inspector().ByKey("T", id, 9, func(m *message.Message) { found = append(found, m) })
			if err != nil || len(found) != 1 || string(found[0].Body) != "body "+id {
				t.Fatalf("message %s: %v, %v", id, found, err)
			}
			if m, err := inspector().ByID(t.Context(), id); err != nil || m == nil || m.PhysicalOffset != found[0].PhysicalOffset {
				t.Errorf("message %s by its id alone: %v, %v", id, m, err)
			}
			return found[0]
		}
		check := func(id string, want ...Fate) {
			t.Helper()
			got := inspector().Fates(find(id))
			for i := range got {
				got[i].Due = time.Time{}
			}
			if !slices.Equal(got, want) {
				t.Errorf("message %s:\n%+v, want\n%+v", id, got, want)
			}
		}
		some := Fate{Group: "some", Fate: FateFiltered, Clients: 1, Filter: "b || c"}
		check("A", Fate{Group: "all", Fate: FatePassed, Clients: 1, Filter: "*"}, Fate{Group: "fails", Fate: FateWaits, Clients: 1, Filter: "a"}, some)
		check("C", Fate{Group: "all", Fate: FateWaits, Clients: 1, Filter: "*", Before: 1},
			Fate{Group: "fails", Fate: FateWaits, Clients: 1, Filter: "a", Before: 2}, some)

		back := func(level int32) {
			h := protocol.SendBackHeader{Group: "fails", Offset: int64(find("A").PhysicalOffset), DelayLevel: level, OriginTopic: "T", MaxReconsumeTimes: 16}
			if resp := g.call(leader, protocol.CodeConsumerSendMsgBack, h.AppendFields(nil), nil); resp.Code != protocol.Success {
				t.Fatalf("send back = %d %q", resp.Code, resp.Remark)
			}
			g.pass(100 * time.Millisecond)
		}
		all := Fate{Group: "all", Fate: FatePassed, Clients: 1, Filter: "*"}
		back(2)
		check("A", all, Fate{Group: "fails", Fate: FateRetry, Clients: 1, Filter: "a", Deliveries: 1}, some) // it waits for its time
		g.pass(10 * time.Second)
		check("A", all, Fate{Group: "fails", Fate: FateRetry, Clients: 1, Filter: "a", Deliveries: 1}, some) // it waits in the retry topic
		back(-1)
		check("A", all, Fate{Group: "fails", Fate: FateDead, Clients: 1, Filter: "a", Deliveries: 1}, some)

		if groups := inspector().ConsumerGroups(); len(groups) != 3 || groups[0].Lag != 2 || groups[1].DeadLetters != 1 ||
			groups[1].Retries != 1 || groups[2].Clients != 1 {
			t.Errorf("groups: %+v", groups)
		}
		var newest []*message.Message
		err := inspector().Before("T", -1, time.Time{}, 2, func(m *message.Message) { newest = append(newest, m) })
		if err != nil || len(newest) != 2 || string(newest[0].Body) != "body C" {
			t.Errorf("the newest: %v, %v", newest, err)
		}
		if moves, err := inspector().Moves("all", "", Place{Offset: -1}); err != nil || !slices.Contains(moves, Move{Topic: "T", Before: 1, After: 3}) {
			t.Errorf("to the end: %+v, %v", moves, err)
		}

		d := protocol.ConsumerData{GroupName: "all", ConsumeType: "CONSUME_PASSIVELY", MessageModel: "CLUSTERING", ConsumeFromWhere: "CONSUME_FROM_FIRST_OFFSET",
			SubscriptionDataSet: []protocol.SubscriptionData{{Topic: "another", SubString: "*", SubVersion: 2, ExpressionType: "TAG"}}}
		g.call(leader, protocol.CodeHeartBeat, nil, protocol.HeartbeatData{ClientID: "client of all", ConsumerDataSet: []protocol.ConsumerData{d}}.Encode())
		g.pass(10 * time.Second)
		check("A", Fate{Group: "all", Fate: FatePassed, Clients: 1, Filter: "*"},
			Fate{Group: "fails", Fate: FateDead, Clients: 1, Filter: "a", Deliveries: 1}, some)
		check("C", Fate{Group: "fails", Fate: FateWaits, Clients: 1, Filter: "a", Before: 2}, some) // all has left the topic
		if none := inspector().Consumer("none"); none != nil || inspector().Topic("none") != nil {
			t.Errorf("what is not there: %+v", none)
		}
	})
}

// A dead letter that was sent again stands as its newest copy does, and a message after it with the same id stands by
// itself.
func TestWhatBecameOfADeadLetterSentAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newTestGroup(t, 3, nil)
		leader := g.leader()
		properties := message.EncodeProperties(message.KeyValue{Name: message.PropertyUniqueKey, Value: "A"})
		retry := message.RetryTopic("G")
		resend := func() {
			g.send(leader, retry, 0, message.SetProperties(properties, message.KeyValue{Name: message.PropertyRetryTopic, Value: "T"}), "body", protocol.Success)
		}
		commit := func(topic string, next int) {
			g.oneway(leader, protocol.CodeUpdateConsumerOffset, fields("consumerGroup", "G", "topic", topic, "queueId", 0, "commitOffset", next), nil)
			g.pass(10 * time.Second)
		}
		d := protocol.ConsumerData{GroupName: "G", ConsumeType: "CONSUME_PASSIVELY", MessageModel: "CLUSTERING", ConsumeFromWhere: "CONSUME_FROM_FIRST_OFFSET",
			SubscriptionDataSet: []protocol.SubscriptionData{{Topic: "T", SubString: "*", SubVersion: 1, ExpressionType: "TAG"}}}
		inspector := g.members[leader].broker.Inspector()
		newest := func() (m *message.Message) {
			if err := inspector.ByKey("T", "A", 1, func(found *message.Message) { m = found }); err != nil || m == nil {
				t.Fatalf("the newest with the id: %v, %v", m, err)
			}
			return m
		}
		check := func(when string, m *message.Message, fate string, deliveries int) {
			t.Helper()
			g.pass(100 * time.Millisecond)
			for _, f := range inspector.Fates(m) {
				if left := time.Until(f.Due); f.Fate == FateTaken && (left <= 0 || left > time.Hour) {
					t.Errorf("%s: the invisibility timeout ends at %v", when, f.Due)
				}
			}
			if all := inspector.Fates(m); len(all) != 1 || all[0].Fate != fate || all[0].Deliveries != deliveries {
				t.Errorf("%s: %+v, want %s, %d deliveries", when, all, fate, deliveries)
			}
		}
		sendBack := func(m *message.Message, level int32) {
			t.Helper()
			h := protocol.SendBackHeader{Group: "G", Offset: int64(m.PhysicalOffset), DelayLevel: level, OriginTopic: "T", MaxReconsumeTimes: 16}
			if resp := g.call(leader, protocol.CodeConsumerSendMsgBack, h.AppendFields(nil), nil); resp.Code != protocol.Success {
				t.Fatalf("send back = %d %q", resp.Code, resp.Remark)
			}
		}
		pop := func() popped {
			t.Helper()
			all := g.pop(leader, popFields("G", "T"))
			if len(all) != 1 {
				t.Fatalf("popped %v", all)
			}
			return all[0]
		}

		g.send(leader, "T", 0, properties, "body", protocol.Success)
		g.call(leader, protocol.CodeHeartBeat, nil, protocol.HeartbeatData{ClientID: "client", ConsumerDataSet: []protocol.ConsumerData{d}}.Encode())
		first := newest()
		sendBack(first, 1)
		g.pass(5 * time.Second)
		check("after it failed", first, FateRetry, 1)
		sendBack(first, -1)
		commit("T", 1)
		check("after it died", first, FateDead, 1)

		resend()
		check("sent to the group again", first, FateRetry, 1)
		commit(retry, 2)
		check("consumed then", first, FatePassed, 2)

		resend()
		one := pop()
		check("taken then", first, FateTaken, 2)
		g.ack(leader, "G", "%RETRY%G_T", one, protocol.Success) // as Java names it
		check("acknowledged then", first, FatePassed, 2)

		g.send(leader, "T", 0, properties, "body", protocol.Success)
		check("sent to the topic again", newest(), FateWaits, 0)
	})
}
