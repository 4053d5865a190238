package layout

import (
	"strings"
	"testing"
)

const outside = "192.168.0.0/16"

// withViews returns four nodes, and two broker groups on the first three whose members have a client view.
func withViews(host func(node string) string) *Layout {
	l := build([]string{"", "", "", ""}, []int{0, 1, 2}, []int{0, 1, 2})
	for _, g := range l.Groups {
		for i, m := range g.Members {
			g.Members[i].Views = ViewsOf(map[string]string{outside: join(host(m.Node), m.clientPort())})
		}
	}
	return l
}

func TestANewMemberNeedsTheViewsOfItsClients(t *testing.T) {
	l := withViews(func(node string) string { return node + ".outside" })
	for _, c := range []Command{{RemoveNodes: []string{"n2"}}, {Balance: true}, {AddGroup: &NewGroup{Name: "g2", Nodes: []string{"n3"}}}} {
		if _, err := Apply(l, &c, healthy(l)); err == nil || !strings.Contains(err.Error(), "node add n3 --client-view "+outside) {
			t.Errorf("%+v: %v", c, err)
		}
		mustApply(t, mustApply(t, l, Command{AddNode: &Node{Name: "n3", Views: outside + "=h"}}), c)
	}
	for address, want := range map[Views]string{"h": "h:10921", "h:20911": "h:20921", "fd00::1": "[fd00::1]:10921", "[fd00::1]:7": "[fd00::1]:17",
		"fd00::1:20911": "[fd00::1]:20921"} {
		next := mustApply(t, l, Command{AddNode: &Node{Name: "n3", Views: "192.168.7.7/16=" + address}})
		next = mustApply(t, next, Command{RemoveNodes: []string{"n2"}})
		if got := next.MemberViews(next.Final().Groups[1].Member("n3"))[outside]; got != want {
			t.Errorf("%s: the second broker group is at %s, want %s", address, got, want)
		}
		if _, err := Apply(next, &Command{AddNode: &Node{Name: "n3", Views: outside + "="}}, healthy(next)); err == nil {
			t.Error("a view that a queued move needs was deleted")
		}
	}
}

func TestANewMemberSharesTheViewOfALoadBalancer(t *testing.T) {
	l := mustApply(t, withViews(func(string) string { return "balancer" }), Command{RemoveNodes: []string{"n2"}}).Final()
	if got := l.MemberViews(l.Groups[0].Member("n3"))[outside]; got != "balancer:10911" {
		t.Fatal(got)
	}
}

func TestBadViewsAreRefused(t *testing.T) {
	for _, entry := range []string{"", outside, "net=h", outside + "=h:0", outside + "=h:70000", outside + "=h:x", outside + "=a;b", outside + "=:1"} {
		if _, err := ParseViews([]string{entry}); err == nil {
			t.Errorf("%q is accepted", entry)
		}
	}
}

func TestWhichFilesDescribeAnotherSite(t *testing.T) {
	l := build([]string{"", "", "", ""}, []int{0, 1, 2}, []int{1, 2, 3})
	l.NameServers = []string{"ns:9876"}
	for i := range l.Nodes {
		l.Nodes[i].Registered = true
	}
	for _, c := range []struct {
		name, nameServer        string
		moved                   []int
		readdressed, leftBehind bool // n0, which is a peer, and n3, which is not
	}{
		{"the same file", "ns:9876", nil, false, false},
		{"other NameServers", "new:9876", nil, false, false},
		{"this node moves", "ns:9876", []int{0}, false, false},
		{"the other nodes have moved", "new:9876", []int{1, 2}, false, false},
		{"this node moves, to other NameServers", "new:9876", []int{0}, true, false},
		{"all peers move", "ns:9876", []int{0, 1, 2}, true, true},
	} {
		file := l.Clone()
		file.Nodes, file.Groups, file.NameServers = file.Nodes[:3], file.Groups[:1], []string{c.nameServer}
		for _, i := range c.moved {
			file.Groups[0].Members[i].Rehost(&file.Nodes[i], "new", "new")
			file.Nodes[i].rehost(Hosts{"new", "new"})
		}
		seen := l.SeenBy(file, "n0")
		if l.IsReaddressed(file, "n0") != c.readdressed || l.IsLeftBehind(file, "n3") != c.leftBehind || seen.Node("n3").HasAddress() == c.readdressed {
			t.Errorf("%s: n0 sees %s", c.name, seen.Encode())
		}
	}
}

func TestOnlyANodeChangesItsAddresses(t *testing.T) {
	stale := build([]string{"", "", ""}, []int{0, 1, 2}, []int{0, 1, 2})
	file := stale.Clone()
	file.Groups = file.Groups[:1]
	for i := range file.Nodes {
		file.Groups[0].Members[i].Rehost(&file.Nodes[i], "new", "raft.new")
		file.Nodes[i].Host, file.Nodes[i].RaftHost = "new", "raft.new"
	}
	o, own := healthy(stale), RegistrationOf(file, "n1")
	o.Reports["n1"].Own = own
	l := Advance(stale, o)
	if l.HasElsewhere("n1", own) || Advance(l, o) != nil || l.Node("n0").Host == "new" {
		t.Fatalf("%s", l.Encode())
	}
	l.Merge(stale)
	if unlisted := l.Groups[1].Member("n1"); l.HasElsewhere("n1", own) || unlisted.Client != "new:10921" || unlisted.Raft != "raft.new:40921" {
		t.Fatalf("%s", l.Encode())
	}
}
