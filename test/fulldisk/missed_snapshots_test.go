package fulldisk

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/test/simcluster"
)

func logStart(m *simcluster.Member) offset.Index { return m.Broker().Status().Raft.FirstIndex }

func snapshotDir(m *simcluster.Member, index offset.Index) string {
	return path.Join(m.RaftOptions().Dir, "images", fmt.Sprintf("%020d", index))
}

// strandFollower leaves the third member without any snapshot and without a free byte, and has the broker group keep
// only its newest intervals. The member has the first eight intervals, and lacks most of the further ones.
func (c *cluster) strandFollower(further int) *simcluster.Member {
	g := c.Groups[0]
	c.sendIntervals(g, 8)
	c.leaveFree(c.Nodes[2], 0)
	c.Pass(2 * time.Second)
	c.sendIntervals(g, further)
	c.retentionBytes = 3 * interval
	c.Reload()
	c.Pass(time.Minute)
	return g.Members[2]
}

func TestAFollowerWithoutSnapshotsFreesItsDisk(t *testing.T) {
	for name, tt := range map[string]struct {
		further int
		crash   bool
	}{
		"the log begins within its own":             {0, false},
		"the log begins within its own, with crash": {0, true},
		"the log begins after its own":              {12, false},
		"the log begins after its own, with crash":  {12, true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, oneGroup, func(c *cluster) {
				c.start(64, 64, 64)
				allowSnapshots := failSnapshots(c.Nodes[2:])
				m := c.strandFollower(tt.further)
				if logStart(m) == 1 {
					c.T.Fatalf("%s has deleted no log, and has %d bytes free", m, m.Node.FreeBytes())
				}
				allowSnapshots()
				if tt.crash {
					m.Node.Crash()
					m.Node.Boot()
				}
				c.awaitRecovery()
				first := c.awaitLogStart(m)
				c.Until(func() string {
					return simcluster.Unless(slices.Contains(m.Broker().Status().Raft.Images, first), "%s lacks snapshot %d", m, first)
				})
				c.stopAndVerify(m)
			})
		})
	}
}

// The follower's log is all from which the snapshot could be rebuilt after the loss of one more member.
func TestAFollowerKeepsALogThatItsGroupMayNeed(t *testing.T) {
	for name, tt := range map[string]struct {
		missing int  // how many members cannot write snapshots
		damaged bool // the leader's copy
	}{
		"no member has the snapshot":   {missing: 3},
		"only the leader has it":       {missing: 2},
		"one of two copies is damaged": {missing: 1, damaged: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, oneGroup, func(c *cluster) {
				c.start(64, 64, 64)
				g, m := c.Groups[0], c.Groups[0].Members[2]
				allowSnapshots := failSnapshots(c.Nodes[3-tt.missing:])
				c.sendIntervals(g, 8)
				c.retentionBytes = 3 * interval
				c.Reload()
				c.Pass(time.Minute)
				allowRepair := func() {}
				if leader := g.Members[0]; tt.damaged {
					c.Must(leader.Node.Disk.FlipBit(path.Join(snapshotDir(leader, c.awaitLogStart(leader)), "state"), 200))
					allowRepair = failSnapshots(c.Nodes[:1])
				}
				c.leaveFree(m.Node, 0)
				c.Pass(time.Minute)
				if first, retained := logStart(m), g.State().Retained(); first != 1 || retained == 0 {
					c.T.Errorf("the log of %s begins at entry %d and the broker group's at %d, want 1 and a later one", m, first, retained)
				}
				allowRepair()
				allowSnapshots()
				m.Node.SetDiskBytes(64 * mib)
				c.awaitRecovery()
				c.awaitLogStart(m)
			})
		})
	}
}

// No snapshot can be rebuilt from the survivor's log, and there is nobody to copy one from.
func TestASurvivorWithoutSnapshotsFreesItsDisk(t *testing.T) {
	simulate(t, oneGroup, func(c *cluster) {
		c.start(64, 64, 64)
		g, m := c.Groups[0], c.Groups[0].Members[2]
		allowSnapshots := failSnapshots(c.Nodes[2:])
		c.sendIntervals(g, 20)
		c.leaveFree(m.Node, 0)
		c.retentionBytes = 15 * interval
		c.Reload()
		c.Until(func() string { return simcluster.Unless(logStart(m) > 1, "%s has deleted no log", m) })
		c.Nodes[0].Wipe()
		c.Nodes[1].Wipe()
		m.Node.Stop()
		allowSnapshots()
		m.Recover()
		c.keepUnread, c.retentionBytes = false, 8*interval
		c.leaveFree(m.Node, interval)
		m.Node.Boot()
		c.sendIntervals(g, 10)
		c.awaitLogStart(m)
	})
}

// A member removes its file of past configurations if its disk is too full to update it. After the cut, it needs it.
func TestAFollowerWithoutSnapshotsRestartsAfterAMembershipChange(t *testing.T) {
	simulate(t, oneGroup, func(c *cluster) {
		c.start(64, 64, 64)
		g := c.Groups[0]
		allowSnapshots := failSnapshots(c.Nodes[2:])
		allowFile := c.Nodes[2].Disk.AddHook(func(op *vfs.Op) error {
			if op.Kind == vfs.OpWrite && strings.HasSuffix(op.Path, "configurations.tmp") {
				return syscall.ENOSPC
			}
			return nil
		})
		c.Nodes[1].Wipe()
		c.Nodes[1].Boot()
		g.Members[1].Rejoin()
		c.Pass(5 * time.Second)
		allowFile()
		m := c.strandFollower(0)
		m.Node.Stop()
		allowSnapshots()
		m.Node.Boot()
		c.awaitRecovery()
	})
}

func TestAnInterruptedRemovalOfSnapshotsVerifiesAndIsFinished(t *testing.T) {
	simulate(t, oneMember, func(c *cluster) {
		c.start(64)
		g, m := c.Groups[0], c.Groups[0].Members[0]
		c.sendIntervals(g, 8)
		oldest := snapshotDir(m, m.Broker().Status().Raft.Images[0])
		allowRemoval := m.Node.Disk.AddHook(func(op *vfs.Op) error {
			if op.Kind == vfs.OpRemoveAll && op.Path == oldest {
				return syscall.ENOSPC // after which the member empties the snapshot's files
			}
			return nil
		})
		c.retentionBytes = 3 * interval
		c.Reload()
		c.Pass(time.Minute)
		first := c.awaitLogStart(m)
		c.stopAndVerify(m)
		allowRemoval()
		if _, err := m.Node.Disk.Stat(oldest); err != nil {
			c.T.Fatalf("the removal was not interrupted: %v", err)
		}
		c.retentionBytes = 0
		m.Node.Boot()
		c.Pass(time.Minute)
		if images := m.Broker().Status().Raft.Images; images[0] != first {
			c.T.Errorf("got the snapshots %v, want none before %d", images, first)
		}
	})
}

func (c *cluster) stopAndVerify(m *simcluster.Member) {
	c.T.Helper()
	m.Node.Stop()
	o := m.RaftOptions()
	if _, err := state.VerifyDir(m.Node.Disk, o.Dir, o.RealDir); err != nil {
		c.T.Errorf("the files of %s: %v", m, err)
	}
}
