package console

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/console/internal/outbound"
	"github.com/raftmq/raftmq/raftlog"
)

// What a page asks a follower for is done by the leader; commands are told where that is.
func TestPagesReachTheLeaderThroughAnyNode(t *testing.T) {
	by := ""
	leader := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		by = r.Header.Get(headerFor)
		reply(w, http.StatusOK, struct{}{})
	}))
	defer leader.Close()
	follower := New(Options{Brokers: []Member{&member{status: leading()}}, AdminOf: func(string, string) string {
		return strings.TrimPrefix(leader.URL, "http://")
	}})
	h := follower.handlers.peers.atLeader(func(w http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err != nil || string(body) != `{"to":"n1"}` {
			t.Errorf("the body was %q, %v", body, err)
		}
		follower.handlers.members.topology.replyRaftError(w, follower.handlers.members.local[0], raftlog.ErrNotLeader)
	})
	for origin, want := range map[string]int{"": http.StatusConflict, "http://10.0.0.1:8082": http.StatusOK} {
		r := httptest.NewRequest("POST", "/v1/groups/RaftNode00/raft/transfer", strings.NewReader(`{"to":"n1"}`))
		r.RemoteAddr = "10.0.0.5:4711"
		if origin != "" {
			r.Header.Set("Origin", origin)
		}
		w := httptest.NewRecorder()
		h(w, r)
		if w.Code != want {
			t.Errorf("from %q: %d %s, want %d", origin, w.Code, w.Body, want)
		}
	}
	if by != "10.0.0.5" {
		t.Errorf("the leader was asked by %q", by)
	}
}

// The first node may be asked by way of another one, whose answer says how long it is: not how long the leader's is.
func TestTheLeadersAnswerComesWhole(t *testing.T) {
	leader := served(t, Options{})
	s := New(Options{})
	port := httptest.NewServer(s.handlers.peers.atLeader(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "4711")
		reply(w, http.StatusConflict, Failure{Error: "not the leader", LeaderAdmin: leader})
	}))
	defer port.Close()
	r, _ := http.NewRequest(http.MethodPost, port.URL+"/v1/groups/RaftNode00/raft/transfer", nil)
	r.Header.Set("Origin", port.URL)
	resp, err := outbound.Transport(nil).RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusNotFound || !strings.Contains(string(body), "no member of broker group RaftNode00 here") {
		t.Errorf("%d %s, %v", resp.StatusCode, body, err)
	}
}

// A leader that hangs is not asked to change anything: nobody knows when it would.
func TestALeaderThatHangsIsAskedForNothing(t *testing.T) {
	over := make(chan struct{})
	leader := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			t.Errorf("%s %s", r.Method, r.URL)
		}
		<-over
	}))
	defer leader.Close()
	defer close(over)
	w := httptest.NewRecorder()
	New(Options{}).handlers.peers.relay(w, httptest.NewRequest("POST", "/v1/groups/RaftNode00/raft/transfer", nil),
		&Failure{LeaderAdmin: strings.TrimPrefix(leader.URL, "http://")}, nil)
	if w.Code != http.StatusGatewayTimeout || !strings.Contains(w.Body.String(), "nothing was changed") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

// A change may last for ever as long as the node that makes it answers, and ends when it does not any more.
func TestAChangeEndsWithTheNodeThatMakesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		ctx, done := whileReachable(t.Context(), func(ctx context.Context) error {
			if time.Since(began) < time.Hour {
				return nil
			}
			ctx, cancel := context.WithTimeout(ctx, peerTimeout)
			defer cancel()
			<-ctx.Done()
			return ctx.Err()
		})
		defer done()
		<-ctx.Done()
		if took := time.Since(began) - time.Hour; took < peerTimeout || took > time.Minute {
			t.Errorf("it ended %v after the node fell silent", took)
		}
	})
}

// Nobody is told that a change failed which the leader may have made.
func TestAChangeWithoutAnAnswerIsUnknown(t *testing.T) {
	leader := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			panic(http.ErrAbortHandler)
		}
		reply(w, http.StatusOK, Process{})
	}))
	defer leader.Close()
	w := httptest.NewRecorder()
	New(Options{}).handlers.peers.relay(w, httptest.NewRequest("POST", "/v1/groups/RaftNode00/members", nil),
		&Failure{LeaderAdmin: strings.TrimPrefix(leader.URL, "http://")}, nil)
	var f Failure
	if err := json.Unmarshal(w.Body.Bytes(), &f); err != nil || !f.Unknown || f.Sentence.Kind != "outcome_unknown" {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

// A member that was deposed in the middle of a change may have made it, whatever the next leader says.
func TestAChangeOfADeposedLeaderIsUnknown(t *testing.T) {
	for name, next := range map[string]http.HandlerFunc{
		"it has no such member": func(w http.ResponseWriter, _ *http.Request) {
			reply(w, http.StatusNotFound, failure(say("no_member", "{why}", "why", "no such member")))
		},
		"it does not answer": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	} {
		port := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet && name == "it has no such member" {
				reply(w, http.StatusOK, Process{})
				return
			}
			next(w, r)
		}))
		s := New(Options{Brokers: []Member{&member{status: leading()}}, AdminOf: func(string, string) string { return strings.TrimPrefix(port.URL, "http://") }})
		r := httptest.NewRequest("DELETE", "/v1/groups/RaftNode00/members/n1", nil)
		r.Header.Set("Origin", "http://"+r.Host)
		w := httptest.NewRecorder()
		s.handlers.peers.atLeader(func(w http.ResponseWriter, _ *http.Request) {
			s.handlers.members.topology.replyRaftError(w, s.handlers.members.local[0], raftlog.ErrUnknown)
		})(w, r)
		var f Failure
		if err := json.Unmarshal(w.Body.Bytes(), &f); err != nil || !f.Unknown || f.Sentence.Kind != "outcome_unknown" {
			t.Errorf("%s: %d %s", name, w.Code, w.Body)
		}
		port.Close()
	}
}

// The token goes to nodes of the configuration, also when one of them names another leader.
func TestStrangersGetNoToken(t *testing.T) {
	const token = "0123456789abcdef"
	var mu sync.Mutex
	shown := map[string]string{}
	node := func(name string, answer func(w http.ResponseWriter)) (address string) {
		port := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/v1/cluster" {
				reply(w, http.StatusOK, Process{Members: []MemberView{{Group: "Elsewhere", Node: name, ID: name, Role: "leader"}}})
				return
			}
			if strings.HasSuffix(r.URL.Path, "/raft") {
				reply(w, http.StatusOK, Raft{})
				return
			}
			mu.Lock()
			shown[name] = r.Header.Get("Authorization")
			mu.Unlock()
			answer(w)
		}))
		t.Cleanup(port.Close)
		return strings.TrimPrefix(port.URL, "http://")
	}
	done := func(w http.ResponseWriter) { reply(w, http.StatusOK, struct{}{}) }
	stranger := node("stranger", done)
	known := node("known", func(w http.ResponseWriter) {
		reply(w, http.StatusConflict, Failure{Error: "not the leader", Leader: "stranger", LeaderAdmin: stranger})
	})
	here := served(t, Options{Token: token, Groups: func() []string { return []string{"Elsewhere"} },
		PeersOf: func(string) []string { return []string{"known"} }, AdminOf: func(string, string) string { return known }})
	r, _ := http.NewRequest(http.MethodPost, "http://"+here+"/v1/groups/Elsewhere/raft/transfer", strings.NewReader(`{"to":"n1"}`))
	r.Header.Set("Origin", "http://"+here)
	r.Header.Set("Authorization", "Bearer "+token)
	r.Header.Set(headerAnyNode, "1")
	resp, err := outbound.Transport(nil).RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	mu.Lock()
	defer mu.Unlock()
	if resp.StatusCode != http.StatusOK || shown["known"] != "Bearer "+token {
		t.Errorf("%s; the node of the configuration was shown %q", resp.Status, shown["known"])
	}
	if got, asked := shown["stranger"]; !asked || got != "" {
		t.Errorf("the leader that another node named was asked: %t, and shown %q", asked, got)
	}
}
