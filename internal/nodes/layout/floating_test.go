package layout

import (
	"fmt"
	"strings"
	"testing"
)

func TestAnAddedNodeNeedsAFloatingAddressOfItsOwn(t *testing.T) {
	l := build([]string{"a", "b", "c", "a"}, []int{0, 1, 2})
	for i := range l.Nodes {
		l.Nodes[i].Host, l.Nodes[i].RaftHost, l.Nodes[i].GRPC = fmt.Sprint("10.0.0.2", i), fmt.Sprint("10.0.0.1", i), ":8081"
	}
	l.NameServers, l.Nodes[3].State = []string{"10.0.0.9:9876"}, Removed
	o := healthy(l)
	o.Floating = true
	for _, tt := range []struct{ host, raftHost, refusal string }{
		{"10.0.0.24", "10.0.0.14", ""},
		{"10.0.0.24", "10.0.0.9", ""},
		{"10.0.0.23", "10.0.0.14", ""}, // that of a removed node
		{"10.0.0.14", "", "--raft-host"},
		{"n4.example.com", "10.0.0.14", "IPv4"},
		{"10.0.0.9", "10.0.0.14", "a NameServer"},
		{"10.0.0.20", "10.0.0.14", "belongs to node n0"},
		{"10.0.0.10", "10.0.0.14", "belongs to node n0"},
		{"10.0.0.24", "10.0.0.11", "belongs to node n1"},
		{"10.0.0.24", "10.0.0.21", "belongs to node n1"},
	} {
		add := &Command{AddNode: &Node{Name: "n4", Host: tt.host, RaftHost: tt.raftHost}}
		next, err := Apply(l, add, o)
		if (err == nil) != (tt.refusal == "") || !strings.Contains(fmt.Sprint(err), tt.refusal) {
			t.Errorf("%+v: %v", tt, err)
		}
		if err != nil {
			continue
		}
		if _, err := Apply(next, add, o); err != nil || next.Node("n4").GRPC != ":8081" {
			t.Errorf("%+v: gRPC is at %s, and repeating the command gives %v", tt, next.Node("n4").GRPC, err)
		}
		if _, err := Apply(next, &Command{AddNode: &Node{Name: "n3"}}, o); (err != nil) != (tt.host == l.Nodes[3].Host) {
			t.Errorf("%+v: adding the removed node again gives %v", tt, err)
		}
	}
}
