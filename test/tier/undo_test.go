package tier

import (
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const undoPeriod = 4 * time.Minute

// withUndo runs a test with and without a tier, on a broker group that keeps messages for a day.
func withUndo(t *testing.T, members int, test func(g *group, tiered bool)) {
	for name, tiered := range map[string]bool{"log": false, "tier": true} {
		t.Run(name, func(t *testing.T) {
			simulate(t, members, func(g *group) {
				g.configure = func(o *broker.Options) {
					o.Retention, o.RetentionUndo, o.Tier.DeleteDelay = 24*time.Hour, undoPeriod, 10*time.Second
					if !tiered {
						withoutTier(o)
					}
				}
				g.start()
				g.awaitLevel()
				if tiered {
					g.awaitTier()
				}
				test(g, tiered)
			})
		})
	}
}

// restartWithRetention restarts all members with another store.retention.
func (g *group) restartWithRetention(retention time.Duration) {
	before := g.configure
	g.configure = func(o *broker.Options) {
		before(o)
		o.Retention = retention
	}
	g.crash()
	g.start()
}

func TestShortenedRetentionCanBeUndoneForAWhile(t *testing.T) {
	race.SkipLong(t)
	ofTopic := func(attributes string) func(*group) { return func(g *group) { g.putTopic("orders", 2, attributes) } }
	ofGroup := func(d time.Duration) func(*group) { return func(g *group) { g.restartWithRetention(d) } }
	for name, c := range map[string]struct {
		initial        string
		shorten, raise func(*group)
	}{
		"own retention, raised in part": {"+retention=20h", ofTopic("+retention=1m"), ofTopic("+retention=10h")},
		"default retention":             {"", ofTopic("+retention=1m"), ofTopic("-retention")},
		"store.retention":               {"", ofGroup(time.Minute), ofGroup(24 * time.Hour)},
	} {
		t.Run(name, func(t *testing.T) {
			withUndo(t, 3, func(g *group, tiered bool) {
				read, lagging := queue("orders", 0), queue("orders", 1)
				g.putTopic("orders", 2, c.initial)
				g.send(read, 5, 100)
				g.send(lagging, 5, 100)
				g.must(g.client.Admin().CreateGroup(g.ctx, "", protocol.DefaultSubscriptionGroupConfig("billing")))
				g.must(g.client.Admin().MoveGroupTo(g.ctx, "billing", read, 5))
				g.must(g.client.Admin().MoveGroupTo(g.ctx, "billing", lagging, 2))
				if tiered {
					g.evictAll()
				}
				g.run(undoPeriod) // an idle time before the change does not count

				c.shorten(g)
				g.awaitKept(read, 0)
				g.checkMessages(lagging, g.sent[lagging][2:])
				g.failOver()
				g.run(undoPeriod / 2)
				g.follower().replace()
				g.awaitKept(lagging, 3)
				c.raise(g)
				g.awaitKept(read, 5)
				g.run(undoPeriod)
				g.checkAll()

				c.shorten(g)
				g.run(undoPeriod + time.Minute)
				c.raise(g)
				g.run(20 * time.Second)
				g.awaitKept(read, 0)
				g.awaitKept(lagging, 0)
				if hidden := g.state().HiddenQueues(); len(hidden) > 0 {
					g.t.Errorf("still hidden: %v", hidden)
				}
			})
		})
	}
}

func TestRetentionThatWasMistypedAtCreationCanBeRaised(t *testing.T) {
	withUndo(t, 1, func(g *group, tiered bool) {
		q := queue("orders", 0)
		g.putTopic("orders", 1, "+retention=1m")
		g.send(q, 3, 100)
		g.awaitKept(q, 0)
		if popped := g.pop("popper", "orders", 3); len(popped) > 0 {
			g.t.Errorf("popped %d hidden messages", len(popped))
		}
		if _, err := g.client.Admin().ViewMessage(g.ctx, g.sent[q][0].OffsetID, g.leader().address()); err == nil {
			g.t.Error("a hidden message is found by its id")
		}
		if tiered {
			g.evictAll()
		}
		g.putTopic("orders", 1, "+retention=1h")
		g.awaitKept(q, 3)
		g.checkAll()

		changed, err := g.client.Admin().ChangeTopic(g.ctx, []string{g.leader().address()}, client.TopicChange{Name: "orders", Attributes: "+retention=1m"})
		g.must(err)
		if w := changed[0].Warning; !tiered && (!strings.Contains(w, "expires 3 messages") || !strings.Contains(w, "within 4m")) {
			g.t.Errorf("warning: %q", w)
		}
	})
}

func TestShortenedRetentionFreesAFullDiskAtOnce(t *testing.T) {
	race.SkipLong(t)
	simulate(t, 1, func(g *group) {
		g.startWithoutTier(func(o *broker.Options) {
			o.Retention, o.RetentionUndo, o.BoundaryBytes, o.Raft.ReserveBytes = 24*time.Hour, 24*time.Hour, smallInterval, 1<<20
		})
		g.members[0].disk.SetCapacity(smallDisk)
		q := queue("orders", 0)
		for g.trySend(q, g.newMessage(q, fillerBytes)) == nil {
			g.run(50 * time.Millisecond)
		}
		g.run(61 * time.Minute)
		_, err := g.client.Invoke(g.ctx, g.leader().address(), protocol.CodeUpdateBrokerConfig, nil, []byte("fileReservedTime=1"))
		g.must(err)
		g.run(20 * time.Second)
		g.send(q, smallDisk/2/fillerBytes, fillerBytes)
	})
}

func TestTopicsThatCannotHideKeepTheirFormerRetentionForAWhile(t *testing.T) {
	race.SkipLong(t)
	withUndo(t, 1, func(g *group, _ bool) {
		parent := queue("devices", 0)
		g.putCompactedTopic()
		g.put(stateQueue, 100, "key", "key", "key")
		g.putTopic(parent.Topic, 2, "")
		m := g.newMessage(parent, 100)
		m.Properties = map[string]string{"INNER_MULTI_DISPATCH": "%LMQ%a"}
		g.must(g.trySend(parent, m))
		g.putTopic(parent.Topic, 2, "+retention=1m")
		g.putTopic(stateQueue.Topic, 2, "+retention=1m")
		g.run(undoPeriod - 30*time.Second)
		g.checkAll()
		g.run(time.Minute)
		g.awaitKept(parent, 0)
		g.checkMessages(stateQueue, g.sent[stateQueue][2:])
	})
}

// A disk that is too small for the retention falls below store.disk_free_min again and again, until an interval is
// removed.
func TestShortenedRetentionCanBeUndoneOnADiskThatStaysAtItsMinimum(t *testing.T) {
	race.SkipLong(t)
	for _, keepUnread := range []bool{false, true} {
		simulate(t, 1, func(g *group) {
			g.startWithoutTier(func(o *broker.Options) {
				o.Retention, o.RetentionUndo, o.KeepUnread = 24*time.Hour, time.Hour, keepUnread
				o.DiskFreeMin, o.BoundaryBytes, o.Raft.ReserveBytes = 8<<20, 1<<20, 1<<20
			})
			q := queue("orders", 0)
			for range 6 {
				g.send(q, 30, fillerBytes)
				g.run(2 * time.Second)
			}
			g.must(g.client.Admin().CreateGroup(g.ctx, "", protocol.DefaultSubscriptionGroupConfig("billing")))
			g.must(g.client.Admin().MoveGroupTo(g.ctx, "billing", q, 120))
			g.run(2 * time.Minute)
			g.restartWithRetention(time.Minute)
			g.run(10 * time.Second)

			before, disk := g.state().Retained(), g.members[0].disk
			total, free, err := disk.Usage("/data")
			g.must(err)
			disk.SetCapacity(total - free + 7<<20)
			g.run(time.Minute)
			if g.state().Retained() == before {
				g.t.Fatal("the disk was never short of space")
			}
			g.checkMessages(q, g.sent[q][120:])
		})
	}
}

func TestRaisedRetentionBringsBackTheLogDuringAnOutage(t *testing.T) {
	race.SkipLong(t)
	for _, raised := range []string{"+retention=10m", "+retention=8m"} {
		simulate(t, 1, func(g *group) {
			g.configure = func(o *broker.Options) { o.Retention, o.RetentionUndo = 24*time.Hour, undoPeriod }
			g.start()
			q := queue("orders", 0)
			g.putTopic("orders", 1, "+retention=10m")
			g.putTopic("other", 1, "")
			g.archiveIntervals(1, "other") // its index must be read to tell what is older than the retention
			g.run(11 * time.Minute)
			g.send(q, 2, 100)
			g.evictAll()
			g.outage()
			g.emptyCaches()
			g.send(q, 3, 100)
			g.putTopic("orders", 1, "+retention=1m")
			g.awaitKept(q, 0)
			g.putTopic("orders", 1, raised)
			g.run(time.Minute)
			if r := g.state().Range(g.key(q)); r.Min != 0 {
				g.t.Errorf("after %s the queue is %v", raised, r)
			}
		})
	}
}

func TestShortenedRetentionCanBeUndoneAfterARestore(t *testing.T) {
	race.SkipLong(t)
	withUndo(t, 1, func(g *group, tiered bool) {
		q := queue("orders", 0)
		g.putTopic("orders", 1, "")
		g.send(q, 3, 100)
		if tiered {
			g.evictAll()
		}
		g.putTopic("orders", 1, "+retention=1m")
		g.awaitKept(q, 0)
		file := g.backup()
		g.crash()
		g.members[0].wipe()
		g.run(2 * undoPeriod) // time without a leader does not count
		g.restore(file)
		g.start()
		g.run(20 * time.Second)
		g.awaitKept(q, 0)
		g.putTopic("orders", 1, "-retention")
		g.awaitKept(q, 3)
		if got := g.pullAll(q); len(got) != 3 {
			g.t.Errorf("%d messages can be read", len(got))
		}
	})
}
