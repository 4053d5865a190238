package agent_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/raftlog"
)

// diskFreeMin is the store.disk_free_min of all nodes, and twice their reserve.
const diskFreeMin = 2 << 20

// setRoom resizes the node's disk so that it has so many bytes above diskFreeMin.
func (n *node) setRoom(bytes int64) {
	total, free, err := n.Disk.Usage("/")
	n.c.must(err)
	n.Disk.SetCapacity(total - free + diskFreeMin + bytes)
}

func (n *node) logOf(group string) (first, end int64) {
	if b := n.broker(group); b != nil {
		s := b.Status().Raft
		return int64(s.FirstPosition), int64(s.NextPosition)
	}
	return 0, 0
}

func (c *cluster) fill(bytes int) {
	for range bytes >> 14 {
		c.must(c.sendMessage("g0", strings.Repeat("x", 16<<10)))
		c.run(20 * hop) // the leader makes at most one snapshot point per second
	}
}

// startFilled starts a cluster whose broker group has 4 MiB of log, and adds the last node, which it returns.
func (c *cluster) startFilled() *node {
	c.start()
	c.fill(4 << 20)
	target := c.nodes[len(c.nodes)-1]
	c.add(target)
	c.run(2 * time.Second)
	return target
}

// moveSlowly returns once the target has begun to copy the member of n0.
func (c *cluster) moveSlowly(target *node, rate int64) {
	c.command(layout.Command{RemoveNodes: []string{"n0"}, Rate: &rate})
	c.until(func() string { _, end := target.logOf("g0"); return unless(end > 0, "nothing is copied") })
}

func TestAMemberThatDoesNotFitIsRefusedUnlessSpaceIsIgnored(t *testing.T) {
	simulate(t, 1, 1, 2, func(c *cluster) {
		target := c.startFilled()
		target.setRoom(4 << 20)
		c.command(layout.Command{}) // the nodes report again
		c.run(time.Second)
		c.refused(remove("n0"), layout.NoSpace+": node n1 needs about")
		if status := c.command(layout.Command{RemoveNodes: []string{"n0"}, IgnoreSpace: true}); len(status.AtRisk) != 1 {
			t.Fatalf("%+v", status)
		}
		if c.settle().IgnoreSpace {
			t.Fatal("later moves would ignore space too")
		}
	})
}

func TestARejoinChecksTheSpaceFirst(t *testing.T) {
	simulate(t, 1, 3, 3, func(c *cluster) {
		c.start()
		c.fill(1 << 20)
		n2 := c.nodes[2]
		n2.wipe()
		n2.setRoom(1 << 20)
		n2.boot()
		c.run(2 * time.Second)
		leader, _ := c.leader("g0")
		node := leader.broker("g0").Node()
		if err := node.AddMember(c.ctx, "n2", n2.host+":20911", true); !errors.Is(err, raftlog.ErrNoRoom) || len(node.Status().Members) != 3 {
			t.Fatalf("%v, members %v", err, node.Status().Members)
		}
		n2.setRoom(20 << 20)
		c.must(node.AddMember(c.ctx, "n2", n2.host+":20911", true))
	})
}

// Disks that are too small for the retention never have much room above their minimum.
func TestAMemberReturnsToADiskThatHeldItBefore(t *testing.T) {
	skipIfShort(t)
	for _, how := range []string{"rejoin", "restart without a vote"} {
		t.Run(how, func(t *testing.T) {
			simulate(t, 1, 3, 3, func(c *cluster) {
				c.start()
				c.fill(2 << 20)
				leader, _ := c.leader("g0")
				node, other := leader.broker("g0").Node(), c.nodes[(slices.Index(c.nodes, leader)+1)%3]
				other.setRoom(1 << 20)
				if how == "rejoin" {
					total, _, _ := other.Disk.Usage("/")
					other.wipe()
					other.Disk.SetCapacity(total)
					other.boot()
					c.run(2 * time.Second)
					c.must(node.AddMember(c.ctx, other.name, other.host+":20911", false))
				} else {
					c.voters--
					c.must(node.DemoteMember(c.ctx, other.name))
					c.run(time.Second)
					other.crash()
					c.fill(64 << 10)
					c.run(2 * time.Second)
					other.boot()
				}
				_, want := leader.logOf("g0")
				c.until(func() string { _, end := other.logOf("g0"); return unless(end >= want, "the member lags") })
			})
		})
	}
}

func TestAMovePausesAboveTheMinimumAcrossLeadersAndResumes(t *testing.T) {
	skipIfShort(t)
	simulate(t, 1, 3, 4, func(c *cluster) {
		target := c.startFilled()
		c.fill(10 << 20)
		c.moveSlowly(target, 256<<10)
		target.setRoom(12 << 20)
		c.command(layout.Command{Rate: new(int64(0))})
		for range 2 {
			c.waitsFor("paused: n3 has")
			c.must(c.sendMessage("g0", "the broker group still commits"))
			if room, _ := target.agent.Room(); room < 0 || room > 4<<20 { // the request that does not fit has up to 2 MiB
				t.Fatalf("the disk has %d bytes above its minimum", room)
			}
			leader, _ := c.leader("g0")
			leader.crash()
			leader.boot()
		}
		target.setRoom(1 << 30)
		c.settle()
	})
}

func TestAMoveKeepsItsRateAcrossLeadersAndOutrunsFasterSends(t *testing.T) {
	skipIfShort(t)
	simulate(t, 1, 3, 4, func(c *cluster) {
		const rate = 256 << 10
		target := c.startFilled()
		began := time.Now()
		c.moveSlowly(target, rate)
		leader, _ := c.leader("g0")
		leader.crash()
		leader.boot()
		c.run(8 * time.Second)
		allowed := int64(time.Since(began).Seconds() * rate)
		if _, copied := target.logOf("g0"); copied > allowed || copied < allowed/2 {
			t.Fatalf("%d bytes are copied, and the rate allows %d", copied, allowed)
		}
		for range 18 {
			c.fill(2 * rate)
			c.run(200 * hop)
			if len(c.layout().Moves()) == 0 || c.layout().Moves()[0].Phase != layout.Copying {
				return
			}
		}
		t.Fatal("the copy does not catch up")
	})
}

func TestAPausedOrSlowCopyHoldsNoLog(t *testing.T) {
	skipIfShort(t)
	for _, paused := range []bool{true, false} {
		simulate(t, 1, 1, 2, func(c *cluster) {
			c.configure = func(o *broker.Options) {
				o.BoundaryBytes, o.DiskFreeMin = 512<<10, diskFreeMin
				if paused {
					o.RetentionBytes = 3 << 20 // the copy begins with a snapshot, which pins the log
				}
			}
			source, target := c.nodes[0], c.startFilled()
			c.run(30 * time.Second)
			c.moveSlowly(target, 16<<10)
			if paused {
				target.setRoom(0)
				c.waitsFor("paused")
				c.fill(2 << 20)
			} else {
				source.setRoom(-900 << 10)
			}
			_, copied := target.logOf("g0")
			c.run(30 * time.Second)
			if first, _ := source.logOf("g0"); first < copied+600<<10 {
				t.Fatalf("paused %t: the log still begins at %d, and the copy had reached %d", paused, first, copied)
			}
			target.setRoom(1 << 30)
			c.command(layout.Command{Rate: new(int64(0))})
			c.settle()
		})
	}
}

func skipIfShort(t *testing.T) {
	if testing.Short() {
		t.Skip("takes a second")
	}
}
