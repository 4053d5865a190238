package layout

import (
	"slices"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/identity"
)

func (w *world) mustApply(t *testing.T, c Command) {
	t.Helper()
	if err := w.apply(c); err != nil {
		t.Fatal(err)
	}
}

func TestANewLeaderHearsTheNodesBeforeItChooses(t *testing.T) {
	w := newWorld(5, []int{0, 1, 2})
	w.settle()
	w.down["n4"] = true
	o := w.observe()
	o.Heard, o.Complete = false, false
	for _, c := range []Command{{RemoveNodes: []string{"n2"}}, {Members: &MemberCount{Count: 1}}, {AddGroup: &NewGroup{Name: "g1"}}, {Cancel: true}} {
		if _, err := Apply(w.l, &c, o); err != ErrUnheard {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestIgnoringSpaceForOneMemberEndangersNoOtherDisk(t *testing.T) {
	w := newWorld(5, []int{0, 1, 2}, []int{0, 1, 3})
	w.settle()
	w.mustApply(t, Command{RemoveNodes: []string{"n2"}})
	w.mustApply(t, Command{AddMember: &MemberChange{Group: "g1", Node: "n4"}, IgnoreSpace: true})
	added := Move{Group: "g1", To: "n4"}
	if w.l.IgnoresSpace(w.l.Pending[0]) || !w.l.IgnoresSpace(added) {
		t.Errorf("%s", w.l.Encode())
	}
	w.settle()
	if w.l.IgnoresSpace(added) {
		t.Error("the consent outlasts the copy")
	}
}

func TestTheSurvivorOfARecoveryIsNotRemoved(t *testing.T) {
	for _, survivor := range []string{"n0", "n1", "n2"} {
		w := newWorld(3, []int{0, 1, 2})
		w.settle()
		w.mustApply(t, Command{Members: &MemberCount{Count: 1}})
		w.reconcile()
		w.down = map[string]bool{"n0": true, "n1": true, "n2": true}
		w.down[survivor], w.lineage = false, identity.Lineage{}.Successor(identity.Recovered, time.Unix(1, 0)).String()
		w.found("g0", survivor)
		w.settle()
		if !slices.Contains(w.l.Groups[0].Wanted(), survivor) {
			t.Errorf("%s is drained: %s", survivor, w.l.Encode())
		}
	}
}

func TestMembersThatAreDownMoveFirst(t *testing.T) {
	w := newWorld(5, []int{0, 1, 2})
	w.settle()
	w.down["n2"] = true
	w.mustApply(t, Command{RemoveNodes: []string{"n1", "n2"}})
	if w.l.Pending[0].From != "n2" {
		t.Errorf("%+v", w.l.Pending)
	}
}

func TestAMemberForANodeThatIsDownKeepsNoCommandWaiting(t *testing.T) {
	w := newWorld(4, []int{0, 1, 2})
	w.settle()
	w.down["n3"] = true
	w.mustApply(t, Command{AddMember: &MemberChange{Group: "g0", Node: "n3"}})
	if moves := Describe(w.l, w.observe()).Moves; !moves[0].Blocked {
		t.Errorf("%+v", moves)
	}
}

func TestADeadMemberGoesInPlaceOfARunningOne(t *testing.T) {
	w := newWorld(3, []int{0, 1, 2})
	w.settle()
	w.mustApply(t, Command{Members: &MemberCount{Count: 1}})
	chosen := w.wanted("g0")
	w.down[chosen] = true
	w.settle()
	w.mustApply(t, Command{RemoveNodes: []string{chosen}})
	w.settle()
	if w.l.IsBusy() || w.l.Has(chosen) || len(w.raft["g0"]) != 1 {
		t.Errorf("%s", w.l.Encode())
	}
}

func TestTheLastVoterIsNotDrained(t *testing.T) {
	w := newWorld(3, []int{0, 1, 2})
	w.settle()
	w.mustApply(t, Command{Members: &MemberCount{Count: 1}})
	w.found("g0", without([]string{"n0", "n1", "n2"}, w.wanted("g0"))...)
	w.settle()
	if w.l.IsBusy() || w.wanted("g0") != w.raft["g0"][0].Node {
		t.Errorf("%s", w.l.Encode())
	}
}

func TestAMoveCopiesAgainIfItsNewMemberIsWipedAtTheEnd(t *testing.T) {
	w := newWorld(3, []int{0, 1})
	w.settle()
	w.mustApply(t, Command{RemoveNodes: []string{"n1"}})
	for w.reconcile() && w.l.Groups[0].Move.Phase != Removing {
		w.work()
	}
	w.disks["n2"]++
	w.settle()
	if w.l.IsBusy() || w.l.Has("n1") {
		t.Errorf("%s", w.l.Encode())
	}
}

func TestACreationWithTooFewNodesKeepsNoCommandWaiting(t *testing.T) {
	w := newWorld(3, []int{0})
	w.l.Groups = append(w.l.Groups, Group{Name: "g1", Retired: true, Creation: &Creation{Next: []string{"n0", "n1", "n2"}}})
	w.mustApply(t, Command{RemoveNodes: []string{"n2"}})
	w.settle()
	if !Describe(w.l, w.observe()).Moves[0].Blocked {
		t.Errorf("%s", w.l.Encode())
	}
}
