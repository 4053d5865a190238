package tier

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
	"github.com/raftmq/raftmq/internal/restore"
)

// harm deletes an object, or corrupts or truncates it.
func (g *group) harm(how, name string) {
	g.t.Helper()
	data, err := g.store.Get(g.ctx, name, 0, objectstore.ToEnd)
	switch g.must(err); how {
	case "missing":
		g.must(g.store.Delete(g.ctx, name))
	case "corrupt":
		g.must(g.store.Put(g.ctx, name, make([]byte, len(data))))
	case "truncated":
		g.must(g.store.Put(g.ctx, name, data[:len(data)/2]))
	}
}

// startWithInterval archives messages of two classes, which stay in the log for localRetention.
func (g *group) startWithInterval() *state.ArchivedInterval {
	g.start()
	g.putTopic("orders", 1, "+reserve.time=9000")
	g.putTopic("other", 1, "")
	g.archiveIntervals(1, "orders", "other")
	return g.state().Archive().Intervals[0]
}

func (g *group) refuseUploads() {
	g.store.SetFaults(func(r memstore.Request) (f memstore.Fault) {
		if r.Method == "Put" {
			f.Err = errOutage
		}
		return f
	})
}

func (g *group) wantDamaged(count int) {
	g.t.Helper()
	if report, _ := g.verify(broker.TierCheck{}); len(report.Damaged) != count {
		g.t.Fatalf("damaged objects: %v, want %d", report.Damaged, count)
	}
}

func (g *group) wantInLog(iv *state.ArchivedInterval) {
	g.t.Helper()
	if g.state().Retained() > iv.After {
		g.t.Fatalf("interval %s has left the log", iv.Upload)
	}
}

func TestLostObjectIsUploadedAgain(t *testing.T) {
	for _, object := range []string{"/index", "/data-2-0"} {
		for _, how := range []string{"missing", "truncated", "corrupt"} {
			t.Run(how+object, func(t *testing.T) {
				simulate(t, 1, func(g *group) {
					old := g.startWithInterval().Upload.String()
					g.harm(how, g.objects(old + object)[0].Name)
					// Without the other topic, the classes of the repair have other numbers.
					g.must(g.client.Admin().DeleteTopic(g.ctx, clusterName, "other"))
					delete(g.sent, queue("other", 0))
					if how == "corrupt" { // the listing before the removal finds the others
						g.wantDamaged(1)
					}
					g.evictAll()
					if len(g.objects(old)) == 0 {
						t.Fatal("the replaced objects were deleted before the delay")
					}
					g.until(func() string { return unless(len(g.objects(old)) == 0, "the replaced objects stay") })
					g.checkAll()
					g.wantDamaged(0)
					if s := g.leader().broker.Status().Tier; s.State != "on" || s.Damaged != 0 {
						t.Fatalf("%+v", s)
					}
				})
			})
		}
	}
}

func TestDamageHoldsTheLogAcrossLeadersUntilItIsRepairedOrSkipped(t *testing.T) {
	if testing.Short() {
		t.Skip("takes a second")
	}
	for _, skip := range []bool{false, true} {
		t.Run(fmt.Sprint("skip=", skip), func(t *testing.T) {
			simulate(t, 3, func(g *group) {
				iv := g.startWithInterval()
				name := g.objects("/data-")[0].Name
				g.harm("corrupt", name)
				g.refuseUploads()
				g.wantDamaged(1)
				g.crash()
				g.start()
				g.run(3 * localRetention)
				g.wantInLog(iv)
				if s := g.leader().broker.Status().Tier; !strings.Contains(s.Problem, errOutage.Error()) {
					t.Fatalf("%+v", s)
				}
				if skip {
					g.must(g.tierAdmin().Skip(g.ctx, name))
					g.until(func() string { return unless(g.state().Retained() > iv.After, "the log is still held") })
					return
				}
				g.store.SetFaults(nil)
				g.evictAll()
				g.checkAll()
				g.awaitBackupOf(g.state().Archive().Boundary)
				g.crash()
				next, stop := g.successor(1)
				defer stop()
				next.startRestored(restore.Options{})
			})
		})
	}
}

func TestRepairWaitsForTheUpgradeOfAllMembers(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.configure = func(o *broker.Options) { o.Raft.Level = state.LevelSafeguards - 1 }
		iv := g.startWithInterval()
		g.harm("missing", g.objects("/data-")[0].Name)
		g.run(3 * localRetention)
		g.wantInLog(iv)
		g.crash()
		g.configure = nil
		g.start()
		g.evictAll()
		g.checkAll()
	})
}

func TestOnlyKnownDamageHoldsTheLogOnAFullDisk(t *testing.T) {
	for _, store := range []string{"down", "hanging", "damaged"} {
		t.Run(store, func(t *testing.T) {
			simulate(t, 1, func(g *group) {
				iv := g.startWithInterval()
				switch store {
				case "down":
					g.outage()
				case "hanging":
					g.store.SetFaults(func(memstore.Request) memstore.Fault { return memstore.Fault{Delay: time.Hour} })
				case "damaged":
					g.harm("missing", g.objects("/data-")[0].Name)
					g.refuseUploads()
				}
				g.run(3 * localRetention)
				g.wantInLog(iv)
				disk := g.members[0].disk
				total, free, err := disk.Usage("/data")
				g.must(err)
				disk.SetCapacity(total - free + 900<<10) // less than the reserve
				g.run(5 * time.Second)
				if held := g.state().Retained() <= iv.After; held != (store == "damaged") {
					t.Fatalf("the log is held: %t", held)
				}
			})
		})
	}
}

func TestLostBackupObjectIsUploadedAgain(t *testing.T) {
	for _, dir := range []string{"/backup/log/", "/backup/snapshots/", "/backup/manifests/"} {
		for _, how := range []string{"missing", "corrupt"} {
			t.Run(how+dir, func(t *testing.T) {
				simulate(t, 1, func(g *group) {
					g.configure = func(o *broker.Options) { snapshotPointsOnRequest(o); withLogBackup(o) }
					g.startWithInterval()
					g.send(queue("orders", 0), 2, 100)
					g.awaitBackup()
					for _, object := range g.objects(dir) {
						g.harm(how, object.Name)
					}
					g.verify(broker.TierCheck{})
					if how == "corrupt" { // the next leader must know
						g.crash()
						g.start()
						g.run(9 * time.Second) // until it knows that it is no copy
					}
					g.run(3 * time.Second)
					g.wantDamaged(0)
					g.crash()
					next, stop := g.successor(1)
					defer stop()
					next.startRestored(restore.Options{})
				})
			})
		}
	}
}
