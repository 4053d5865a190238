package command

import (
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/console"
)

func TestAdminPortsSelectTheirBrokerGroup(t *testing.T) {
	found := &console.Nodes{
		Members: []console.NodeMember{{MemberView: console.MemberView{Group: "g0"}, Admin: "n0:8082"}},
		Raft:    map[string]console.Raft{"g0": {Members: []console.RaftPeer{{Admin: "n0:8082"}, {Admin: "n1:8082"}}}},
		Known:   []string{"g0", "g1"},
	}
	for name, tt := range map[string]struct {
		flags *Admin
		code  int
	}{
		"one node":                      {&Admin{Addresses: []string{"n0:8082"}}, 0},
		"one node and its silent peer":  {&Admin{Addresses: []string{"n0:8082", "n1:8082"}}, 0},
		"one node and a cluster file":   {&Admin{Addresses: []string{"n0:8082"}, Settings: Settings{File: "cluster.hcl"}}, 0},
		"also a node of an unseen one":  {&Admin{Addresses: []string{"n0:8082", "n3:8082"}}, ExitUsage},
		"the whole cluster, through -n": {&Admin{Namesrv: "ns:9876"}, ExitUsage},
	} {
		if group, err := tt.flags.TheGroup(found); invocation.ExitCode(err) != tt.code || (err == nil && group != "g0") {
			t.Errorf("%s: %q, %v; want exit code %d", name, group, err, tt.code)
		}
	}
}
