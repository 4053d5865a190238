package fulldisk

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/health"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/simcluster"
)

// longInterval exceeds the room between freeMin and the reserve, as an interval does with the default sizes.
const longInterval = 4 * mib

// The size limit gives unread messages up, so they are no reason to leave the others uncopied.
func TestSizeLimitAppliesToABacklogAmongKeptMessages(t *testing.T) {
	for _, kind := range keptKinds {
		if kind.name != "compacted" && kind.name != "scheduled" { // the others are copied only for disk space
			continue
		}
		t.Run(kind.name, func(t *testing.T) {
			simulate(t, oneMember, func(c *cluster) {
				c.retentionBytes = 2 * mib
				c.start(100)
				g, spec := c.Groups[0], client.TopicSpec{Name: kind.sentTo, ReadQueues: 1}
				if kind.sentTo == table {
					spec.Attributes = "+cleanup.policy=COMPACTION"
				}
				c.Must(c.Client.Admin().CreateTopic(c.Ctx, simcluster.Name, spec))
				h := protocol.SendMessageHeader{ProducerGroup: "shop", Topic: kind.sentTo, Properties: kind.properties(0)}
				_, err := c.Client.Invoke(c.Ctx, g.Leader().Address, protocol.CodeSendMessage, &h, make([]byte, 4))
				c.Must(err)
				c.sendSlowly(g, 8*mib)
				c.Pass(reminderDelay / 5)
				if s := g.Leader().Broker().Status().Raft; int64(s.NextPosition-s.FirstPosition) > c.retentionBytes+2*interval {
					c.T.Errorf("the log reaches from %d to %d", s.FirstPosition, s.NextPosition)
				}
			})
		})
	}
}

// Without a minimum of free space, no unread message is ever copied.
func TestABacklogGetsTheWholeDiskIfNothingIsRemovedEarly(t *testing.T) {
	simulate(t, oneMember, func(c *cluster) {
		c.freeMin, c.sendPause = 0, 50*time.Millisecond
		c.setInterval(longInterval)
		c.start(16)
		c.fill(0)
		if free := c.Nodes[0].FreeBytes(); free > 2*reserve {
			c.T.Errorf("sends are refused with %d bytes free", free)
		}
	})
}

// On a disk at its limit, the whole log becomes unread again. The room for copying it has never existed, but that for
// the messages which nobody reads must outlast the replay.
func TestAReplayDoesNotStopSendsAtOnce(t *testing.T) {
	for name, quietBytes := range map[string]int{"all was read": 0, "with a quiet topic": interval / 8} {
		t.Run(name, func(t *testing.T) {
			simulate(t, oneMember, func(c *cluster) {
				c.setInterval(2 * longInterval)
				u := c.startWithQuietTopic()
				c.Nodes[0].SetDiskBytes(72 * mib)
				for range 32 {
					for range quietBytes / bodyBytes {
						body := make([]byte, bodyBytes)
						_, err := u.producer.SendTo(u.Ctx, u.queue(quiet), &client.Message{Topic: quiet, Body: body})
						u.Must(err)
						u.bodies[quiet] = append(u.bodies[quiet], string(body))
					}
					c.Must(u.traffic(interval))
				}
				c.leaveFree(c.Nodes[0], freeMin+3*mib)
				c.Pass(5 * time.Second)

				c.createGroup("replay")
				c.Must(c.Client.CommitOffset(c.Ctx, "replay", queueOf(u.g), 0))
				c.Pass(5 * time.Second)
				c.Must(u.traffic(mib))

				c.fill(0)
				for _, group := range []string{consumers, "replay"} {
					c.Must(c.Client.CommitOffset(c.Ctx, group, queueOf(u.g), slices.Max(c.acked[u.g])+1))
				}
				c.awaitRecovery()
				u.check(quiet, 0)
			})
		})
	}
}

// A consumer group reads the whole log of a disk at its limit again, twice as fast as new messages arrive.
func TestAReplayRefusesNoSend(t *testing.T) {
	for _, group := range []string{consumers, "newcomer"} {
		t.Run(group, func(t *testing.T) {
			simulate(t, simcluster.Options{Layout: simcluster.Shared(3, 1)}, func(c *cluster) {
				c.freeMin = 2 * reserve
				c.setInterval(longInterval)
				c.start(48)
				p := &promise{cluster: c, rng: rand.New(rand.NewPCG(1, 3))}
				p.traffic(48 * mib)
				node := c.Groups[0].Leader().Broker().Node()
				before := node.SetAsideBytes()
				p.replay(group, func() {
					if now := node.SetAsideBytes(); max(now-before, before-now) > before/50 { // the files beside the logs change the capacity
						c.T.Fatalf("%d bytes were set aside before the replay, and %d are now", before, now)
					}
				})
				if p.longestPause > 0 {
					c.T.Errorf("sends were refused for %v", p.longestPause)
				}
			})
		})
	}
}

// The room for copying the long intervals and segments of an earlier release was never set aside.
func TestAnUpgradeRefusesNoSend(t *testing.T) {
	simulate(t, oneMember, func(c *cluster) {
		const diskBytes = 48 * mib
		c.setInterval(longInterval)
		upgrade := c.asEarlierRelease()
		c.start(diskBytes / mib)
		g := c.Groups[0]
		c.sendSlowly(g, diskBytes*3/4)
		upgrade()
		c.sendPause = 50 * time.Millisecond
		c.fill(0)
		if len(c.acked[g])*bodyBytes < diskBytes*85/100 {
			c.T.Errorf("the backlog takes %d of %d bytes", len(c.acked[g])*bodyBytes, diskBytes)
		}
		c.read(g, true)
		c.awaitRecovery()
	})
}

// Leadership returns to a preferred node unless that is short of space. It would then refuse sends and hand over again.
func TestALeaderThatHandedOverForABacklogStaysShortOfSpace(t *testing.T) {
	simulate(t, oneGroup, func(c *cluster) {
		c.setInterval(longInterval)
		c.start(14, 100, 100)
		g := c.Groups[0]
		for g.Leader() == g.Members[0] {
			c.sendBytes(g, bodyBytes)
			c.Pass(50 * time.Millisecond)
		}
		isShort := func() bool {
			c.Pass(20 * time.Second)
			return slices.ContainsFunc(g.Leader().Broker().Status().Raft.Members, func(m raftlog.Member) bool { return m.ShortOfSpace })
		}
		if !isShort() {
			c.T.Errorf("the member may lead again, with %d bytes free", c.Nodes[0].FreeBytes())
		}
		c.read(g, true)
		if isShort() {
			c.T.Error("the member may not lead, although the backlog is gone")
		}
	})
}

// The room for copies far exceeds the reserve, so the free space alone would give no warning.
func TestADiskIsLowBeforeSendsAreRefused(t *testing.T) {
	simulate(t, oneMember, func(c *cluster) {
		c.setInterval(longInterval)
		c.start(72)
		g, warned := c.Groups[0], 0
		for c.send(g, reminderLevel) == nil {
			u, _ := broker.NewSampler(g.Leader().Broker()).Usage()
			c.Pass(100 * time.Millisecond)
			if u.DiskFree-u.DiskSetAside < health.DiskLowFactor*u.DiskReserve {
				warned += bodyBytes
			}
		}
		if free := c.Nodes[0].FreeBytes(); warned < reserve/2 || warned > 3*reserve || free < 3*reserve {
			t.Errorf("%d bytes were accepted on a low disk, and %d are free", warned, free)
		}
	})
}

// Sends take all room that a long backlog frees. The messages behind it must be carried all the same.
func TestSendsResumeWhenALongBacklogIsReadInPart(t *testing.T) {
	simulate(t, oneMember, func(c *cluster) {
		c.setInterval(longInterval)
		c.sendPause = 50 * time.Millisecond
		u := c.startWithQuietTopic()
		c.Nodes[0].SetDiskBytes(25 * mib)
		c.sendIntervals(u.g, 12)
		for range 5 * mib / bodyBytes {
			body := make([]byte, bodyBytes)
			_, err := u.producer.SendTo(u.Ctx, u.queue(quiet), &client.Message{Topic: quiet, Body: body})
			u.Must(err)
			u.bodies[quiet] = append(u.bodies[quiet], string(body))
			c.Pass(c.sendPause)
		}
		c.fill(0)
		for read := 0; len(c.acked[u.g])-read > 2*mib/bodyBytes && read < 20*mib/bodyBytes; read += 2 * mib / bodyBytes {
			c.Must(c.Client.CommitOffset(c.Ctx, consumers, queueOf(u.g), c.acked[u.g][read]))
			c.fill(0)
		}
		c.Must(c.Client.CommitOffset(c.Ctx, consumers, queueOf(u.g), slices.Max(c.acked[u.g])-2*mib/bodyBytes))
		c.awaitRecovery()
		u.check(quiet, 0)
	})
}
