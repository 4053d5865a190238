package raft

import (
	"strings"
	"testing"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/raftlog"
)

func survivorAmong(voters string) *survivor {
	s := &survivor{&localMember{node: "n0", group: &config.Broker{Name: "g"}}, &raftlog.Survivor{}}
	for node := range strings.FieldsSeq(voters) {
		s.Voters = append(s.Voters, raftlog.ServerID(node+"@1"))
	}
	return s
}

func TestWhichBrokerGroupsStillHaveAMajority(t *testing.T) {
	f := &console.Nodes{Members: []console.NodeMember{
		{MemberView: console.MemberView{Group: "g", Node: "up", Role: "candidate", Recovered: true}},
		{MemberView: console.MemberView{Group: "g", Node: "empty", Role: "waiting"}},
	}}
	for _, tt := range []struct {
		voters, lost string
		want         bool
	}{
		{"n0", "", true},
		{"n0 n1", "", false},
		{"n0 n1 n2", "", false},
		{"n0 n1 up", "", true},
		{"n0 n1 up", "n1 up", true},
		{"n0 n1 empty", "", false},
		{"n0 n1 empty", "n1", false},
		{"n0 n1 n3", "n1 n2", true},
		{"n0 n1 n2 up", "", false},
		{"n0 n1 n2 n3 up", "n1 n2", true},
	} {
		if got := survivorAmong(tt.voters).hasMajority(f, strings.Fields(tt.lost)); got != tt.want {
			t.Errorf("the voters %s without %q have a majority: %v", tt.voters, tt.lost, got)
		}
	}
	for voters, ambiguous := range map[string]bool{"n2 n0 n1": false, "n0 n1 n3": true} {
		if err := new(recovery).checkLost([]*survivor{survivorAmong("n0 n1 n2"), survivorAmong(voters)}, f); (err != nil) != ambiguous {
			t.Errorf("beside a broker group of %s: %v", voters, err)
		}
	}
}
