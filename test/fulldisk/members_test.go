package fulldisk

import (
	"context"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/test/simcluster"
)

// sendSlowly sends about size bytes, one interval in each second.
func (c *cluster) sendSlowly(g *simcluster.Group, size int) {
	for range size / interval {
		c.sendBytes(g, interval)
		c.Pass(time.Second)
	}
}

// While a member with a large disk restarts, a commit needs one with a small disk.
func TestARestartDeletesNoUnreadMessagesForASmallDisk(t *testing.T) {
	for name, tt := range map[string]struct {
		sizes    []int64
		restarts int
	}{
		"follower":         {[]int64{100, 100, 8}, 1},
		"leader":           {[]int64{100, 100, 8}, 0},
		"follower of five": {[]int64{100, 100, 100, 8, 8}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, simcluster.Options{Layout: simcluster.Shared(1, len(tt.sizes))}, func(c *cluster) {
				c.keepUnread = false
				c.start(tt.sizes...)
				g, n := c.Groups[0], c.Nodes[tt.restarts]
				c.sendSlowly(g, 6*mib)
				n.Crash()
				c.Pass(time.Minute)
				n.Boot()
				c.Pass(10 * time.Second)
				c.read(g, false)

				n.Crash()
				c.Pass(11 * time.Minute)
				c.sendSlowly(g, 4*mib)
			})
		})
	}
}

func TestAJoiningMemberLeavesAPartOfTheReserve(t *testing.T) {
	simulate(t, oneGroup, func(c *cluster) {
		c.start()
		g := c.Groups[0]
		c.sendSlowly(g, 8*mib)
		m := g.Members[2]
		m.Node.Wipe()
		m.Node.SetDiskBytes(6 * mib)
		m.Node.Boot()
		c.Pass(5 * time.Second)
		ctx, cancel := context.WithTimeout(c.Ctx, time.Minute)
		defer cancel()
		c.Must(g.Leader().Broker().Node().AddMember(ctx, m.Node.Name, m.RaftAddress, false))
		c.Pass(20 * time.Second)
		if free := m.Node.FreeBytes(); free < reserve/8 || free > 2*reserve {
			c.T.Errorf("the disk has %d bytes free", free)
		}
	})
}

// The leader's disk never falls to the reserve, because room for the copies of delayed messages is set aside.
func TestALeaderWithoutRoomForCopiesHandsOver(t *testing.T) {
	simulate(t, oneGroup, func(c *cluster) {
		const oneHour = 17
		c.start(8, 100, 100)
		g := c.Groups[0]
		for range 10 * mib / bodyBytes {
			c.Retry(func() error { return c.send(g, oneHour) })
		}
		for _, m := range g.Leader().Broker().Status().Raft.Members {
			if m.ShortOfSpace != (m.ID.Name() == "n0") {
				c.T.Errorf("%s is short of space: %v", m.ID, m.ShortOfSpace)
			}
		}
	})
}

// A full follower deletes log before it has the entry that removes it, and then crashes.
func TestAFollowerThatCutItsLogEarlyRestarts(t *testing.T) {
	for _, then := range []string{"catches up", "is the last survivor"} {
		t.Run(then, func(t *testing.T) {
			simulate(t, oneGroup, func(c *cluster) {
				c.start(100, 100, 6)
				g := c.Groups[0]
				m := g.Members[2]
				c.sendSlowly(g, 12*mib)
				const read = 2 * mib / bodyBytes
				c.Must(c.Client.CommitOffset(c.Ctx, consumers, queueOf(g), read))
				c.Pass(20 * time.Second)
				if first, retained := m.Broker().Status().Raft.FirstIndex, m.Broker().State().Retained(); first <= max(retained, 1) {
					c.T.Fatalf("the log begins at %d, and the removal up to %d is applied", first, retained)
				}
				m.Node.Crash()
				m.Node.SetDiskBytes(100 * mib)
				if then == "catches up" {
					m.Node.Boot()
					c.awaitRecovery()
					g.TransferLeadership(m)
				} else {
					g.Crash()
					m.Recover()
					m.Node.Boot()
				}
				c.Retry(func() error { return c.send(g, 0) })
				g.Backup()
				first, err := c.Client.MinOffset(c.Ctx, queueOf(g))
				c.Must(err)
				result, err := c.Client.NewPullConsumer(consumers).Pull(c.Ctx, client.NewPullRequest(queueOf(g), first))
				if err != nil || (first > read && then == "catches up") || len(result.Messages) == 0 { // a recovery renumbers the queue
					c.T.Errorf("a pull at the first offset, %d: %v, %v", first, result.Status, err)
				}
			})
		})
	}
}
