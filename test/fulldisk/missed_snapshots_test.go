package fulldisk

import (
	"fmt"
	"path"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/test/simcluster"
)

func logStart(m *simcluster.Member) offset.Index { return m.Broker().Status().Raft.FirstIndex }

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
	c.Pass(11 * time.Minute) // the log is kept for a member that is behind for ten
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

// The log is the only thing from which the snapshot can be rebuilt.
func TestNoMemberDeletesItsLogWhileNoneHasTheSnapshot(t *testing.T) {
	simulate(t, oneGroup, func(c *cluster) {
		c.start(64, 64, 64)
		allowSnapshots := failSnapshots(c.Nodes)
		m := c.strandFollower(0)
		if m.Group.State().Retained() == 0 {
			c.T.Fatal("the broker group has removed no log")
		}
		for _, m := range m.Group.Members {
			if first := logStart(m); first != 1 {
				c.T.Errorf("the log of %s begins at entry %d, want 1", m, first)
			}
		}
		allowSnapshots()
		c.awaitRecovery()
		c.awaitLogStart(m)
	})
}

func TestAMemberVerifiesWhileOldSnapshotsAreHalfRemoved(t *testing.T) {
	simulate(t, oneMember, func(c *cluster) {
		c.start(64)
		g, m := c.Groups[0], c.Groups[0].Members[0]
		c.sendIntervals(g, 8)
		oldest := path.Join(m.RaftOptions().Dir, "images", fmt.Sprintf("%020d", m.Broker().Status().Raft.Images[0]))
		allowRemoval := m.Node.Disk.AddHook(func(op *vfs.Op) error {
			if op.Kind == vfs.OpRemoveAll && op.Path == oldest {
				return syscall.ENOSPC // after which the member empties the snapshot's files
			}
			return nil
		})
		c.retentionBytes = 3 * interval
		c.Reload()
		c.Pass(time.Minute)
		c.awaitLogStart(m)
		c.stopAndVerify(m)
		allowRemoval()
		if _, err := m.Node.Disk.Stat(oldest); err != nil {
			c.T.Errorf("the removal was not interrupted: %v", err)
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
