package console

import (
	"encoding/json"
	"net/http/httptest"
	"testing"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/raftlog"
)

func TestTopicsOfTheSystem(t *testing.T) {
	of := broker.Status{Cluster: "shop", Name: "broker-a"}
	for name, want := range map[string]bool{
		"shop": true, "shop_REPLY_TOPIC": true, "broker-a": true, "TBW102": true, "RMQ_SYS_TRACE_TOPIC": true, "%RETRY%billing": true, "%DLQ%billing": true,
		"orders": false, "shop_orders": false, "broker-b": false,
	} {
		if got := isSystemTopic(name, of); got != want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestAMemberThatTheClusterFileLacksHasItsAdminPort(t *testing.T) {
	for _, tt := range []struct{ admin, member, want string }{
		{":8082", "10.0.0.13:40911", "10.0.0.13:8082"}, {":8082", "[2001:db8::1]:40911", "[2001:db8::1]:8082"},
		{"10.0.0.1:8082", "10.0.0.13:40911", "10.0.0.1:8082"}, {"", "10.0.0.13:40911", ""}, {":8082", "", ":8082"},
	} {
		if got := onHostOf(tt.admin, tt.member); got != tt.want {
			t.Errorf("%+v: %s", tt, got)
		}
	}
}

// A change that another member could make is sent there, not to the machine of who asked for it.
func TestALeaderThatTheClusterFileLacksIsFound(t *testing.T) {
	st := leading()
	st.Raft.Leader, st.Raft.Members = "n3@dd", append(st.Raft.Members, raftlog.Member{ID: "n3@dd", Address: "10.0.0.13:40911", Voter: true, Leader: true})
	m := &member{status: st}
	w := httptest.NewRecorder()
	New(Options{Brokers: []Member{m}, AdminOf: func(string, string) string { return ":8082" }}).handlers.members.topology.replyRaftError(w,
		m, raftlog.ErrNotLeader)
	var f Failure
	if err := json.Unmarshal(w.Body.Bytes(), &f); err != nil || f.Leader != "n3" || f.LeaderAdmin != "10.0.0.13:8082" {
		t.Errorf("%s, %v", w.Body, err)
	}
}
