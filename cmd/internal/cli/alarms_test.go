package cli

import (
	"strings"
	"testing"

	"github.com/raftmq/raftmq/console"
)

// TestClusterStatusNamesWhatIsWrong: what an operator must look at is named with the member and the next step.
func TestClusterStatusNamesWhatIsWrong(t *testing.T) {
	healthy := func() *console.Nodes {
		members := []console.NodeMember{}
		peers := []console.RaftPeer{}
		for _, n := range []string{"n0", "n1", "n2"} {
			role := "follower"
			if n == "n0" {
				role = "leader"
			}
			members = append(members, console.NodeMember{MemberView: console.MemberView{Group: "g", Node: n, ID: n + "@1", NameServers: map[string]string{"ns": "ok"}, Role: role, Serving: true, Recovered: true}})
			peers = append(peers, console.RaftPeer{Node: n, ID: n + "@1", Voter: true})
		}
		return &console.Nodes{Members: members, Raft: map[string]console.Raft{"g": {Group: "g", Members: peers}}}
	}
	if wrong := healthy().Unhealthy(); len(wrong) > 0 {
		t.Fatalf("a healthy group: %v", wrong)
	}
	tests := map[string]struct {
		change func(f *console.Nodes)
		want   string
	}{
		"damage":    {func(f *console.Nodes) { f.Members[1].Damage = "damaged at position 7 in f" }, "n1 of g is damaged at position 7 in f; it leaves as soon as the others suffice, then: raftmq raft rejoin n1"},
		"stuck":     {func(f *console.Nodes) { f.Raft["g"].Members[2].StuckMS = 12_000 }, "n2 of g answers the leader and has taken no entry for 12s"},
		"refused":   {func(f *console.Nodes) { f.Raft["g"].Members[2].Refused = "an older copy" }, "n2 of g is refused by the others: an older copy; bring it back with: raftmq raft rejoin n2"},
		"disk full": {func(f *console.Nodes) { f.Members[0].Disk = "no space" }, "n0 of g refuses sends: no space"},
		"not led":   {func(f *console.Nodes) { f.Members[0].Role = "follower" }, "g has no serving leader"},
		"wiped":     {func(f *console.Nodes) { f.Members[2].ID = "n2@2" }, "n2 of g runs with an empty directory and is not the member n2@1 any more; unless raftmq cluster moves shows its repair, bring it back with: raftmq raft rejoin n2"},
		"hidden":    {func(f *console.Nodes) { f.Members[0].NameServers["ns"] = "refused" }, "n0 leads g and is registered at no NameServer"},
		"hidden and wiped": {func(f *console.Nodes) {
			f.Members, f.Raft["g"].Members[0].Leader = f.Members[1:], true // its admin port is on another loopback interface
			f.Members[1].ID = "n2@2"
		}, "n2 of g runs with an empty directory"},
		"given up": {func(f *console.Nodes) {
			f.Raft["g"] = console.Raft{Group: "g", Members: f.Raft["g"].Members[:1]} // n0 was recovered alone
			f.Members[0].Term, f.Members[1].Role = 1001, "leader"
		}, "n1 leads another g, which was founded or recovered apart from that of n0; stop the nodes"},
		"one silent": {func(f *console.Nodes) { f.Silent = []string{"admin port h:1: refused"} }, "admin port h:1: refused"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			f := healthy()
			tt.change(f)
			if got := strings.Join(f.Unhealthy(), "\n"); !strings.Contains(got, tt.want) || strings.Count(got, "\n") > 0 {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
