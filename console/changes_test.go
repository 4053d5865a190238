package console

import (
	"context"
	"encoding/csv"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin/deadletter"
	"github.com/raftmq/raftmq/internal/msgformat"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestTopicsAndConsumerGroupsAreChanged(t *testing.T) {
	c := startCluster(t, "", "g", "g", "g", "h")
	remote := c.of("h")[0]
	for _, n := range c.leaderFirst("g")[:2] { // the leader, then a follower
		for _, tt := range []struct {
			method, path, body string
			status             int
			shows              string
		}{
			{"PUT", "/v1/topics/orders", `{"queues":2}`, 200, `[{"group":"g","status":"done"},{"group":"h","status":"done"}]`},
			{"GET", "/v1/groups/g/topics/orders", "", 200, `"write_queues":2`},
			{"PUT", "/v1/topics/orders?groups=h", `{"queues":3}`, 200, `[{"group":"h","status":"done"}]`},
			{"GET", "/v1/groups/h/topics/orders", "", 200, `"write_queues":3`},
			{"PUT", "/v1/groups/g/topics/orders", `{"queues":2,"retention":"120m"}`, 200, `{"reserve.time":"2","retention":"2h"}`},
			{"PUT", "/v1/groups/g/topics/orders", `{"queues":2}`, 200, `"retention_seconds":7200`},
			{"PUT", "/v1/groups/g/topics/orders", `{"queues":2,"retention":"default"}`, 200, `"type":"","queues"`},
			{"PUT", "/v1/groups/g/topics/orders", `{"queues":2,"retention":"72"}`, 400, "with a unit"},
			{"DELETE", "/v1/groups/g/topics/orders", "", 200, "{}"},
			{"GET", "/v1/groups/g/topics/orders", "", 404, ""},
			{"DELETE", "/v1/topics/orders", "", 200, `"done"`},
			{"GET", "/v1/groups/h/topics/orders", "", 404, ""},
			{"PUT", "/v1/consumers/billing", `{"retry_max":3}`, 200, `{"group":"h","status":"done"}`},
			{"PUT", "/v1/groups/g/consumers/billing", `{"ordered":true}`, 200, `"retry_max":3,"ordered":true`},
			{"GET", "/v1/groups/g/search?q=BILL", "", 200, `{"topics":["%RETRY%billing"],"consumers":["billing"]}`},
			{"DELETE", "/v1/consumers/billing", "", 200, `"done"`},
			{"GET", "/v1/groups/g/search?q=bill", "", 200, `{"topics":[],"consumers":[]}`},
			{"GET", "/v1/groups/h/consumers/billing", "", 404, ""},

			{"PUT", "/v1/topics/orders", `{"queues":0}`, 400, "at least one"},
			{"PUT", "/v1/topics/orders?groups=none", `{"queues":1}`, 400, "no broker group none"},
			{"DELETE", "/v1/topics/SCHEDULE_TOPIC_XXXX", "", 400, "system topic"},
			{"PUT", "/v1/groups/g/consumers/billing", `{"retry_max":-5}`, 400, "retryMaxTimes"},
			{"PUT", "/v1/consumers/a%20b", `{}`, 400, "consumer"},
			{"DELETE", "/v1/groups/g/consumers/TOOLS_CONSUMER", "", 400, "system consumer group"},
		} {
			if status, answer := c.ask(n, anonymous, tt.method, tt.path, tt.body); status != tt.status || !strings.Contains(answer, tt.shows) {
				t.Errorf("%s %s at %s: %d %s, want %d with %s", tt.method, tt.path, n.name, status, answer, tt.status, tt.shows)
			}
		}
	}
	wire := c.wireClient("root", "observer")
	c.eventually("the route is gone", func() bool {
		wire.ForgetRoute("orders")
		_, err := wire.Route(t.Context(), "orders")
		return client.IsCode(err, protocol.TopicNotExist)
	})
	c.eventually("the deletions are audited", func() bool {
		events := c.must(remote, anonymous, "GET", "/v1/groups/h/events?kind=change", "")
		return strings.Contains(events, "deleted Topic:orders") && strings.Contains(events, "deleted Group:billing")
	})
}

func TestBrokerGroupOnAnotherNodeIsWatched(t *testing.T) {
	c := startCluster(t, "", "g", "h")
	c.eventually("the watch shows the other broker group", func() bool {
		event := c.must(c.nodes[0], anonymous, "GET", "/v1/watch?path=/v1/groups/h/topics", "")
		if strings.HasPrefix(event, `{"status":500`) {
			t.Fatal(event)
		}
		return strings.HasPrefix(event, `{"status":200`)
	})
}

func TestChangeWithoutLeaderIsRefused(t *testing.T) {
	c := startCluster(t, "", "g", "g")
	nodes := c.leaderFirst("g")
	nodes[0].stop()
	c.eventually("there is no leader", func() bool { return nodes[1].broker.Status().Raft.Leader == "" })
	if status, answer := c.ask(nodes[1], anonymous, "PUT", "/v1/groups/g/consumers/billing", "{}"); status < 500 || strings.Contains(answer, `"unknown":true`) {
		t.Errorf("%d %s", status, answer)
	}
	c.eventually("the health report says so", func() bool {
		return strings.Contains(c.must(nodes[1], anonymous, "GET", "/v1/health", ""), `"id":"no_leader"`)
	})
}

func TestDeadLetters(t *testing.T) {
	c := startCluster(t, "", "g")
	n, wire := c.nodes[0], c.wireClient("root", "consumer")
	const path = "/v1/groups/g/consumers/billing"
	c.must(n, anonymous, "PUT", "/v1/groups/g/topics/orders", `{"queues":1}`)
	c.must(n, anonymous, "PUT", path, `{}`)
	if empty := c.must(n, anonymous, "GET", path+"/dead-letters", ""); !strings.Contains(empty, `{"total":0,"letters":[]}`) {
		t.Errorf("before the first one: %s", empty)
	}
	bodies := []string{"=1+1", "two, \"quoted\"\nlines", "订单"}
	for i, body := range bodies {
		c.must(n, anonymous, "POST", "/v1/groups/g/topics/orders/messages", fmt.Sprintf(`{"body":%q,"keys":"k%d"}`, body, i))
		sent := fetch[[]Message](c, n, anonymous, "/v1/groups/g/topics/orders/messages?limit=1")[0]
		header := &protocol.SendBackHeader{Offset: sent.Position, Group: "billing", DelayLevel: -1, MaxReconsumeTimes: -1}
		if _, err := wire.Invoke(t.Context(), n.client.Addr().String(), protocol.CodeConsumerSendMsgBack, header, nil); err != nil {
			t.Fatal(err)
		}
	}
	for query, want := range map[string]string{"limit=2": "3 1 [2 1]", "limit=2&before=1": "3 0 [0]", "key=k1": "3 0 [1]", "topic=other": "3 0 []"} {
		page := fetch[DeadLetters](c, n, anonymous, path+"/dead-letters?"+query)
		var offsets []int64
		for _, l := range page.Letters {
			offsets = append(offsets, l.Offset)
			if l.Topic != "orders" || l.Attempts != 1 || l.Body != bodies[l.Offset] {
				t.Errorf("%s: %+v", query, l)
			}
		}
		if got := fmt.Sprint(page.Total, page.Next, offsets); got != want {
			t.Errorf("%s: %s, want %s", query, got, want)
		}
	}

	rows, err := csv.NewReader(strings.NewReader(c.must(n, anonymous, "GET", path+"/dead-letters/export?format=csv", ""))).ReadAll()
	var exported []string
	for _, row := range rows {
		exported = append(exported, row[len(row)-1])
	}
	if want := []string{"body", "'=1+1", bodies[1], bodies[2]}; err != nil || !slices.Equal(exported, want) {
		t.Errorf("exported %q (%v), want %q", exported, err, want)
	}
	if lines := c.must(n, anonymous, "GET", path+"/dead-letters/export?format=jsonl&offsets=0", ""); strings.Count(lines, "\n") != 1 ||
		!strings.Contains(lines, `"body":"=1+1"`) {
		t.Errorf("exported %s", lines)
	}
	c.sample()
	if report := c.must(n, anonymous, "GET", "/v1/groups/g/health?dead_letter_window=24h", ""); !strings.Contains(report, "billing failed to process 3 messages") {
		t.Errorf("health: %s", report)
	}

	if status, answer := c.ask(n, anonymous, "POST", path+"/resend", `{"to":"group","offsets":[]}`); status != http.StatusBadRequest {
		t.Errorf("an empty selection: %d %s", status, answer)
	}
	if resent := c.must(n, anonymous, "POST", path+"/resend", `{"to":"group","offsets":[0,2]}`); !strings.Contains(resent, `"sent":2`) ||
		strings.Contains(resent, "quoted") {
		t.Errorf("resent %s", resent)
	}
	if g := fetch[broker.Consumer](c, n, anonymous, path); g.Lag != 0 || !g.Oldest.IsZero() || g.Retries != 2 || g.OldestRetry.IsZero() {
		t.Errorf("lag %d since %v, retries %d since %v", g.Lag, g.Oldest, g.Retries, g.OldestRetry)
	}

	heartbeat := protocol.HeartbeatData{ClientID: wire.ID(),
		ConsumerDataSet: []protocol.ConsumerData{{GroupName: "billing", ConsumeType: "CONSUME_PASSIVELY", MessageModel: "CLUSTERING"}}}
	if _, err := wire.Invoke(t.Context(), n.client.Addr().String(), protocol.CodeHeartBeat, nil, heartbeat.Encode()); err != nil {
		t.Fatal(err)
	}
	if status, answer := c.ask(n, anonymous, "DELETE", path, ""); status != http.StatusBadRequest || !strings.Contains(answer, "has_clients") {
		t.Errorf("deleting a consumer group with a client: %d %s", status, answer)
	}
}

func TestEscapeFormula(t *testing.T) {
	for cell, want := range map[string]string{"": "", "a=b": "a=b", "=A1": "'=A1", "+1": "'+1", "-1": "'-1", "@x": "'@x", "\t=A1": "'\t=A1", " ": " "} {
		if got := msgformat.EscapeFormula(cell); got != want {
			t.Errorf("%q: %q, want %q", cell, got, want)
		}
	}
}

// A client connects only to the broker groups that have its topics.
func TestConsumerGroupWithClientsElsewhereIsNotDeleted(t *testing.T) {
	c := startCluster(t, "", "g", "h")
	n, wire := c.nodes[0], c.wireClient("root", "consumer")
	c.must(n, anonymous, "PUT", "/v1/consumers/billing", `{}`)
	heartbeat := protocol.HeartbeatData{ClientID: wire.ID(),
		ConsumerDataSet: []protocol.ConsumerData{{GroupName: "billing", ConsumeType: "CONSUME_PASSIVELY", MessageModel: "CLUSTERING"}}}
	if _, err := wire.Invoke(t.Context(), c.nodes[1].client.Addr().String(), protocol.CodeHeartBeat, nil, heartbeat.Encode()); err != nil {
		t.Fatal(err)
	}
	if status, answer := c.ask(n, anonymous, "DELETE", "/v1/consumers/billing", ""); status != http.StatusBadRequest || !strings.Contains(answer, "has_clients") {
		t.Errorf("%d %s", status, answer)
	}
	for _, n := range c.nodes {
		if n.broker.State().Group("billing") == nil {
			t.Errorf("it was deleted in %s", n.group)
		}
	}
	c.must(n, anonymous, "DELETE", "/v1/consumers/billing?groups=g", "")
	c.must(n, anonymous, "DELETE", "/v1/consumers/billing?force=true", "")
}

// A rule that names a dead-letter topic separates it from its consumer group.
func TestDeleteByAUserWhoMayOnlyReadTheDeadLetters(t *testing.T) {
	c := startCluster(t, "", "g", "h")
	for _, n := range c.nodes {
		c.addUser(n.group, "root")
		c.addUser(n.group, "shop", "All Group:*", "Get,Sub Topic:%DLQ%*", "Update Cluster:*")
		c.requireLogin(n.group)
	}
	for i, tt := range []struct {
		in   *testNode
		path string
	}{{c.nodes[0], "/v1/groups/g/consumers/%s"}, {c.nodes[0], "/v1/consumers/%s?groups=g"}, {c.nodes[1], "/v1/consumers/%s?groups=h"}} {
		for _, deadLetters := range []string{"missing", "empty", "kept"} {
			name := fmt.Sprint(deadLetters, i)
			topic, wantStatus, want := groupPath(tt.in.group, "topics", message.DLQTopic(name)), http.StatusOK, ""
			c.must(tt.in, asUser("root"), "PUT", groupPath(tt.in.group, "consumers", name), `{}`)
			if deadLetters != "missing" {
				c.must(tt.in, asUser("root"), "PUT", topic, `{"queues":1}`)
			}
			if deadLetters == "kept" {
				c.must(tt.in, asUser("root"), "POST", topic+"/messages", `{"body":"dead"}`)
				wantStatus, want = http.StatusForbidden, "was deleted, but its dead letters were kept"
			}
			path := fmt.Sprintf(tt.path, name)
			if status, answer := c.ask(c.nodes[0], asUser("shop"), "DELETE", path, ""); status != wantStatus || !strings.Contains(answer, want) {
				t.Errorf("%s: %d %s, want %d with %q", path, status, answer, wantStatus, want)
			}
			if st := tt.in.broker.State(); st.Group(name) != nil || (deadLetters == "kept" && st.Topic(message.DLQTopic(name)) == nil) {
				t.Errorf("%s: the consumer group still exists, or its dead letters are gone", path)
			}
		}
	}
}

// addDeadLetter creates the consumer group billing in the broker group g, and gives it a dead letter.
func (c *testCluster) addDeadLetter(bornMillis int64) {
	c.t.Helper()
	n, topic := c.leaderFirst("g")[0], message.DLQTopic("billing")
	c.must(n, anonymous, "PUT", "/v1/groups/g/consumers/billing", `{}`)
	c.must(n, anonymous, "PUT", groupPath("g", "topics", topic), `{"queues":1}`)
	header := &protocol.SendMessageHeader{ProducerGroup: "p", Topic: topic, BornTimestamp: bornMillis}
	if _, err := c.wireClient("root", "producer").Invoke(c.t.Context(), n.client.Addr().String(), protocol.CodeSendMessage, header, []byte("dead")); err != nil {
		c.t.Fatal(err)
	}
}

// The context of a request ends when the node shuts down.
func TestInterruptedExportIsAborted(t *testing.T) {
	c := startCluster(t, "", "g")
	c.addDeadLetter(1)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	r := httptest.NewRequestWithContext(ctx, "GET", "http://localhost/v1/groups/g/consumers/billing/dead-letters/export?format=csv", nil)
	r.RemoteAddr = "127.0.0.1:1"
	w := httptest.NewRecorder()
	defer func() {
		if p := recover(); p != http.ErrAbortHandler {
			t.Errorf("the export looks complete: %d %q (%v)", w.Code, w.Body, p)
		}
	}()
	c.nodes[0].server.Handler().ServeHTTP(w, r)
}

// A page has up to 256 excerpts, and a body can expand to 64 MiB.
func TestExcerptDoesNotRetainTheBody(t *testing.T) {
	l := deadletter.View(client.Queue{}, &message.Message{Body: []byte(strings.Repeat("x", 4*excerptMax))})
	if short := excerpt(&l); len(short.Body) != excerptMax || short.Raw() != nil || len(l.Raw()) != 4*excerptMax {
		t.Errorf("the excerpt shows %d bytes and retains %d; the letter has %d", len(short.Body), len(short.Raw()), len(l.Raw()))
	}
}

// The broker stores whatever time a producer states, and JSON has no years beyond 9999.
func TestSendTimeInMicroseconds(t *testing.T) {
	c := startCluster(t, "", "g")
	c.addDeadLetter(1_800_000_000_000_000)
	const list = "/topics/%25DLQ%25billing/messages"
	id := fetch[[]Message](c, c.nodes[0], anonymous, "/v1/groups/g"+list)[0].ID
	for _, path := range []string{"/consumers/billing/dead-letters", "/consumers/billing/dead-letters/export?format=jsonl", list, "/messages/" + id} {
		if answer := c.must(c.nodes[0], anonymous, "GET", "/v1/groups/g"+path, ""); !strings.Contains(answer, `"body":"dead"`) {
			t.Errorf("%s: %q", path, answer)
		}
	}
}

func TestResponseThatCannotBeEncodedIsAnError(t *testing.T) {
	w := httptest.NewRecorder()
	reply(w, http.StatusOK, time.UnixMilli(1<<60))
	if w.Code != http.StatusInternalServerError || !strings.Contains(w.Body.String(), "year") {
		t.Errorf("%d %q", w.Code, w.Body)
	}
	older := &watchHandler{handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Content-Type", "application/json") })}
	if line := older.render(httptest.NewRequest("GET", "/v1/groups/g/topics/t/messages", nil)); string(line) != `{"status":502,"body":null}` {
		t.Errorf("a stream has %s", line)
	}
}
