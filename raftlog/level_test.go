package raftlog

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/internal/wire"
)

// TestTheLeaderKnowsWhatAllMembersKnow replaces the programs of a group one by one, and then puts an old one back.
func TestTheLeaderKnowsWhatAllMembersKnow(t *testing.T) {
	var group atomic.Uint32
	group.Store(1)
	programs := map[string]uint32{"n0": 1, "n1": 1, "n2": 1}
	bubbleOf(t, func(o *Options) { o.Level, o.GroupLevel = programs[o.Name], group.Load }, func(t *testing.T, c *testCluster) {
		install := func(name string, level uint32) {
			c.kill(name)
			programs[name] = level
			c.start(name)
			c.sendTexts(name, 3)
		}
		known := func(level uint32) func() bool {
			return func() bool { l := c.leader(); return l != nil && l.node.KnownLevel() == level }
		}
		for _, p := range c.peers {
			c.until("a leader that has met the others", 10*time.Second, known(1))
			install(p.Name, 2)
		}
		c.until("level 2 on all", 10*time.Second, known(2))
		group.Store(2)

		late := c.followers()[0].name
		install(late, 1)
		c.until("the old program to be refused", 10*time.Second, func() bool {
			for _, m := range c.waitLeader().node.Status().Members {
				if strings.Contains(m.Refused, "knows feature level 1, the group has 2") {
					return true
				}
			}
			return false
		})
		install(late, 2)
		c.converged(10 * time.Second)
	})
}

// A member that is alone has nobody who would refuse an old program.
func TestAnOldProgramDoesNotGoOnAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, "n0")
		start := func(level uint32) *testNode {
			c.tune = func(o *Options) { o.Level, o.GroupLevel = level, func() uint32 { return 2 } }
			return c.start("n0")
		}
		start(2)
		c.sendTexts("new", 3)
		c.stop("n0")
		old := start(1)
		select {
		case err := <-old.ended:
			old.ended <- nil
			if !errors.Is(err, wire.ErrTooOld) {
				t.Errorf("the old program ended with %v", err)
			}
		case <-time.After(10 * time.Second):
			t.Error("the old program goes on")
		}
		c.stop("n0")
		start(2)
		c.sendTexts("again", 3)
	})
}

// A backup never has an entry of a higher level than it says: the group may be raised while the manifest is made.
func TestABackupSaysTheLevelOfItsLastEntry(t *testing.T) {
	var raise atomic.Pointer[func()]
	var level atomic.Uint32
	level.Store(1)
	looked := func() uint32 {
		now := level.Load()
		if do := raise.Swap(nil); do != nil {
			(*do)()
		}
		return now
	}
	bubbleOf(t, func(o *Options) { o.Level, o.GroupLevel = 2, looked }, func(t *testing.T, c *testCluster) {
		c.sendTexts("before", 3)
		leader, raised := c.leader().node, offset.Index(0)
		do := func() {
			c.sendTexts("raised", 1)
			raised = leader.Status().AppliedIndex
			level.Store(2)
		}
		raise.Store(&do)
		b, err := leader.Backup(t.Context(), 1, "v0")
		if err != nil {
			t.Fatal(err)
		}
		defer b.Close()
		if m := b.Manifest; raised == 0 || (m.LastIndex >= raised && m.Level < 2) {
			t.Errorf("entry %d is of level 2; the backup has entries to %d and says level %d", raised, m.LastIndex, m.Level)
		}
	})
}
