package tier

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
	"github.com/raftmq/raftmq/internal/tier/backup"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
)

// restoredCopy returns a stopped broker group of one member that is restored from a tar backup, and uses the same
// store.
func (g *group) restoredCopy(file []byte) (restored *group, stop func()) {
	restored, stop = newGroup(g.t, 1, g.store)
	restored.restore(file)
	return restored, stop
}

func (g *group) awaitOwner(owner uint32) {
	g.t.Helper()
	g.until(func() string {
		s := g.leader().broker.Status().Tier
		return unless(s.Owner == owner && s.State == "on", "%+v, want owner %d", s, owner)
	})
}

func TestOlderHistoryNeitherWritesNorDeletes(t *testing.T) {
	simulate(t, 1, func(old *group) {
		old.start()
		q := queue("orders", 0)
		old.putTopic(q.Topic, 1, "")
		old.putTopic("other", 1, "")
		old.send(q, 5, 100)
		old.evictAll()
		file, sent := old.backup(), old.sent[q]
		old.deleteTopic(q.Topic) // the old history drops what the backup needs
		old.until(func() string { return unless(len(old.state().Archive().Intervals) == 0, "nothing is dropped") })

		restored, stop := old.restoredCopy(file)
		defer stop()
		restored.start()
		restored.awaitOwner(2)
		old.leader().awaitStatus("fenced", "owners/0000000002")
		old.checkRefusesSends("other")
		before := old.objects("/intervals/0000000001/")
		old.run(3 * deleteDelay)
		for _, object := range old.objects("/intervals/0000000001/") {
			if !slices.Contains(before, object) {
				t.Fatalf("the fenced group has written %s", object.Name)
			}
		}
		restored.checkMessages(q, sent)
		old.checkAll()

		old.must(old.tierAdmin().TakeOver(old.ctx))
		old.awaitOwner(3)
		old.send(queue("other", 0), 5, 100)
		restored.leader().awaitStatus("fenced", "owners/0000000003")
		old.evictAll()
		old.checkAllArchived()
	})
}

func (g *group) checkRefusesSends(topic string) {
	g.t.Helper()
	g.until(func() string {
		q := queue(topic, 0)
		err := g.trySend(q, g.newMessage(q, 100))
		if err == nil {
			g.t.Fatal("a fenced broker group has accepted a message")
		}
		return unless(strings.Contains(err.Error(), "is fenced"), "the send has failed with %v", err)
	})
}

func TestCopyOfTheDisksIsFencedWhileTheOriginalRuns(t *testing.T) {
	skipIfShort(t)
	q := queue("orders", 0)
	for name, meanwhile := range map[string]func(original, clone *group){
		"the original is idle":      func(_, _ *group) {},
		"the original has archived": func(g, _ *group) { g.send(q, 5, 100); g.evictAll(); g.run(5 * time.Second) },
		"the copy is recovered":     func(_, clone *group) { clone.members[0].Recover() },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 1, func(g *group) {
				g.start()
				g.putTopic(q.Topic, 1, "")
				g.send(q, 5, 100)
				g.evictAll()
				g.run(5 * time.Second)
				clone, stop := g.successor(1)
				defer stop()
				clone.members[0].Node.Storage = g.members[0].Node.Snapshot()
				meanwhile(g, clone)
				clone.start()
				clone.leader().awaitStatus("fenced", "")

				clone.crash() // the fence does not need the store
				g.outage()
				clone.start()
				clone.checkRefusesSends(q.Topic)
				g.store.SetFaults(nil)

				g.send(q, 5, 100)
				g.evictAll()
				g.awaitOwner(1)
				g.checkAllArchived()
			})
		})
	}
}

// The write of a deposed leader arrives after its successor's.
func TestLateHeartbeatsFenceNobody(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.start()
		g.awaitOwner(1)
		g.run(5 * time.Second)
		late, err := backup.ReadEntry(g.ctx, g.store, g.state().Archive().Name)
		g.must(err)
		g.crash()
		g.start()
		for range 3 {
			late.Alive = late.Alive.Add(time.Second)
			g.must(backup.PutEntry(g.ctx, g.store, late))
			g.run(backup.HeartbeatInterval)
		}
		g.awaitOwner(1)
	})
}

// The followers take the leader's process for dead, so its successor writes while its lease still runs.
func TestLeaderThatIsDeposedWithinItsLeaseFencesNobody(t *testing.T) {
	skipIfShort(t)
	simulate(t, 3, func(g *group) {
		var slow atomic.Pointer[member] // its reads wait
		waiting, proceed := wait.NewBell(), make(chan struct{})
		g.configure = func(o *broker.Options) {
			o.Tier.Store = slowEntries{g.store, func() {
				if m := slow.Load(); m != nil && m.name == o.Node {
					waiting.Ring()
					<-proceed
				}
			}}
		}
		g.start()
		g.awaitOwner(1)
		old, archive := g.leader(), g.state().Archive().Name
		for _, m := range g.members { // of two writers, the one that started later is taken for the copy
			if m != old {
				m.crash()
				g.start()
			}
		}
		g.run(2 * backup.HeartbeatInterval)
		writer := func() string {
			e, err := backup.ReadEntry(g.ctx, g.store, archive)
			g.must(err)
			return e.Writer
		}
		slow.Store(old)
		<-waiting
		before := writer()
		old.Node.Process().Net.Kill()
		g.sim.UntilEvery(time.Millisecond, func() string { return unless(writer() != before, "no successor has written") })
		close(proceed)
		g.run(2 * backup.HeartbeatInterval)
		old.crash()
		g.awaitOwner(1)
	})
}

// slowEntries calls delay before each read of the cluster manifest.
type slowEntries struct {
	objectstore.Store
	delay func()
}

func (s slowEntries) Get(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	if strings.HasPrefix(name, backup.EntryName("")) {
		s.delay()
	}
	return s.Store.Get(ctx, name, offset, length)
}

// Another history claims the archive between two deletions of one round.
func TestOwnerIsCheckedBeforeEachDeletion(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.start()
		g.putTopic("orders", 1, "")
		for range 3 {
			g.archiveAll()
			g.send(queue("orders", 0), 1, 100)
		}
		g.archiveAll()
		g.deleteTopic("orders")
		reached, seen := make(chan struct{}), false
		g.store.SetFaults(func(r memstore.Request) memstore.Fault {
			if r.Method != "Delete" || !strings.Contains(r.Name, "/data-") || seen {
				return memstore.Fault{}
			}
			seen = true
			close(reached)
			return memstore.Fault{Delay: time.Second}
		})
		g.await(reached)
		g.must(g.store.Put(g.ctx, string(g.state().Archive().Name)+"/owners/0000000002", []byte("another lineage")))
		g.run(5 * time.Second) // the deletion under way ends
		g.leader().awaitStatus("fenced", "")
		if left := g.objects("/data-"); len(left) != 2 {
			t.Fatalf("%v are left, want two", left)
		}
	})
}

// Another history claims the archive between the first chunk and its manifest.
func TestOwnerIsCheckedWithinARoundOfTheBackup(t *testing.T) {
	simulate(t, 1, func(g *group) {
		reached, seen := make(chan struct{}), false
		g.store.SetFaults(func(r memstore.Request) memstore.Fault {
			if r.Method != "Put" || !strings.Contains(r.Name, "/backup/log/") || seen {
				return memstore.Fault{}
			}
			seen = true
			close(reached)
			return memstore.Fault{Delay: 10 * time.Second}
		})
		g.start()
		g.await(reached)
		g.must(g.store.Put(g.ctx, g.state().Archive().Name.OwnerName(2), []byte("another lineage")))
		g.run(11 * time.Second)
		if written := g.objects("/manifests/"); len(written) > 0 {
			t.Fatalf("the fenced broker group has written %v", written)
		}
	})
}

func TestRecoveredGroupClaimsTheArchiveOnce(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.start()
		q := queue("orders", 0)
		g.putTopic(q.Topic, 1, "")
		g.send(q, 5, 100)
		g.evictAll()
		g.send(q, 5, 100)
		g.crash()
		g.members[0].Recover()
		lost := false
		g.store.SetFaults(func(r memstore.Request) (f memstore.Fault) {
			if r.Method == "PutIfAbsent" && !lost {
				lost, f = true, memstore.Fault{Err: errOutage, LoseResponse: true}
			}
			return f
		})
		g.start()
		g.awaitOwner(2)
		g.evictAll()
		g.checkAllArchived()
		if owners := g.objects("/owners/"); len(owners) != 2 {
			t.Fatalf("owners %v", owners)
		}
	})
}

// The backup names objects that the old history has deleted since: one class that was beyond its retention, and one
// whose topic was deleted.
func TestRestoreOfAnOldBackup(t *testing.T) {
	simulate(t, 1, func(old *group) {
		old.configure = snapshotPointsOnRequest
		old.start()
		topics := []string{"expired", "deleted", "kept"}
		for i, attributes := range []string{"+reserve.time=1", "+reserve.time=24", ""} {
			old.putTopic(topics[i], 1, attributes)
		}
		old.archiveAll()
		for _, topic := range topics {
			old.send(queue(topic, 0), 2, 100)
		}
		old.evictAll()
		file, kept, archive := old.backup(), queue("kept", 0), old.state().Archive()
		old.deleteTopic("expired")
		old.deleteTopic("deleted")
		old.awaitDataObjects(1)
		old.send(kept, 2, 100)
		old.archiveAll()
		old.crash()
		afterBackup := old.objects("/data-")[1]

		restored, stop := old.restoredCopy(file)
		defer stop()
		restored.configure = func(o *broker.Options) { o.WallClock = func() time.Time { return time.Now().Add(2 * time.Hour) } }
		restored.start()
		lost := archive.Name.DataName(archive.Intervals[0].Upload, 2, 0)
		restored.leader().awaitStatus("failing", "1 objects of the archive are missing, the first is "+lost)
		restored.must(restored.tierAdmin().Skip(restored.ctx, lost))
		restored.awaitOwner(2)
		restored.checkMessages(kept, old.sent[kept][:2])
		restored.checkMessages(queue("expired", 0), nil)

		// What the old history wrote after the backup stays until it is beyond every retention.
		restored.run(3 * deleteDelay)
		if !slices.Contains(restored.objects("/data-"), afterBackup) {
			t.Fatalf("%s is deleted", afterBackup.Name)
		}
		restored.crash()
		restored.configure = func(o *broker.Options) { o.Retention = 30 * time.Second }
		restored.start()
		for _, topic := range topics[:2] {
			restored.deleteTopic(topic)
		}
		restored.awaitNoOrphans()
	})
}

func TestReadOnlyGroupOnlyReads(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.start()
		q := queue("orders", 0)
		g.putTopic(q.Topic, 1, "")
		g.send(q, 5, 100)
		g.evictAll()
		readOnly := g.state().Archive().Tier
		readOnly.ReadOnly = true
		g.must(g.leader().broker.Node().Propose(state.AppendPutTier(nil, readOnly, 0), 1, ignore{}))
		g.leader().awaitStatus("read_only", "")
		file := g.backup()
		g.crash()

		restored, stop := g.restoredCopy(file)
		defer stop()
		g.store.SetFaults(func(r memstore.Request) memstore.Fault {
			if r.Method != "Get" && r.Method != "List" {
				t.Errorf("a read-only group has sent %+v", r)
			}
			return memstore.Fault{}
		})
		restored.start()
		restored.checkArchived(q, g.sent[q])
		restored.send(q, 1, 100)
		restored.deleteTopic(q.Topic)
		restored.run(3 * deleteDelay)
		restored.leader().awaitStatus("read_only", "")
		g.store.SetFaults(nil)
		restored.must(restored.tierAdmin().TakeOver(restored.ctx))
		restored.awaitOwner(2)
	})
}

type ignore struct{}

func (ignore) Done(raftlog.Outcome) {}

func TestChangedBucketIsNamed(t *testing.T) {
	skipIfShort(t)
	simulate(t, 3, func(g *group) {
		g.start()
		q := queue("orders", 0)
		g.putTopic(q.Topic, 1, "")
		g.send(q, 5, 100)
		g.evictAll()
		archive := g.state().Archive()
		g.crash()
		other := &memstore.Store{}
		g.configure = func(o *broker.Options) { o.Tier.Store = other }
		g.start()
		g.send(q, 5, 100)
		for _, m := range g.members {
			m.awaitStatus("misplaced", string(archive.Name))
		}
		g.refused(g.tierAdmin().Skip(g.ctx, archive.Name.IndexName(archive.Intervals[0].Upload)), "bucket and prefix")
		g.refused(g.tierAdmin().TakeOver(g.ctx), "bucket and prefix")
		g.run(deleteDelay)
		for object := range other.List(g.ctx, "") {
			t.Fatalf("%s was written to the other bucket", object.Name)
		}
		g.crash()
		g.configure = nil
		g.start()
		g.evictAll()
		g.checkAllArchived()
	})
}
