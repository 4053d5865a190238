//go:build linux

package upgrade

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/test/cluster"
)

const tooOld = "the program is too old for this group"

// raised is in the log of a leader when all members are new.
var raised = fmt.Sprint("feature level raised: level=", state.Level())

// TestAGroupIsUpgradedWhileItRuns replaces the members one by one, the leader last, and then puts an old program back.
// What needs a feature level is refused until the last member is new, and then taken. What the old release has works
// all the time. The old program is refused if the level has risen, and otherwise takes part again.
func TestAGroupIsUpgradedWhileItRuns(t *testing.T) {
	from(t, []*release{first, last}, func(t *testing.T, old *release) {
		g := start(t, old, "64MiB")
		late := g.sendLate()
		b := g.openFeatures(5 * time.Second)
		had := features[:old.features]
		open := g.begins(b, had, "before")
		kinds := g.openTopicKinds(b)
		rises := old.level < state.Level()
		done := map[string]bool{}
		for len(done) < len(g.Members) {
			name := g.next(done)
			if len(done) == len(g.Members)-1 {
				g.replace(name, old.program) // a new one leads it from now on
				g.goesOn()
			}
			if levels := g.levels(); slices.Max(levels) > old.level || (rises && g.logged(raised) > 0) {
				t.Fatalf("the feature level has risen (%v), but only %v are new", levels, done)
			}
			g.refuses(b, done)
			kinds.mixed(done)
			if len(done) > 0 {
				g.begins(b, had, fmt.Sprint("with-", len(done)))()
			}
			if got := g.events(); old.isFirst() && len(done) > 0 && len(got) > 0 {
				t.Fatalf("events are kept, but only %v are new: %v", done, got)
			}
			g.replace(name, present)
			g.goesOn()
			done[name] = true
		}
		g.awaitPresentLevel()
		g.begins(b, features, "after")()
		open()
		g.checkFeatures(b)
		g.until("events begin", func() bool { return slices.Contains(g.events(), "level") })
		kinds.upgraded()

		put := g.next(nil)
		g.replace(put, old.program)
		if rises {
			g.until("the others refuse the old program", func() bool { return g.logged(tooOld) == 2 })
		} else {
			g.lead(put)
			g.begins(b, had, "rolled-back")()
			g.checkFeatures(b)
			if g.logged(tooOld) > 0 {
				t.Errorf("%q, though it knows the feature level of the group", tooOld)
			}
		}
		g.served()
		g.replace(put, present)
		g.goesOn()
		g.checkLate(late)
		g.finish()
	})
}

// TestTheFilesOfAReleaseOpenWhole starts the present program on what a stopped group of the release has left: a log
// whose beginning was removed, a delayed message that waits, offsets and locks.
func TestTheFilesOfAReleaseOpenWhole(t *testing.T) {
	from(t, recent, func(t *testing.T, old *release) {
		g := start(t, old, "1MiB")
		g.load.History.Kept = false
		g.ages()
		late := g.sendLate()
		b := g.openFeatures(500 * time.Millisecond)
		g.dev(old.program, "down")
		g.dev(present, "up")
		g.goesOn()
		g.awaitPresentLevel()
		g.begins(b, features, "after")()
		g.checkFeatures(b)
		g.checkLate(late)
		g.finish()
	})
}

// TestMembersOfTwoReleasesSendEachOtherImages: one that has lost its directory gets what the log does not have any more
// from a leader of the other release.
func TestMembersOfTwoReleasesSendEachOtherImages(t *testing.T) {
	from(t, recent, func(t *testing.T, old *release) {
		g := start(t, old, "1MiB")
		g.load.History.Kept = false
		g.ages()
		b := g.openFeatures(0)
		schedule := func(key string) (recall func()) {
			if old != last { // earlier releases may lack recalls
				return func() {}
			}
			return g.schedule(b, key)
		}
		recall := schedule("reminder-1")
		renewed := g.next(nil)
		g.rejoin(renewed, present)
		g.lead(renewed)
		recall()
		recall = schedule("reminder-2")
		emptied := g.next(map[string]bool{renewed: true})
		g.rejoin(emptied, old.program)
		g.lead(emptied)
		recall()
		g.finish()
	})
}

// ages waits until the load has written so much that the beginning of the log is removed.
func (g *group) ages() {
	g.t.Helper()
	if err := g.load.AwaitAcks(400); err != nil { // more than a segment
		g.t.Fatal(err)
	}
	g.until("old messages are removed", func() bool { return g.first() > 0 })
}

// first is the lowest offset at which a queue of the load still has a message.
func (g *group) first() (at offset.Queue) {
	cl := g.NewClient(client.Options{})
	defer cl.Close()
	stats, err := cl.Admin().TopicStats(g.t.Context(), cluster.Topic)
	if err != nil || len(stats) == 0 {
		return 0
	}
	at = stats[0].Bounds.Min
	for _, s := range stats {
		at = min(at, s.Bounds.Min)
	}
	return at
}

const (
	lateTopic = "late"
	lateLevel = 3
	lateAfter = 10 * time.Second // that level's
)

// delayed is a message that waits in the group.
type delayed struct {
	sent   time.Time
	copies int // at most: the attempts that may have been stored
}

// sendLate sends a delayed message.
func (g *group) sendLate() delayed {
	g.t.Helper()
	cl := g.NewClient(client.Options{})
	defer cl.Close()
	producer := cl.NewProducer(client.ProducerOptions{})
	late := delayed{sent: time.Now()}
	g.insist("a delayed message is sent", func(ctx context.Context) error {
		r, err := producer.Send(ctx, &client.Message{Topic: lateTopic, Body: []byte("late"), DelayLevel: lateLevel})
		if client.OutcomeOf(err) != client.NotSent {
			late.copies += max(r.Attempts, 1)
		}
		return err
	})
	return late
}

// checkLate waits for that message, which comes no more often than it was sent, and not early.
func (g *group) checkLate(late delayed) {
	g.t.Helper()
	cl := g.NewClient(client.Options{})
	defer cl.Close()
	var came []client.QueueStats
	g.until("the delayed message", func() bool {
		stats, err := cl.Admin().TopicStats(g.t.Context(), lateTopic)
		came = slices.DeleteFunc(stats, func(s client.QueueStats) bool { return s.Bounds.Max == 0 })
		return err == nil && len(came) > 0
	})
	copies, early := 0, false
	for _, s := range came {
		copies += int(s.Bounds.Max)
		cameBy := s.LastUpdate
		if s.Bounds.Min == s.Bounds.Max { // a small retention has removed it already, and its store time with it
			cameBy = time.Now()
		}
		early = early || cameBy.Before(late.sent.Add(lateAfter).Truncate(time.Millisecond))
	}
	if copies > late.copies || early {
		g.t.Errorf("of one message, sent at %v in %d attempts with a delay of %v, there is %+v", late.sent, late.copies, lateAfter, came)
	}
}
