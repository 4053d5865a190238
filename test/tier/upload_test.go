package tier

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/race"
	objects "github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func (g *group) key(q client.Queue) consumequeue.Key {
	return consumequeue.Key{Topic: g.state().Topic(q.Topic).ID, Queue: q.ID}
}

func (m *member) tierAdmin() *broker.TierAdmin { return broker.NewTierAdmin(m.broker) }
func (g *group) tierAdmin() *broker.TierAdmin  { return g.leader().tierAdmin() }

// awaitStatus waits until the tier on a member is in a state, with a problem that contains text.
func (m *member) awaitStatus(want, text string) {
	m.g.t.Helper()
	m.g.until(func() string {
		s := m.broker.Status().Tier
		return unless(s.State == want && strings.Contains(s.Problem, text), "%s has %+v, want %s with %q", m.name, s, want, text)
	})
}

// checkArchived fails the test unless the objects that the leader's records name are intact, and have exactly the given
// messages of a queue.
func (g *group) checkArchived(q client.Queue, want []sentMessage) {
	g.t.Helper()
	if report, _ := g.verify(broker.TierCheck{}); len(report.Damaged) > 0 {
		g.t.Fatalf("the archive is damaged: %+v", report)
	}
	reader := objects.NewReader(objects.ReaderOptions{Store: g.store, CacheBytes: 1 << 20})
	defer reader.Close()
	archive, k, n := g.state().Archive(), g.key(q), 0
	view := reader.View(archive.Name, intervalList(archive.Intervals)).Waiting(g.ctx)
	for _, iv := range archive.Intervals {
		in, err := view.Queue(&iv.Interval, k)
		g.must(err)
		if in.First == in.Next || !iv.Readable(in.Class, 0) {
			continue
		}
		g.must(view.Messages(k, in.First, int(in.Next-in.First), func(m objects.Message) bool {
			if n == len(want) || m.Ordinal != want[n].QueueOffset || !strings.Contains(string(m.Stored), string(want[n].Body)) {
				g.t.Fatalf("%v: archived message %d, with ordinal %d, is not the one that was sent", q, n, m.Ordinal)
			}
			n++
			return true
		}))
	}
	if n != len(want) {
		g.t.Fatalf("%v: %d messages are archived, want %d", q, n, len(want))
	}
}

type intervalList []*state.ArchivedInterval

func (l intervalList) Len() int                   { return len(l) }
func (l intervalList) At(i int) *objects.Interval { return &l[i].Interval }

// checkAllArchived fails the test unless every acknowledged message is in the archive, and can be pulled.
func (g *group) checkAllArchived() {
	g.t.Helper()
	g.checkAll()
	for q, want := range g.sent {
		g.checkArchived(q, want)
	}
}

func skipIfShort(t *testing.T) {
	if testing.Short() {
		t.Skip("restarts of three members take too long for a quick run")
	}
}

func TestGroupWithoutStoreHasNoArchive(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.configure = func(o *broker.Options) { o.Tier.Store = nil }
		g.start()
		g.putTopic("orders", 1, "")
		g.send(queue("orders", 0), 10, 100)
		g.run(3 * localRetention)
		g.checkAll()
		if s := g.state(); s.Archive() != nil || s.Retained() != 0 {
			g.t.Fatalf("archive %+v, log removed up to %d", s.Archive(), s.Retained())
		}
		g.leader().awaitStatus("off", "")
	})
}

func TestMessagesAreArchivedWithoutBeingAskedAndIdleTimeAddsNone(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.configure = func(o *broker.Options) { o.Tier.LocalRetention = time.Hour }
		g.start()
		g.awaitTier()
		g.putTopic("orders", 3, "")
		g.send(queue("orders", 0), 20, 500)
		g.send(queue("orders", 2), 5, 40_000)
		g.must(g.trySend(queue("orders", 1), client.Message{Body: []byte("later"), DelayLevel: 18}))
		delete(g.sent, queue("orders", 1))
		g.run(3 * interval)
		g.checkAllArchived()
		before := g.state().Archive().Boundary
		g.run(5 * interval)
		sizes := g.sizes()
		if s := g.leader().broker.Status().Tier; g.state().Archive().Boundary != before || s.State != "on" || s.Lag != 0 || s.Bytes < 210_000 ||
			sizes["orders"] < 210_000 || sizes[message.ScheduleTopic] == 0 {
			g.t.Fatalf("the archive has moved from %d to %d; %+v, %v", before, g.state().Archive().Boundary, s, sizes)
		}
	})
}

func TestTierWaitsForEveryMember(t *testing.T) {
	race.SkipSlow(t)
	for name, c := range map[string]struct {
		spoil func(o *broker.Options)
		want  string
	}{
		"of release 0.5":      {func(o *broker.Options) { o.Raft.Level = state.LevelArchive - 1 }, "release 0.6"},
		"without a store":     {func(o *broker.Options) { o.Tier.Store = nil }, "waiting for n2"},
		"with another bucket": {func(o *broker.Options) { o.Tier.Store = &memstore.Store{} }, "waiting for n2"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, func(g *group) {
				g.configure = func(o *broker.Options) {
					if o.Node == "n2" {
						c.spoil(o)
					}
				}
				g.start()
				g.lead(g.members[0])
				g.run(5 * time.Second)
				g.leader().awaitStatus("starting", c.want)
				g.configure = nil
				g.members[2].crash()
				g.start()
				g.leader().awaitStatus("on", "")
			})
		})
	}
}

// lead makes a member the leader.
func (g *group) lead(m *member) {
	g.t.Helper()
	if leader := g.leader(); leader != m {
		g.must(leader.broker.Node().TransferLeadership(g.ctx, m.name))
	}
	g.until(func() string { return unless(g.leader() == m, "%s does not lead", m.name) })
}

func TestTierBeginsWhereRetentionHasLeftTheQueues(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.configure = func(o *broker.Options) { o.Tier.Store, o.Retention = nil, 2*time.Second }
		g.start()
		q := queue("orders", 0)
		g.putTopic(q.Topic, 1, "")
		g.send(q, 7, 100)
		g.until(func() string { return unless(g.state().Range(g.key(q)).Min == 7, "the messages are still there") })
		g.send(q, 5, 100)
		g.crash()
		g.configure = nil
		g.start()
		g.evictAll()
		if first := g.state().FirstArchived(g.key(q)); first != 7 {
			g.t.Fatalf("the queue begins at %d in the archive, want 7", first)
		}
		g.checkArchived(q, g.sent[q][7:])
	})
}

// Each round lets one request to the store fail, lose its response or hang, and ends the term at that moment.
func TestLeaderChangesAtEveryStep(t *testing.T) {
	for name, fault := range map[string]memstore.Fault{"before a request": {Err: errOutage},
		"after a request": {Err: errOutage, LoseResponse: true}, "during a request": {Delay: time.Second}} {
		t.Run(name, func(t *testing.T) {
			if !fault.LoseResponse && (testing.Short() || race.Enabled) {
				t.Skip("one kind of fault is enough for a quick run")
			}
			simulate(t, 3, func(g *group) {
				g.start()
				g.putTopic("short", 1, "+reserve.time=1")
				g.putTopic("long", 1, "")
				g.archiveAll()
				// An upload is a check of the owner, two data objects, the index, and another check. The cleaner's requests come in
				// between.
				for step := range 7 {
					g.send(queue("short", 0), 3, 100)
					g.send(queue("long", 0), 3, 100)
					leader, reached, seen := g.leader(), make(chan struct{}), 0
					g.store.SetFaults(func(r memstore.Request) memstore.Fault {
						if seen == 0 && r.Method != "Put" {
							return memstore.Fault{}
						}
						if seen++; seen != step+1 {
							return memstore.Fault{}
						}
						close(reached)
						return fault
					})
					g.await(reached)
					if step%2 == 0 {
						leader.crash()
					} else {
						g.must(leader.broker.Node().TransferLeadership(g.ctx, ""))
					}
					g.start()
					g.store.SetFaults(nil)
					g.archiveAll()
				}
				g.evictAll()
				g.checkAllArchived()
				g.awaitNoOrphans()
			})
		})
	}
}

// The leader crashes after each of the writes that turn the tier on.
func TestLeaderCrashesWhileTurningTheTierOn(t *testing.T) {
	skipIfShort(t)
	for _, part := range []string{"_members/", "/owners/"} {
		simulate(t, 3, func(g *group) {
			reached, done := make(chan struct{}), false
			g.store.SetFaults(func(r memstore.Request) memstore.Fault {
				if !done && strings.HasPrefix(r.Method, "Put") && strings.Contains(r.Name, part) {
					done = true
					close(reached)
					return memstore.Fault{Err: errOutage, LoseResponse: true}
				}
				return memstore.Fault{}
			})
			g.start()
			g.await(reached)
			g.leader().crash()
			g.start()
			g.putTopic("orders", 1, "")
			g.send(queue("orders", 0), 3, 100)
			g.evictAll()
			g.checkAllArchived()
		})
	}
}

func TestLostResponsesAndErrorsOnlyDelayTheArchive(t *testing.T) {
	simulate(t, 1, func(g *group) {
		seen := map[memstore.Request]int{}
		g.store.SetFaults(func(r memstore.Request) memstore.Fault {
			if seen[r]++; seen[r] > 2 || strings.HasPrefix(r.Name, "_members/") {
				return memstore.Fault{}
			}
			return memstore.Fault{Err: errOutage, LoseResponse: seen[r] == 2}
		})
		g.start()
		g.putTopic("orders", 2, "")
		for round := range int32(3) {
			g.send(queue("orders", round%2), 5, 100)
			g.evictAll()
		}
		g.store.SetFaults(nil)
		g.checkAllArchived()
	})
}

func TestTopicDeletedDuringItsUpload(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.configure = func(o *broker.Options) {
			snapshotPointsOnRequest(o)
			o.Tier.UploadRate = 1000
		}
		g.start()
		g.archiveAll()
		for _, topic := range []string{"first", "deleted", "last"} {
			g.putTopic(topic, 1, "")
			g.send(queue(topic, 0), 5, 1000)
		}
		began := time.Now()
		_, err := g.leader().broker.Boundary(g.ctx)
		g.must(err)
		g.run(3 * time.Second)
		g.deleteTopic("deleted")
		g.archiveAll()
		if took := time.Since(began); took < 10*time.Second {
			g.t.Fatalf("10,000 bytes took %v at 1,000 bytes a second", took)
		}
		g.checkAllArchived()
	})
}

// fillDisk sends until a send is refused, and returns the error.
func (g *group) fillDisk(q client.Queue) error {
	g.t.Helper()
	retrying := g.producer
	defer func() { g.producer = retrying }()
	g.producer = g.client.NewProducer(client.ProducerOptions{Retries: -1})
	for range 1000 {
		if err := g.trySend(q, g.newMessage(q, 30_000)); err != nil {
			return err
		}
		g.run(30 * time.Millisecond)
	}
	g.t.Fatal("the disk does not fill")
	return nil
}

func (g *group) smallDisks() {
	g.configure = func(o *broker.Options) {
		o.Raft.ReserveBytes, o.DiskFreeMin, o.RetentionBytes, o.BoundaryBytes = 10<<20, 11<<20, 1<<20, 512<<10
	}
	for _, m := range g.members {
		m.disk.SetCapacity(14 << 20)
	}
}

func TestOutageFillsTheDiskAndLosesNothing(t *testing.T) {
	race.SkipSlow(t)
	simulate(t, 3, func(g *group) {
		g.smallDisks()
		g.start()
		q := queue("orders", 0)
		g.putTopic(q.Topic, 1, "")
		g.archiveAll()
		g.outage()
		err := g.fillDisk(q)
		if refusal, ok := errors.AsType[*client.ResponseError](err); !ok || refusal.Code != protocol.ServiceNotAvailable {
			g.t.Fatalf("got %v, want code 14", err)
		}
		g.refused(err, fmt.Sprintf("before they are in archive %s", g.state().Archive().Name))
		g.refused(err, errOutage.Error())
		g.leader().crash()
		g.start()
		g.run(30 * time.Second)
		if s := g.leader().broker.Status().Tier; s.State != "failing" || s.Lag < 30*time.Second || s.LagBytes < 1<<20 {
			g.t.Fatalf("%+v", s)
		}
		g.checkAll()
		g.store.SetFaults(nil)
		g.until(func() string { return unless(g.trySend(q, g.newMessage(q, 100)) == nil, "sends are still refused") })
		g.evictAll()
		g.checkAllArchived()
		g.leader().awaitStatus("on", "")
	})
}

func TestDiscardFreesTheDiskDuringAnOutage(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.smallDisks()
		g.start()
		q := queue("orders", 0)
		g.putTopic(q.Topic, 1, "")
		g.archiveAll()
		g.outage()
		g.refused(g.fillDisk(q), "archive")
		old := g.state().Archive().Name
		g.refused(g.tierAdmin().Discard(g.ctx, "g0/other"), "not g0/other")
		g.must(g.tierAdmin().Discard(g.ctx, string(old)))
		g.until(func() string { return unless(g.trySend(q, g.newMessage(q, 100)) == nil, "sends are still refused") })
		g.store.SetFaults(nil)
		g.evictAll()
		first := g.state().FirstArchived(g.key(q))
		if g.state().Archive().Name == old || first == 0 {
			g.t.Fatalf("archive %s begins at %d", g.state().Archive().Name, first)
		}
		g.checkArchived(q, g.sent[q][first:])
	})
}

func TestLeaderWithoutStoreRemovesNothingUnarchived(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.start()
		g.putTopic("orders", 1, "")
		g.archiveAll()
		g.crash()
		g.configure = func(o *broker.Options) { o.Tier.Store, o.RetentionBytes, o.BoundaryBytes = nil, 1000, 1000 }
		g.start()
		g.send(queue("orders", 0), 10, 1000)
		g.run(3 * localRetention)
		g.leader().awaitStatus("not_configured", "has no tier")
		g.checkAll()
	})
}

func TestReplacedMemberCopiesOnlyTheLocalLog(t *testing.T) {
	skipIfShort(t)
	simulate(t, 3, func(g *group) {
		g.start()
		q := queue("orders", 0)
		g.putTopic(q.Topic, 1, "")
		g.send(q, 50, 30_000)
		g.evictAll()
		g.run(2 * localRetention)
		replaced := g.follower()
		replaced.replace()
		if s := replaced.broker.Status().Raft; s.FirstPosition < offset.Physical(50*30_000) {
			g.t.Fatalf("the new member's log begins at %d", s.FirstPosition)
		}
		g.lead(replaced)
		g.send(q, 5, 100)
		g.evictAll()
		g.checkAllArchived()
	})
}
