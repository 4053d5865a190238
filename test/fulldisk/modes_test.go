package fulldisk

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/test/simcluster"
)

// With three nodes, the logs of each disk have their leaders on different nodes.
var sharedDisks = []struct{ groups, nodes int }{{3, 1}, {3, 3}, {1, 1}}

// startPromise starts equal disks, and creates the topics for kept messages.
func (c *cluster) startPromise(diskBytes int64) *promise {
	c.start([]int64{diskBytes / mib, diskBytes / mib, diskBytes / mib}[:len(c.Nodes)]...)
	for _, name := range []string{quiet, reminders} {
		c.Must(c.Client.Admin().CreateTopic(c.Ctx, simcluster.Name, client.TopicSpec{Name: name, ReadQueues: 1}))
	}
	return &promise{cluster: c, rng: rand.New(rand.NewPCG(1, 3)), kept: map[client.Queue][]int{}}
}

func (c *cluster) restartAll() {
	for _, n := range c.Nodes {
		n.Restart()
		c.Pass(5 * time.Second)
	}
	for i, g := range c.Groups {
		g.TransferLeadership(g.Members[i%len(g.Members)])
	}
}

// sendUnread sends size bytes that nobody reads, in one run to each broker group.
func (p *promise) sendUnread(size int) {
	for i := range size / bodyBytes {
		q := client.Queue{Topic: quiet, Broker: p.Groups[i%len(p.Groups)].Name}
		body := make([]byte, bodyBytes)
		binary.BigEndian.PutUint32(body, uint32(i))
		_, err := p.producer.SendTo(p.Ctx, q, &client.Message{Topic: quiet, Body: body})
		p.Must(err)
		p.kept[q] = append(p.kept[q], i)
		p.Pass(time.Second * bodyBytes / interval)
	}
}

func TestPendingMessagesStopNoSendInEitherMode(t *testing.T) {
	const diskBytes = 16 * mib
	for _, layout := range sharedDisks[:2] {
		t.Run(fmt.Sprintf("%+v", layout), func(t *testing.T) {
			simulate(t, simcluster.Options{Layout: simcluster.Shared(layout.groups, layout.nodes)}, func(c *cluster) {
				c.keepUnread = false
				p := c.startPromise(diskBytes)
				for kind := 3; kind < len(keptKinds); kind++ { // the pending ones
					p.kinds = kind
					p.keep(4 * bodyBytes)
				}

				for _, c.keepUnread = range []bool{true, false, false} {
					p.traffic(diskBytes * 5 / 4)
					c.restartAll()
				}
				if p.longestPause > 0 {
					c.T.Errorf("sends were refused for %v", p.longestPause)
				}

				for _, commit := range p.commits {
					commit()
				}
				c.Pass(reminderDelay)
				for q := range p.kept {
					c.Must(p.checkKept(q))
				}
			})
		})
	}
}

// Unread messages lie in long intervals, and a backlog behind them fills the disk before or after the change.
func TestSendsResumeBehindUnreadMessagesInLongIntervals(t *testing.T) {
	const diskBytes = 48 * mib
	for name, earlier := range map[string]func(*broker.Options){
		"an upgrade from 0.10": func(o *broker.Options) { o.DiskFreeMin, o.Raft.SegmentBytes = 0, mib },
		"a switch to refuse":   func(o *broker.Options) { o.KeepUnread = false },
	} {
		for _, layout := range sharedDisks {
			for _, backlog := range []int{0, 31 * mib, 32 * mib}[:layout.groups] { // a single log would have no room left
				t.Run(fmt.Sprintf("%s/%+v/%d MiB before", name, layout, backlog/mib), func(t *testing.T) {
					simulate(t, simcluster.Options{Layout: simcluster.Shared(layout.groups, layout.nodes)}, func(c *cluster) {
						c.freeMin = 2 * reserve
						c.setInterval(diskBytes)
						present := c.Configure
						c.configure(earlier)
						p := c.startPromise(diskBytes)
						p.sendUnread(diskBytes / 5)
						for _, g := range c.Groups {
							c.sendSlowly(g, backlog/layout.groups)
						}

						c.Configure = present
						c.restartAll()
						for q := range p.kept {
							if err := p.checkKept(q); err != nil {
								c.T.Fatalf("before the change is complete: %v", err)
							}
						}
						c.sendPause = 50 * time.Millisecond
						c.fill(0)
						for _, g := range c.Groups {
							p.commit(g)
						}
						p.traffic(diskBytes / 4)
						for q := range p.kept {
							c.Must(p.checkKept(q))
						}
					})
				})
			}
		}
	}
}

func TestLongCopiesRefuseNoSendWhileConsumersKeepUp(t *testing.T) {
	const diskBytes = 48 * mib
	simulate(t, simcluster.Options{Layout: simcluster.Shared(3, 3)}, func(c *cluster) {
		c.keepUnread = false
		c.setInterval(diskBytes)
		p := c.startPromise(diskBytes)
		p.sendUnread(diskBytes / 5)

		c.keepUnread = true
		c.Reload()
		p.traffic(diskBytes)
		if p.longestPause > 0 {
			c.T.Errorf("sends were refused for %v", p.longestPause)
		}
	})
}

// The backlogs leave room for a long copy, but not always beside the room for sends.
func TestEarlyLongCopiesRefuseNoSend(t *testing.T) {
	const diskBytes = 48 * mib
	for _, groups := range []int{1, 3} {
		for _, backlog := range []int{30 * mib, 36 * mib, 38 * mib} {
			t.Run(fmt.Sprintf("%d groups/%d MiB", groups, backlog/mib), func(t *testing.T) {
				simulate(t, simcluster.Options{Layout: simcluster.Shared(groups, 1)}, func(c *cluster) {
					c.keepUnread = false
					c.freeMin = 2 * reserve
					c.setInterval(diskBytes)
					c.start(diskBytes / mib)
					for _, g := range c.Groups {
						c.sendSlowly(g, backlog/groups)
					}

					c.keepUnread = true
					c.Reload()
					for i := range 200 {
						_, err := c.producer.SendTo(c.Ctx, queueOf(c.Groups[i%groups]), &client.Message{Topic: topic, Body: []byte("x")})
						c.Must(err)
						c.Pass(time.Second / 10)
					}
				})
			})
		}
	}
}

// A rolling change of store.when_full may stop for any time, with leaders of both kinds on each disk.
func TestEarlyLongCopiesWaitUntilNoLeaderDeletes(t *testing.T) {
	const diskBytes = 48 * mib
	simulate(t, simcluster.Options{Layout: simcluster.Shared(3, 3)}, func(c *cluster) {
		c.keepUnread = false
		c.freeMin = 2 * reserve
		c.setInterval(diskBytes)
		p := c.startPromise(diskBytes)
		p.sendUnread(diskBytes / 5)
		for _, g := range c.Groups {
			c.sendSlowly(g, 31*mib/len(c.Groups))
		}

		logEnd := func() int64 { return int64(c.Groups[0].Leader().Broker().Status().Raft.NextPosition) }
		before := logEnd()

		c.keepUnread = true
		c.Nodes[0].Restart()
		c.Pass(time.Second)
		c.Groups[0].TransferLeadership(c.Groups[0].Members[0])
		c.Pass(time.Minute)
		if copied := logEnd() - before; copied > mib {
			c.T.Errorf("%d bytes were copied beside leaders that delete", copied)
		}

		c.Reload()
		c.Pass(time.Minute)
		if copied := logEnd() - before; copied < mib {
			c.T.Errorf("only %d bytes were copied after the change", copied)
		}
		for q := range p.kept {
			c.Must(p.checkKept(q))
		}
	})
}
