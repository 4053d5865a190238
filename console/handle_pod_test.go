package console

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/nodes/layout"
)

func TestReadinessOfAPod(t *testing.T) {
	states := map[string]func(*broker.Status){
		"serving":    func(*broker.Status) {},
		"behind":     func(s *broker.Status) { s.Serving, s.Raft.Leader = false, "other@1" },
		"joining":    func(s *broker.Status) { s.Serving, s.Raft.Leader, s.Catalog.Joining = false, "other@1", true },
		"leaderless": func(s *broker.Status) { s.Serving, s.Raft.Leader = false, "" },
		"empty": func(s *broker.Status) {
			s.Recovered, s.Serving, s.Raft.Leader, s.Raft.State = false, false, "", "waiting"
		},
		"damaged": func(s *broker.Status) { s.Raft.Damage = "damaged at position 7" },
	}
	for _, tt := range []struct {
		name            string
		first, second   string // the states of two members, from the start on
		elsewhere, move bool   // the second broker group works on another node; its member is being moved here
		starting        string // the broker groups whose start still waits
		ready           bool
	}{
		{name: "all serve", first: "serving", second: "serving", ready: true},
		{name: "no member is in the routes yet", first: "serving", second: "serving", starting: "first second"},
		{name: "only the lost broker group has started", first: "serving", second: "serving leaderless", starting: "first"},
		{name: "a lost broker group never starts", first: "serving", second: "leaderless", starting: "second", ready: true},
		{name: "a broker group cannot register", first: "serving", second: "serving", starting: "second", elsewhere: true, ready: true},
		{name: "a lost broker group", first: "serving", second: "leaderless", ready: true},
		{name: "an unfounded broker group", first: "serving", second: "empty", ready: true},
		{name: "a broker group without the catalog", first: "serving", second: "joining", ready: true},
		{name: "a member catches up", first: "serving", second: "behind"},
		{name: "a member has not found its leader", first: "serving", second: "leaderless", elsewhere: true},
		{name: "a member awaits its repair", first: "serving", second: "empty", elsewhere: true},
		{name: "a damaged member", first: "serving", second: "serving damaged", elsewhere: true},
		{name: "a member lags later", first: "serving", second: "serving behind", elsewhere: true, ready: true},
		{name: "a member moves in", first: "serving", second: "behind", elsewhere: true, move: true, ready: true},
		{name: "the node is cut off", first: "serving leaderless", second: "serving leaderless"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if !tt.elsewhere || r.URL.RequestURI() != "/readyz?group=second" {
					w.WriteHeader(http.StatusServiceUnavailable)
				}
			}))
			defer other.Close()
			members, self := map[string]*member{"first": {}, "second": {}}, leading().Node
			l := &layout.Layout{Groups: []layout.Group{{Name: "second", Members: []layout.Member{{Node: self}}}}}
			if tt.move {
				l.Groups[0].Move = &layout.Move{From: "other", To: self, Phase: layout.Copying}
			}
			s := New(Options{
				Brokers: []Member{members["first"], members["second"]},
				Layout:  func() *layout.Layout { return l },
				PeersOf: func(string) []string { return []string{self, "other"} },
				AdminOf: func(string, string) string { return other.Listener.Addr().String() },
				Starting: func(group string) error {
					if strings.Contains(tt.starting, group) {
						return errors.New("not registered")
					}
					return nil
				},
			})
			var status int
			var text string
			for step := range 2 {
				for group, history := range map[string][]string{"first": strings.Fields(tt.first), "second": strings.Fields(tt.second)} {
					members[group].status = leading()
					members[group].status.Name = group
					states[history[min(step, len(history)-1)]](&members[group].status)
				}
				status, text = serveFrom(s, "10.0.0.1", anonymous, "GET", "/readyz?pod")
			}
			if (status == http.StatusOK) != tt.ready {
				t.Errorf("%d %s, want ready = %v", status, text, tt.ready)
			}
		})
	}
}
