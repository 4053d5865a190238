package broker

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/internal/pull"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The tests of this file run a group of one in a bubble of testing/synctest: time is virtual and exact.

func TestSentMessageIsPulled(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		p := message.EncodeProperties(message.KeyValue{Name: "TAGS", Value: "TagA"}, message.KeyValue{Name: "UNIQ_KEY", Value: "id1"})
		resp := g.send(0, "T", 2, p, "hello", protocol.Success)
		if number(t, resp, "queueId") != 2 || number(t, resp, "queueOffset") != 0 {
			t.Errorf("fields = %v", resp.Ext)
		}
		for _, f := range [][2]string{{"transactionId", "id1"}, {"MSG_REGION", "DefaultRegion"}, {"TRACE_ON", "true"}} {
			if got, _ := resp.Ext.Get(f[0]); got != f[1] {
				t.Errorf("%s = %q", f[0], got)
			}
		}
		pull, all := g.pulled(0, pullFields("g", "T", 2, 0))
		if pull.Code != protocol.Success || len(all) != 1 {
			t.Fatalf("pull = %d %q, %d messages", pull.Code, pull.Remark, len(all))
		}
		m := all[0]
		id, _ := resp.Ext.Get("msgId")
		if message.OffsetID(m.StoreHost, m.PhysicalOffset) != id || m.StoreHost.String() != "10.0.0.1:10911" {
			t.Errorf("msgId %s does not name the message at %d on %s", id, m.PhysicalOffset, m.StoreHost)
		}
		if string(m.Body) != "hello" || m.Topic != "T" || m.QueueID != 2 || m.QueueOffset != 0 {
			t.Errorf("message = %+v", m)
		}
		if want := p + message.EncodeProperties(message.KeyValue{Name: "CLUSTER", Value: "TestCluster"},
			message.KeyValue{Name: "MSG_REGION", Value: "DefaultRegion"}, message.KeyValue{Name: "TRACE_ON", Value: "true"}); m.Properties != want {
			t.Errorf("properties = %q, want %q", m.Properties, want)
		}
		if number(t, pull, "nextBeginOffset") != 1 || number(t, pull, "maxOffset") != 1 || number(t, pull, "minOffset") != 0 || number(t, pull, "suggestWhichBrokerId") != 0 {
			t.Errorf("fields = %v", pull.Ext)
		}
		_, physical, err := message.ParseOffsetID(id)
		if err != nil {
			t.Fatal(err)
		}
		view := g.call(0, 33, fields("offset", int64(physical)), nil)
		if view.Code != protocol.Success || !bytes.Equal(view.Body, pull.Body) {
			t.Errorf("view by id = %d %q", view.Code, view.Remark)
		}
		if view := g.call(0, 33, fields("offset", int64(physical)+1), nil); view.Code != protocol.SystemError {
			t.Errorf("view inside a message = %d", view.Code)
		}
	})
}

func TestSendWithoutUniqueKeyGetsOne(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		resp := g.send(0, "T", -1, "", "x", protocol.Success)
		unique, _ := resp.Ext.Get("transactionId")
		all := g.drain(0, "T", int(number(t, resp, "queueId")))
		if len(all) != 1 {
			t.Fatalf("%d messages", len(all))
		}
		if stored, _ := message.Property(all[0].Properties, "UNIQ_KEY"); stored == "" || stored != unique {
			t.Errorf("stored key %q, answered %q", stored, unique)
		}
	})
}

// Control characters, and with a Go client also <, > and &, take six bytes each in a JSON header.
func TestPropertiesAreNeverTooLongForTheConnection(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, strings.Repeat("k\x01v\x02", 8191), "as many as there may be", protocol.Success)
		g.send(0, "T", 0, "k\x01"+strings.Repeat("v", 200_000)+"\x02", "far too long", protocol.MessageIllegal)
	})
}

func TestAutoCreatedTopicFollowsItsTemplate(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		for topic, asked := range map[string]int{"two": 2, "sixteen": 16, "none": 0} {
			if resp := g.call(0, 310, sendFields(topic, 0, "", "d", asked), []byte("x")); resp.Code != protocol.Success {
				t.Fatalf("%s: %d %q", topic, resp.Code, resp.Remark)
			}
			want := int32(min(max(asked, 1), 8))
			if topic := g.members[0].broker.State().Topic(topic); topic.ReadQueues != want || topic.WriteQueues != want || topic.Perm != settings.PermReadWrite {
				t.Errorf("%+v, want %d queues", topic, want)
			}
		}
	})
}

func TestBatchIsStoredAsSingleMessages(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		var body []byte
		for _, tag := range []string{"TagA", "TagB", "TagA"} {
			body = message.AppendBatchPart(body, message.BatchPart{Properties: "TAGS\x01" + tag + "\x02", Body: []byte("b" + tag)})
		}
		resp := g.call(0, 320, sendFields("T", 1, "", "m", true), body)
		if resp.Code != protocol.Success || number(t, resp, "queueOffset") != 0 {
			t.Fatalf("%d %q", resp.Code, resp.Remark)
		}
		ids, _ := resp.Ext.Get("msgId")
		all := g.drain(0, "T", 1)
		if len(all) != 3 {
			t.Fatalf("%d messages", len(all))
		}
		for i, id := range strings.Split(ids, ",") {
			if all[i].QueueOffset != offset.Queue(i) || message.OffsetID(all[i].StoreHost, all[i].PhysicalOffset) != id {
				t.Errorf("message %d at queue offset %d has not id %s", i, all[i].QueueOffset, id)
			}
		}
		_, tagged := g.pulled(0, pullFields("g", "T", 1, 0, "subscription", "TagB"))
		if len(tagged) != 1 || string(tagged[0].Body) != "bTagB" {
			t.Errorf("%d messages with TagB", len(tagged))
		}
	})
}

func TestPullAnswers(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		for range 10 {
			g.send(0, "T", 0, "TAGS\x01TagA\x02", "x", protocol.Success)
		}
		now := protocol.PullSubscription
		tests := []struct {
			name   string
			queue  int
			from   int64
			more   []any
			code   int32
			next   int64
			remark string
		}{
			{"inside", 0, 3, nil, protocol.Success, 10, "FOUND"},
			{"few", 0, 3, []any{"maxMsgNums", 2}, protocol.Success, 5, "FOUND"},
			{"less than no messages", 0, 3, []any{"maxMsgNums", -1}, protocol.Success, 10, "FOUND"},
			{"at the end", 0, 10, []any{"sysFlag", now}, protocol.PullNotFound, 10, "OFFSET_OVERFLOW_ONE"},
			{"beyond the end", 0, 15, nil, protocol.PullOffsetMoved, 10, "OFFSET_OVERFLOW_BADLY"},
			{"an empty queue from 0", 1, 0, nil, protocol.PullNotFound, 0, "NO_MESSAGE_IN_QUEUE"},
			{"an empty queue from 5", 1, 5, nil, protocol.PullOffsetMoved, 0, "NO_MESSAGE_IN_QUEUE"},
			{"nothing matches", 0, 2, []any{"subscription", "TagX"}, protocol.PullRetryImmediately, 10, "NO_MATCHED_MESSAGE"},
		}
		for _, tt := range tests {
			resp := g.call(0, 11, pullFields("g", "T", tt.queue, tt.from, tt.more...), nil)
			if resp.Code != tt.code || resp.Remark != tt.remark || number(t, resp, "nextBeginOffset") != tt.next {
				t.Errorf("%s: %d %q next %d, want %d %q %d", tt.name, resp.Code, resp.Remark, number(t, resp, "nextBeginOffset"), tt.code, tt.remark, tt.next)
			}
		}
		refused := []struct {
			name string
			ext  []any
			code int32
		}{
			{"an unknown topic", []any{"topic", "nowhere"}, protocol.TopicNotExist},
			{"a queue beyond", []any{"queueId", 99}, protocol.InvalidParameter},
			{"a wrong expression", []any{"expressionType", "SQL92", "subscription", "a >"}, protocol.SubscriptionParseFailed},
			{"a missing field", []any{"queueId", ""}, protocol.SystemError},
		}
		for _, tt := range refused {
			if resp := g.call(0, 11, pullFields("g", "T", 0, 0, tt.ext...), nil); resp.Code != tt.code {
				t.Errorf("%s: %d %q, want %d", tt.name, resp.Code, resp.Remark, tt.code)
			} else if _, ok := resp.Ext.Get("suggestWhichBrokerId"); !ok {
				t.Errorf("%s: the answer lacks the fields of a pull", tt.name)
			}
		}
	})
}

func TestPullAheadOfItsSubscription(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, "TAGS\x01TagB\x02", "x", protocol.Success)
		h := subscribed("g", 1000, "T")
		h.ClientID = "c"
		h.ConsumerDataSet[0].SubscriptionDataSet[0].SubString = "TagA"
		beat := func() {
			if resp := g.call(0, protocol.CodeHeartBeat, nil, h.Encode()); resp.Code != protocol.Success {
				t.Fatalf("heartbeat: %d %q", resp.Code, resp.Remark)
			}
		}
		expect := func(what string, version int, want int32) {
			t.Helper()
			if resp := g.call(0, 11, pullFields("g", "T", 0, 0, "sysFlag", 0, "subVersion", version), nil); resp.Code != want {
				t.Errorf("%s: %d %q, want %d", what, resp.Code, resp.Remark, want)
			}
		}
		expect("before any heartbeat", 1000, protocol.Success)
		beat()
		expect("of the known version", 1000, protocol.PullRetryImmediately)
		expect("of a newer version, which has not come", 2000, protocol.Success)
		h.ConsumerDataSet[0].SubscriptionDataSet[0].SubVersion = 2000
		beat()
		expect("now it has", 2000, protocol.PullRetryImmediately)
		expect("of one that is newer again", 3000, protocol.Success)
	})
}

func TestParkedPullIsAnsweredByAMatch(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, "", "first", protocol.Success)
		type answer struct {
			code  int32
			after time.Duration
		}
		answers := make(chan answer, 1)
		park := func(tags string) {
			begin := time.Now()
			go func() {
				from := number(t, g.call(0, 30, fields("topic", "T", "queueId", 0), nil), "offset")
				resp := g.call(0, 11, pullFields("g", "T", 0, from, "sysFlag", protocol.PullSuspend|protocol.PullSubscription, "subscription", tags), nil)
				answers <- answer{resp.Code, time.Since(begin)}
			}()
			time.Sleep(time.Second)
		}
		park("TagA")
		g.send(0, "T", 0, "TAGS\x01TagA\x02", "x", protocol.Success)
		if a := <-answers; a.code != protocol.Success || a.after > time.Second+50*time.Millisecond {
			t.Errorf("a match: %+v", a)
		}
		park("TagA")
		g.send(0, "T", 0, "TAGS\x01TagB\x02", "x", protocol.Success)
		if a := <-answers; a.code != protocol.PullRetryImmediately || a.after < pull.RecheckInterval-time.Second || a.after > pull.RecheckInterval+time.Second {
			t.Errorf("no match: %+v, want 20 at the recheck", a)
		}
		park("TagA")
		if a := <-answers; a.code != protocol.PullNotFound || a.after < 15*time.Second || a.after > 16*time.Second {
			t.Errorf("silence: %+v, want 19 after 15 s", a)
		}
	})
}

func TestDefaultQueuesMayChange(t *testing.T) {
	queues := int32(4)
	one(t, func(o *Options) { o.DefaultQueues = queues }, func(t *testing.T, g *testGroup) {
		for i, n := range []int32{4, 2, 8} {
			if queues = n; i > 0 {
				g.stop(0)
				g.start(0)
				g.leader()
			}
			name := fmt.Sprint("of", n)
			g.call(0, 310, sendFields(name, 0, "", "d", 16), []byte("x"))
			if made := g.members[0].broker.State().Topic(name); made == nil || made.WriteQueues != n {
				t.Errorf("%+v, want %d queues", made, n)
			}
		}
	})
}

// A topic that was deleted and made again is another one; a pull that waits for the old one would miss what comes.
func TestParkedPullOfATopicThatIsMadeAgain(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		config := fields("topic", "T", "readQueueNums", 1, "writeQueueNums", 1, "perm", 6)
		g.administer(0, protocol.CodeUpdateAndCreateTopic, config)
		answered := time.Duration(0)
		began, done := time.Now(), new(sync.WaitGroup)
		done.Go(func() {
			g.call(0, 11, pullFields("g", "T", 0, 0, "sysFlag", protocol.PullSuspend|protocol.PullSubscription, "suspendTimeoutMillis", 15_000), nil)
			answered = time.Since(began)
		})
		g.pass(time.Second)
		g.administer(0, protocol.CodeDeleteTopicInBroker, fields("topic", "T"))
		g.administer(0, protocol.CodeUpdateAndCreateTopic, config)
		g.send(0, "T", 0, "", "x", protocol.Success)
		done.Wait()
		if answered > pull.RecheckInterval+time.Second {
			t.Errorf("answered after %v", answered)
		}
	})
}

func TestUnknownAndAdminRequests(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		for _, code := range []int32{13, 47, 4711, 200056} {
			resp := g.call(0, code, nil, nil)
			if want := " request type " + strconv.Itoa(int(code)) + " not supported"; resp.Code != protocol.RequestCodeNotSupported || resp.Remark != want {
				t.Errorf("%d: %d %q", code, resp.Code, resp.Remark)
			}
		}
		// Addresses of the network in memory are not loopback.
		for _, code := range []int32{17, 26, 200, 215} {
			if resp := g.call(0, code, nil, nil); resp.Code != protocol.NoPermission {
				t.Errorf("admin request %d from elsewhere: %d %q", code, resp.Code, resp.Remark)
			}
		}
		if resp := g.call(0, 12, fields("topic", "T", "key", "k", "maxNum", 1, "beginTimestamp", 0, "endTimestamp", 1), nil); resp.Code != protocol.QueryNotFound {
			t.Errorf("query by key: %d %q", resp.Code, resp.Remark)
		}
	})
}
