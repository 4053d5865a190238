package fulldisk

import (
	"bytes"
	"io"
	"path"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/test/simcluster"
)

func refuseSnapshot(op *vfs.Op) error {
	if op.Kind == vfs.OpWrite && strings.Contains(op.Path, "images/tmp-") {
		return syscall.ENOSPC
	}
	return nil
}

// failSnapshots makes the disks of nodes full whenever a snapshot is written, until the result is called.
func failSnapshots(nodes []*simcluster.Node) (end func()) {
	var ends []func()
	for _, n := range nodes {
		ends = append(ends, n.Disk.AddHook(refuseSnapshot))
	}
	return func() {
		for _, end := range ends {
			end()
		}
	}
}

// awaitLogStart waits until a member's log begins where the broker group's does, and returns that snapshot point.
func (c *cluster) awaitLogStart(m *simcluster.Member) (first offset.Index) {
	c.Until(func() string {
		want := m.Group.State().Retained()
		first = m.Broker().Status().Raft.FirstIndex
		return simcluster.Unless(first == want, "the log of %s begins at entry %d, want %d", m, first, want)
	})
	return first
}

func (c *cluster) readSnapshot(m *simcluster.Member, index offset.Index) []byte {
	r, err := raftlog.OpenImage(m.Node.Disk, m.RaftOptions().Dir, index)
	c.Must(err)
	defer r.Close()
	content, err := io.ReadAll(r)
	c.Must(err)
	return content
}

func TestRetentionPassesSnapshotsThatNoMemberHas(t *testing.T) {
	const diskMiB = 16
	for name, options := range map[string]simcluster.Options{"one member": oneMember, "three members": oneGroup} {
		t.Run(name, func(t *testing.T) {
			simulate(t, options, func(c *cluster) {
				c.keepUnread, c.sendPause = false, time.Second*bodyBytes/interval
				c.start([]int64{diskMiB, diskMiB, diskMiB}[:len(c.Nodes)]...)
				g := c.Groups[0]
				c.sendIntervals(g, 4)
				allowSnapshots := failSnapshots(c.Nodes)
				c.fill(0)
				allowSnapshots()
				c.sendIntervals(g, diskMiB*mib/interval)
				for _, m := range g.Members {
					c.awaitLogStart(m)
				}
			})
		})
	}
}

// startWithoutSnapshots starts one member, and sends intervals whose snapshots it cannot write.
func (c *cluster) startWithoutSnapshots(intervals int) *simcluster.Group {
	c.start(64)
	defer failSnapshots(c.Nodes)()
	c.sendIntervals(c.Groups[0], intervals)
	return c.Groups[0]
}

// A member removes its file of past configurations if its disk is too full to update it.
func TestASnapshotIsRebuiltAfterItsConfigurationIsForgotten(t *testing.T) {
	simulate(t, oneMember, func(c *cluster) {
		g := c.startWithoutSnapshots(8)
		m := g.Members[0]
		m.Node.Stop()
		m.Recover() // which changes the configuration
		m.Node.Boot()
		c.sendIntervals(g, 6)
		m.Node.Stop()
		c.Must(m.Node.Disk.Remove(path.Join(m.RaftOptions().Dir, "configurations")))
		c.retentionBytes = 9 * interval
		m.Node.Boot()
		c.Pass(time.Minute)
		c.awaitLogStart(m)
	})
}

func TestARebuildThatKeepsFailingStopsRemovingSnapshots(t *testing.T) {
	simulate(t, oneMember, func(c *cluster) {
		g := c.startWithoutSnapshots(8)
		c.sendIntervals(g, 6)
		c.Pass(time.Minute)
		before := g.Leader().Broker().Status().Raft.Images
		defer failSnapshots(c.Nodes)()
		c.retentionBytes = 9 * interval
		c.Reload()
		c.Pass(time.Minute)
		// A checkpoint in the middle of the removals asks for one more start of the log.
		if now := g.Leader().Broker().Status().Raft.Images; len(now) < len(before)-2 {
			c.T.Errorf("got the snapshots %v, want all but two of %v", now, before)
		}
	})
}

func TestALaterSnapshotMakesRoomForARebuiltOne(t *testing.T) {
	simulate(t, oneMember, func(c *cluster) {
		g := c.startWithoutSnapshots(8)
		c.sendIntervals(g, 6)
		var freed atomic.Bool
		c.Nodes[0].Disk.AddHook(func(op *vfs.Op) error {
			if op.Kind == vfs.OpRemoveAll && strings.Contains(op.Path, "images/0") {
				freed.Store(true)
			}
			if freed.Load() {
				return nil
			}
			return refuseSnapshot(op)
		})
		c.retentionBytes = 9 * interval
		c.Reload()
		c.Pass(time.Minute)
		first := c.awaitLogStart(g.Leader())
		if _, written := g.State().BoundaryDigest(first); written {
			c.T.Errorf("the member has not missed snapshot %d", first)
		}
	})
}

// The only member that has written the snapshots is down when the others need one.
func TestARebuiltSnapshotEqualsTheOriginal(t *testing.T) {
	simulate(t, oneGroup, func(c *cluster) {
		c.writeTable(64, 1, 1000)
		g := c.Groups[0]
		allowSnapshots := failSnapshots(c.Nodes[:2])
		c.Must(c.send(g, 1))
		c.Must(c.popOne(g, consumers))
		c.sendIntervals(g, 8)
		allowSnapshots()
		c.Nodes[2].Stop()
		c.retentionBytes = 4 * interval
		for _, n := range c.Nodes[:2] {
			n.Reload()
		}
		c.Pass(11 * time.Minute) // the log is kept for a member that is down for ten
		for _, m := range g.Members[:2] {
			first := c.awaitLogStart(m)
			if _, written := m.Broker().State().BoundaryDigest(first); written {
				c.T.Fatalf("%s has not missed snapshot %d", m, first)
			}
			if !bytes.Equal(c.readSnapshot(m, first), c.readSnapshot(g.Members[2], first)) {
				c.T.Errorf("snapshot %d of %s differs from the original", first, m)
			}
		}
	})
}
