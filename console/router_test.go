package console

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/raftmq/raftmq/console/internal/outbound"
)

// served runs an admin port on loopback until the test ends.
func served(t *testing.T, o Options) (address string) {
	t.Helper()
	address, _ = runs(t, New(o))
	return address
}

// runs runs a server on a port of its own until stop or the end of the test.
func runs(t *testing.T, s *Server) (address string, stop func()) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s.listener, s.handlers.peers.topology.listener = ln, ln
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { s.Run(ctx) })
	t.Cleanup(func() { stop(); running.Wait() })
	return ln.Addr().String(), stop
}

// A page about a broker group that is on other nodes works at any node; a command is told that nothing is here.
func TestPagesAboutGroupsOnOtherNodes(t *testing.T) {
	there := served(t, Options{Brokers: []Member{&member{status: leading()}}})
	here := served(t, Options{Groups: func() []string { return []string{"RaftNode00", "Lost"} }, PeersOf: func(string) []string { return []string{"n0"} },
		AdminOf: func(string, string) string { return there }})
	for _, tt := range []struct {
		path, anyNode, origin string // a path with a method before it is a change with a password
		code                  int
		want                  string
	}{
		{"/v1/groups/RaftNode00/raft", "1", "", 200, `"self":"n0@aa"`},
		{"/v1/groups/RaftNode00/raft", "", "", 404, "no member of broker group RaftNode00 here"},
		{"/v1/groups/Lost/raft", "1", "", 404, "no member of broker group Lost here"},
		{"/v1/groups/RaftNode00/topics/a%2Fb%20c/messages", "1", "", 503, "recovering"}, // the other's answer
		{"/v1/groups/RaftNode00/topics/a/messages", "1", "http://another.site", 403, "the page of another site"},
		{"POST /v1/groups/RaftNode00/topics/a/messages", "1", "", 421, "do this at http://" + there},
	} {
		method, path, changes := strings.Cut(tt.path, " ")
		if !changes {
			method, path = "GET", tt.path
		}
		r := httptest.NewRequest(method, "http://"+here+path, nil)
		r.RequestURI = ""
		if changes {
			r.Header.Set(headerSecretKey, "secret")
		}
		for name, value := range map[string]string{headerAnyNode: tt.anyNode, "Origin": tt.origin} {
			if value != "" {
				r.Header.Set(name, value)
			}
		}
		resp, err := outbound.Transport(nil).RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		body := new(strings.Builder)
		resp.Write(body)
		resp.Body.Close()
		if resp.StatusCode != tt.code || !strings.Contains(body.String(), tt.want) {
			t.Errorf("%s: %s", tt.path, body)
		}
	}
	var p Process
	if err := (Client{Address: here}).call(t.Context(), http.MethodGet, "/v1/cluster", nil, &p); err != nil || len(p.Groups) != 2 {
		t.Errorf("groups %v, %v", p.Groups, err)
	}
}

// A page is not held up for ever by a node that hangs; a backup and a change last as long as they need.
func TestPagesWaitForOtherNodesOnlySoLong(t *testing.T) {
	for request, want := range map[string]bool{"GET /v1/groups/a/clients": true, "GET /v1/groups/a/backup": false, "POST /v1/groups/a/members": false} {
		method, path, _ := strings.Cut(request, " ")
		r, done := new(peers).withProxyDeadline(httptest.NewRequest(method, path, nil), "127.0.0.1:1")
		if _, ends := r.Context().Deadline(); ends != want {
			t.Errorf("%s has an end: %t", request, ends)
		}
		done()
	}
	s := New(Options{Brokers: []Member{&member{status: leading()}}})
	for path, want := range map[string]bool{"/v1/groups/RaftNode00/topics": false, "/v1/groups/Elsewhere/topics": true, "/v1/cluster": false, nodesPath: true} {
		if got := s.handlers.watch.local.waitsForPeers(path); got != want {
			t.Errorf("%s waits for others: %t", path, got)
		}
	}
}
