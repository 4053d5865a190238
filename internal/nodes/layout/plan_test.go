package layout

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// build returns a layout of nodes n0, n1, … in the given zones, and of broker groups g0, g1, … on the nodes with the
// given numbers.
func build(zones []string, groups ...[]int) *Layout {
	l := &Layout{ID: "test", Version: 1}
	for i, zone := range zones {
		host := fmt.Sprint("10.0.0.", i)
		l.Nodes = append(l.Nodes, Node{Name: fmt.Sprint("n", i), Host: host, RaftHost: host, Zone: zone, Admin: ":8082", GRPC: ":8081", State: Active})
	}
	for i, nodes := range groups {
		g := Group{Name: fmt.Sprint("g", i)}
		for _, n := range nodes {
			g.Members = append(g.Members, Member{Node: l.Nodes[n].Name, Raft: join(l.Nodes[n].Host, 40911+10*i), Client: join(l.Nodes[n].Host, 10911+10*i)})
		}
		l.Groups = append(l.Groups, g)
	}
	return l
}

func everyNode(string) bool { return true }

func drawLayout(t *rapid.T) *Layout {
	zone := rapid.SampledFrom([]string{"a", "b", "c", "d"})
	if rapid.Bool().Draw(t, "without zones") {
		zone = rapid.Just("")
	}
	zones := rapid.SliceOfN(zone, 1, 9).Draw(t, "zones")
	members := rapid.SliceOfNDistinct(rapid.IntRange(0, len(zones)-1), 1, min(5, len(zones)), rapid.ID)
	l := build(zones, rapid.SliceOfN(members, 1, 12).Draw(t, "groups")...)
	for _, n := range rapid.SliceOfN(rapid.IntRange(0, len(zones)-1), 0, 2).Draw(t, "leaving") {
		l.Nodes[n].State = Leaving
	}
	return l
}

// largestZone returns the most of nodes that share a zone.
func largestZone(l *Layout, nodes []string) int {
	counts := map[string]int{}
	for _, node := range nodes {
		counts[l.Node(node).Zone]++
	}
	return slices.Max(slices.Collect(maps.Values(counts)))
}

func TestPlanProperties(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l, balance := drawLayout(t), rapid.Bool().Draw(t, "balance")
		active := slices.DeleteFunc(l.nodeNames(), func(n string) bool { return l.Node(n).State != Active })
		before := string(l.Encode())
		moves, err := Plan(l, balance, everyNode)
		if again, _ := Plan(l, balance, everyNode); !slices.Equal(moves, again) || string(l.Encode()) != before {
			t.Fatal("Plan is not a pure function")
		}
		fits := !slices.ContainsFunc(l.Groups, func(g Group) bool { return len(g.Members) > len(active) })
		if tooFew := err != nil && strings.Contains(err.Error(), "too few nodes"); tooFew == fits {
			t.Fatalf("the members fit: %t, but Plan returned %v", fits, err)
		}
		if err != nil {
			return
		}
		for _, m := range moves {
			if g := l.Group(m.Group); !g.RunsOn(m.From) || g.RunsOn(m.To) || (!balance && l.Node(m.From).State != Leaving) {
				t.Fatalf("needless or impossible move %+v", m)
			}
		}
		l.Pending = moves
		final := l.Final()
		checkPortsDiffer(t, final)
		for i, g := range final.Groups {
			was, is := l.Groups[i].Wanted(), g.Wanted()
			if len(is) != len(was) || len(without(is, active...)) > 0 {
				t.Fatalf("%s goes from %v to %v", g.Name, was, is)
			}
			if l.Nodes[0].Zone != "" && len(active) > 0 && 2*largestZone(l, was) < len(was) && 2*largestZone(l, is) >= len(is) {
				t.Fatalf("%s no longer survives the loss of a zone", g.Name)
			}
			if balance && largestZone(l, is) > leastCrowded(l, active, len(is)) {
				t.Fatalf("%s could be spread better than %v", g.Name, is)
			}
		}
		if more, err := Plan(final, balance, everyNode); err != nil || len(more) > 0 {
			t.Fatalf("a second plan has %v, %v", more, err)
		}
		for _, a := range active {
			for _, b := range active {
				if balance && l.Node(a).Zone == l.Node(b).Zone && len(final.groupsOn(a)) > len(final.groupsOn(b))+1 {
					t.Fatalf("%s has %v, and %s only %v", a, final.groupsOn(a), b, final.groupsOn(b))
				}
			}
		}
	})
}

// leastCrowded returns the smallest largestZone that size of the nodes can have.
func leastCrowded(l *Layout, nodes []string, size int) int {
	for limit := 1; ; limit++ {
		taken, counts := 0, map[string]int{}
		for _, node := range nodes {
			if counts[l.Node(node).Zone]++; counts[l.Node(node).Zone] <= limit {
				taken++
			}
		}
		if taken >= size {
			return limit
		}
	}
}

func checkPortsDiffer(t *rapid.T, l *Layout) {
	owners := map[string]string{}
	for _, g := range l.Groups {
		for _, m := range g.Members {
			host, port := split(m.Client)
			for _, address := range []string{m.Raft, m.Client, join(host, port-vipOffset)} {
				if other := owners[address]; other != "" {
					t.Fatalf("%s and %s both have %s", other, g.Name, address)
				}
				owners[address] = g.Name
			}
		}
	}
}

func TestNineGroupsSpreadOverSixNodesWithTheFewestMoves(t *testing.T) {
	moves, err := Plan(build(make([]string, 6), slices.Repeat([][]int{{0, 1, 2}}, 9)...), true, everyNode)
	if err != nil || len(moves) != 12 {
		t.Fatalf("%d moves, want the 12 that leave five members on each old node: %v", len(moves), err)
	}
}

func TestZonesComeBeforeEvenNumbers(t *testing.T) {
	l := build([]string{"a", "b", "c", "b", "a"}, []int{0, 1, 2}, []int{4})
	l.Nodes[0].State = Leaving
	if moves, err := Plan(l, false, everyNode); err != nil || moves[0].To != "n4" {
		t.Fatalf("%v, %v; want a move to n4, which is in the zone of n0", moves, err)
	}
}
