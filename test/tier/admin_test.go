package tier

import (
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
	"github.com/raftmq/raftmq/raftlog"
)

// verify returns the sum of all steps of a check, and their number.
func (g *group) verify(c broker.TierCheck) (sum broker.TierReport, steps int) {
	g.t.Helper()
	for sum.Damaged = map[string]string{}; steps == 0 || c.Cursor != ""; steps++ {
		step, err := g.tierAdmin().Verify(g.ctx, c)
		g.must(err)
		sum.Intervals, sum.Messages, sum.Bytes, c.Cursor = sum.Intervals+step.Intervals, sum.Messages+step.Messages, sum.Bytes+step.Bytes, step.Cursor
		maps.Copy(sum.Damaged, step.Damaged)
	}
	return sum, steps
}

// sizes returns the leader's archived bytes by topic.
func (g *group) sizes() map[string]int64 {
	g.t.Helper()
	for {
		sizes, complete, err := g.tierAdmin().BytesByTopic(g.ctx)
		g.must(err)
		if complete {
			return sizes
		}
	}
}

// archiveIntervals archives count intervals, each with two messages of queue 0 of each topic.
func (g *group) archiveIntervals(count int, topics ...string) {
	g.archiveAll()
	for range count {
		for _, topic := range topics {
			g.send(queue(topic, 0), 2, 100)
		}
		g.archiveAll()
	}
}

func withoutOwnSnapshots(o *broker.Options) { o.Tier.Interval = time.Hour }

func TestVerifyChecksEachIntervalOnceAcrossStepsAndLeaders(t *testing.T) {
	simulate(t, 3, func(g *group) {
		g.configure = withoutOwnSnapshots
		g.start()
		g.putTopic("orders", 1, "")
		g.archiveIntervals(4, "orders")
		archive := g.state().Archive()
		g.store.SetFaults(func(memstore.Request) memstore.Fault { return memstore.Fault{Delay: time.Second} })
		first, err := g.tierAdmin().Verify(g.ctx, broker.TierCheck{})
		g.must(err)
		if first.Intervals != 1 || first.Bytes+first.RemainingBytes != archive.Bytes {
			t.Fatalf("the first step through %d bytes: %+v", archive.Bytes, first)
		}
		g.store.SetFaults(nil)
		g.archiveIntervals(1, "orders") // after the first step, so the check ends before it
		g.leader().crash()
		if rest, _ := g.verify(broker.TierCheck{Cursor: first.Cursor}); rest.Intervals != 3 || first.Messages+rest.Messages != 8 ||
			rest.Bytes != first.RemainingBytes {
			t.Fatalf("%+v after %+v", rest, first)
		}
		since, until := time.UnixMilli(archive.Intervals[1].LastStoreTime), time.UnixMilli(archive.Intervals[2].FirstStoreTime)
		if some, _ := g.verify(broker.TierCheck{Since: since, Until: until}); some.Intervals != 2 {
			t.Fatalf("%+v", some)
		}
		if _, err := g.tierAdmin().Verify(g.ctx, broker.TierCheck{Cursor: "0-9-g0/other"}); !errors.Is(err, broker.ErrTierRefused) {
			t.Fatalf("a foreign cursor: %v", err)
		}
		if _, err := g.follower().tierAdmin().Verify(g.ctx, broker.TierCheck{}); !errors.Is(err, raftlog.ErrNotLeader) {
			t.Fatalf("on a follower: %v", err)
		}
		g.outage()
		_, err = g.tierAdmin().Verify(g.ctx, broker.TierCheck{})
		g.refused(err, errOutage.Error())
	})
}

func TestDamageShowsUntilRepairedOrSkippedAndTheLossIsForetold(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.configure = withoutOwnSnapshots
		g.start()
		orders, other := queue("orders", 0), queue("other", 0)
		g.putTopic(orders.Topic, 1, "")
		g.putTopic(other.Topic, 1, "+reserve.time=9000") // a class of its own
		g.archiveIntervals(3, orders.Topic, other.Topic)
		g.evictAll()
		archive := g.state().Archive()
		name := archive.Name.DataName(archive.Intervals[1].Upload, 1, 0)
		intact, err := g.store.Get(g.ctx, name, 0, objectstore.ToEnd)
		g.must(err)
		wantDamaged := func(when, want string) {
			t.Helper()
			if s := g.leader().broker.Status().Tier; s.FirstDamaged != want || (s.Damaged == 1) != (want != "") {
				t.Fatalf("%s: %+v", when, s)
			}
		}
		g.must(g.store.Put(g.ctx, name, make([]byte, len(intact))))
		_, _ = g.pull(orders, 2) // it fails
		wantDamaged("after a read", name)
		g.verify(broker.TierCheck{Quick: true})
		wantDamaged("after a listing", name)
		g.must(g.store.Put(g.ctx, name, intact))
		g.verify(broker.TierCheck{})
		wantDamaged("after the repair", "")

		g.must(g.store.Delete(g.ctx, name))
		g.verify(broker.TierCheck{Quick: true})
		wantDamaged("after a deletion", name)
		loss, err := g.tierAdmin().Loss(g.ctx, name)
		g.must(err)
		if loss.Messages != 2 || loss.InLog || !slices.Equal(loss.Ranges, []broker.TierLostRange{{Topic: orders.Topic, First: 2, Last: 3}}) {
			t.Fatalf("%+v", loss)
		}
		g.must(g.tierAdmin().Skip(g.ctx, name))
		wantDamaged("after the skip", "")
		g.checkMessages(orders, slices.Delete(g.sent[orders], 2, 4))
		g.checkMessages(other, g.sent[other])
	})
}

func TestTopicSizesFollowTheArchiveAndReadEachIndexOnce(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.configure = withoutOwnSnapshots
		g.start()
		g.putTopic("orders", 1, "")
		g.putTopic("gone", 1, "+reserve.time=9000")
		g.archiveIntervals(10, "orders", "gone")
		g.store.SetFaults(func(memstore.Request) memstore.Fault { return memstore.Fault{Delay: 2 * time.Second} })
		if _, complete, err := g.tierAdmin().BytesByTopic(g.ctx); complete || err != nil {
			t.Fatalf("a slow store: complete %v, %v", complete, err)
		}
		before := g.sizes()
		g.outage()
		if again := g.sizes(); before["orders"] < 2000 || before["gone"] < 2000 || !maps.Equal(before, again) {
			t.Fatalf("%v, and without the store %v", before, again)
		}
		g.store.SetFaults(nil)
		g.must(g.client.Admin().DeleteTopic(g.ctx, clusterName, "gone"))
		g.until(func() string {
			return unless(len(g.state().Archive().Intervals[9].Classes) == 1, "the class is not dropped")
		})
		g.archiveIntervals(1, "orders")
		updated := g.sizes()
		g.crash()
		g.start()
		if fresh := g.sizes(); updated["orders"] <= before["orders"] || len(updated) != 1 || !maps.Equal(updated, fresh) {
			t.Fatalf("first %v, then %v, and after a restart %v", before, updated, fresh)
		}
	})
}
