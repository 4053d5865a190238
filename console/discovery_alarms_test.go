package console

import (
	"errors"
	"slices"
	"testing"
)

// One of several NameServers that lacks a leader is an alarm on the overview. With all of them the cluster is
// unhealthy, which says more.
func TestAlarmsNameTheNameServerThatLacksLeaders(t *testing.T) {
	leader := func(group string, nameServers map[string]string) NodeMember {
		return NodeMember{MemberView: MemberView{Group: group, Node: "n0", ID: "n0@1", Role: "leader", Serving: true, NameServers: nameServers}}
	}
	for _, tt := range []struct {
		members []NodeMember
		want    []string
	}{
		{[]NodeMember{leader("a", map[string]string{"x:1": "ok", "y:1": "ok"})}, nil},
		{[]NodeMember{leader("a", map[string]string{"x:1": "refused", "y:1": "refused"})}, nil},
		{[]NodeMember{leader("a", nil)}, nil},
		{[]NodeMember{leader("a", map[string]string{"x:1": "ok", "y:1": "refused"}), leader("b", map[string]string{"x:1": "ok", "y:1": "refused"})},
			[]string{"NameServer y:1 does not know the leader of a, b; clients that ask only this one do not find it: refused"}},
	} {
		if got := texts(slices.DeleteFunc((&Nodes{Members: tt.members}).alarms(), func(s *Sentence) bool {
			return s.Kind == "unregistered"
		})); !slices.Equal(got, tt.want) {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}

func TestARetiredGroupIsNotMissedAndAResizeIsReported(t *testing.T) {
	member := func(group string, v MemberView) NodeMember {
		v.Group, v.Node, v.RetiredGroups = group, "n-"+group, []string{"g1", "g2"}
		return NodeMember{MemberView: v, Admin: group + ":1"}
	}
	down := errors.New("g1:2 does not answer")
	c := &Nodes{
		Members: []NodeMember{member("g0", MemberView{Role: "leader", Serving: true, ResizingTopics: []string{"orders"}}),
			member("g1", MemberView{Role: "candidate"})},
		Raft:  map[string]Raft{"g1": {Members: []RaftPeer{{Node: "other", Admin: "g1:2", Voter: true}}}},
		Known: []string{"g0", "g1", "g2"}, Silent: []string{down.Error()}, failures: map[string]error{"g1:2": down},
	}
	dropRetired(c)
	if found := c.findings(); len(c.Unhealthy())+len(c.Unseen()) > 0 || len(found) != 1 || found[0].ID != "topic_resizing" {
		t.Errorf("unhealthy: %v; unseen: %v; findings: %v", c.Unhealthy(), c.Unseen(), found)
	}
}
