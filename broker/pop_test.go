package broker

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker/internal/pop"
	"github.com/raftmq/raftmq/broker/internal/pull"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// popped is a message with the receipt that a client makes for it.
type popped struct {
	message.Message
	receipt protocol.Receipt
}

func (p popped) String() string { return fmt.Sprintf("%s/%d", p.Body, p.ReconsumeTimes) }

func popFields(group, topic string, more ...any) protocol.Fields {
	f := fields("consumerGroup", group, "topic", topic, "queueId", -1, "maxMsgNums", 32, "invisibleTime", 10_000, "pollTime", 0, "bornTime", 0, "initMode", 0)
	for i := 0; i < len(more); i += 2 {
		f = f.Set(more[i].(string), fmt.Sprint(more[i+1]))
	}
	return f
}

// decodePopped makes the receipts as RocketMQ's Java client does.
func decodePopped(t *testing.T, resp *remoting.Command) (all []popped) {
	t.Helper()
	var header protocol.PopMessageResponseHeader
	if err := header.Decode(resp.Ext); err != nil {
		t.Fatalf("answer %d %q: %v", resp.Code, resp.Remark, err)
	}
	for rest := resp.Body; len(rest) > 0; {
		m, n, err := message.DecodeStored(rest)
		if err != nil {
			t.Fatalf("popped bytes do not decode: %v", err)
		}
		rest = rest[n:]
		one := popped{m, header.Receipt("broker-a", m.QueueID, int64(m.QueueOffset))}
		if text, ok := message.Property(m.Properties, message.PropertyPopCheckpoint); ok {
			if one.receipt, err = protocol.ParseReceipt(text); err != nil {
				t.Fatal(err)
			}
		}
		all = append(all, one)
	}
	return all
}

// pop takes messages.
func (g *testGroup) pop(i int, ext protocol.Fields) []popped {
	g.t.Helper()
	resp := g.call(i, protocol.CodePopMessage, ext, nil)
	if resp.Code != protocol.Success && resp.Code != protocol.PollingTimeout {
		g.t.Fatalf("pop: %d %q", resp.Code, resp.Remark)
	}
	return decodePopped(g.t, resp)
}

func (g *testGroup) ack(i int, group, topic string, p popped, want int32) {
	g.t.Helper()
	h := protocol.AckMessageHeader{ConsumerGroup: group, Topic: topic, QueueID: p.receipt.QueueID, Receipt: p.receipt.String(), Offset: p.receipt.QueueOffset}
	if resp := g.call(i, protocol.CodeAckMessage, h.AppendFields(nil), nil); resp.Code != want {
		g.t.Errorf("ack of %s: %d %q, want %d", p, resp.Code, resp.Remark, want)
	}
}

// invisible changes the lease of a message.
func (g *testGroup) invisible(i int, group, topic string, p *popped, d time.Duration, more ...any) {
	g.t.Helper()
	h := protocol.ChangeInvisibleTimeHeader{ConsumerGroup: group, Topic: topic, QueueID: p.receipt.QueueID,
		Receipt: p.receipt.String(), Offset: p.receipt.QueueOffset, InvisibleTime: d.Milliseconds()}
	ext := h.AppendFields(nil)
	for i := 0; i < len(more); i += 2 {
		ext = ext.Set(more[i].(string), fmt.Sprint(more[i+1]))
	}
	resp := g.call(i, protocol.CodeChangeMessageInvisibleTime, ext, nil)
	var next protocol.ChangeInvisibleTimeResponseHeader
	if err := next.Decode(resp.Ext); err != nil || resp.Code != protocol.Success {
		g.t.Fatalf("change of %s: %d %q, %v", p, resp.Code, resp.Remark, err)
	}
	p.receipt.PopTime, p.receipt.InvisibleTime = next.PopTime, next.InvisibleTime
}

func names(all []popped) string {
	var list []string
	for _, p := range all {
		list = append(list, p.String())
	}
	slices.Sort(list)
	return strings.Join(list, " ")
}

func (g *testGroup) wantPopped(what string, got []popped, want string) {
	g.t.Helper()
	if names(got) != want {
		g.t.Errorf("%s: %q, want %q", what, names(got), want)
	}
}

func TestPopTakesEachMessageOnceAtATime(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		follower := (leader + 1) % 3
		for i := range 5 {
			g.send(leader, "T", i%4, "", fmt.Sprint("m", i), protocol.Success)
		}
		first := g.pop(leader, popFields("g", "T", "maxMsgNums", 2))
		rest := g.pop(follower, popFields("g", "T"))
		g.wantPopped("all", append(slices.Clone(first), rest...), "m0/0 m1/0 m2/0 m3/0 m4/0")
		g.wantPopped("what is left", g.pop(leader, popFields("g", "T")), "")
		g.wantPopped("another group", g.pop(leader, popFields("h", "T")), "m0/0 m1/0 m2/0 m3/0 m4/0")
		for _, p := range first {
			g.ack(follower, "g", "T", p, protocol.Success)
			g.ack(leader, "g", "T", p, protocol.Success) // again: no harm
		}
		g.pass(11 * time.Second)
		again := g.pop(leader, popFields("g", "T"))
		if len(again) != 3 || again[0].ReconsumeTimes != 1 {
			t.Errorf("after the leases ended: %v", again)
		}
		g.ack(leader, "g", "T", rest[0], protocol.NoMessage) // somebody else has it
		g.kill(leader)
		next := g.leader(leader)
		for _, p := range again {
			g.ack(next, "g", "T", p, protocol.Success)
		}
		g.pass(time.Minute)
		g.wantPopped("in the end", g.pop(next, popFields("g", "T")), "")
		for queue := range int32(4) {
			o, _, _ := g.members[next].broker.State().ConsumerOffset("g", "T", queue)
			if end := offset.Queue(number(t, g.call(next, 30, fields("topic", "T", "queueId", queue), nil), "offset")); o != end {
				t.Errorf("queue %d: offset %d, end %d", queue, o, end)
			}
		}
	})
}

// popLater begins a receive that may wait.
func (g *testGroup) popLater(i int, ext protocol.Fields) chan []popped {
	done := make(chan []popped, 1)
	go func() {
		resp, err := g.try(i, protocol.CodePopMessage, ext.Set("pollTime", "20000"), nil)
		if err != nil || (resp.Code != protocol.Success && resp.Code != protocol.PollingTimeout) {
			g.t.Errorf("pop that may wait: %+v, %v", resp, err)
			done <- nil
			return
		}
		done <- decodePopped(g.t, resp)
	}()
	g.pass(50 * time.Millisecond) // it is there
	return done
}

func TestAResetWakesAParkedPop(t *testing.T) {
	for _, ordered := range []bool{false, true} {
		three(t, func(t *testing.T, g *testGroup, leader int) {
			g.send(leader, "T", 0, "", "m", protocol.Success)
			g.wantPopped("before", g.pop(leader, popFields("g", "T", "order", ordered, "invisibleTime", 600_000)), "m/0")
			parked, began := g.popLater((leader+1)%3, popFields("g", "T", "order", ordered)), time.Now()
			g.reset(leader, "map[{RaftNode00 0 T}:0]", "queueId", 0, "offset", 0)
			g.wantPopped("after", <-parked, "m/0")
			if time.Since(began) > 5*time.Second {
				t.Errorf("ordered %t: it came after %v", ordered, time.Since(began))
			}
		})
	}
}

func TestPopWaitsForAMessage(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		follower := (leader + 1) % 3
		g.send(leader, "T", 0, "", "m0", protocol.Success)
		held := g.pop(leader, popFields("g", "T"))
		g.wantPopped("at once", held, "m0/0")
		begin := time.Now()
		within := func(what string, least, most time.Duration) {
			t.Helper()
			if took := time.Since(begin); took < least || took > most {
				t.Errorf("%s after %s, want %s to %s", what, took, least, most)
			}
			begin = time.Now()
		}
		waiting := g.popLater(follower, popFields("g", "T"))
		g.pass(5 * time.Second)
		g.send(leader, "T", 2, "", "m1", protocol.Success)
		g.wantPopped("a new message", <-waiting, "m1/0")
		within("a new message", 5*time.Second, 5*time.Second+100*time.Millisecond)
		g.wantPopped("a lease that ended", <-g.popLater(leader, popFields("g", "T", "invisibleTime", 60_000)), "m0/1")
		within("a lease that ended", 4*time.Second, 5*time.Second+100*time.Millisecond)
		g.wantPopped("the next one", <-g.popLater(leader, popFields("g", "T", "invisibleTime", 60_000)), "m1/1")
		begin = time.Now()
		g.wantPopped("nothing", <-g.popLater(follower, popFields("g", "T")), "")
		within("nothing", 18*time.Second, 20*time.Second+100*time.Millisecond)

		// One message wakes one of many, and the others go on waiting.
		var many []chan []popped
		for range 5 {
			many = append(many, g.popLater(leader, popFields("g", "T")))
		}
		info := g.call(follower, protocol.CodePollingInfo, fields("consumerGroup", "g", "topic", "T", "queueId", -1), nil)
		if n := number(t, info, "pollingNum"); n != 5 {
			t.Errorf("%d wait", n)
		}
		for i := range many {
			g.send(leader, "T", i%4, "", fmt.Sprint("n", i), protocol.Success)
			g.wantPopped("in the order in which they came", <-many[i], fmt.Sprintf("n%d/0", i))
		}
	})
}

func TestPopThatWaitsOutlivesTheLeader(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.send(leader, "T", 0, "", "m0", protocol.Success)
		g.wantPopped("at once", g.pop(leader, popFields("g", "T", "invisibleTime", 60_000)), "m0/0")
		waiting := g.popLater((leader+1)%3, popFields("g", "T"))
		g.pass(time.Second)
		g.kill(leader)
		next := g.leader(leader)
		g.send(next, "T", 0, "", "m1", protocol.Success)
		g.wantPopped("from the next leader", <-waiting, "m1/0")
	})
}

func TestLeasesChange(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		for i := range 3 {
			g.send(leader, "T", 0, "", fmt.Sprint("m", i), protocol.Success)
		}
		all := g.pop(leader, popFields("g", "T"))
		old := all[0]
		waiting := g.popLater(leader, popFields("g", "T"))
		g.invisible(leader, "g", "T", &all[0], 0)
		g.wantPopped("visible at once", <-waiting, "m0/1")
		g.ack(leader, "g", "T", old, protocol.NoMessage)
		g.invisible(leader, "g", "T", &all[1], 0, "suspend", true)
		g.wantPopped("does not count", g.pop(leader, popFields("g", "T")), "m1/0")
		before := all[2].receipt
		for range 5 {
			g.pass(8 * time.Second)
			g.invisible(leader, "g", "T", &all[2], 10*time.Second, "renew", true)
		}
		if all[2].receipt != before {
			t.Errorf("receipt %s became %s", before, all[2].receipt)
		}
		g.wantPopped("what was not renewed", g.pop(leader, popFields("g", "T")), "m0/2 m1/1")
		g.ack(leader, "g", "T", all[2], protocol.Success)
	})
}

func TestExhaustedMessagesBecomeDeadLetters(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.send(leader, "T", 1, "UNIQ_KEY\x01id0\x02", "m0", protocol.Success)
		g.wantPopped("the first time", g.pop(leader, popFields("g", "T")), "m0/0")
		config := protocol.DefaultSubscriptionGroupConfig("g")
		config.RetryMaxTimes = 2
		if resp := g.administer(leader, 200, nil, config.Encode()...); resp.Code != protocol.Success {
			t.Fatalf("%d %q", resp.Code, resp.Remark)
		}
		for i := 1; i <= 2; i++ {
			g.pass(11 * time.Second)
			g.wantPopped("again", g.pop(leader, popFields("g", "T")), fmt.Sprintf("m0/%d", i))
		}
		g.wantPopped("nothing more", <-g.popLater(leader, popFields("g", "T")), "")
		g.send(leader, "T", 1, "", "m1", protocol.Success)
		one := g.pop(leader, popFields("g", "T"))
		g.wantPopped("the next message", one, "m1/0")
		h := protocol.AckMessageHeader{ConsumerGroup: "g", Topic: "T", QueueID: 1, Receipt: one[0].receipt.String(),
			Offset: one[0].receipt.QueueOffset, DeadLetter: true}
		for range 2 {
			if resp := g.call((leader+1)%3, protocol.CodeAckMessage, h.AppendFields(nil), nil); resp.Code != protocol.Success {
				t.Errorf("given up by its consumer: %d %q", resp.Code, resp.Remark)
			}
		}
		dead := g.drain(leader, "%DLQ%g", 0)
		if len(dead) != 2 || string(dead[0].Body) != "m0" || string(dead[1].Body) != "m1" || dead[0].ReconsumeTimes != 3 {
			t.Fatalf("dead letters: %+v", dead)
		}
		for name, want := range map[string]string{"DLQ_ORIGIN_TOPIC": "T", "DLQ_ORIGIN_MESSAGE_ID": "id0", "RETRY_TOPIC": "T"} {
			if got, _ := message.Property(dead[0].Properties, name); got != want {
				t.Errorf("%s is %q, want %q", name, got, want)
			}
		}
	})
}

// TestWornMessagesWithAllPropertiesThatFit: there is no room for what the broker says of a dead letter, which gives
// way.
func TestWornMessagesWithAllPropertiesThatFit(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		config := protocol.DefaultSubscriptionGroupConfig("g")
		config.RetryMaxTimes = 0
		if resp := g.administer(0, 200, nil, config.Encode()...); resp.Code != protocol.Success {
			t.Fatalf("%d %q", resp.Code, resp.Remark)
		}
		var all []string
		for n := 32_400; n <= message.PropertiesMax; n += min(40, max(message.PropertiesMax-n, 1)) {
			all = append(all, "k\x01"+strings.Repeat("v", n-3)+"\x02")
			g.send(0, "T", 0, all[len(all)-1], "x", protocol.Success)
		}
		for range all {
			g.pop(0, popFields("g", "T"))
		}
		g.pass(time.Minute)
		dead := g.drain(0, "%DLQ%g", 0)
		if len(dead) != len(all) {
			t.Fatalf("%d dead letters, want %d", len(dead), len(all))
		}
		for i := range dead {
			if want, _ := message.Property(all[i], "k"); !strings.Contains(dead[i].Properties, "k\x01"+want+"\x02") {
				t.Errorf("a dead letter lacks properties of its message, which had %d bytes", len(all[i]))
			}
		}
	})
}

// TestWornMessagesNeedNoConsumer: the last leases end while nobody asks for messages, and the leader is another one
// then.
func TestWornMessagesNeedNoConsumer(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		config := protocol.DefaultSubscriptionGroupConfig("g")
		config.RetryMaxTimes = 0
		if resp := g.administer(leader, 200, nil, config.Encode()...); resp.Code != protocol.Success {
			t.Fatalf("%d %q", resp.Code, resp.Remark)
		}
		const messages = 600
		for i := range messages {
			g.send(leader, "T", i%4, "", fmt.Sprint("m", i), protocol.Success)
		}
		var all []popped
		for len(all) < messages {
			all = append(all, g.pop(leader, popFields("g", "T"))...)
		}
		g.ack(leader, "g", "T", all[0], protocol.Success)
		g.invisible(leader, "g", "T", &all[1], time.Minute)
		g.kill(leader)
		next := g.leader(leader)
		g.pass(13 * time.Second)
		if dead := g.drain(next, "%DLQ%g", 0); len(dead) != messages-2 {
			t.Errorf("%d dead letters, want %d", len(dead), messages-2)
		}
		g.pass(time.Minute)
		dead := map[string]bool{}
		for _, one := range g.drain(next, "%DLQ%g", 0) {
			if dead[string(one.Body)] {
				t.Errorf("%s is there twice", one.Body)
			}
			dead[string(one.Body)] = true
		}
		if len(dead) != messages-1 || dead[string(all[0].Body)] {
			t.Errorf("%d dead letters in the end, want %d", len(dead), messages-1)
		}
		g.wantPopped("what is left", g.pop(next, popFields("g", "T")), "")
	})
}

func TestPopFilters(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		for i := range 1000 {
			tag := "no"
			if i%300 == 299 {
				tag = "yes"
			}
			g.send(leader, "T", 0, fmt.Sprintf("TAGS\x01%s\x02n\x01%d\x02", tag, i), fmt.Sprint(i), protocol.Success)
		}
		g.wantPopped("by tag", g.pop(leader, popFields("tags", "T", "expType", "TAG", "exp", "yes || maybe")), "299/0 599/0 899/0")
		g.wantPopped("by expression", g.pop(leader, popFields("sql", "T", "expType", "SQL92", "exp", "n BETWEEN 500 AND 501")), "500/0 501/0")
		for _, group := range []string{"tags", "sql"} {
			if resp := g.call(leader, protocol.CodePopMessage, popFields(group, "T", "expType", "SQL92", "exp", "n = 'none'"),
				nil); resp.Code != protocol.PollingTimeout {
				t.Errorf("%s: %d %q", group, resp.Code, resp.Remark)
			}
		}
		g.pass(time.Second)
		if o, _, _ := g.members[leader].broker.State().ConsumerOffset("tags", "T", 0); o != 299 {
			t.Errorf("offset %d, want that of the first message that is taken", o)
		}
	})
}

// TestAPopThatWaitsFindsARareMessage: more messages that its filter refuses lie before it than one answer may span.
func TestAPopThatWaitsFindsARareMessage(t *testing.T) {
	race.SkipLong(t)
	one(t, nil, func(t *testing.T, g *testGroup) {
		for range pop.OffsetSpanMax + 2*pull.UnitsPerRead {
			g.send(0, "T", 0, "TAGS\x01no\x02", "x", protocol.Success)
		}
		g.send(0, "T", 0, "TAGS\x01yes\x02", "rare", protocol.Success)
		began := time.Now()
		g.wantPopped("by tag", <-g.popLater(0, popFields("g", "T", "expType", "TAG", "exp", "yes")), "rare/0")
		if took := time.Since(began); took > time.Second {
			t.Errorf("it was found after %v", took)
		}
	})
}

// Messages that a consumer of 4.x sent back come under the topic from which they are.
func TestPopOfRetriedMessages(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		for _, topic := range []string{"T", "U"} {
			sent := g.send(leader, topic, 0, "", "of "+topic, protocol.Success)
			resp, _ := g.pulled(leader, pullFields("g", topic, 0, 0))
			if resp.Code != protocol.Success {
				t.Fatal(resp.Code)
			}
			id, _ := sent.Ext.Get("msgId")
			_, at, err := message.ParseOffsetID(id)
			if err != nil {
				t.Fatal(err)
			}
			if resp := g.call(leader, 36, fields("offset", uint64(at), "group", "g", "delayLevel", 1, "originTopic", topic), nil); resp.Code != protocol.Success {
				t.Fatalf("%d %q", resp.Code, resp.Remark)
			}
			g.call(leader, 15, fields("consumerGroup", "g", "topic", topic, "queueId", 0, "commitOffset", 1), nil)
		}
		g.pass(3 * time.Second)
		for _, topic := range []string{"U", "T"} {
			got := g.pop(leader, popFields("g", topic))
			g.wantPopped(topic, got, "of "+topic+"/1")
			if got[0].Topic != topic || got[0].receipt.Mark != protocol.MarkRetry {
				t.Errorf("%+v", got[0])
			}
			g.ack(leader, "g", "%RETRY%g_"+topic, got[0], protocol.Success) // as Java names it
		}
		g.pass(11 * time.Second)
		g.wantPopped("in the end", g.pop(leader, popFields("g", "T")), "")
	})
}

func TestBatchAck(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		for i := range 20 {
			g.send(leader, "T", i%2, "", fmt.Sprint("m", i), protocol.Success)
		}
		all := g.pop(leader, popFields("g", "T"))
		lost := all[3]
		g.invisible(leader, "g", "T", &all[3], 0)
		var q protocol.BatchAckRequest
		byQueue := map[int32]*protocol.BatchAck{}
		all[3] = lost
		for _, p := range all {
			r := p.receipt
			if byQueue[r.QueueID] == nil {
				byQueue[r.QueueID] = &protocol.BatchAck{ConsumerGroup: "g", Topic: "T", Mark: r.Mark, StartOffset: r.StartOffset, QueueID: r.QueueID, PopTime: r.PopTime}
			}
			byQueue[r.QueueID].Set(r.QueueOffset)
		}
		for _, a := range byQueue {
			q.Acks = append(q.Acks, *a)
		}
		resp := g.call((leader+1)%3, protocol.CodeBatchAckMessage, nil, q.Encode())
		var h protocol.BatchAckResponseHeader
		h.Decode(resp.Ext)
		if want := fmt.Sprintf("0 %d %d", lost.receipt.QueueID, lost.receipt.QueueOffset); resp.Code != protocol.Success || h.Lost != want {
			t.Errorf("%d %q, lost %q, want %q", resp.Code, resp.Remark, h.Lost, want)
		}
		g.pass(11 * time.Second)
		g.wantPopped("what is left", g.pop(leader, popFields("g", "T")), string(lost.Body)+"/1")
		if resp := g.call(leader, protocol.CodeBatchAckMessage, nil, []byte(`{"acks":[],"brokerName":"broker-a"}`)); resp.Code != protocol.NoMessage {
			t.Errorf("an empty one: %d %q", resp.Code, resp.Remark)
		}
	})
}

func TestPeekAndNotification(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		for i := range 3 {
			g.send(leader, "T", 0, "", fmt.Sprint("m", i), protocol.Success)
		}
		g.wantPopped("one", g.pop(leader, popFields("g", "T", "maxMsgNums", 1)), "m0/0")
		for range 2 {
			resp := g.call(leader, protocol.CodePeekMessage, fields("consumerGroup", "g", "topic", "T", "queueId", 0, "maxMsgNums", 8), nil)
			g.wantPopped("peeked", decodePopped(t, resp), "m1/0 m2/0")
		}
		news := func(poll int) string {
			resp := g.call((leader+1)%3, protocol.CodeNotification, fields("consumerGroup", "g", "topic", "T", "queueId", -1, "pollTime", poll, "bornTime", 0), nil)
			has, _ := resp.Ext.Get("hasMsg")
			return has
		}
		if news(0) != "true" {
			t.Error("no news of two messages")
		}
		g.wantPopped("the others", g.pop(leader, popFields("g", "T")), "m1/0 m2/0")
		if news(0) != "false" {
			t.Error("news of nothing")
		}
		begin := time.Now()
		if took := time.Since(begin); news(20_000) != "true" || took > 11*time.Second {
			t.Errorf("no news of a lease that ended, after %s", took)
		}
	})
}

// TestAPeekReadsNoMoreThanItSends: what it needs does not follow what lies in the topic.
func TestAPeekReadsNoMoreThanItSends(t *testing.T) {
	race.SkipSlow(t)
	one(t, nil, func(t *testing.T, g *testGroup) {
		const messages = 5000
		for range messages {
			g.send(0, "T", 0, "", "x", protocol.Success)
		}
		g.wantPopped("the first", g.pop(0, popFields("g", "T", "maxMsgNums", 1)), "x/0")
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		const peeks = 10
		for range peeks {
			g.call(0, protocol.CodePeekMessage, fields("consumerGroup", "g", "topic", "T", "queueId", 0, "maxMsgNums", 1), nil)
		}
		runtime.ReadMemStats(&after)
		if each := (after.TotalAlloc - before.TotalAlloc) / peeks; each > 16*messages {
			t.Errorf("a peek of one message allocates %d bytes", each)
		}
	})
}

func TestBadPops(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.send(leader, "T", 0, "", "m0", protocol.Success)
		for what, tt := range map[string]struct {
			ext  protocol.Fields
			code int32
		}{
			"an unknown topic":      {popFields("g", "nowhere"), protocol.TopicNotExist},
			"a queue beyond":        {popFields("g", "T", "queueId", 99), protocol.InvalidParameter},
			"a queue below":         {popFields("g", "T", "queueId", -2), protocol.InvalidParameter},
			"too many":              {popFields("g", "T", "maxMsgNums", 33), protocol.InvalidParameter},
			"none":                  {popFields("g", "T", "maxMsgNums", 0), protocol.InvalidParameter},
			"no time":               {popFields("g", "T", "invisibleTime", 0), protocol.InvalidParameter},
			"for ever":              {popFields("g", "T", "invisibleTime", int64(1)<<60), protocol.InvalidParameter},
			"a number that is none": {popFields("g", "T", "invisibleTime", "soon"), protocol.SystemError},
			"a bad expression":      {popFields("g", "T", "expType", "SQL92", "exp", "a >"), protocol.SubscriptionParseFailed},
			"an illegal group":      {popFields("a b", "T"), protocol.InvalidParameter},
			"an unknown initMode":   {popFields("g", "T", "initMode", 2), protocol.InvalidParameter},
		} {
			resp := g.call((leader+1)%3, protocol.CodePopMessage, tt.ext, nil)
			if resp.Code != tt.code || resp.Remark == "" || number(t, resp, "popTime") != 0 {
				t.Errorf("%s: %d %q %v", what, resp.Code, resp.Remark, resp.Ext)
			}
		}
		got := g.pop(leader, popFields("g", "T"))[0]
		for what, tt := range map[string]struct {
			change func(h *protocol.AckMessageHeader)
			code   int32
		}{
			"no receipt":       {func(h *protocol.AckMessageHeader) { h.Receipt = "x" }, protocol.NoMessage},
			"another offset":   {func(h *protocol.AckMessageHeader) { h.Offset++ }, protocol.NoMessage},
			"an unknown topic": {func(h *protocol.AckMessageHeader) { h.Topic = "nowhere" }, protocol.TopicNotExist},
			"a queue beyond": {func(h *protocol.AckMessageHeader) {
				r := got.receipt
				r.QueueID, h.QueueID = 77, 77
				h.Receipt = r.String()
			}, protocol.MessageIllegal},
			"another delivery": {func(h *protocol.AckMessageHeader) { r := got.receipt; r.PopTime--; h.Receipt = r.String() }, protocol.NoMessage},
		} {
			h := protocol.AckMessageHeader{ConsumerGroup: "g", Topic: "T", QueueID: got.receipt.QueueID, Receipt: got.receipt.String(), Offset: got.receipt.QueueOffset}
			tt.change(&h)
			if resp := g.call(leader, protocol.CodeAckMessage, h.AppendFields(nil), nil); resp.Code != tt.code || resp.Remark == "" {
				t.Errorf("ack with %s: %d %q, want %d", what, resp.Code, resp.Remark, tt.code)
			}
		}
		g.ack(leader, "g", "T", got, protocol.Success)
	})
}

// TestReceivesShareWhatIsThere: one reserves all messages while it reads, and has room for a part of them. Another one
// that came meanwhile gets the rest.
func TestReceivesShareWhatIsThere(t *testing.T) {
	for _, order := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			g := newTestGroup(t, 1, func(o *Options) { o.Raft.TailCacheBytes = 1 })
			for i := range 12 {
				g.send(0, "T", 0, fmt.Sprintf("__SHARDINGKEY\x01%d\x02", i), strings.Repeat("x", pull.BytesMax/4), protocol.Success)
			}
			fast := readHook(g.members[0].fs, func() { time.Sleep(100 * time.Millisecond) })
			defer fast()
			began := time.Now()
			first, second := g.popLater(0, popFields("g", "T", "order", order)), g.popLater(0, popFields("g", "T", "order", order))
			a, b := len(<-first), len(<-second)
			if took := time.Since(began); a == 0 || b == 0 || took > 10*time.Second {
				t.Errorf("ordered %v: %d and %d messages after %v", order, a, b, took)
			}
		})
	}
}
