package tier

import (
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting/message"
)

// These tests fill a disk with messages that must be copied before their part of the log can be removed. As with the
// default sizes, an interval of the log is larger than the disk reserve.
const (
	smallDisk     = 20 << 20
	smallInterval = 2 << 20
	fillerBytes   = 40 << 10
)

// startWithoutTier starts a broker group that has the topic orders.
func (g *group) startWithoutTier(configure func(o *broker.Options)) {
	g.configure = func(o *broker.Options) {
		configure(o)
		withoutTier(o)
	}
	g.start()
	g.putTopic("orders", 1, "")
}

// simulateSmallDisk runs a test on one member with a small disk and the topic orders. With compacts, it also has the
// compacted topic of stateQueue.
func simulateSmallDisk(t *testing.T, compacts bool, test func(g *group)) {
	race.SkipLong(t)
	simulate(t, 1, func(g *group) {
		g.startWithoutTier(func(o *broker.Options) {
			o.DiskFreeMin, o.BoundaryBytes, o.Raft.ReserveBytes = 11<<20, smallInterval, 1<<20
		})
		if compacts {
			g.putCompactedTopic()
		}
		g.members[0].disk.SetCapacity(smallDisk)
		g.run(time.Second) // the next check of the disk
		test(g)
	})
}

// The oldest log has nothing but survivors, which are larger than the disk reserve. Sends must go on although they
// amount to more than the disk.
func TestCompactionFreesAFullDisk(t *testing.T) {
	for _, c := range []struct {
		survivors int
		pause     time.Duration
	}{{100, 10 * time.Millisecond}, {200, 10 * time.Millisecond}, {200, 0}} {
		t.Run(fmt.Sprintf("%d survivors every %v", c.survivors, c.pause), func(t *testing.T) {
			simulateSmallDisk(t, true, func(g *group) {
				for _, key := range slices.Concat(numberedKeys(10, 10+c.survivors), slices.Repeat(numberedKeys(0, 10), 2*smallDisk/(10*fillerBytes))) {
					m := g.keyed(stateQueue, key, fillerBytes)
					g.retry(func() error { return g.trySend(stateQueue, m) })
					g.run(c.pause)
				}
				g.checkReplay(stateQueue)
			})
		})
	}
}

// sendFiller sends m to the topic orders, with a body of fillerBytes.
func (g *group) sendFiller(m client.Message) error {
	m.Topic, m.Body = "orders", make([]byte, fillerBytes)
	_, err := g.producer.SendTo(g.ctx, queue("orders", 0), &m)
	return err
}

// sendUntilRefused sends the messages that next returns, without a pause, until the disk is full. It returns how many
// were stored.
func (g *group) sendUntilRefused(next func(n int) client.Message) (stored int) {
	g.t.Helper()
	for ; ; stored++ {
		if err := g.sendFiller(next(stored)); err != nil {
			g.refused(err, "disk full")
			return stored
		}
	}
}

func delayedBy(seconds int) client.Message {
	return client.Message{Properties: map[string]string{message.PropertyTimerDelaySec: strconv.Itoa(seconds)}}
}

// A burst fills the disk between two checks of the free space, and another one meets the restarted leader.
func TestPendingMessagesLeaveADiskThatABurstHasFilled(t *testing.T) {
	for name, next := range map[string]func(n int) client.Message{
		"delay level":              func(int) client.Message { return client.Message{DelayLevel: 5} },
		"scheduled":                func(int) client.Message { return delayedBy(60) },
		"later ones are due first": func(n int) client.Message { return delayedBy(100 - n/5) },
	} {
		for _, restart := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, restart=%v", name, restart), func(t *testing.T) {
				simulateSmallDisk(t, false, func(g *group) {
					stored := g.sendUntilRefused(next)
					g.run(2 * time.Second)
					if restart {
						g.crash()
						g.members[0].boot()
						stored += g.sendUntilRefused(next)
					}
					if stored < smallDisk/2/fillerBytes {
						t.Errorf("only %d messages were accepted", stored)
					}
					g.run(time.Minute)
					g.awaitDelivered(stored)
					g.retry(func() error { return g.sendFiller(client.Message{}) })
				})
			})
		}
	}
}

func TestBurstOfOrdinaryMessagesLeavesRoomForDelayedOnes(t *testing.T) {
	simulateSmallDisk(t, false, func(g *group) {
		const (
			delayed  = smallInterval / fillerBytes
			ordinary = 2 * smallDisk / fillerBytes
		)
		for range delayed {
			g.must(g.sendFiller(client.Message{DelayLevel: 5}))
		}
		g.run(2 * time.Second)
		for range ordinary { // the delayed ones are carried forward in time, so the disk never fills
			g.must(g.sendFiller(client.Message{}))
		}
		g.awaitDelivered(delayed + ordinary)
	})
}

func TestDelayedMessagesLeaveADiskThatAMixedBurstHasFilled(t *testing.T) {
	simulateSmallDisk(t, false, func(g *group) {
		g.awaitDelivered(g.sendUntilRefused(func(n int) client.Message {
			return client.Message{DelayLevel: 5 * (n % 2)}
		}))
	})
}

// The copy of a very small message takes much more disk space than its stored size.
func TestSmallPendingMessagesLeaveAFullDisk(t *testing.T) {
	race.SkipLong(t)
	for name, m := range map[string]client.Message{"delay level": {DelayLevel: 5}, "scheduled": delayedBy(60)} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 1, func(g *group) {
				g.startWithoutTier(func(o *broker.Options) { o.DiskFreeMin, o.BoundaryBytes = 4<<20, 7<<20 })
				g.members[0].disk.SetCapacity(28 << 20)
				g.run(time.Second)
				producer := g.client.NewProducer(client.ProducerOptions{Retries: -1})
				var stored atomic.Int64
				var senders sync.WaitGroup
				for range 200 {
					senders.Go(func() {
						for {
							m := client.Message{Topic: "orders", Body: []byte{1}, DelayLevel: m.DelayLevel, Properties: m.Properties}
							if _, err := producer.SendTo(g.ctx, queue("orders", 0), &m); err != nil {
								return
							}
							stored.Add(1)
						}
					})
				}
				senders.Wait()
				if stored.Load() < 20000 {
					t.Errorf("only %d messages were accepted", stored.Load())
				}
				g.run(time.Minute)
				g.awaitDelivered(int(stored.Load()))
			})
		})
	}
}

// Delayed messages have made the intervals short. Retention must remove as many of them at once as the disk is short
// of. While the disk does not show that yet, the copy of a scheduled message may cost one more interval.
func TestFullDiskWithShortIntervalsIsFreedAtOnce(t *testing.T) {
	const interval, free, missing, copies = 256 << 10, 900 << 10, 4 << 20, 4
	simulate(t, 1, func(g *group) {
		g.startWithoutTier(func(o *broker.Options) {
			o.DiskFreeMin, o.BoundaryBytes, o.Raft.SegmentBytes = free+missing, interval, 4<<20
		})
		for range 3 * missing / fillerBytes {
			g.must(g.sendFiller(client.Message{DelayLevel: 1}))
		}
		g.awaitDelivered(3 * missing / fillerBytes)
		for n := range copies {
			g.must(g.sendFiller(delayedBy(2 + n)))
		}
		total, before, err := g.members[0].disk.Usage("/data")
		g.must(err)
		g.members[0].disk.SetCapacity(total - before + free)
		g.run((copies + 3) * time.Second)
		if removed := g.state().Boundaries()[0].Position; removed < missing || removed > missing+(copies+1)*(interval+2*fillerBytes) {
			t.Errorf("%d bytes of log were removed, want a little more than %d", removed, missing)
		}
	})
}

// With a tier nothing is copied for a delayed message, and each snapshot point costs requests to the object store.
func TestDelayedMessagesMakeNoSnapshotPointsWithATier(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.startWithOrders(func(o *broker.Options) { o.BoundaryBytes = 64 << 10 })
		before := len(g.state().Boundaries())
		for range 40 {
			g.must(g.sendFiller(client.Message{DelayLevel: 5}))
		}
		if made := len(g.state().Boundaries()) - before; made > 2 {
			t.Errorf("%d snapshot points were made", made)
		}
	})
}

// Survivors fill the disk for good. Deleting their topic is the way out that needs no more space.
func TestDeletingATopicFreesAFullDisk(t *testing.T) {
	simulateSmallDisk(t, true, func(g *group) {
		for n := 0; g.trySend(stateQueue, g.keyed(stateQueue, strconv.Itoa(n), fillerBytes)) == nil; n++ {
		}
		takeHalfOfTheReserve := func() {
			total, free, err := g.members[0].disk.Usage("/data")
			g.must(err)
			g.members[0].disk.SetCapacity(total - free + 512<<10)
		}
		takeHalfOfTheReserve()
		g.run(time.Minute)
		g.refused(g.sendFiller(client.Message{}), "disk full")
		takeHalfOfTheReserve() // retention has freed enough for entries that are not messages
		g.until(func() string {
			return unless(g.leader().broker.Node().Status().SendsRefused != "", "the log accepts ordinary entries")
		})
		g.deleteTopic(stateQueue.Topic)
		g.retry(func() error { return g.sendFiller(client.Message{}) })
	})
}

// checkIntervals fails the test unless the log has at least count intervals, none of them with more than limit bytes.
func (g *group) checkIntervals(count int, limit offset.Physical) {
	g.t.Helper()
	boundaries := g.state().Boundaries()
	if len(boundaries) < count {
		g.t.Errorf("the log has %d snapshot points, want at least %d", len(boundaries), count)
	}
	var begin offset.Physical
	for i, b := range boundaries {
		if b.End-begin > limit {
			g.t.Errorf("interval %d has %d bytes, want at most %d", i, b.End-begin, limit)
		}
		begin = b.End
	}
}

// All messages of a topic expire together, so all of its survivors are copied between two rounds of retention.
func TestCopiesOfSurvivorsMakeNoLongInterval(t *testing.T) {
	const interval, keys, batch = 1 << 20, 80, 300 << 10
	simulateCompaction(t, 1, false, func(o *broker.Options) { o.BoundaryBytes = interval }, func(g *group) {
		g.put(stateQueue, fillerBytes, numberedKeys(0, keys)...)
		g.run(time.Minute)
		g.putTopic(stateQueue.Topic, 2, "+retention=1m")
		g.checkLastValues(stateQueue)
		g.run(time.Second)
		g.checkIntervals(2*keys*fillerBytes/(interval+2*batch), interval+2*batch)
	})
}

func TestRetentionKeepsUpWithManyIntervalsPerSecond(t *testing.T) {
	const interval = 128 << 10
	simulateCompaction(t, 1, false, func(o *broker.Options) { o.RetentionBytes, o.BoundaryBytes = interval, interval }, func(g *group) {
		g.put(stateQueue, fillerBytes, slices.Repeat([]string{"key"}, 100)...)
		g.checkIntervals(20, interval+2*fillerBytes)
		g.run(2 * time.Second)
		if left := len(g.state().Boundaries()); left > 3 {
			t.Errorf("%d snapshot points are left", left)
		}
		g.checkReplay(stateQueue)
	})
}
