package layout

import (
	"strings"
	"testing"
)

func TestBalancingKeepsMembersOnDifferentMachines(t *testing.T) {
	for _, zone := range []string{"", "a"} {
		l := build(make([]string, 5), []int{0, 1, 2}, []int{0, 1, 2}, []int{0, 1, 2}, []int{0, 1, 3})
		for i, machine := range []string{"m0", "m1", "m2", "m0", "m1"} {
			l.registerNode(&l.Nodes[i], &Registration{Machine: machine, Zone: zone})
		}
		var err error
		if l.Pending, err = Plan(l, true, everyNode); err != nil {
			t.Fatal(err)
		}
		for _, g := range l.Final().Groups {
			machines := map[string]bool{}
			for _, node := range g.Wanted() {
				machines[l.Node(node).Machine] = true
			}
			if len(machines) != 3 {
				t.Errorf("in zone %q, %s runs on %v", zone, g.Name, g.Wanted())
			}
		}
	}
}

func TestAZoneFromTheOperatorOutranksADeclaredOne(t *testing.T) {
	l, declared := build([]string{""}, []int{0}), &Registration{}
	n := &l.Nodes[0]
	o := &Observed{Reports: map[string]*Report{n.Name: {Own: declared}}}
	for _, step := range []struct {
		given, declared, want string
		conflicts             bool
	}{
		{declared: "eu.west", want: "eu.west"},
		{declared: "b", want: "b"}, // the pod has moved
		{want: "b"},
		{given: "c", declared: "b", want: "c", conflicts: true},
		{declared: "d", want: "c", conflicts: true},
		{want: "c"},
		{given: "d", declared: "d", want: "d"},
		{declared: "e", want: "e"},
	} {
		if err := (draft{l}).addNode(Node{Name: n.Name, Zone: step.given}, false); err != nil {
			t.Fatal(err)
		}
		declared.Zone = step.declared
		l.register(o)
		if note := Describe(l, o).Nodes[0].Problem; n.Zone != step.want || strings.Contains(note, "NODE_ZONE") != step.conflicts {
			t.Fatalf("%+v: the zone is %q, and the note %q", step, n.Zone, note)
		}
	}
}
