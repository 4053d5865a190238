package console

import (
	"errors"
	"slices"
	"strings"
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
			[]string{"NameServer y:1 does not know the leader of a, b. Clients that ask only this NameServer cannot find it. Detail: refused. " +
				"Check that the NameServer is running and that the brokers can reach it."}},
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

// Each row changes a healthy broker group of three. kinds are those of GET /v1/nodes.
func TestVerdict(t *testing.T) {
	refused := errors.New("admin port n2:1: refused")
	silence := func(c *Nodes, address string) {
		c.Silent, c.failures = []string{refused.Error()}, map[string]error{address: refused}
	}
	for name, tt := range map[string]struct {
		change          func(c *Nodes, last *NodeMember, peer *RaftPeer)
		failures, kinds string
		replicates      bool
	}{
		"healthy":              {func(*Nodes, *NodeMember, *RaftPeer) {}, "", "", true},
		"drained":              {func(_ *Nodes, m *NodeMember, _ *RaftPeer) { m.Drained = true }, "", "", true},
		"disk nearly full":     {func(_ *Nodes, m *NodeMember, _ *RaftPeer) { m.DiskTotal, m.DiskFree, m.DiskReserve = 9, 3, 2 }, "", "", true},
		"non-voter catches up": {func(_ *Nodes, m *NodeMember, p *RaftPeer) { m.Serving, p.Voter = false, false }, "few_voters", "few_voters", true},
		"refuses clients":      {func(_ *Nodes, m *NodeMember, _ *RaftPeer) { m.LimitsReached = []string{"limits.connections"} }, "", "", true},
		"slow disk":            {func(_ *Nodes, _ *NodeMember, p *RaftPeer) { p.Unfit = "slow_disk" }, "", "", true},
		"voter catches up":     {func(_ *Nodes, m *NodeMember, _ *RaftPeer) { m.Serving = false }, "not_serving", "not_serving", true},
		"hears no leader":      {func(_ *Nodes, m *NodeMember, _ *RaftPeer) { m.Serving, m.Leader = false, "" }, "member_cut_off", "member_cut_off", false},
		"is not heard":         {func(_ *Nodes, _ *NodeMember, p *RaftPeer) { p.LastContactMS = 20_000 }, "member_cut_off", "member_cut_off", false},
		"drained and not heard": {func(_ *Nodes, m *NodeMember, p *RaftPeer) { m.Drained, p.LastContactMS = true, -1 },
			"member_cut_off", "member_cut_off", false},
		"stuck":   {func(_ *Nodes, _ *NodeMember, p *RaftPeer) { p.StuckMS = 12_000 }, "member_stuck", "stuck", false},
		"stalled": {func(_ *Nodes, m *NodeMember, _ *RaftPeer) { m.StalledMS = 5000 }, "storage_stalled", "storage_stalled", true},
		"could not connect again": {func(c *Nodes, m *NodeMember, _ *RaftPeer) {
			m.CredentialErrors = map[string]string{"n0": "secrets differ", "n1": "secrets differ"}
			c.Members[0].CredentialErrors = map[string]string{"n2": "secrets differ"}
		}, "credentials_differ", "credentials_differ", true},
		"fenced": {func(c *Nodes, _ *NodeMember, _ *RaftPeer) {
			for i := range c.Members {
				c.Members[i].Tier = &TierView{State: "on"}
			}
			c.Members[0].Tier.State = "fenced"
		}, "tier_fenced", "tier_fenced", true},
		"down": {func(c *Nodes, _ *NodeMember, p *RaftPeer) {
			c.Members, p.LastContactMS = c.Members[:2], 60_000
			silence(c, p.Admin)
		}, "node_down", "port_silent", false},
		"only a follower can be asked": {func(c *Nodes, _ *NodeMember, p *RaftPeer) {
			c.Members = c.Members[1:2]
			c.Raft["g"].Members[0].Leader = true
			silence(c, p.Admin)
			c.failures["n0:1"] = errors.New("admin port n0:1: refused")
		}, "admin_unreachable admin_silent", "port_silent port_silent", false},
		"other node is silent": {func(c *Nodes, _ *NodeMember, _ *RaftPeer) { silence(c, "n9:1") }, "admin_silent", "port_silent", true},
		"restore has not ended": {func(c *Nodes, _ *NodeMember, _ *RaftPeer) { c.Known, c.Awaited = []string{"h"}, []string{"h"} },
			"group_not_started", "group_not_started", true},
		"address without holder": {func(c *Nodes, _ *NodeMember, _ *RaftPeer) {
			c.Floating = []FloatingAddress{{Address: "a", Owner: "n0"}}
		},
			"address_unheld", "address_unheld", true},
	} {
		c, peers := &Nodes{}, []RaftPeer{}
		for _, n := range []string{"n0", "n1", "n2"} {
			view := MemberView{Group: "g", Node: n, ID: n + "@a", Role: "follower", Leader: "n0", Recovered: true, Serving: true}
			c.Members, peers = append(c.Members, NodeMember{MemberView: view}), append(peers, RaftPeer{Node: n, ID: view.ID, Admin: n + ":1", Voter: true})
		}
		c.Members[0].Role, c.Raft = "leader", map[string]Raft{"g": {Members: peers}}
		tt.change(c, &c.Members[2], &peers[2])
		var failures, kinds []string
		for _, f := range c.Verdict().Failures() {
			failures = append(failures, f.ID)
		}
		for _, s := range c.alarms() {
			kinds = append(kinds, s.Kind)
		}
		if strings.Join(failures, " ") != tt.failures || strings.Join(kinds, " ") != tt.kinds {
			t.Errorf("%s: failures %v and kinds %v, want %q and %q", name, failures, kinds, tt.failures, tt.kinds)
		}
		if unhealthy, replicates := c.Verdict().Unhealthy, c.Replicates("g", "n2"); unhealthy != (tt.failures != "") || replicates != tt.replicates {
			t.Errorf("%s: unhealthy: %t, n2 replicates: %t", name, unhealthy, replicates)
		}
	}
}
