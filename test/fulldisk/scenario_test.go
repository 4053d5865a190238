package fulldisk

import (
	"fmt"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/test/simcluster"
)

var oneGroup = simcluster.Options{Layout: simcluster.Shared(1, 3)}

// Another consumer group has used up its part of the reserve. Everything that lets unread messages go still works.
func TestWaysOutOfAFullDisk(t *testing.T) {
	for name, wayOut := range map[string]func(c *cluster){
		"the consumers read": func(c *cluster) {
			for _, g := range c.Groups {
				c.read(g, true)
			}
		},
		"their offsets are reset": func(c *cluster) {
			c.Must(c.Client.Admin().ResetOffsets(c.Ctx, consumers, topic, time.Now(), true))
		},
		"their group is deleted": func(c *cluster) {
			c.Must(c.Client.Admin().DeleteGroup(c.Ctx, simcluster.Name, consumers, true))
		},
		"the topic's retention is lowered": func(c *cluster) {
			c.Must(c.Client.Admin().CreateTopic(c.Ctx, simcluster.Name, client.TopicSpec{Name: topic, ReadQueues: 1, Attributes: "+retention=1m"}))
		},
		"a new consumer group takes over": func(c *cluster) {
			c.createGroup("successor")
			c.Must(c.Client.Admin().DeleteGroup(c.Ctx, simcluster.Name, consumers, true))
		},
		"the operator allows deleting": func(c *cluster) {
			c.keepUnread = false
			c.Reload()
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, simcluster.Options{Layout: simcluster.Shared(2, 3)}, func(c *cluster) {
				c.start(14, 11, 9)
				c.createGroup(busyConsumers)
				for _, err := range c.fill(0) {
					c.Refused(err, `the oldest messages are unread, and store.when_full is "refuse"`)
				}
				c.Refused(c.floodCommits(), "kept for freeing space")
				c.Pass(2 * time.Second)
				wayOut(c)
				c.awaitRecovery()
			})
		})
	}
}

func TestBrokerGroupsShareTheShortageOfADisk(t *testing.T) {
	const missing = 3 * interval
	const removalBegins = freeMin + 3*3*(interval+interval/12) // three fronts for each log
	for _, tt := range []struct {
		name   string
		logs   []int // MiB
		unread int   // the broker group that cannot remove anything, or -1
		spared int   // the broker group that must keep its log, or -1
	}{
		{"equal logs", []int{3, 3, 3}, -1, -1},
		{"the largest log goes first", []int{6, 3, 2}, -1, 2},
		{"the largest log is unread", []int{6, 4, 1}, 0, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			simulate(t, simcluster.Options{}, func(c *cluster) {
				c.start()
				for i, g := range c.Groups {
					for range tt.logs[i] * mib / interval {
						c.sendBytes(g, interval)
						c.Pass(time.Second)
					}
					c.read(g, i != tt.unread)
				}
				for _, n := range c.Nodes {
					c.leaveFree(n, removalBegins-missing)
				}
				c.Pass(40 * time.Second)
				each, total := c.removedBytes()
				if c.Nodes[0].FreeBytes() < removalBegins-interval/4 || total > missing+5*interval/2 || (tt.spared >= 0 && each[tt.spared] > interval/8) {
					c.T.Errorf("%v bytes were removed for %d that were missing; %d are free", each, missing, c.Nodes[0].FreeBytes())
				}
			})
		})
	}
}

// The small disk costs neither sends nor unread messages. Its member keeps a part of the reserve, and catches up once
// the messages have been read.
func TestOneSmallDisk(t *testing.T) {
	for small, role := range []string{"leader", "follower"} {
		t.Run(role, func(t *testing.T) {
			simulate(t, oneGroup, func(c *cluster) {
				c.keepUnread = role == "leader"
				c.Nodes[small].SetDiskBytes(6 * mib)
				c.start()
				g := c.Groups[0]
				for range 12 {
					c.sendBytes(g, mib)
					c.Pass(time.Second)
				}
				if free := c.Nodes[small].FreeBytes(); free < reserve/8 || free > 2*reserve {
					c.T.Errorf("the small disk has %d bytes free", free)
				}
				c.read(g, true)
				c.awaitRecovery()
			})
		})
	}
}

// Sends stop for the smallest of similar disks, so that the others can do without the largest.
func TestFullDisksSurviveTheLossOfANode(t *testing.T) {
	simulate(t, simcluster.Options{}, func(c *cluster) {
		c.start(22, 18, 14)
		c.fill(0)
		c.Nodes[0].Crash()
		for _, g := range c.Groups {
			c.read(g, true)
		}
		for _, g := range c.Groups {
			c.Retry(func() error { return c.send(g, 0) })
		}
	})
}

func TestOtherFilesOnOneDiskStopNoSends(t *testing.T) {
	simulate(t, oneGroup, func(c *cluster) {
		c.start(16, 16, 16)
		c.sendBytes(c.Groups[0], 10*mib)
		c.leaveFree(c.Nodes[2], 0)
		c.Pass(2 * time.Second)
		c.sendBytes(c.Groups[0], 2*mib)
	})
}

func TestOldLogIsDeletedForTheFollowersThatACommitNeeds(t *testing.T) {
	simulate(t, oneGroup, func(c *cluster) {
		c.keepUnread = false
		c.start(100, 8, 8)
		for range 16 * mib / bodyBytes {
			c.Must(c.send(c.Groups[0], 0))
			c.Pass(100 * time.Millisecond)
		}
		c.awaitRecovery()
	})
}

func TestADiskSmallerThanAnIntervalIsFreed(t *testing.T) {
	simulate(t, simcluster.Options{Layout: simcluster.Shared(1, 1)}, func(c *cluster) {
		c.setInterval(1 << 30)
		c.start(16)
		c.fill(0)
		c.read(c.Groups[0], true)
		c.awaitRecovery()
	})
}

// setInterval sets store.boundary_size for the next start.
func (c *cluster) setInterval(size int64) {
	c.configure(func(o *broker.Options) { o.BoundaryBytes = size })
}

const twoMinutes = 6 // as a delay level

// awaitDelivered waits until the queue of each broker group has as many messages as were acknowledged.
func (c *cluster) awaitDelivered() {
	c.T.Helper()
	c.Pass(2 * time.Minute)
	for _, g := range c.Groups {
		c.Retry(func() error {
			end, err := c.Client.MaxOffset(c.Ctx, queueOf(g))
			if err == nil && int(end) < len(c.acked[g]) {
				return fmt.Errorf("%s has delivered %d of %d messages", g.Name, end, len(c.acked[g]))
			}
			return err
		})
	}
}

// Each delayed message holds the log until there is room for its copy.
func TestDelayedMessagesLeaveFullDisks(t *testing.T) {
	for name, tt := range map[string]struct {
		options simcluster.Options
		fill    func(c *cluster)
	}{
		"of three broker groups, with smaller followers": {simcluster.Options{}, func(c *cluster) {
			c.setInterval(2 * mib)
			c.start(40, 28, 28)
			c.fill(twoMinutes)
		}},
		"after consumers have used their part of the reserve": {oneMember, func(c *cluster) {
			c.setInterval(4 * mib)
			c.start(40)
			c.createGroup(busyConsumers)
			c.fill(twoMinutes)
			for i := 0; c.Client.CommitOffset(c.Ctx, busyConsumers, queueOf(c.Groups[0]), offset.Queue(i%2)) == nil; i++ {
			}
		}},
		"written with a larger boundary_size": {oneMember, func(c *cluster) {
			c.configure(func(o *broker.Options) { o.Raft.Level = state.LevelHardening }) // carrying would keep the disk from filling
			c.setInterval(8 * mib)
			c.start()
			c.Must(c.send(c.Groups[0], twoMinutes))
			c.sendBytes(c.Groups[0], mib)
			_, err := c.Groups[0].Leader().Broker().Boundary(c.Ctx)
			c.Must(err)
			for range 8 * mib / bodyBytes {
				c.Must(c.send(c.Groups[0], twoMinutes))
			}
			c.setInterval(interval)
			c.Nodes[0].SetDiskBytes(24 * mib)
			c.Nodes[0].Restart()
			c.Start()
			c.fill(0)
		}},
		"written with a tier that is then turned off": {simcluster.Options{Layout: oneMember.Layout, Tier: true}, func(c *cluster) {
			c.start(24)
			g := c.Groups[0]
			g.AwaitTier()
			c.BucketOutage()
			for range 6 * mib / bodyBytes {
				c.Must(c.send(g, twoMinutes))
			}
			c.Pass(3 * time.Second)
			c.fill(0)
			c.Must(broker.NewTierAdmin(g.Leader().Broker()).Discard(c.Ctx, string(g.State().Archive().Name)))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, tt.options, func(c *cluster) {
				c.keepUnread = false
				tt.fill(c)
				c.awaitDelivered()
				c.awaitRecovery()
			})
		})
	}
}
