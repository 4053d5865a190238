package tier

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// A copy of the disks has the lineage of the original. To the copy, what the original has archived since looks like
// orphans.
func TestCopyOfTheDisksDeletesNothing(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.start()
		q := queue("orders", 0)
		g.putTopic(q.Topic, 1, "")
		g.send(q, 5, 100)
		g.evictAll()
		clone, stop := g.successor(1)
		defer stop()
		clone.members[0].Node.Storage = g.members[0].Node.Snapshot()
		g.send(q, 5, 100)
		g.evictAll()
		g.awaitBackupOf(g.state().Archive().Boundary)
		g.run(time.Second)

		g.crash()
		clone.start()
		clone.run(deleteDelay) // beyond the first sweep
		clone.leader().awaitStatus("read_only", "")
		g.start()
		g.checkAllArchived()
		clone.must(clone.tierAdmin().TakeOver(clone.ctx))
		clone.awaitOwner(2)
		clone.checkAll()
	})
}

// The snapshot at the start of the log is lost, so a new member begins with a later one and lacks messages that are not
// archived yet.
func TestLeaderWithAShorterLogArchivesNothing(t *testing.T) {
	skipIfShort(t)
	race.SkipSlow(t)
	simulate(t, 3, func(g *group) {
		g.configure = snapshotPointsOnRequest
		g.start()
		q := queue("orders", 0)
		g.putTopic(q.Topic, 1, "")
		g.archiveAll()
		g.send(q, 3, 100)
		g.evictAll()
		first := g.state().Retained()
		g.outage()
		g.send(q, 3, 100)
		_, err := g.leader().broker.Boundary(g.ctx)
		g.must(err)
		g.run(5 * time.Second)
		g.crash()
		for _, m := range g.members {
			g.must(m.disk.RemoveAll(fmt.Sprintf(memberDir+"/images/%020d", first)))
		}
		g.start()
		complete, replaced := g.leader(), g.follower()
		replaced.replace()
		if at := replaced.broker.Status().Raft.FirstIndex; at <= first {
			t.Fatalf("the new member's log begins at %d, and the archive ends at %d", at, first)
		}
		g.lead(replaced)
		g.store.SetFaults(nil)
		g.run(10 * time.Second)
		status := replaced.broker.Status().Tier
		g.lead(complete)
		g.archiveAll()
		g.checkAllArchived()
		if !strings.Contains(status.Problem, "transfer the leadership") {
			t.Errorf("the new member had %+v", status)
		}
	})
}

// corrupt flips a bit in the body of a message in the log of the only member.
func (g *group) corrupt(q client.Queue, at offset.Queue) {
	g.t.Helper()
	units, err := g.state().Units(nil, g.key(q), at, 1)
	g.must(err)
	position, disk := int64(units[0].Position)+int64(units[0].Size)/2, g.members[0].disk
	names, err := disk.List(memberDir + "/commitlog")
	g.must(err)
	slices.Sort(names)
	for _, name := range slices.Backward(names) {
		var first int64
		if _, err := fmt.Sscanf(name, "%020d", &first); err == nil && len(name) == 20 && first <= position {
			g.must(disk.FlipBit(memberDir+"/commitlog/"+name, (commitlog.SegmentHeaderSize+position-first)*8))
			return
		}
	}
	g.t.Fatalf("no segment has position %d", position)
}

func TestCorruptMessagesWithoutACopyAreLeftOut(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.configure = func(o *broker.Options) {
			snapshotPointsOnRequest(o)
			o.Raft.TailCacheBytes = 1
		}
		g.start()
		mixed, allLost := queue("orders", 0), queue("other", 0)
		g.putTopic(mixed.Topic, 1, "")
		g.putTopic(allLost.Topic, 1, "+reserve.time=1")
		g.archiveAll()
		g.send(mixed, 6, 1000)
		g.send(allLost, 1, 1000)
		for _, at := range []offset.Queue{0, 2, 3, 5} {
			g.corrupt(mixed, at)
		}
		g.corrupt(allLost, 0)
		g.evictAll()
		g.send(mixed, 1, 100)
		g.evictAll()
		sent := g.sent[mixed]
		g.checkMessages(mixed, []sentMessage{sent[1], sent[4], sent[6]})
		g.checkMessages(allLost, nil)
		g.leader().awaitStatus("on", "")
		if report, err := g.tierAdmin().Verify(g.ctx, broker.TierCheck{}); err != nil || len(report.Damaged) > 0 {
			t.Errorf("%+v, %v", report, err)
		}
	})
}

func TestQueuesThatATopicNoLongerHasExpire(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.configure = func(o *broker.Options) { o.Retention, o.Tier.DeleteDelay = 15*time.Second, time.Second }
		g.start()
		g.putTopic("orders", 2, "")
		g.send(queue("orders", 1), 3, 100)
		g.evictAll()
		g.putTopic("orders", 1, "")
		g.awaitDataObjects(0)
	})
}

// A retention beyond that of the log is accepted as soon as a tier is configured.
func TestLongRetentionHoldsUntilTheTierIsOn(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.configure = func(o *broker.Options) { o.Retention = 4 * time.Second }
		g.outage()
		g.start()
		g.awaitLevel()
		g.putTopic("audit", 1, "+retention=30d")
		g.send(queue("audit", 0), 3, 100)
		g.run(15 * time.Second)
		g.store.SetFaults(nil)
		g.evictAll()
		g.checkAllArchived()
	})
}

// After a restore, a missing object counts as deleted by the earlier owner only if its messages have expired by the
// present rules.
func TestMissingObjectThatIsStillNeededCanBePutBack(t *testing.T) {
	simulate(t, 1, func(old *group) {
		old.configure = snapshotPointsOnRequest
		old.start()
		q := queue("raised", 0)
		old.putTopic(q.Topic, 1, "+reserve.time=1")
		old.putTopic("later", 1, "")
		old.archiveAll()
		old.send(q, 2, 100)
		old.must(old.trySend(queue("later", 0), client.Message{Body: []byte("later"), DelayLevel: 18}))
		old.evictAll()
		old.putTopic(q.Topic, 1, "+retention=30d")
		file, removed := old.backup(), map[string][]byte{}
		old.crash()
		for _, object := range old.objects("/data-") {
			data, err := old.store.Get(old.ctx, object.Name, 0, objectstore.ToEnd)
			old.must(err)
			old.must(old.store.Delete(old.ctx, object.Name))
			removed[object.Name] = data
		}

		restored, stop := old.restoredCopy(file)
		defer stop()
		restored.configure = func(o *broker.Options) { o.WallClock = func() time.Time { return time.Now().Add(100 * time.Hour) } }
		restored.start()
		restored.leader().awaitStatus("failing", "2 objects of the archive are missing")
		for name, data := range removed {
			old.must(old.store.Put(old.ctx, name, data))
		}
		restored.checkMessages(q, old.sent[q])
		restored.until(func() string {
			return unless(len(restored.pullAll(queue("later", 0))) == 1, "the delayed message is not delivered")
		})
	})
}

// A new leader needs every index to know what has expired. With many intervals that may take longer than it leads.
func TestClassesAreDroppedBeforeAllIndexesAreRead(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.configure = snapshotPointsOnRequest
		g.start()
		g.putTopic("orders", 1, "")
		const intervals = 5
		for range intervals {
			g.archiveAll()
			g.send(queue("orders", 0), 1, 100)
		}
		g.archiveAll()
		last := g.state().Archive().Intervals[intervals-1].Upload.String()
		g.outage()
		g.deleteTopic("orders")
		g.crash()
		g.start()
		s := g.state()
		g.store.SetFaults(func(r memstore.Request) (f memstore.Fault) {
			if r.Method == "Get" && strings.HasSuffix(r.Name, "/index") {
				f.Delay = 2 * time.Second
				if strings.Contains(r.Name, last) && len(s.Archive().Intervals) == intervals {
					t.Error("nothing was dropped before the last index was read")
				}
			}
			return f
		})
		g.until(func() string { return unless(len(g.state().Archive().Intervals) == 0, "not all are dropped") })
	})
}

// Without tier.backup, the chunks repeat what was sent during uploads. They must not stay as long as expired messages
// do.
func TestBackupWithoutLogIsReplacedEarly(t *testing.T) {
	race.SkipSlow(t)
	simulate(t, 1, func(g *group) {
		g.configure = func(o *broker.Options) {
			o.Tier.Interval, o.Tier.LocalRetention, o.Tier.DeleteDelay = time.Hour, time.Hour, 20*time.Minute
		}
		g.start()
		g.putTopic("orders", 1, "")
		var first []objectstore.Object
		for round := range 4 {
			g.send(queue("orders", 0), 1, 100)
			g.archiveAll()
			g.awaitBackupOf(g.state().Archive().Boundary)
			if round == 0 {
				first = g.objects("/log/")
			}
		}
		g.until(func() string {
			return unless(!slices.Contains(g.objects("/log/"), first[0]), "%s remains", first[0].Name)
		})
		_, err := g.rehearse(false)
		g.must(err)
	})
}
