package tier

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/internal/restore"
	"github.com/raftmq/raftmq/internal/tier/backup"
)

// withLogBackup turns on the upload of the log every 10 s.
func withLogBackup(o *broker.Options) { o.Tier.Backup = true }

// writeCounter counts the requests of one broker group that change a shared store.
type writeCounter struct {
	objectstore.Store
	writes atomic.Int64
}

func (c *writeCounter) Put(ctx context.Context, name string, data []byte) error {
	c.writes.Add(1)
	return c.Store.Put(ctx, name, data)
}

func (c *writeCounter) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	c.writes.Add(1)
	return c.Store.PutIfAbsent(ctx, name, data)
}

func (c *writeCounter) Delete(ctx context.Context, name string) error {
	c.writes.Add(1)
	return c.Store.Delete(ctx, name)
}

// restoreFromBucket fills the first member of a stopped, empty broker group. It uses g.store unless o has a store.
func (g *group) restoreFromBucket(o restore.Options) (_ *restore.Result, err error) {
	if o.Store == nil {
		o.Store = g.store
	}
	o.Member = g.members[0].raftOptions()
	o.Member.Level = state.Level()
	if o.Archive, err = restore.FindArchive(g.ctx, o.Store, groupName); err != nil {
		return nil, err
	}
	r, err := restore.Prepare(g.ctx, o)
	if err != nil {
		return nil, err
	}
	return r.Run(g.ctx)
}

// rehearse restores the backup read-only into a directory that it discards.
func (g *group) rehearse(skipDamaged bool) (*restore.Result, error) {
	scratch, stop := newGroup(g.t, 1, g.store)
	defer stop()
	return scratch.restoreFromBucket(restore.Options{ReadOnly: true, SkipDamaged: skipDamaged})
}

// awaitBackup waits until a restore would reach everything that is committed now.
func (g *group) awaitBackup() {
	g.t.Helper()
	g.awaitBackupOf(g.leader().broker.Node().Status().CommitIndex)
}

func (g *group) awaitBackupOf(entry offset.Index) {
	g.t.Helper()
	g.until(func() string {
		a := g.state().Archive()
		if a == nil || !a.OwnedBy(g.leader().broker.Node().Lineage()) {
			return "the broker group owns no archive"
		}
		l, err := backup.History{Store: g.store, Archive: a.Name, Owner: a.Owner}.List(g.ctx)
		g.must(err)
		return unless(len(l.Snapshots) > 0 && l.ChainAfter(l.Snapshots[len(l.Snapshots)-1]).Last >= entry, "the backup does not reach entry %d: %+v", entry, l)
	})
}

// successor returns a stopped broker group with the same store and options, which expects the messages that g has
// acknowledged so far.
func (g *group) successor(members int) (next *group, stop func()) {
	next, stop = newGroup(g.t, members, g.store)
	next.configure, next.rng = g.configure, rand.New(rand.NewPCG(g.rng.Uint64(), 1))
	for q, sent := range g.sent {
		next.sent[q] = slices.Clone(sent)
	}
	return next, stop
}

// startRestored restores the broker group from the bucket, starts it, and checks its messages.
func (g *group) startRestored(o restore.Options) *restore.Result {
	g.t.Helper()
	result, err := g.restoreFromBucket(o)
	g.must(err)
	g.start()
	if retained := g.state().Retained(); max(retained, 1) < result.FirstIndex {
		g.t.Errorf("the state expects the log from entry %d, but it begins at %d", retained, result.FirstIndex)
	}
	g.checkAll()
	return result
}

// checkConsumerContinues sends a message, which a consumer must get next if it has read up to last, a message that the
// restore has lost.
func (g *group) checkConsumerContinues(q client.Queue, last sentMessage) {
	g.t.Helper()
	g.send(q, 1, 100)
	result, err := g.pull(q, last.QueueOffset+1)
	if want := g.lastSent(q); err != nil || len(result.Messages) == 0 || !bytes.Equal(result.Messages[0].Body, want.Body) {
		g.t.Fatalf("the pull after the lost message: %+v, %v", result, err)
	}
}

func (g *group) lastSent(q client.Queue) sentMessage { return g.sent[q][len(g.sent[q])-1] }

// During store faults and leader changes the bucket can be restored at every moment, and never to an earlier entry than
// before.
func TestRestoreAfterFaultsAndLeaderChanges(t *testing.T) {
	race.SkipSlow(t)
	for _, logBackup := range []bool{true, false} {
		t.Run(fmt.Sprint("backup=", logBackup), func(t *testing.T) {
			if !logBackup && testing.Short() {
				t.Skip("takes a second")
			}
			simulate(t, 3, func(g *group) {
				g.configure = func(o *broker.Options) { o.Tier.Backup, o.Tier.DeleteDelay = logBackup, time.Hour }
				g.start()
				g.putTopic("orders", 2, "")
				g.archiveAll()
				g.awaitBackupOf(g.state().Archive().Boundary)
				random := rand.New(rand.NewPCG(2, 2)) // used under the store's lock
				faults := func(r memstore.Request) (f memstore.Fault) {
					f.Delay = time.Duration(random.IntN(300)) * time.Millisecond
					if r.Method != "Get" && random.IntN(5) == 0 {
						f.Err, f.LoseResponse = errOutage, random.IntN(2) == 0
					}
					return f
				}
				var reached offset.Index
				for step := range 12 {
					g.store.SetFaults(faults)
					if step == 4 || step == 5 {
						g.outage()
					}
					for range 3 {
						g.send(queue("orders", int32(step%2)), 3, 1000)
						g.run(2 * time.Second)
					}
					if step%3 == 2 {
						g.leader().crash()
						g.leader()
						g.start()
					}
					g.store.SetFaults(nil)
					result, err := g.rehearse(false)
					if err != nil || result.LastIndex < reached {
						t.Fatalf("step %d: after entry %d: %+v, %v", step, reached, result, err)
					}
					reached = result.LastIndex
				}
				g.evictAll()
				if logBackup {
					g.send(queue("orders", 0), 3, 100)
					g.awaitBackup()
				} else {
					g.awaitBackupOf(g.state().Archive().Boundary)
				}

				next, stop := g.successor(3)
				defer stop()
				g.outage()
				g.send(queue("orders", 0), 5, 100)
				g.crash()
				g.store.SetFaults(func(r memstore.Request) memstore.Fault {
					listsOneInterval := r.Method == "List" && strings.Contains(r.Name, "/intervals/0")
					if !strings.Contains(r.Name, "/backup") && !strings.Contains(r.Name, "/owners/") && !listsOneInterval {
						t.Errorf("the restore depends on the size of the archive: %+v", r)
					}
					return memstore.Fault{}
				})
				_, err := next.restoreFromBucket(restore.Options{})
				g.must(err)
				g.store.SetFaults(nil)
				next.start()
				next.checkAll()
				next.checkConsumerContinues(queue("orders", 0), g.lastSent(queue("orders", 0)))
				next.members[0].crash() // the others have the same history
				next.leader()
				next.checkAll()
			})
		})
	}
}

func TestRestoreBeforeTheFirstInterval(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.configure = func(o *broker.Options) { o.Tier.Backup, o.Tier.Interval = true, time.Hour }
		_, err := g.rehearse(false)
		if !errors.Is(err, restore.ErrNoBackup) {
			t.Errorf("an empty bucket: %v", err)
		}
		var failChunk atomic.Bool
		g.store.SetFaults(func(r memstore.Request) (f memstore.Fault) {
			// Without a delay, the tier and retention may both make a first snapshot point. With two unarchived intervals the
			// backup waits for the archive.
			f.Delay = time.Millisecond
			if strings.Contains(r.Name, "/intervals/") || (r.Method == "Put" && strings.Contains(r.Name, "/log/") && failChunk.Swap(false)) {
				f.Err = errOutage
			}
			return f
		})
		g.start()
		g.putTopic("orders", 1, "")
		began := time.Now()
		g.send(queue("orders", 0), 5, 100)
		failChunk.Store(true) // its entries must be in a later chunk
		g.run(12 * time.Second)
		g.send(queue("orders", 0), 5, 100)
		g.run(12 * time.Second)
		next, stop := g.successor(1)
		defer stop()
		g.crash()
		if result := next.startRestored(restore.Options{}); result.FirstIndex != 1 || result.LastAppended.Before(began) {
			t.Errorf("messages were sent from %v on: %+v", began, result)
		}
	})
}

// The log of the old broker group does not begin with its first entry, and its oldest snapshots know nothing of the
// archive.
func TestRestoreOfAnOldGroupWhoseTierIsNew(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.configure = func(o *broker.Options) { o.Tier, o.Retention = broker.TierOptions{}, 8*time.Second }
		g.start()
		g.putTopic("orders", 1, "")
		g.send(queue("orders", 0), 3, 100)
		sent := g.leader().broker.Node().Status().CommitIndex
		g.until(func() string { return unless(g.state().Retained() > sent, "the first messages are retained") })
		clear(g.sent)
		g.crash()
		g.configure = func(o *broker.Options) { o.Tier = broker.TierOptions{} }
		g.start()
		for range 4 {
			g.send(queue("orders", 0), 3, 100)
			_, err := g.leader().broker.Boundary(g.ctx)
			g.must(err)
		}
		g.send(queue("orders", 0), 3, 100)
		g.run(time.Second)
		g.crash()
		g.configure = func(o *broker.Options) { o.Tier.Backup, o.Tier.LocalRetention = true, time.Hour } // the new members get less log than the old ones have
		g.start()
		g.awaitBackup()
		next, stop := g.successor(1)
		defer stop()
		g.crash()
		next.startRestored(restore.Options{})
	})
}

func TestTwoRestoresAndAReturningCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("waits a virtual minute for the first pruning")
	}
	simulate(t, 1, func(g *group) {
		q, oldStore := queue("orders", 0), &writeCounter{Store: g.store}
		g.configure = func(o *broker.Options) { o.Tier.Backup, o.Tier.Store = true, oldStore }
		g.start()
		g.putTopic("orders", 1, "")
		g.send(q, 5, 100)
		g.evictAll()
		g.send(q, 5, 100)
		g.awaitBackup()
		archive := g.state().Archive().Name
		second, stopSecond := g.successor(1)
		defer stopSecond()
		g.crash()

		// A restore whose broker group never starts leaves the backup as it was.
		second.configure = withLogBackup
		_, err := second.restoreFromBucket(restore.Options{})
		g.must(err)
		second.members[0].wipe()
		if result := second.startRestored(restore.Options{}); result.Owner != 3 || len(result.Warnings) != 1 {
			t.Errorf("after a restore that was abandoned: %+v", result)
		}

		writes := oldStore.writes.Load()
		g.start()
		g.checkRefusesSends(q.Topic)
		second.send(q, 3, 100)
		second.awaitBackup()
		g.run(70 * time.Second) // beyond the first pruning
		if n := oldStore.writes.Load() - writes; n > 0 {
			t.Errorf("the old broker group has written or deleted %d times", n)
		}
		g.crash()

		// Chunks that the first owner was still writing when it was fenced off reach further than the new history.
		late := backup.History{Store: g.store, Archive: archive, Owner: 1}.ChunkName(backup.Chunk{First: 1, Last: 1 << 20})
		g.must(g.store.Put(g.ctx, late, nil))
		second.awaitBackup()
		third, stopThird := second.successor(1)
		defer stopThird()
		second.outage()
		second.send(q, 3, 100)
		second.crash()
		g.store.SetFaults(nil)
		if result := third.startRestored(restore.Options{}); result.Owner != 4 || len(result.Warnings) > 0 {
			t.Errorf("the second restore: %+v", result)
		}
		third.checkConsumerContinues(q, second.lastSent(q))
	})
}

func TestRehearsalWritesNothing(t *testing.T) {
	if testing.Short() {
		t.Skip("waits a virtual minute for the first pruning")
	}
	simulate(t, 1, func(g *group) {
		q, counted := queue("orders", 0), &writeCounter{Store: g.store}
		g.configure = withLogBackup
		g.start()
		g.putTopic("orders", 1, "")
		g.send(q, 5, 100)
		g.evictAll()
		g.awaitBackup()
		rehearsal, stop := g.successor(3)
		defer stop()
		rehearsal.configure = func(o *broker.Options) { o.Tier.Backup, o.Tier.Store = true, counted }
		rehearsal.startRestored(restore.Options{Store: counted, ReadOnly: true})
		rehearsal.send(q, 5, 100)
		rehearsal.leader().crash()
		g.send(q, 5, 100)
		g.evictAll()
		g.awaitBackup()
		g.run(time.Minute) // beyond the first pruning
		rehearsal.checkAll()
		if n := counted.writes.Load(); n > 0 {
			t.Errorf("the rehearsal has written or deleted %d times", n)
		}
	})
}

// Whichever request of a restore fails, it leaves no directory, and can be repeated.
func TestInterruptedRestore(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.configure = withLogBackup
		g.start()
		g.putTopic("orders", 1, "")
		g.send(queue("orders", 0), 5, 100)
		g.evictAll()
		g.awaitBackup()
		next, stop := g.successor(1)
		defer stop()
		g.crash()
		for failing := 0; len(g.objects("/owners/")) == 1; failing++ { // the last failure is a claim whose response is lost
			requests, failed := 0, memstore.Request{}
			g.store.SetFaults(func(r memstore.Request) (f memstore.Fault) {
				if requests++; requests > failing {
					f, failed = memstore.Fault{Err: errOutage, LoseResponse: true}, r
				}
				return f
			})
			_, err := next.restoreFromBucket(restore.Options{SkipDamaged: true})
			g.store.SetFaults(nil)
			if !errors.Is(err, errOutage) || restore.Finished(next.members[0].raftOptions()) != nil {
				t.Fatalf("%+v failed: %v", failed, err)
			}
		}
		_, err := next.restoreFromBucket(restore.Options{})
		g.must(err)
		if restore.Finished(next.members[0].raftOptions()) == nil {
			t.Error("the finished restore is not recognized")
		}
		next.start()
		next.checkAll()
	})
}

func TestRestoreNamesUnusableObjects(t *testing.T) {
	simulate(t, 1, func(g *group) {
		q := queue("orders", 0)
		g.configure = func(o *broker.Options) { o.Tier = broker.TierOptions{Store: g.store, Backup: true} }
		g.start()
		g.putTopic("orders", 1, "")
		for range 2 {
			g.send(q, 2, 100)
			g.archiveAll()
			g.run(2 * time.Second)
		}
		for range 3 {
			g.send(q, 2, 100)
			g.awaitBackup()
		}
		g.crash()
		whole, err := g.rehearse(false)
		g.must(err)
		fromEnd := func(part string, n int) string { all := g.objects(part); return all[len(all)-n].Name }
		get := func(name string) []byte {
			b, err := g.store.Get(g.ctx, name, 0, objectstore.ToEnd)
			g.must(err)
			return b
		}
		manifest, part, chunk := fromEnd("/manifests/", 1), fromEnd("/snapshots/", 1), fromEnd("/log/", 2)
		for _, name := range []string{manifest, part, chunk} {
			intact := get(name)
			for text, content := range map[string][]byte{
				"damaged": intact[:len(intact)-1], "not part of a raftmq backup": []byte("hello"), "copy of another object": get(fromEnd("/log/", 1)), "missing": nil,
			} {
				if content != nil {
					g.must(g.store.Put(g.ctx, name, content))
				} else {
					g.must(g.store.Delete(g.ctx, name))
				}
				var unusable *backup.ObjectError
				switch _, err := g.rehearse(false); {
				case name == manifest && content == nil: // the manifest before it leads to the same state
					g.must(err)
				case !errors.As(err, &unusable) || !strings.HasPrefix(name, strings.TrimSuffix(unusable.Name, "*")) || !strings.Contains(err.Error(), text):
					t.Errorf("%s is %s: %v", name, text, err)
				}
				if result, err := g.rehearse(true); err != nil || (result.LastIndex < whole.LastIndex) != (name == chunk) {
					t.Errorf("%s is %s and skipped: %+v, %v", name, text, result, err)
				}
			}
			g.must(g.store.Put(g.ctx, name, intact))
		}

		// A broker group of the same name that started empty has an archive of its own.
		g.members[0].wipe()
		g.start()
		g.awaitBackup()
		if _, err := g.rehearse(false); !errors.Is(err, restore.ErrAmbiguous) || !strings.Contains(err.Error(), string(whole.Archive)) {
			t.Errorf("two archives: %v", err)
		}
	})
}

func TestBackupIsPrunedAndCounted(t *testing.T) {
	if testing.Short() {
		t.Skip("waits a virtual minute for the first pruning")
	}
	simulate(t, 1, func(g *group) {
		q, registry := queue("orders", 0), prometheus.NewRegistry()
		g.configure = func(o *broker.Options) { o.Tier.Backup, o.Metrics = true, registry }
		lastBackup := func() time.Time {
			families, err := registry.Gather()
			g.must(err)
			for _, f := range families {
				if f.GetName() == "raftmq_last_backup_timestamp_seconds" {
					return time.Unix(int64(f.GetMetric()[0].GetGauge().GetValue()), 0)
				}
			}
			return time.Time{}
		}
		g.start()
		g.putTopic("orders", 1, "")
		g.send(q, 1, 100)
		g.evictAll()
		g.awaitBackup()
		first := slices.Concat(g.objects("/manifests/"), g.objects("/snapshots/"), g.objects("/log/"))
		g.until(func() string {
			g.send(q, 1, 100)
			g.run(time.Second)
			remain := g.objects("/backup/")
			return unless(!slices.ContainsFunc(first, func(o objectstore.Object) bool { return slices.Contains(remain, o) }), "the first objects are not deleted")
		})
		g.awaitBackup()
		if age := time.Since(lastBackup()); age > 15*time.Second || g.state().LastEvent(broker.EventBackup) == nil {
			t.Errorf("the backup is %v old, event %v", age, g.state().LastEvent(broker.EventBackup))
		}

		next, stop := g.successor(1)
		defer stop()
		g.outage()
		g.send(q, 1, 100)
		lost := time.Now()
		g.run(30 * time.Second)
		if lastBackup().After(lost) {
			t.Errorf("a backup at %v is counted during the outage", lastBackup())
		}
		g.crash()
		g.store.SetFaults(nil)
		next.configure = nil
		next.startRestored(restore.Options{})
	})
}

// The restored members have no log before the snapshot, although the old ones kept it for pending messages. They
// deliver those from the archive.
func TestRestoreDeliversOlderPendingMessages(t *testing.T) {
	simulate(t, 1, func(g *group) {
		q := queue("orders", 0)
		g.configure = withLogBackup
		g.start()
		g.putTopic("orders", 1, "")
		delayed, scheduled := g.newMessage(q, 100), g.newMessage(q, 100)
		delayed.DelayLevel = 5 // one minute
		scheduled.Properties = map[string]string{"TIMER_DELAY_SEC": "90"}
		g.must(errors.Join(g.trySend(q, delayed), g.trySend(q, scheduled)))
		g.archiveAll()
		g.run(2 * time.Second)
		g.awaitBackup()
		next, stop := g.successor(1)
		defer stop()
		g.crash()
		_, err := next.restoreFromBucket(restore.Options{})
		g.must(err)
		next.start()
		next.run(100 * time.Second)
		if delivered := len(next.pullAll(q)); delivered != 2 {
			t.Errorf("%d messages are delivered, want 2", delivered)
		}
	})
}
