package layout

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// withDisks returns the reports of nodes with the given room, and of broker groups with the given sizes.
func withDisks(l *Layout, level uint32, rooms, sizes []int64) *Observed {
	o := &Observed{Reports: map[string]*Report{}}
	for i, n := range l.Nodes {
		o.Reports[n.Name] = &Report{Node: n.Name, Room: &rooms[i]}
	}
	for i, g := range l.Groups {
		r := o.Reports[g.Members[0].Node]
		r.Members = append(r.Members, MemberReport{Group: g.Name, Term: 1, Level: level, MemberBytes: sizes[i], EmptyBytes: 5})
	}
	return o
}

func TestCommandsGoByDiskSpace(t *testing.T) {
	n0 := []string{"n0"}
	for _, c := range []struct {
		name    string
		command Command
		rooms   []int64
		want    string // the nodes of the broker groups afterwards, or the start of the error
	}{
		{"with space the numbers decide", Command{RemoveNodes: n0}, []int64{0, 99, 99}, "[n1][n2][n1]"},
		{"a full node is passed over", Command{RemoveNodes: n0}, []int64{0, 9, 60}, "[n2][n2][n2]"},
		{"the largest is placed first", Command{RemoveNodes: n0}, []int64{0, 30, 30}, "[n2][n2][n1]"},
		{"moves add up", Command{RemoveNodes: n0}, []int64{0, 9, 59}, NoSpace},
		{"the operator insists", Command{RemoveNodes: n0, IgnoreSpace: true}, []int64{0, 0, 0}, "[n1][n2][n1]"},
		{"a balancing does what fits", Command{Balance: true}, []int64{0, 0, 10}, "[n2][n0][n0]"},
		{"a balancing that can do nothing", Command{Balance: true}, []int64{0, 0, 9}, NoSpace},
		{"a new broker group avoids a full node", Command{AddGroup: &NewGroup{Name: "new"}}, []int64{0, 4, 5}, "[n0][n0][n0][n2]"},
		{"a new broker group on a full node", Command{AddGroup: &NewGroup{Name: "new", Nodes: n0}}, []int64{0, 5, 5}, NoSpace},
		{"old members would ignore a rate", Command{Balance: true, Rate: new(int64(1))}, []int64{0, 99, 99}, "the rate cannot"},
	} {
		l := build(make([]string, 3), []int{0}, []int{0}, []int{0})
		next, err := Apply(l, &c.command, withDisks(l, Level, c.rooms, []int64{10, 20, 30}))
		got := fmt.Sprint(err)
		if err == nil {
			got = ""
			for _, g := range next.Final().Groups {
				got += fmt.Sprint(g.Wanted())
			}
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestAcceptedPlansFitAndWaitIfTheSpaceIsGone(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := build([]string{"a", "b", "c", "a", "b", "a"}, []int{0, 1, 2}, []int{0, 1, 2}, []int{0, 4, 2}, []int{3, 1, 2})
		rooms := rapid.SliceOfN(rapid.Int64Range(-5, 60), 6, 6).Draw(t, "rooms")
		o := withDisks(l, LimitsLevel, rooms, rapid.SliceOfN(rapid.Int64Range(1, 20), 4, 4).Draw(t, "sizes"))
		command := rapid.SampledFrom([]Command{{Balance: true}, {RemoveNodes: []string{"n0"}}, {RemoveNodes: []string{"n0", "n1"}}}).Draw(t, "command")
		next, err := Apply(l, &command, o)
		if err != nil {
			if !strings.HasPrefix(err.Error(), NoSpace) {
				t.Fatal(err)
			}
			return
		}
		if Advance(next, o) == nil {
			t.Fatal("no move begins")
		}
		for _, m := range next.Pending {
			room := o.Reports[m.To].Room
			if *room -= o.memberBytes(l.Group(m.Group)); *room < 0 {
				t.Fatalf("%v overfills %s", next.Pending, m.To)
			}
		}
		clear(rooms)
		if Advance(next, o) != nil {
			t.Fatal("a move begins without space")
		}
	})
}
