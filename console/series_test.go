package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/console/internal/history"
	"github.com/raftmq/raftmq/internal/health"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// sample makes every node take a sample. Samples are one interval apart on a clock of the test, whatever time passes
// between them.
func (c *testCluster) sample() {
	if c.sampled.IsZero() {
		c.sampled = time.Now()
	}
	c.sampled = c.sampled.Add(history.Interval)
	for _, n := range c.nodes {
		recorder := n.server.handlers.series.recorders[n.group]
		recorder.Record(c.sampled, broker.NewSampler(n.broker).Sample(), true)
		usage := map[string]broker.Usage{}
		var members []string
		for _, peer := range c.of(n.group) {
			usage[peer.name], _ = broker.NewSampler(peer.broker).Usage()
			members = append(members, peer.name)
		}
		recorder.RecordNodes(c.sampled, usage, members)
	}
}

func fetch[T any](c *testCluster, n *testNode, who identity, path string) (answer T) {
	c.t.Helper()
	if err := json.Unmarshal([]byte(c.must(n, who, "GET", path, "")), &answer); err != nil {
		c.t.Fatal(err)
	}
	return answer
}

// commit commits an offset in queue 0 of the broker group g, and waits until all members have it.
func (c *testCluster) commit(consumer, topic string, to int64) {
	c.t.Helper()
	header := &protocol.UpdateConsumerOffsetHeader{ConsumerGroup: consumer, Topic: topic, CommitOffset: to}
	if _, err := c.wireClient("root", "committer").Invoke(c.t.Context(), c.leaderFirst("g")[0].client.Addr().String(),
		protocol.CodeUpdateConsumerOffset, header, nil); err != nil {
		c.t.Fatal(err)
	}
	for _, n := range c.of("g") {
		c.eventually(n.name+" has the offset", func() bool {
			at, _, ok := n.broker.State().ConsumerOffset(consumer, topic, 0)
			return ok && int64(at) == to
		})
	}
}

func TestEveryMemberHasTheChartsAndFindings(t *testing.T) {
	c := startCluster(t, "", "g", "g", "g")
	nodes := c.leaderFirst("g")
	c.must(nodes[0], anonymous, "PUT", "/v1/groups/g/topics/orders", `{"queues":1}`)
	c.must(nodes[0], anonymous, "PUT", "/v1/groups/g/consumers/billing", `{}`)
	c.commit("billing", "orders", 0)
	c.sample()
	for range 10 {
		c.must(nodes[0], anonymous, "POST", "/v1/groups/g/topics/orders/messages", `{"body":"x"}`)
	}
	c.commit("billing", "orders", 5)
	c.sample()
	for _, n := range nodes {
		for _, path := range []string{"", "/topics/orders", "/consumers/billing"} {
			s := fetch[Series](c, n, anonymous, "/v1/groups/g"+path+"/series")
			if s.Latest["in"] != 2 || s.Latest["out"] != 1 || s.Latest["lag"] != 5 || len(s.Values["in"]) != len(s.Times) || !math.IsNaN(float64(s.Values["in"][0])) {
				t.Errorf("%s%s: %v", n.name, path, s.Latest)
			}
		}
		total := fetch[Series](c, n, anonymous, "/v1/groups/g/series?range=24h")
		if total.Latest["send_p99"] <= 0 || total.Latest["disk_total"] <= 0 {
			t.Errorf("%s: %v", n.name, total.Latest)
		}
	}
	c.eventually("the election is marked", func() bool {
		return len(fetch[Series](c, nodes[1], anonymous, "/v1/groups/g/series?range=1h").Elections) > 0
	})
	if topic := fetch[broker.Topic](c, nodes[1], anonymous, "/v1/groups/g/topics/orders"); topic.Bytes < 10 || topic.Oldest.IsZero() {
		t.Errorf("the topic has %d bytes since %v", topic.Bytes, topic.Oldest)
	}
	if list := c.must(nodes[1], anonymous, "GET", "/v1/groups/g/topics", ""); !strings.Contains(list, `"rate_in":2,"rate_out":1`) {
		t.Errorf("topics: %s", list)
	}
	if disk := fetch[Process](c, nodes[1], anonymous, "/v1/cluster").Members[0]; disk.DiskTotal == 0 {
		t.Errorf("no disk in %+v", disk)
	}

	hasNoConsumer := func() bool {
		return slices.ContainsFunc(fetch[health.Report](c, nodes[1], anonymous, "/v1/health?idle=1ns").Findings, func(f health.Finding) bool {
			return f.ID == health.NoConsumer.ID && f.Params["consumer"] == "billing" && f.Params["lag"] == "5"
		})
	}
	if hasNoConsumer() {
		t.Error("a consumer group that commits offsets is said to have no consumer")
	}
	c.sample()
	if !hasNoConsumer() {
		t.Error("a backlog without a consumer is not reported")
	}
	for consumer, want := range map[string]int{"billing": 1, "other": 0} {
		for _, path := range []string{healthPath, "/v1/groups/g/health"} {
			if found := fetch[health.Report](c, nodes[1], anonymous, path+"?idle=1ns&consumer="+consumer).Findings; len(found) != want {
				t.Errorf("%s of %s: %+v", path, consumer, found)
			}
		}
	}
	for path, want := range map[string]int{"/series?range=2h": 400, "/topics/none/series": 404, "/consumers/none/series": 404, "/health?idle=soon": 400} {
		if status, answer := c.ask(nodes[1], anonymous, "GET", "/v1/groups/g"+path, ""); status != want {
			t.Errorf("%s: %d %s", path, status, answer)
		}
	}
}

func TestTenantSeesNoForeignConsumptionOrUsers(t *testing.T) {
	c := startCluster(t, "", "g")
	c.addTenants()
	s := fetch[Series](c, c.nodes[0], asUser(tenantA), "/v1/groups/g/topics/news/series")
	if _, has := s.Values["in"]; !has || len(s.Values) != 1 || len(s.Latest) > 1 || len(s.Elections) > 0 {
		t.Errorf("a tenant sees %v and %v", s.Latest, s.Elections)
	}
	if members := fetch[broker.Consumer](c, c.nodes[0], asUser(tenantA), "/v1/groups/g/consumers/billing").Members; len(members) != 1 || members[0].User != "" {
		t.Errorf("a tenant sees %+v", members)
	}
}

// steadySampler is a member that stores 10 messages per second in the topic "t".
type steadySampler struct{}

func (steadySampler) Sample() broker.Sample {
	return broker.Sample{Topics: []broker.TopicSample{{Name: "t", Stored: 10 * time.Now().Unix()}}}
}

func (steadySampler) Usage() (broker.Usage, bool) {
	return broker.Usage{DiskTotal: 1 << 41, DiskFree: 1 << 40}, true
}

// withSteadySampler returns a server with one member, which a steadySampler measures.
func withSteadySampler(status broker.Status, o Options) *Server {
	m := &member{status: status}
	o.Brokers = []Member{m}
	s := New(o)
	s.handlers.series.samplers[m] = steadySampler{}
	return s
}

func TestHistorySurvivesARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := vfs.NewMem()
		run := func(d time.Duration) *history.Recorder {
			h := withSteadySampler(leading(), Options{HistoryFile: func(string) string { return "/charts" }}).handlers.series
			h.fs = fsys
			ctx, stop := context.WithTimeout(t.Context(), d)
			defer stop()
			var running sync.WaitGroup
			running.Go(func() { h.run(ctx) })
			time.Sleep(d - time.Second)
			if _, err := fsys.Stat("/charts"); err != nil {
				t.Errorf("a crash would lose the history: %v", err)
			}
			running.Wait()
			return h.recorders[leading().Name]
		}
		time.Sleep(wait.UntilPhase(time.Now(), history.Interval, wait.Phase(leading().Node, leading().Name)))
		run(2*time.Minute + 2*time.Second)
		time.Sleep(3*time.Minute - 2*time.Second)
		hour, _ := history.RangeNamed("1h")
		in := run(time.Minute+2*time.Second).Topic("t", hour, time.Now()).Values["in"]
		if got, want := fmt.Sprint(in[hour.Points-8:]), "[NaN 10 10 10 NaN NaN 10 10]"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestUsageOfOtherMembers(t *testing.T) {
	other := leading()
	other.Node = "n1"
	for release, tt := range map[string]struct {
		handler http.Handler
		want    int64
	}{
		"this":  {withSteadySampler(other, Options{Gatherer: prometheus.NewRegistry(), Token: "secret"}).Handler(), 1 << 41},
		"older": {http.NotFoundHandler(), 0},
	} {
		port := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Authorization") != "" {
				t.Error("the token was sent")
			}
			tt.handler.ServeHTTP(w, r)
		}))
		h := New(Options{Token: "secret", AdminOf: func(_, _ string) string { return port.Listener.Addr().String() }}).handlers.series
		(&testCluster{t: t}).eventually("the usage of "+release+" release is collected", func() bool {
			usage, members := h.collectUsage(t.Context(), leading(), steadySampler{})
			return usage["n0"].DiskTotal > 0 && usage["n1"].DiskTotal == tt.want && slices.Contains(members, "n1")
		})
		port.Close()
	}
}

func TestUsageOfOneBrokerGroup(t *testing.T) {
	s := withSteadySampler(leading(), Options{Gatherer: prometheus.NewRegistry()})
	for query, want := range map[string]int{"": 1, "?group=" + leading().Name: 1, "?group=other": 0} {
		if code, body := get(t, s.Handler(), usagePath+query); code != http.StatusOK || strings.Count(body, `"node"`) != want {
			t.Errorf("%q: %d %s", query, code, body)
		}
	}
}

// heldSampler is a leader whose log is held by a consumer group.
type heldSampler struct{ steadySampler }

func (heldSampler) Usage() (broker.Usage, bool) {
	return broker.Usage{LogHolder: broker.LogHolder{Kind: "consumer_group", ConsumerGroup: "payroll", Topic: "payroll"}}, true
}

func TestUsageHasNoNamesForStrangers(t *testing.T) {
	for _, locked := range []bool{false, true} {
		m := &member{status: leading()}
		s := New(Options{Brokers: []Member{m}, Gatherer: prometheus.NewRegistry(), Token: "secret",
			ClusterUsers: func() (*broker.Authority, bool) { return nil, locked }})
		s.handlers.series.samplers[m] = heldSampler{}
		for as, want := range map[*Credentials]bool{
			nil: !locked, {Token: "wrong"}: !locked, {Token: "secret"}: true, {peerSecrets: s.handlers.peers.secrets()}: true,
		} {
			r, w := httptest.NewRequest(http.MethodGet, usagePath, nil), httptest.NewRecorder()
			as.attach(r, nil)
			s.Handler().ServeHTTP(w, r)
			if body := w.Body.String(); strings.Contains(body, "payroll") != want || !strings.Contains(body, `"kind"`) {
				t.Errorf("authentication %t, %+v: %s", locked, as, body)
			}
		}
	}
}

func TestHungPortIsWaitedForBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hung hungPorts
		expect := func(when string, want time.Duration) {
			t.Helper()
			if got := hung.timeout("a"); got != want {
				t.Errorf("%s: %v, want %v", when, got, want)
			}
		}
		timedOut := fmt.Errorf("admin port a: %w", context.DeadlineExceeded)
		hung.note("a", errors.New("connection refused"))
		expect("after a refusal", peerTimeout)
		hung.note("a", timedOut)
		expect("after a timeout", hungTimeout)
		hung.note("a", nil)
		expect("after a response", peerTimeout)
		hung.note("a", timedOut)
		time.Sleep(hungFor + time.Second)
		expect("later", peerTimeout)
	})
}

func TestProxiedReadEndsWhenThePingFails(t *testing.T) {
	port := httptest.NewServer(http.NotFoundHandler())
	defer port.Close()
	synctest.Test(t, func(t *testing.T) {
		r, done := new(peers).withProxyDeadline(httptest.NewRequest("GET", "/v1/groups/a/topics", nil), port.Listener.Addr().String())
		defer done()
		<-r.Context().Done()
		if !errors.Is(r.Context().Err(), context.Canceled) {
			t.Errorf("the read ended with %v", r.Context().Err())
		}
	})
}

func TestOtherMembersKnowAClientsUserAndTransport(t *testing.T) {
	c := startCluster(t, "", "g", "g")
	c.addUser("g", "root")
	c.requireLogin("g")
	heartbeat := protocol.HeartbeatData{ClientID: "producer", ProducerDataSet: []protocol.ProducerData{{GroupName: "p"}}}
	if _, err := c.wireClient("root", "producer").Invoke(t.Context(), c.nodes[0].client.Addr().String(), protocol.CodeHeartBeat,
		nil, heartbeat.Encode()); err != nil {
		t.Fatal(err)
	}
	c.eventually("the other member lists the client", func() bool {
		return strings.Contains(c.must(c.nodes[1], asUser("root"), "GET", "/v1/groups/g/clients", ""),
			`"here":false,"producer_groups":["p"],"user":"root","tls":false`)
	})
}

func TestMissingNodeIsExplained(t *testing.T) {
	for lastContactMS, want := range map[int64]string{60_000: health.NodeDown.ID, -1: health.NodeDown.ID, 50: health.AdminUnreachable.ID} {
		seen := &Nodes{
			Members: []NodeMember{{MemberView: MemberView{Group: "g", Node: "n0", ID: "n0@a", Role: "leader", Serving: true}},
				{MemberView: MemberView{Group: "g", Node: "n1", ID: "n1@a", Serving: true}}},
			Raft: map[string]Raft{"g": {Members: []RaftPeer{{Node: "n0", ID: "n0@a", Voter: true},
				{Node: "n1", ID: "n1@a", Voter: true}, {Node: "n2", Voter: true, Admin: "h:1", LastContactMS: lastContactMS}}}},
			failures: map[string]error{"h:1": errors.New("dial tcp: connection refused")},
		}
		found := health.NewReport(seen.findings()).Findings
		if len(found) != 1 || found[0].ID != want || strings.Contains(found[0].Summary, "dial") || !strings.Contains(found[0].Detail, "dial") {
			t.Errorf("last contact %d ms ago: %+v, want %s", lastContactMS, found, want)
		}
	}
}

func TestBrokerGroupThatCannotBeCheckedIsNotHealthy(t *testing.T) {
	for status, want := range map[int]string{http.StatusInternalServerError: health.AdminUnreachable.ID,
		http.StatusForbidden: health.AdminDenied.ID, http.StatusNotFound: health.OlderRelease.ID} {
		port := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/v1/cluster":
				reply(w, http.StatusOK, Process{Members: []MemberView{{Group: "h", Node: "n1", Role: "leader", Serving: true}}})
			case "/v1/groups/h/raft":
				reply(w, http.StatusOK, Raft{})
			case "/v1/groups/h/health":
				if status == http.StatusForbidden {
					reply(w, status, failure(errNeedsLogin))
					return
				}
				w.WriteHeader(status)
			}
		}))
		h := New(Options{Listener: port.Listener, Groups: func() []string { return []string{"h"} }}).handlers.findings
		(&testCluster{t: t}).eventually(fmt.Sprintf("status %d gives the finding %q", status, want), func() bool {
			w := httptest.NewRecorder()
			h.getHealth(w, httptest.NewRequest("GET", healthPath, nil))
			return strings.Contains(w.Body.String(), `"id":"`+want+`"`)
		})
		port.Close()
	}
}

func TestClusterWhoseAdminPortsAreAllSilentIsNotHealthy(t *testing.T) {
	c := startCluster(t, "", "g")
	silent := loopbackListener(t) // nobody accepts its connections
	defer silent.Close()
	h := New(Options{Listener: silent, Brokers: []Member{c.nodes[0].broker}}).handlers.findings
	w := httptest.NewRecorder()
	h.getHealth(w, httptest.NewRequest("GET", healthPath, nil))
	if got := w.Body.String(); !strings.Contains(got, `"status":"warning"`) || !strings.Contains(got, "n0 takes part in g, but its admin port") {
		t.Errorf("got %s", got)
	}
}

func TestLeaderWithoutAdminPortIsNoOutage(t *testing.T) {
	for serving, want := range map[bool]health.Severity{true: health.Warning, false: health.Critical} {
		follower := func(node string) NodeMember {
			return NodeMember{MemberView: MemberView{Group: "g", Node: node, ID: node + "@a", Leader: "n2", Serving: serving}}
		}
		seen := &Nodes{
			Members: []NodeMember{follower("n0"), follower("n1")},
			Raft: map[string]Raft{"g": {Members: []RaftPeer{{Node: "n0", ID: "n0@a", Voter: true},
				{Node: "n1", ID: "n1@a", Voter: true}, {Node: "n2", Voter: true, Leader: true, Admin: "h:1"}}}},
			failures: map[string]error{"h:1": errors.New("dial tcp: connection refused")},
		}
		if report := health.NewReport(seen.findings()); report.Status != want {
			t.Errorf("followers serving: %t: %+v, want %s", serving, report, want)
		}
	}
}

func TestRestoredQueuesAreNotTraffic(t *testing.T) {
	c := startCluster(t, "", "g")
	n, wire := c.nodes[0], c.wireClient("root", "producer")
	invoke := func(code int32, header protocol.Header) {
		t.Helper()
		if _, err := wire.Invoke(t.Context(), n.client.Addr().String(), code, header, []byte("x")); err != nil {
			t.Fatal(err)
		}
	}
	resize := func(queues int32) {
		invoke(protocol.CodeUpdateAndCreateTopic, &protocol.CreateTopicHeader{Topic: "orders", ReadQueueNums: queues,
			WriteQueueNums: queues, Perm: 6, TopicFilterType: "SINGLE_TAG"})
		c.sample()
	}
	resize(2)
	invoke(protocol.CodeSendMessage, &protocol.SendMessageHeader{ProducerGroup: "p", Topic: "orders", QueueID: 1})
	resize(1)
	resize(2)
	if s := fetch[Series](c, n, anonymous, "/v1/groups/g/topics/orders/series"); s.Latest["in"] != 0 {
		t.Errorf("%v messages per second, although none was sent", s.Latest["in"])
	}
}
