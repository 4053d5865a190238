package raftlog

import (
	"errors"
	"io/fs"
	"slices"
	"testing"
	"time"

	ids "github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/internal/vfs"
)

func openSurvivor(tn *testNode) (*Survivor, error) {
	return OpenSurvivor(Options{FS: tn.fs, Dir: "data", RealDir: tn.real, Group: "g", Name: tn.name})
}

// TestAGroupIsRecoveredFromOneMember: two of three are gone for ever. The third goes on with all that it has, those that were given up can
// do it no harm when they return after all, and a new one joins.
func TestAGroupIsRecoveredFromOneMember(t *testing.T) {
	bubble(t, func(t *testing.T, c *testCluster) {
		want := c.sendTexts("a", 40)
		c.converged(time.Second)
		if _, err := openSurvivor(c.nodes["n0"]); !errors.Is(err, vfs.ErrLocked) {
			t.Errorf("the survivor runs: %v", err)
		}
		for _, p := range c.peers {
			c.kill(p.Name)
		}
		if _, err := openSurvivor(&testNode{name: "n0", fs: vfs.NewMem()}); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("there is no survivor: %v", err)
		}
		s, err := openSurvivor(c.nodes["n0"])
		if err != nil {
			t.Fatal(err)
		}
		if len(s.Voters) != 3 || !slices.Contains(s.Voters, s.ID) || int(s.LastIndex) < len(want) || s.LastAppended.IsZero() {
			t.Errorf("the survivor: %+v", s)
		}
		if err := errors.Join(s.Recover(), s.Close()); err != nil {
			t.Fatal(err)
		}

		survivor := c.start("n0")
		c.until("it leads alone", time.Second, survivor.node.LeaseValid)
		contains(t, survivor.state.all(), want)
		term := survivor.node.Status().Term
		if term < recoveryTerms {
			t.Errorf("term %d could have been one of the old group", term)
		}
		want = append(want, c.sendTexts("b", 10)...)

		given := []*testNode{c.start("n1"), c.start("n2")} // a majority of the old group
		c.pass(10 * time.Second)
		for _, old := range given {
			if err := old.node.dir.checkQuarantine(nil); !errors.Is(err, ErrSuperseded) || !errors.Is(err, ErrQuarantined) || old.node.fate.failed.Err() == nil {
				t.Errorf("%s has met the recovered member: %v", old.name, err)
			}
		}
		if now := survivor.node.Status(); !survivor.node.LeaseValid() || now.Term != term {
			t.Errorf("the old members disturbed it: %+v", now)
		}
		c.kill("n1")
		c.kill("n2")

		c.wipe("n1")
		c.wipe("n2")
		for _, name := range []string{"n1", "n2"} {
			c.start(name)
			if err := survivor.node.AddMember(t.Context(), name, name+":"+testPort, true); err != nil {
				t.Fatal(err)
			}
		}
		contains(t, c.converged(time.Second), want)
		c.kill("n0")
		c.waitLeader()
		want = append(want, c.sendTexts("c", 10)...)
		c.start("n0")
		contains(t, c.converged(3*time.Second), want)
	})
}

// A crash after the last entry was written, and before that was noted, repeats the step.
func TestARecoveryThatIsInterrupted(t *testing.T) {
	bubble(t, func(t *testing.T, c *testCluster) {
		want := c.sendTexts("a", 10)
		c.converged(time.Second)
		for _, p := range c.peers {
			c.kill(p.Name)
		}
		for _, step := range []func(*Survivor) error{(*Survivor).Recover, again} {
			s, err := openSurvivor(c.nodes["n1"])
			if err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(step(s), s.Close()); err != nil {
				t.Fatal(err)
			}
			survivor := c.start("n1")
			c.until("it leads alone", time.Second, survivor.node.LeaseValid)
			contains(t, survivor.state.all(), want)
			c.kill("n1")
		}
	})
}

func again(s *Survivor) error {
	return s.dir.update(func(id *identity) error {
		id.Recovering = true
		return nil
	})
}

// The operator may prefer the data of a member that a recovery has superseded, whatever the clocks say.
func TestASupersededMemberCanBeRecovered(t *testing.T) {
	bubble(t, func(t *testing.T, c *testCluster) {
		want := c.sendTexts("a", 5)
		c.converged(time.Second)
		n := c.nodes["n1"].node
		own, tomorrow := ids.ParseLineage(n.Lineage()), time.Now().Add(24*time.Hour)
		later := own.Successor(ids.Recovered, tomorrow)
		for _, l := range []ids.Lineage{own, {0xff}, own.Successor(ids.Copied, tomorrow), later} {
			if got := n.Supersede(l.String(), "the test"); got != (l == later) {
				t.Fatalf("%s supersedes it: %v", l, got)
			}
		}
		for _, p := range c.peers {
			c.kill(p.Name)
		}
		s, err := openSurvivor(c.nodes["n1"])
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(s.Recover(), s.Close()); err != nil {
			t.Fatal(err)
		}
		survivor := c.start("n1")
		c.until("it leads alone", time.Second, survivor.node.LeaseValid)
		contains(t, survivor.state.all(), want)
		if now := ids.ParseLineage(survivor.node.Lineage()); !now.Supersedes(later) {
			t.Errorf("%s does not supersede %s", now, later)
		}
	})
}

func TestACopyThatHasNeverRunStaysACopy(t *testing.T) {
	for pending, want := range map[bool]ids.Origin{true: ids.Copied, false: ids.Recovered} {
		id := identity{Lineage: restoredLineage("", true), Recovering: pending}
		if got := ids.Lineage(id.recoveredLineage("")).Origin(); got != want {
			t.Errorf("with Recovering = %v, the origin is %d, want %d", pending, got, want)
		}
	}
}
