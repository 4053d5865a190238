package raft

import (
	"context"
	"net"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/test/harness"
)

// A peer counts as stopped only if its Raft port refuses connections.
func TestOnlyARefusedConnectionMeansStopped(t *testing.T) {
	living, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer living.Close()
	ended, err := net.Listen("tcp", harness.FreeAddress(t)) // nobody else takes this port once it is closed
	if err != nil {
		t.Fatal(err)
	}
	ended.Close()
	unanswered, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	for _, tt := range []struct {
		name string
		ctx  context.Context
		at   net.Listener
		want string
	}{
		{"it accepts connections", t.Context(), living, "n1: its Raft port " + living.Addr().String() + " accepts connections"},
		{"it refuses them", t.Context(), ended, ""},
		{"nothing comes back", unanswered, ended, "n1: dial tcp"},
	} {
		if got := silence(tt.ctx, config.Peer{ID: "n1", Raft: tt.at.Addr().String()}); !strings.HasPrefix(got, tt.want) || (tt.want == "" && got != "") {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
	r := &localMember{node: "n0", group: &config.Broker{Peers: []config.Peer{{ID: "n0"}, {ID: "n1", Raft: ended.Addr().String()}}}}
	if got := r.silent(t.Context(), []string{"n0", "n1", "n3"}); len(got) != 1 || !strings.HasPrefix(got[0], "n3: ") {
		t.Errorf("a voter that the cluster file does not list: %v", got)
	}
}
