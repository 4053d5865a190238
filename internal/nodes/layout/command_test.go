package layout

import (
	"slices"
	"strings"
	"testing"
)

// healthy observes that all nodes run and that the first member of each broker group leads.
func healthy(l *Layout) *Observed {
	o := &Observed{Reports: map[string]*Report{}, Steps: map[string]Step{}, Retired: map[string]bool{}, Complete: true}
	for _, n := range l.Nodes {
		o.Reports[n.Name] = &Report{Node: n.Name, Applied: l.Version}
	}
	for _, g := range l.Groups {
		leader := o.Reports[g.Wanted()[0]]
		leader.Members, o.Retired[g.Name] = append(leader.Members, MemberReport{Group: g.Name, Term: 1, Level: Level, Voters: g.Wanted()}), false
	}
	return o
}

func mustApply(t *testing.T, l *Layout, c Command) *Layout {
	t.Helper()
	next, err := Apply(l, &c, healthy(l))
	if err != nil || next == nil {
		t.Fatalf("%+v: %v, %v", c, next, err)
	}
	if again, err := Apply(next, &c, healthy(next)); again != nil || err != nil {
		t.Fatalf("%+v has an effect when it is repeated: %v", c, err)
	}
	return next
}

func TestBadCommandsAreExplained(t *testing.T) {
	for _, tt := range []struct {
		command Command
		down    string
		want    string
	}{
		{Command{RemoveNodes: []string{"n9"}}, "", `no node "n9"; its nodes are n0, n1, n2, n3`},
		{Command{KeepNodes: []string{"n0", "n9"}}, "", `no node "n9"`},
		{Command{RemoveNodes: []string{"n0", "n1"}}, "", "too few nodes"},
		{Command{RemoveNodes: []string{"n1"}}, "", "too few zones"},
		{Command{RemoveNodes: []string{"n0"}}, "n0", "has no leader"},
		{Command{RemoveNodes: []string{"n0"}}, "n3", "start the nodes that are down"},
		{Command{Balance: true}, "n2", "node n2 is not running"},
		{Command{AddNode: &Node{Name: "n4"}}, "", "--host"},
		{Command{AddNode: &Node{Name: "../n4", Host: "h"}}, "", "not a name for a node"},
		{Command{AddNode: &Node{Name: "n4", Host: "h", Zone: "a b"}}, "", "not a name for a zone"},
		{Command{AddNode: &Node{Name: "n4", Host: "h h"}}, "", "an IP address or a name"},
		{Command{AddNode: &Node{Name: "n4", Host: "127.0.0.1"}}, "", "cannot reach each other"},
		{Command{AddNode: &Node{Name: "n4", Host: "10.0.0.1", Port: 10905}}, "", "port 10909 on 10.0.0.1 is already used"},
		{Command{AddNode: &Node{Name: "n4", Host: "h", Port: 70000}}, "", "port 70000"},
		{Command{AddNode: &Node{Name: "n0", Host: "h"}}, "", "belongs to a node at 10.0.0.0"},
		{Command{AddGroup: &NewGroup{Name: "g0", Nodes: []string{"n3"}}}, "", "choose another name"},
		{Command{AddGroup: &NewGroup{Name: SetAsideDir}}, "", "choose another name"},
		{Command{AddGroup: &NewGroup{Name: "a/b"}}, "", "not a name for a broker group"},
		{Command{AddGroup: &NewGroup{Name: "g1", Nodes: []string{"n0", "n1"}}}, "", "1, 3, 5 or 7"},
		{Command{AddGroup: &NewGroup{Name: "g1", Nodes: []string{"n0", "n1", "n0"}}}, "", "listed twice"},
		{Command{AddGroup: &NewGroup{Name: "g1", Nodes: []string{"n3"}}}, "n3", "node n3 is not running"},
	} {
		l := build([]string{"a", "b", "c", "a"}, []int{0, 1, 2})
		o := healthy(l)
		delete(o.Reports, tt.down)
		if next, err := Apply(l, &tt.command, o); next != nil || err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%+v: %v, want an error with %q", tt.command, err, tt.want)
		}
	}
}

func TestZonesAreSetForAllNodesOrNone(t *testing.T) {
	l := build([]string{"", "", "", "b"}, []int{0, 1, 2})
	if _, err := Apply(l, &Command{Balance: true}, healthy(l)); err == nil || !strings.Contains(err.Error(), "node n0 has no zone") {
		t.Fatal(err)
	}
}

func TestANodeOnAUsedMachineGetsFreePorts(t *testing.T) {
	l := mustApply(t, build(make([]string, 1), []int{0}), Command{AddNode: &Node{Name: "n1", Host: "10.0.0.0"}})
	l = mustApply(t, l, Command{RemoveNodes: []string{"n0"}}).Final()
	l = mustApply(t, l, Command{AddGroup: &NewGroup{Name: "g1"}})
	n, moved, added := l.Node("n1"), l.Group("g0").Member("n1"), l.Group("g1").Member("n1")
	got := []string{n.Admin, n.GRPC, moved.Client, moved.Raft, added.Client}
	if want := []string{":8083", ":8091", "10.0.0.0:10921", "10.0.0.0:40921", "10.0.0.0:10931"}; !slices.Equal(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func TestANewMemberSharesTheAddressOfALoadBalancer(t *testing.T) {
	l := build(make([]string, 4), []int{0, 1, 2})
	for i := range l.Groups[0].Members {
		l.Groups[0].Members[i].Client, l.Groups[0].Members[i].Listen = "mq:443", ":10911"
	}
	if m := mustApply(t, l, Command{RemoveNodes: []string{"n0"}}).Final().Groups[0].Member("n3"); m.Client != "mq:443" || m.Listen != ":10911" {
		t.Fatalf("%+v", m)
	}
}

func TestARetiredGroupStopsAndIsNotMoved(t *testing.T) {
	l := mustApply(t, build(make([]string, 2), []int{0}, []int{0}), Command{RemoveNodes: []string{"n0"}})
	o := healthy(l)
	o.Retired["g0"], o.Retired["g1"] = true, true
	l = Advance(l, o)
	if moves := l.Moves(); len(moves) != 1 || moves[0].Group != "g0" || l.Group("g1").RunsOn("n0") || l.Group("g1").Member("n0").Removed != 0 {
		t.Fatalf("the catalog group should move, and the other stop and keep its data: %s", l.Encode())
	}
}

func TestAMemberReturnsOnlyAfterItsOldDataIsDeleted(t *testing.T) {
	l := mustApply(t, build(make([]string, 2), []int{0}), Command{RemoveNodes: []string{"n0"}}).Final()
	l.Version++
	l.Nodes[0].State = Active
	l = mustApply(t, l, Command{RemoveNodes: []string{"n1"}})
	o := healthy(l)
	o.Reports["n0"].Applied = l.Groups[0].Member("n0").Removed - 1
	if next := Advance(l, o); next != nil {
		t.Fatalf("the move has begun: %s", next.Encode())
	}
	o.Reports["n0"].Applied++
	if next := Advance(l, o); next == nil || next.Groups[0].Move == nil {
		t.Fatal("the move has not begun")
	}
}

func TestAFileThatDiffersFromTheRaftMembersIsRefused(t *testing.T) {
	file := build(make([]string, 4), []int{0, 1, 2})
	o := healthy(file)
	if err := o.CheckVoters(&file.Groups[0], true); err != nil {
		t.Fatal(err)
	}
	o.Reports["n0"].Members[0].Voters = []string{"n0", "n1", "n3"}
	if err := o.CheckVoters(&file.Groups[0], true); err == nil || !strings.Contains(err.Error(), "correct the file") {
		t.Fatal(err)
	}
}

func TestAVoterThatTheLayoutLacksIsRefused(t *testing.T) {
	l := build(make([]string, 4), []int{0, 1, 2})
	o := healthy(l)
	o.Reports["n0"].Members[0].Voters = []string{"n0", "n1", "n2", "n3"} // after raftmq raft add-peer
	if _, err := Apply(l, &Command{RemoveNodes: []string{"n0"}}, o); err == nil || !strings.Contains(err.Error(), "n3 is a voter") {
		t.Fatal(err)
	}
}
