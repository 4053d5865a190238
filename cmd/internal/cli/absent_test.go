package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/test/harness"
)

// TestMembersThatDoNotAnswerAreShown: n1 is dead, and n3 was added, so that the cluster file of the leader does not say
// where its admin port is.
func TestMembersThatDoNotAnswerAreShown(t *testing.T) {
	silent := harness.FreeAddress(t)
	var address string
	leader := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/cluster" {
			json.NewEncoder(w).Encode(
				console.Process{Members: []console.MemberView{{Group: "G", Node: "n0", ID: "n0@a", Role: "leader", Serving: true, Recovered: true, LastIndex: 20}}})
			return
		}
		json.NewEncoder(w).Encode(console.Raft{Group: "G", Members: []console.RaftPeer{
			{ID: "n0@a", Node: "n0", Admin: address, Voter: true, Leader: true, LastContactMS: -1},
			{ID: "n1@b", Node: "n1", Admin: silent, Voter: true, MatchIndex: 12, LastContactMS: 900},
			{ID: "n2@c", Node: "n2", Voter: true, MatchIndex: 12, LastContactMS: 60000},
			{ID: "n3@d", Node: "n3", Voter: true, MatchIndex: 18, LastContactMS: 20},
		}})
	}))
	defer leader.Close()
	address = leader.Listener.Addr().String()

	want := map[string]string{"n0": "leader", "n1": "unreachable", "n2": "unreachable", "n3": "follower"}
	r := raftmq(t, nil, "cluster", "status", "--admin", address)
	for node, role := range want {
		if !strings.Contains(strings.Join(strings.Fields(r.Stdout), " "), "G "+node+" "+role+" ") {
			t.Errorf("cluster status does not show %s as %s:\n%s", node, role, r.Stdout)
		}
	}
	if r.Code != command.ExitUnhealthy || !strings.Contains(r.Stderr, silent) || !strings.Contains(r.Stderr, "n2 is down") ||
		strings.Contains(r.Stderr, "n3") {
		t.Errorf("exit code %d, %s", r.Code, r.Stderr)
	}
	var members []console.NodeMember
	if err := json.Unmarshal([]byte(raftmq(t, nil, "cluster", "status", "--admin", address, "-o", "json").Stdout), &members); err != nil ||
		len(members) != len(want) {
		t.Errorf("as JSON: %+v, %v", members, err)
	}
	var rows []peerRow
	if err := json.Unmarshal([]byte(raftmq(t, nil, "raft", "list-peers", "--admin", address, "-o", "json").Stdout), &rows); err != nil || len(rows) != len(want) {
		t.Fatalf("list-peers: %+v, %v", rows, err)
	}
	for _, row := range rows {
		if row.State != want[row.Node] {
			t.Errorf("list-peers: %s is %s, want %s", row.Node, row.State, want[row.Node])
		}
	}
	if behind := rows[3].Behind; behind != 2 {
		t.Errorf("n3 trails the leader by %d entries, want 2", behind)
	}
}
