package console

import (
	"bufio"
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
)

// serveFrom has a server answer a request as if it came from a host.
func serveFrom(s *Server, host string, who identity, method, path string) (int, string) {
	r := httptest.NewRequest(method, "http://127.0.0.1:8082"+path, nil)
	r.RemoteAddr = net.JoinHostPort(host, "4711")
	who(r, nil)
	w := httptest.NewRecorder()
	s.Handler().ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

var withToken = withHeaders("Authorization", "Bearer "+testToken)

func TestARouteWithoutANeedIsRefused(t *testing.T) {
	s := New(Options{Token: testToken})
	r := httptest.NewRequest("GET", "/", nil)
	withToken(r, nil)
	w := httptest.NewRecorder()
	s.handlers.auth.identified(s.handlers.auth.authorized(route{method: "GET", serve: func(http.ResponseWriter, *http.Request) {}})).ServeHTTP(w, r)
	if w.Code != http.StatusForbidden {
		t.Errorf("got %d %s", w.Code, w.Body)
	}
}

func TestProbesAndMetricsAreServedUnderAnyHostName(t *testing.T) {
	s := New(Options{Brokers: []Member{&member{status: leading()}}, Gatherer: prometheus.NewRegistry()})
	alias := func(r *http.Request, _ []byte) { r.Host = "mq.internal" }
	for path, want := range map[string]int{"/healthz": 200, "/readyz": 200, "/startupz": 200, "/metrics": 200, "/v1/cluster": 403} {
		if status, answer := serveFrom(s, "127.0.0.1", alias, "GET", path); status != want {
			t.Errorf("%s: %d %s", path, status, answer)
		}
	}
}

// recoveringMember has not loaded its state, so its users are unknown.
type recoveringMember struct{ member }

func (*recoveringMember) KnowsUsers() bool                          { return false }
func (*recoveringMember) Inspector() *broker.Inspector              { return nil }
func (*recoveringMember) ServeConn(context.Context, net.Conn) error { return net.ErrClosed }

func TestARecoveringMemberCanBeDiagnosedButNotChanged(t *testing.T) {
	for _, tt := range []struct {
		state        string
		who          identity
		method, path string
		want         int
	}{
		{"follower", anonymous, "GET", "/v1/cluster", 200},
		{"follower", anonymous, "GET", "/v1/groups/RaftNode00/raft", 200},
		{"follower", anonymous, "GET", "/v1/goroutines", 200},
		{"follower", anonymous, "POST", "/v1/drain", 503},
		{"follower", asUser("root"), "POST", "/v1/groups/RaftNode00/raft/boundary", 503},
		{"follower", withToken, "POST", "/v1/drain", 200},
		{"waiting", anonymous, "POST", "/v1/drain", 200},
	} {
		m := &recoveringMember{member{status: leading()}}
		m.status.Recovered, m.status.Raft.State = false, tt.state
		s := New(Options{Brokers: []Member{m}, Token: testToken, Drainer: &switched{}})
		if status, answer := serveFrom(s, "127.0.0.1", tt.who, tt.method, tt.path); status != tt.want {
			t.Errorf("%s %s at a member that is %s: %d %.200s, want %d", tt.method, tt.path, tt.state, status, answer, tt.want)
		}
	}
}

func TestEventsAboutUsersNeedTheSameCredentialsAsUsers(t *testing.T) {
	c := startCluster(t, testToken, "g")
	c.addUser("g", "root")
	c.addUser("g", tenantB, "Sub "+ruleOfB)
	n := c.nodes[0]
	c.must(n, asUser(tenantB), "PUT", "/v1/groups/g/topics/orders", `{"queues":1}`)
	c.eventually("the topic is among the events", func() bool {
		return strings.Contains(c.must(n, anonymous, "GET", "/v1/groups/g/events", ""), "Topic:orders")
	})
	for _, tt := range []struct {
		name, host string
		who        identity
		sees       bool
	}{
		{"loopback", "127.0.0.1", anonymous, true},
		{"the token", "192.0.2.1", withToken, true},
		{"another machine", "192.0.2.1", anonymous, false},
		{"another machine through a node on this one", "127.0.0.1", withHeaders(headerFor, "192.0.2.1"), false},
	} {
		status, events := serveFrom(n.server, tt.host, tt.who, "GET", "/v1/groups/g/events")
		if status != http.StatusOK || !strings.Contains(events, "Topic:orders") || strings.Contains(events, "canary") != tt.sees {
			t.Errorf("%s: %d %s", tt.name, status, events)
		}
		if status, _ := serveFrom(n.server, tt.host, tt.who, "GET", "/v1/groups/g/access"); (status == http.StatusOK) != tt.sees {
			t.Errorf("%s: the users are answered with %d", tt.name, status)
		}
	}
}

func TestRulesDecideAboutUsersWhoAreNotSuperUsers(t *testing.T) {
	c := startCluster(t, testToken, "g")
	messages := c.addTenants()
	c.addUser("g", "viewer", "Get Cluster:*")
	c.addUser("g", "operator", "Get,Update Cluster:*")
	c.addUser("g", "office")
	n := c.nodes[0]
	c.must(n, asUser("root"), "PUT", "/v1/groups/g/users/office/rules", `{"resource":"Cluster:*","actions":["Get"],"from":["10.0.0.0/8"]}`)
	office := func(person string, secrets [][]byte) identity {
		return (&Credentials{User: "office", Password: passwordOf("office"), clientHost: person, peerSecrets: secrets}).attach
	}
	for _, tt := range []struct {
		name, host   string
		who          identity
		method, path string
		want         int
	}{
		{"probes are open", "192.0.2.1", anonymous, "GET", "/readyz", 200},
		{"the console's files are open", "192.0.2.1", anonymous, "GET", "/assets/console.js", 200},
		{"the token", "192.0.2.1", withToken, "GET", "/v1/groups/g/backup?through=1", 200},
		{"a signature made with the token", "192.0.2.1", (&Credentials{Token: testToken}).attach, "POST", "/v1/reload", 200},
		{"a node's token on behalf of nobody", "192.0.2.1", (&Credentials{Token: testToken, Trusted: []string{"127.0.0.1:8082"}, delegated: true}).attach,
			"GET", "/v1/cluster", 403},
		{"a tenant's own topic", "192.0.2.1", asUser(tenantA), "GET", "/v1/groups/g/topics/orders/messages", 200},
		{"a tenant's own group", "192.0.2.1", asUser(tenantA), "GET", "/v1/groups/g/consumers/billing", 200},
		{"a tenant's own scheduled message", "192.0.2.1", asUser(tenantB), "GET", "/v1/groups/g/messages/" + messages.scheduled, 200},
		{"Get shows the cluster", "192.0.2.1", asUser("viewer"), "GET", "/v1/groups/g/clients", 200},
		{"Get shows no messages", "192.0.2.1", asUser("viewer"), "GET", "/v1/groups/g/topics/payroll/messages", 403},
		{"Get changes nothing", "127.0.0.1", asUser("viewer"), "POST", "/v1/reload", 403},
		{"Update changes", "192.0.2.1", asUser("operator"), "POST", "/v1/reload", 200},
		{"Update gets no backup", "127.0.0.1", asUser("operator"), "GET", "/v1/groups/g/backup?through=1", 403},
		{"Update gets no stacks", "127.0.0.1", asUser("operator"), "GET", "/v1/goroutines", 403},
		{"the network of a rule", "10.0.0.1", asUser("office"), "GET", "/v1/cluster", 200},
		{"another network", "192.0.2.1", asUser("office"), "GET", "/v1/cluster", 403},
		{"a user names the network", "192.0.2.1", office("10.0.0.1", nil), "GET", "/v1/cluster", 403},
		{"a node names the network", "192.0.2.1", office("10.0.0.1", [][]byte{[]byte("the Raft secret of " + n.group)}), "GET", "/v1/cluster", 200},
		{"a node in the network names another", "10.0.0.1", office("192.0.2.1", [][]byte{[]byte("the Raft secret of " + n.group)}), "GET", "/v1/cluster", 403},
		{"an unknown node in the network names another", "10.0.0.1", office("192.0.2.1", nil), "GET", "/v1/cluster", 403},
	} {
		if status, answer := serveFrom(n.server, tt.host, tt.who, tt.method, tt.path); status != tt.want {
			t.Errorf("%s: %d %.200s, want %d", tt.name, status, answer, tt.want)
		}
	}
	if waiting := c.must(n, asUser("viewer"), "GET", "/v1/groups/g/waiting", ""); strings.Contains(waiting, keyOfB) {
		t.Errorf("Get on the cluster shows the keys of messages: %s", waiting)
	}
	forged := client.Message{Topic: "orders", Body: []byte("forged"), UniqueID: messages.uniqueID}
	if _, err := c.wireClient(tenantA, "forger").NewProducer(client.ProducerOptions{}).Send(t.Context(), &forged); err != nil {
		t.Fatal(err)
	}
	for user, want := range map[string]string{tenantA: "forged", tenantB: bodyOfB} {
		c.eventually(user+" finds its own message by an id that both tenants use", func() bool {
			_, answer := c.ask(n, asUser(user), "GET", "/v1/groups/g/messages/"+messages.uniqueID, "")
			return strings.Contains(answer, want)
		})
	}
}

func TestOnlyANodeNamesTheClientInTheRecordOfChanges(t *testing.T) {
	secrets := [][]byte{[]byte("a Raft secret")}
	s := New(Options{PeerSecrets: secrets, Token: testToken})
	for _, tt := range []struct {
		name string
		who  identity
		want string
	}{
		{"anybody", withHeaders(headerFor, "10.0.0.5"), "192.0.2.1"},
		{"another secret", (&Credentials{clientHost: "10.0.0.5", peerSecrets: [][]byte{[]byte("another")}}).attach, "192.0.2.1"},
		{"a node", (&Credentials{clientHost: "10.0.0.5", peerSecrets: secrets}).attach, "10.0.0.5 through 192.0.2.1"},
		{"a node of the previous release", withHeaders(headerFor, "10.0.0.5", "Authorization", "Bearer "+testToken), "10.0.0.5 through 192.0.2.1"},
	} {
		r, got := httptest.NewRequest("POST", "/v1/drain", nil), ""
		tt.who(r, nil)
		s.handlers.auth.identified(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { got = clientOf(r) })).ServeHTTP(httptest.NewRecorder(), r)
		if got != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}

// A user of one broker group gets nothing of another one by way of its own node, although the nodes share the token.
func TestANodeDoesNotLendItsRights(t *testing.T) {
	c := startCluster(t, testToken, "here", "there")
	n := c.nodes[0]
	c.addUser("there", "root")
	c.addUser("there", tenantB, "Sub "+ruleOfB)
	c.addUser("there", tenantA, "All Topic:orders")
	c.must(c.nodes[1], asUser("root"), "PUT", "/v1/groups/there/topics/orders", `{"queues":1}`)
	c.requireLogin("there")
	shown := map[string]string{
		"/v1/users": ruleOfB, "/v1/nodes": `"node":"n1"`, "/v1/configurations": `"value":"n1"`, "/v1/groups/there/access": ruleOfB, "/v1/groups/there/raft": `"n1@`,
	}
	try := func(name string, who identity, sees bool) {
		t.Helper()
		for path, text := range shown {
			if _, answer := c.ask(n, who, "GET", path, ""); strings.Contains(answer, text) != sees {
				t.Errorf("%s, %s: %.300s", name, path, answer)
			}
		}
	}
	try("the token", withToken, true)
	try("anonymous at a group without users", anonymous, false)
	c.addUser("here", "root")
	c.addUser("here", "local", "All Cluster:*")
	c.addUser("here", tenantA, "All Topic:orders")
	c.requireLogin("here")
	try("a user of both groups", asUser("root"), true)
	try("a user of this group", asUser("local"), false)
	c.must(n, asUser(tenantA), "GET", "/v1/groups/there/topics/orders/messages", "")
}

func TestAStreamStopsWhenItsUserLosesTheRight(t *testing.T) {
	c := startCluster(t, "", "g")
	c.addTenants()
	n, root := c.nodes[0], asUser("root")
	const watch = "/v1/watch?path=/v1/groups/g/topics/payroll/messages"
	resp := c.open(n, asUser(tenantB), "GET", watch, "")
	defer resp.Body.Close()
	stream := bufio.NewReader(resp.Body)
	if event := nextEvent(stream); !strings.Contains(event, bodyOfB) {
		t.Fatalf("the owner is shown %s", event)
	}
	if _, event := c.ask(n, asUser(tenantA), "GET", watch, ""); !strings.HasPrefix(event, `{"status":403`) {
		t.Errorf("another user who watches the same is shown %s", event)
	}
	c.must(n, root, "DELETE", "/v1/groups/g/users/"+tenantB+"/rules/Topic:payroll", "")
	c.must(n, root, "POST", "/v1/groups/g/topics/payroll/messages", `{"body":"later"}`)
	if event := nextEvent(stream); !strings.HasPrefix(event, `{"status":403`) {
		t.Errorf("without the rule the user is shown %s", event)
	}
	began := time.Now()
	c.must(n, root, "DELETE", "/v1/groups/g/users/"+tenantB, "")
	if event := nextEvent(stream); event != "" || resp.Request.Context().Err() != nil {
		t.Errorf("the stream of a deleted user goes on after %v: %s", time.Since(began), event)
	}
}

func TestASignatureCoversOneRequestForALimitedTime(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(r *http.Request)
		body   string
		later  time.Duration
		valid  bool
	}{
		"unchanged": {valid: true},
		"late":      {later: signatureWindow + time.Minute},
		"early":     {later: -signatureWindow - time.Minute},
		"body":      {body: "{}"},
		"method":    {change: func(r *http.Request) { r.Method = "DELETE" }},
		"path":      {change: func(r *http.Request) { r.URL.Path = "/v1/reload" }},
		"query":     {change: func(r *http.Request) { r.URL.RawQuery = "a=b" }},
		"client":    {change: func(r *http.Request) { r.Header.Set(headerFor, "10.0.0.1") }},
		"time":      {change: func(r *http.Request) { r.Header.Set(headerTime, strconv.FormatInt(time.Now().Unix()+60, 10)) }},
	} {
		r := httptest.NewRequest("POST", "/v1/drain", nil)
		(&Credentials{Token: testToken}).attach(r, nil)
		if tt.change != nil {
			tt.change(r)
		}
		signed := readSignatures(r, []byte(tt.body), time.Now().Add(tt.later))
		if got := signed.verify(signedWithToken, []byte(testToken)); got != tt.valid {
			t.Errorf("%s: valid is %t", name, got)
		}
	}
}

// A port that another one names as the leader gets neither the token nor the password.
func TestSecretsAreNotSentToAnAddressThatAPeerNames(t *testing.T) {
	var headers strings.Builder
	named := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Write(&headers)
		reply(w, http.StatusOK, struct{}{})
	}))
	defer named.Close()
	given := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer "+testToken {
			t.Error("the address that the operator gave did not get the token")
		}
		reply(w, http.StatusConflict, Failure{Error: "not the leader", Leader: "n1", LeaderAdmin: named.Listener.Addr().String()})
	}))
	defer given.Close()
	address := given.Listener.Addr().String()
	both := &Credentials{Token: testToken, Trusted: []string{address}, User: "root", Password: "canary"}
	for _, c := range []Client{{Address: address, Token: testToken}, both.Client(address)} {
		headers.Reset()
		if err := c.Transfer(t.Context(), "g", ""); err != nil {
			t.Fatal(err)
		}
		if sent := headers.String(); strings.Contains(sent, testToken) || strings.Contains(sent, "canary") || !strings.Contains(sent, headerSignature) {
			t.Errorf("the leader was sent:\n%s", sent)
		}
	}
}
