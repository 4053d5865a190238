package broker

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/internal/pull"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// property is a message's property string.
func property(pairs ...string) string {
	var all []message.KeyValue
	for i := 0; i < len(pairs); i += 2 {
		all = append(all, message.KeyValue{Name: pairs[i], Value: pairs[i+1]})
	}
	return message.EncodeProperties(all...)
}

// bySQL are the fields of a pull that brings its expression.
func bySQL(expression string, more ...any) []any {
	return append([]any{"sysFlag", protocol.PullSubscription, "subscription", expression, "expressionType", "SQL92"}, more...)
}

func TestPullByExpression(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		for i := range 40 {
			g.send(leader, "T", 0, property("price", fmt.Sprint(float64(i)/4), "TAGS", "x"), fmt.Sprint(i), protocol.Success)
		}
		g.alike()
		for member := range 3 {
			resp := g.call(member, 11, pullFields("g", "T", 0, 0, bySQL("price > 7 AND price < 8 AND TAGS = 'x'")...), nil)
			if want := "29 30 31"; bodiesOf(t, resp) != want || number(t, resp, "nextBeginOffset") != 40 {
				t.Errorf("member %d: %s and next %d, want %s", member, bodiesOf(t, resp), number(t, resp, "nextBeginOffset"), want)
			}
			resp = g.call(member, 11, pullFields("g", "T", 0, 0, bySQL("price >= 2", "maxMsgNums", 2)...), nil)
			if want := "8 9"; bodiesOf(t, resp) != want || number(t, resp, "nextBeginOffset") != 10 {
				t.Errorf("member %d: %s and next %d, want %s", member, bodiesOf(t, resp), number(t, resp, "nextBeginOffset"), want)
			}
		}
	})
}

func TestLongSearchEndsInBetween(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		var body []byte
		for range 1000 {
			body = message.AppendBatchPart(body, message.BatchPart{Properties: property("a", "1"), Body: []byte("x")})
		}
		g.call(0, 320, sendFields("T", 0, "", "m", true), body)
		g.send(0, "T", 0, property("a", "2"), "found", protocol.Success)
		from, pulls := int64(0), 0
		for ; ; pulls++ {
			resp := g.call(0, 11, pullFields("g", "T", 0, from, bySQL("a = 2")...), nil)
			next := number(t, resp, "nextBeginOffset")
			if resp.Code == protocol.Success {
				break
			}
			if resp.Code != protocol.PullRetryImmediately || next <= from || next > from+pull.ScanUnitsMax+pull.UnitsPerRead {
				t.Fatalf("from %d: %d %q next %d", from, resp.Code, resp.Remark, next)
			}
			from = next
		}
		if pulls == 0 {
			t.Error("one pull looked at all")
		}
	})
}

func TestWrongExpressionsAreRefused(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, property("a", "1"), "x", protocol.Success)
		const wrong = "a = 5 AND"
		refused := func(what string, code int32, remark string) {
			t.Helper()
			if code != protocol.SubscriptionParseFailed || !strings.Contains(remark, "character 10") {
				t.Errorf("%s: %d %q", what, code, remark)
			}
		}
		resp := g.call(0, 11, pullFields("g", "T", 0, 0, bySQL(wrong)...), nil)
		refused("a pull", resp.Code, resp.Remark)
		check := protocol.CheckClientRequest{ClientID: "c", Group: "g",
			SubscriptionData: protocol.SubscriptionData{Topic: "T", ExpressionType: "SQL92", SubString: wrong}}
		resp = g.call(0, protocol.CodeCheckClientConfig, nil, check.Encode())
		refused("a check", resp.Code, resp.Remark)
		h := subscribed("g", 1000, "T")
		h.ClientID = "c"
		s := &h.ConsumerDataSet[0].SubscriptionDataSet[0]
		s.ExpressionType, s.SubString = "SQL92", wrong
		resp = g.call(0, protocol.CodeHeartBeat, nil, h.Encode())
		refused("a heartbeat", resp.Code, resp.Remark)
		resp = g.call(0, 11, pullFields("g", "T", 0, 0, "sysFlag", 0, "expressionType", "TAG"), nil) // as Go clients pull
		refused("a pull after it", resp.Code, resp.Remark)
		h.ConsumerDataSet = append(h.ConsumerDataSet, subscribed("other", 1000, "T").ConsumerDataSet...)
		if resp = g.call(0, protocol.CodeHeartBeat, nil, h.Encode()); resp.Code != protocol.Success {
			t.Errorf("a heartbeat with another group: %d %q", resp.Code, resp.Remark)
		}
		if resp = g.call(0, 11, pullFields("g", "T", 0, 0, "sysFlag", protocol.PullSubscription, "expressionType", "XPATH"),
			nil); resp.Code != protocol.SubscriptionParseFailed {
			t.Errorf("another type: %d %q", resp.Code, resp.Remark)
		}
	})
}

// Java consumers name the type of their expression in a pull, and the expression in heartbeats only.
func TestExpressionOfAHeartbeat(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		for i := range 4 {
			g.send(0, "T", 0, property("a", fmt.Sprint(i)), fmt.Sprint(i), protocol.Success)
		}
		h := subscribed("g", 1000, "T")
		h.ClientID = "c"
		s := &h.ConsumerDataSet[0].SubscriptionDataSet[0]
		s.ExpressionType, s.SubString = "SQL92", "a > 2"
		pull := func(version int) []any { return []any{"sysFlag", 0, "expressionType", "SQL92", "subVersion", version} }
		begin := time.Now()
		if resp := g.call(0, 11, pullFields("g", "T", 0, 0, pull(1000)...), nil); resp.Code != protocol.FilterDataNotLatest || time.Since(begin) < time.Second {
			t.Errorf("without a heartbeat: %d %q after %v", resp.Code, resp.Remark, time.Since(begin))
		}
		var beat sync.WaitGroup
		beat.Go(func() {
			g.pass(time.Second)
			g.call(0, protocol.CodeHeartBeat, nil, h.Encode())
		})
		if resp := g.call(0, 11, pullFields("g", "T", 0, 0, pull(1000)...), nil); bodiesOf(t, resp) != "3" {
			t.Errorf("with the heartbeat under way: %d %q: %s", resp.Code, resp.Remark, bodiesOf(t, resp))
		}
		beat.Wait()
		if resp := g.call(0, 11, pullFields("g", "T", 0, 0, pull(2000)...), nil); resp.Code != protocol.FilterDataNotLatest {
			t.Errorf("of a newer version: %d %q", resp.Code, resp.Remark)
		}
	})
}

func TestParkedPullByExpression(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, "", "first", protocol.Success)
		answered := make(chan struct{})
		go func() {
			defer close(answered)
			suspend := bySQL("a = 2", "suspendTimeoutMillis", 15_000)
			suspend[1] = protocol.PullSubscription | protocol.PullSuspend
			resp := g.call(0, 11, pullFields("g", "T", 0, 1, suspend...), nil)
			if bodiesOf(t, resp) != "match" || number(t, resp, "nextBeginOffset") != 32 {
				t.Errorf("%d %q: %s, next %d", resp.Code, resp.Remark, bodiesOf(t, resp), number(t, resp, "nextBeginOffset"))
			}
		}()
		for range 30 {
			g.pass(100 * time.Millisecond)
			g.send(0, "T", 0, property("a", "1"), "x", protocol.Success)
		}
		select {
		case <-answered:
			t.Error("answered before the match")
		default:
		}
		begin := time.Now()
		g.send(0, "T", 0, property("a", "2"), "match", protocol.Success)
		<-answered
		if time.Since(begin) > 100*time.Millisecond {
			t.Errorf("the match came after %v", time.Since(begin))
		}
	})
}

// A Java client with fingerprints leaves out subscriptions whose texts are as before, and so a version that a rebalance
// has raised. It has to be asked for them: its pulls wait for that version.
func TestVersionThatIsNeverToldIsAskedFor(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, property("a", "1"), "x", protocol.Success)
		beat := func(version int64, told bool) (asked bool) {
			h := subscribed("g", version, "T")
			h.ClientID, h.HeartbeatFingerprint, h.WithoutSub = "c", 7, !told
			c := &h.ConsumerDataSet[0]
			c.SubscriptionDataSet[0].ExpressionType, c.SubscriptionDataSet[0].SubString = "SQL92", "a = 1"
			if !told {
				c.SubscriptionDataSet = nil
			}
			var header protocol.HeartbeatResponseHeader
			if resp := g.call(0, protocol.CodeHeartBeat, nil, h.Encode()); resp.Code != protocol.Success || header.Decode(resp.Ext) != nil {
				t.Fatalf("heartbeat: %d %q", resp.Code, resp.Remark)
			}
			return header.SubChange
		}
		pull := func() int32 {
			return g.call(0, 11, pullFields("g", "T", 0, 0, "sysFlag", 0, "expressionType", "SQL92", "subVersion", 2000), nil).Code
		}
		beat(1000, true)
		if beat(2000, false) {
			t.Error("asked for the subscriptions although nothing lacks them")
		}
		if code := pull(); code != protocol.FilterDataNotLatest {
			t.Errorf("a pull of a version that was not told: %d", code)
		}
		if !beat(2000, false) {
			t.Error("not asked for the subscriptions that a pull waits for")
		}
		beat(2000, true)
		if code := pull(); code != protocol.Success || beat(2000, false) {
			t.Errorf("after they were told: %d", code)
		}
	})
}

// A Go consumer names TAG in its pulls although it filters by an expression. A broker that has started again sends it
// nothing that it did not ask for, and does not keep those waiting who filter by tags.
func TestGoConsumersOfAnExpressionWaitForTheirHeartbeat(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.administered(0)
		for i := range 4 {
			g.send(0, "T", 0, property("a", fmt.Sprint(i)), fmt.Sprint(i), protocol.Success)
		}
		pull := func(group string) *remoting.Command {
			req := &remoting.Command{Code: protocol.CodePullMessage, Language: protocol.Go, Version: 317,
				Ext: pullFields(group, "T", 0, 0, "sysFlag", 0, "expressionType", "TAG")}
			resp, err := g.client.Invoke(t.Context(), g.members[0].addr(), req)
			if err != nil {
				t.Fatal(err)
			}
			return resp
		}
		beat := func(group, kind, expression string) {
			h := subscribed(group, 1000, "T")
			h.ClientID = "c"
			s := &h.ConsumerDataSet[0].SubscriptionDataSet[0]
			s.ExpressionType, s.SubString = kind, expression
			g.call(0, protocol.CodeHeartBeat, nil, h.Encode())
		}
		beat("tags", "TAG", "*")
		beat("g", "SQL92", "a > 2")
		if resp := pull("g"); bodiesOf(t, resp) != "3" {
			t.Errorf("with its heartbeat: %d %q: %s", resp.Code, resp.Remark, bodiesOf(t, resp))
		}
		if resp := g.administer(0, protocol.CodeUpdateAndCreateSubscriptionGroup, nil,
			[]byte(`{"groupName":"g","retryMaxTimes":3}`)...); resp.Code != protocol.Success {
			t.Errorf("its settings are changed: %d %q", resp.Code, resp.Remark)
		}
		g.stop(0)
		g.start(0)
		g.leader()
		if resp := pull("tags"); bodiesOf(t, resp) != "0 1 2 3" {
			t.Errorf("by tags: %d %q: %s", resp.Code, resp.Remark, bodiesOf(t, resp))
		}
		if resp := pull("g"); resp.Code != protocol.FilterDataNotLatest {
			t.Errorf("without a heartbeat: %d %q", resp.Code, resp.Remark)
		}
		beat("g", "SQL92", "a > 2")
		if resp := pull("g"); bodiesOf(t, resp) != "3" {
			t.Errorf("after it: %d %q: %s", resp.Code, resp.Remark, bodiesOf(t, resp))
		}
	})
}
