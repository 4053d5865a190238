package layout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/raftmq/raftmq/internal/identity"
)

const firstLineage = "00112233445566778899aabbccddeeff"

// world is a layout with a model of the Raft members and the nodes.
type world struct {
	l, file   *Layout
	raft      map[string][]Peer // by broker group
	lineage   string
	recovered map[string]string // by broker group, what replaces lineage
	down      map[string]bool
	disks     map[string]int // by node, how often it was wiped
	steps     map[string]Step
}

func newWorld(nodes int, groups ...[]int) *world {
	w := &world{
		l: build(make([]string, nodes), groups...), lineage: firstLineage,
		raft: map[string][]Peer{}, down: map[string]bool{}, disks: map[string]int{}, steps: map[string]Step{},
		recovered: map[string]string{},
	}
	w.file = w.l.Clone()
	for _, g := range w.l.Groups {
		w.found(g.Name, g.Wanted()...)
	}
	return w
}

func (w *world) peer(node string) Peer {
	return Peer{Node: node, Instance: fmt.Sprint(node, "@", w.disks[node]), Voter: true}
}

func (w *world) found(group string, nodes ...string) {
	w.raft[group] = nil
	for _, node := range nodes {
		w.raft[group] = append(w.raft[group], w.peer(node))
	}
}

func (w *world) lineageOf(group string) string { return cmp.Or(w.recovered[group], w.lineage) }

// recover makes a running member the only one of its broker group, and empties the others.
func (w *world) recover(group, node string) {
	if slices.Contains(w.raft[group], w.peer(node)) && !w.down[node] {
		w.reconcile()
		w.recovered[group] = identity.ParseLineage(w.lineageOf(group)).Successor(identity.Recovered, time.Unix(1, 0)).String()
		w.found(group, node)
		w.reconcile()
	}
}

// lacksVotes reports whether the leader must not go on with a move that takes a vote away.
func (w *world) lacksVotes(g *Group, m Move) bool {
	isMissing := func(node string) bool { count, _ := instancesOn(w.raft[g.Name], node); return count == 0 }
	return !isMissing(m.From) && slices.ContainsFunc(w.l.RequiredVoters(g), isMissing)
}

// leader returns the first running member, or "" without a majority.
func (w *world) leader(peers []Peer) string {
	if alive := slices.DeleteFunc(slices.Clone(peers), func(p Peer) bool { return w.down[p.Node] || p != w.peer(p.Node) }); len(alive) > len(peers)/2 {
		return alive[0].Node
	}
	return ""
}

func (w *world) observe() *Observed {
	o := &Observed{Reports: map[string]*Report{}, Steps: w.steps, Retired: map[string]bool{}, Complete: true, Heard: true, Reconciles: true, File: w.file}
	for _, n := range w.file.Nodes {
		r := &Report{Node: n.Name, ID: w.l.ID, Version: w.l.Version, Applied: w.l.Version}
		for group, peers := range w.raft {
			o.Retired[group] = false
			m := MemberReport{Group: group, Instance: w.peer(n.Name).Instance}
			if slices.Contains(peers, w.peer(n.Name)) {
				m.Lineage, m.LogEnd = w.lineageOf(group), 1
			} else if g := w.l.Group(group); g == nil || !g.RunsOn(n.Name) {
				continue
			}
			if w.leader(peers) == n.Name {
				m.Term, m.Level, m.Peers = 1, ReconcileLevel, peers
				for _, p := range peers {
					m.Voters = append(m.Voters, p.Node)
				}
			}
			r.Members = append(r.Members, m)
		}
		if !w.down[n.Name] {
			o.Reports[n.Name] = r
		}
	}
	return o
}

// work does what the agents do for the present layout.
func (w *world) work() {
	for _, g := range w.l.Groups {
		if w.raft[g.Name] == nil && g.Creation != nil && !g.Retired && !slices.ContainsFunc(g.Wanted(), func(node string) bool { return w.down[node] }) {
			w.found(g.Name, g.Wanted()...)
		}
		for _, m := range g.Work() {
			peers, adds := slices.Clone(w.raft[g.Name]), m.To != "" && m.Phase != Removing
			if adds {
				peers = append(slices.DeleteFunc(peers, func(p Peer) bool { return p.Node == m.To }), w.peer(m.To))
			} else if w.lacksVotes(&g, m) {
				continue
			} else if m.Phase == Removing {
				peers = slices.DeleteFunc(peers, func(p Peer) bool { return p.Node == m.From })
			}
			if w.leader(w.raft[g.Name]) != "" && w.leader(peers) != "" && !(adds && w.down[m.To]) {
				w.raft[g.Name], w.steps[m.StepKey()] = peers, Step{Move: m, Done: true, Lineage: w.lineageOf(g.Name)}
			}
		}
	}
}

func (w *world) reconcile() (changed bool) {
	o := w.observe()
	for _, g := range w.l.Groups {
		if m := g.Move; m != nil && m.Phase == Draining && o.isUp(m.From) {
			find(o.Reports[m.From].Members, func(r *MemberReport) bool { return r.Group == g.Name }).Drained = m.ID
		}
	}
	next := Reconcile(w.l, o)
	w.l = cmp.Or(next, w.l)
	return next != nil
}

func (w *world) settle() {
	for range 500 {
		w.work()
		if !w.reconcile() {
			return
		}
	}
	panic("the layout keeps changing: " + string(w.l.Encode()))
}

func (w *world) apply(c Command) error {
	next, err := Apply(w.l, &c, w.observe())
	w.l = cmp.Or(next, w.l)
	return err
}

func (w *world) wanted(group string) string {
	return strings.Join(slices.Sorted(slices.Values(w.l.Group(group).Wanted())), " ")
}

// check requires invariants 2 and 7.
func (w *world) check(t *rapid.T) {
	Describe(w.l, w.observe())
	for _, m := range w.l.Moves() {
		if !w.l.Group(m.Group).RunsOn(m.From) || (m.Phase == Queued && !w.l.Has(m.To)) {
			t.Fatalf("release 0.7 would misread %+v in %s", m, w.l.Encode())
		}
	}
	for group, peers := range w.raft {
		for _, p := range peers {
			if !w.l.Group(group).RunsOn(p.Node) || !w.l.Has(p.Node) {
				t.Fatalf("%s votes in %s, and is dropped from %s", p.Node, group, w.l.Encode())
			}
		}
	}
}

func TestAnyCommandsAndFaultsEndWithTheWantedMembers(t *testing.T) {
	if testing.Short() {
		t.Skip("takes about a second")
	}
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(6, []int{0, 1, 2}, []int{1, 2, 3})
		w.settle()
		actions, byHand := []string{"command", "work", "reconcile", "command", "reconcile", "switch", "wipe"}, rapid.Bool().Draw(t, "by hand")
		if byHand {
			actions = append(actions, "recover", "remove-peer")
		}
		for range 40 {
			node := fmt.Sprint("n", rapid.IntRange(0, 5).Draw(t, "node"))
			member := &MemberChange{Group: fmt.Sprint("g", rapid.IntRange(0, 2).Draw(t, "group")), Node: node}
			switch rapid.SampledFrom(actions).Draw(t, "action") {
			case "command":
				_ = w.apply(rapid.SampledFrom([]Command{ // a refusal is as good as any other result
					{RemoveNodes: []string{node}}, {Cancel: true}, {Balance: true}, {AddNode: &Node{Name: node}}, {AddGroup: &NewGroup{Name: "g2"}},
					{Members: &MemberCount{Count: 1}}, {Members: &MemberCount{Count: 3}}, {Members: &MemberCount{Count: 5}},
					{AddMember: member}, {RemoveMember: member}, {RepairMember: member},
				}).Draw(t, "command"))
			case "work":
				w.work()
			case "reconcile":
				w.reconcile()
			case "switch":
				w.down = map[string]bool{node: !w.down[node]}
			case "recover":
				w.recover(member.Group, node)
			case "remove-peer":
				rest := slices.DeleteFunc(slices.Clone(w.raft[member.Group]), func(p Peer) bool { return p.Node == node })
				if w.leader(w.raft[member.Group]) != "" && w.leader(rest) != "" && !w.l.Group(member.Group).Move.involves(node) {
					w.raft[member.Group] = rest
				}
			case "wipe":
				w.disks = map[string]int{"n1": w.disks["n1"] + 1}
			}
			w.check(t)
		}
		clear(w.down)
		if dead := rapid.SampledFrom([]string{"", "n0", "n2", "n4"}).Draw(t, "dead"); dead != "" {
			w.down[dead] = true
			if w.apply(Command{RemoveNodes: []string{dead}}) != nil {
				clear(w.down)
			}
		}
		w.settle()
		if n := find(w.l.Nodes, func(n *Node) bool { return n.State == Leaving }); n != nil && byHand { // its plan is outdated
			if w.apply(Command{RemoveNodes: []string{n.Name}}) != nil {
				return
			}
			w.settle()
		}
		w.check(t)
		status := Describe(w.l, w.observe())
		if slices.ContainsFunc(status.Moves, func(m MoveStatus) bool { return m.Kind == Create && m.Blocked }) {
			return // too few nodes are left
		}
		for _, s := range status.Groups {
			if g := w.l.Group(s.Name); (w.leader(w.raft[s.Name]) == "" && g.Creation == nil) ||
				slices.ContainsFunc(g.Members, func(m Member) bool { return m.Held != "" }) {
				return
			}
		}
		for _, g := range status.Groups {
			if len(g.Missing) > 0 || len(g.Wanted) != len(w.raft[g.Name]) || w.l.IsBusy() ||
				slices.ContainsFunc(w.l.Nodes, func(n Node) bool { return n.State == Leaving }) {
				t.Fatalf("%+v\nRaft has %v\n%s", status.Moves, w.raft, w.l.Encode())
			}
		}
	})
}

func TestTheFirstLayoutHasTheMembersOfRaft(t *testing.T) {
	recovered := identity.Lineage{}.Successor(identity.Recovered, time.Unix(1, 0)).String()
	for _, tt := range []struct{ name, lineage, raft, want string }{
		{"a peer is only in the file", firstLineage, "n0 n1", "n0 n1"},
		{"a member is only in its own file", firstLineage, "n3 n0 n1", "n0 n1 n3"},
		{"members are missing after a recovery", recovered, "n0", "n0 n1 n2"},
	} {
		w := newWorld(4, []int{0, 1, 2})
		w.l, w.lineage = &Layout{}, tt.lineage
		w.found("g0", strings.Fields(tt.raft)...)
		w.l, _ = Restore(nil, "first", w.observe())
		o := w.observe()
		o.Reports["n3"].File = build(make([]string, 4), []int{0, 1, 3})
		w.l = Reconcile(w.l, o)
		w.settle()
		if w.wanted("g0") != tt.want || len(w.raft["g0"]) != len(strings.Fields(tt.want)) || !w.l.Seeded {
			t.Errorf("%s: Raft has %v, and the layout is %s", tt.name, w.raft, w.l.Encode())
		}
	}
}

func TestTheFileAddsBrokerGroupsButNoMembers(t *testing.T) {
	w := newWorld(3, []int{0, 1, 2})
	w.file = build(make([]string, 5), []int{0, 1, 2, 4}, []int{1, 2, 3})
	w.found("g1", "n1", "n2", "n3")
	w.settle()
	if w.wanted("g0") != "n0 n1 n2" || w.wanted("g1") != "n1 n2 n3" || w.l.Has("n4") {
		t.Fatalf("%s", w.l.Encode())
	}
}

func TestTheFileOfABrokerGroupThatNeverRanCanBeCorrected(t *testing.T) {
	w := newWorld(3, []int{0}, []int{0, 1, 2})
	delete(w.raft, "g1")
	w.l.Groups[1].Provisional, w.file = true, build(make([]string, 1), []int{0}, []int{0})
	w.settle()
	if w.l.Group("g1") != nil || w.l.Has("n1") {
		t.Fatalf("%s", w.l.Encode())
	}
}

func TestOnlyEmptyMembersAreRepairedAfterARecovery(t *testing.T) {
	w := newWorld(3, []int{0, 1, 2})
	w.settle()
	w.lineage = identity.Lineage{}.Successor(identity.Recovered, time.Unix(1, 0)).String()
	w.found("g0", "n0")
	o := w.observe()
	o.Reports["n2"].Members[0].Lineage = firstLineage
	w.l = Reconcile(w.l, o)
	if work := w.l.Groups[0].Work(); len(work) != 1 || work[0].To != "n1" || w.wanted("g0") != "n0 n1 n2" {
		t.Fatalf("%s", w.l.Encode())
	}
}

func TestALostBrokerGroupBlocksNoOther(t *testing.T) {
	w := newWorld(6, []int{0, 1, 2}, []int{1, 2, 3}, []int{0, 1, 3})
	w.settle()
	w.down["n2"], w.down["n3"] = true, true
	if err := w.apply(Command{RemoveNodes: []string{"n2", "n3"}}); err != nil {
		t.Fatal(err)
	}
	w.settle()
	o := w.observe()
	if moves := Describe(w.l, o).Moves; len(moves) != 2 || slices.ContainsFunc(moves, func(m MoveStatus) bool { return m.Group != "g1" || !m.Blocked }) {
		t.Fatalf("%+v", moves)
	}
	o.Retired["g1"] = true
	if l := Reconcile(w.l, o); l.IsBusy() || l.Has("n2") || l.Has("n3") {
		t.Fatalf("after it is given up: %s", l.Encode())
	}
}

func TestALateCopyOfTheLayoutIsMerged(t *testing.T) {
	w := newWorld(4, []int{0, 1, 2}, []int{0, 1, 2})
	w.settle()
	restore := func(stored, cached *Layout) *Layout {
		o := w.observe()
		o.Reports = map[string]*Report{"n1": {ID: cached.ID, Version: cached.Version, Cached: cached}}
		l, err := Restore(stored, "second", o)
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	early := restore(nil, w.l)
	if err := w.apply(Command{RemoveNodes: []string{"n0"}}); err != nil {
		t.Fatal(err)
	}
	w.settle()
	late := w.l
	w.l = restore(early, late)
	w.settle()
	if w.wanted("g1") != "n1 n2 n3" || w.l.Has("n0") || w.l.ID != "second" || restore(w.l, late) != nil {
		t.Fatalf("%s", w.l.Encode())
	}
}

// BenchmarkReconcile is the cost of a report that changes nothing, with 100 broker groups on 30 nodes.
func BenchmarkReconcile(b *testing.B) {
	var groups [][]int
	for i := range 100 {
		groups = append(groups, []int{i % 30, (i + 1) % 30, (i + 2) % 30})
	}
	w := newWorld(30, groups...)
	w.settle()
	for o := w.observe(); b.Loop(); {
		Reconcile(w.l, o)
	}
}

// A broker group that was restored as a copy reports to the original's catalog if its cluster file begins with that.
func TestACopyNeverTakesThePlaceOfASilentBrokerGroup(t *testing.T) {
	for _, isConfirmed := range []bool{false, true} {
		w := newWorld(2, []int{0}, []int{1})
		w.l.Groups[1].Provisional = true
		if isConfirmed {
			w.settle()
		}
		w.down["n1"] = true
		file := build(make([]string, 3), []int{0}, []int{2})
		copied := MemberReport{
			Group: "g1", Instance: "n2@0", Lineage: identity.ParseLineage(firstLineage).Successor(identity.Copied, time.Unix(1, 0)).String(),
			Term: 9, Level: ReconcileLevel, Peers: []Peer{w.peer("n2")},
		}
		for range 3 {
			o := w.observe()
			o.Reports["n2"] = &Report{Node: "n2", ID: w.l.ID, Version: w.l.Version, Members: []MemberReport{copied}, File: file}
			w.l = cmp.Or(Reconcile(w.l, o), w.l)
		}
		if g := w.l.Group("g1"); !slices.Equal(g.Wanted(), []string{"n1"}) || g.Lineage == copied.Lineage {
			t.Errorf("confirmed=%v: the broker group is %+v", isConfirmed, g)
		}
	}
}

func TestRoster(t *testing.T) {
	for name, tt := range map[string]struct {
		group Group
		node  string // of its member; the cluster file has n0
		want  string
	}{
		"added to nodes of the file":       {Group{Lineage: firstLineage}, "n0", "serving"},
		"added to other nodes":             {Group{Lineage: firstLineage, Unlisted: true}, "n1", "serving"},
		"deleted from the file with nodes": {Group{Lineage: firstLineage}, "n1", ""},
		"retired":                          {Group{Lineage: firstLineage, Unlisted: true, Retired: true}, "n0", ""},
		"being created":                    {Group{Creation: &Creation{}}, "n1", "creating"},
		"added, and not heard of yet":      {Group{Unlisted: true}, "n1", "creating"},
		"from a file, and never started":   {Group{Provisional: true}, "n0", ""},
	} {
		tt.group.Name, tt.group.Members = "g", []Member{{Node: tt.node}}
		serving, creating := (&Layout{Groups: []Group{tt.group}}).Roster(build(make([]string, 1), []int{0}))
		if got := strings.Repeat("serving", len(serving)) + strings.Repeat("creating", len(creating)); got != tt.want {
			t.Errorf("%s: %q, want %q", name, got, tt.want)
		}
	}
}
