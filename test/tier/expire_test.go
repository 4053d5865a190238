package tier

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// withAndWithoutTier runs a test on a started broker group without an object store, and on one with it.
func withAndWithoutTier(t *testing.T, members int, test func(g *group)) {
	for _, tiered := range []bool{false, true} {
		t.Run(fmt.Sprint("tier=", tiered), func(t *testing.T) {
			if tiered && members > 1 {
				race.SkipLong(t)
			}
			simulate(t, members, func(g *group) {
				if !tiered {
					g.configure = withoutTier
				}
				g.start()
				g.awaitLevel()
				test(g)
			})
		})
	}
}

func withoutTier(o *broker.Options) { o.Tier.Store = nil }

func (g *group) awaitLevel() {
	g.until(func() string {
		return unless(g.state().FeatureLevel() >= state.LevelExpire, "the feature level is too low")
	})
}

func keyOf(s *state.State, q client.Queue) consumequeue.Key {
	return consumequeue.Key{Topic: s.Topic(q.Topic).ID, Queue: q.ID}
}

// awaitKept waits until a queue has count messages on all running members.
func (g *group) awaitKept(q client.Queue, count offset.Queue) {
	g.t.Helper()
	g.until(func() string {
		for _, m := range g.members {
			if m.broker != nil {
				s := m.broker.State()
				if r := s.Range(keyOf(s, q)); r.Max-r.Min != count {
					return fmt.Sprintf("%v is %v on %s, want %d messages", q, r, m.name, count)
				}
			}
		}
		return ""
	})
}

// pop pops up to count messages of a topic for a minute, from the first on.
func (g *group) pop(group, topic string, count int32) (all []message.Message) {
	g.t.Helper()
	h := &protocol.PopMessageHeader{ConsumerGroup: group, Topic: topic, QueueID: protocol.AnyQueue, MaxMsgNums: count, InvisibleTime: 60_000, PollTime: 3000}
	resp, err := g.client.Invoke(g.ctx, g.leader().address(), protocol.CodePopMessage, h, nil, protocol.PollingTimeout)
	g.must(err)
	for rest := resp.Body; len(rest) > 0; {
		m, size, err := message.DecodeStored(rest)
		g.must(err)
		all, rest = append(all, m), rest[size:]
	}
	return all
}

// failOver crashes the leader, and starts it again once another member leads.
func (g *group) failOver() {
	g.t.Helper()
	g.leader().crash()
	g.leader()
	g.start()
}

func TestOnlyTheOldMessagesOfATopicExpire(t *testing.T) {
	withAndWithoutTier(t, 3, func(g *group) {
		brief, other, admin := queue("brief", 1), queue("other", 0), g.client.Admin()
		g.putTopic("brief", 2, "+retention=1m")
		g.putTopic("other", 1, "")
		g.must(admin.CreateGroup(g.ctx, "", protocol.DefaultSubscriptionGroupConfig("slow")))
		began := time.Now()
		g.send(brief, 4, 100)
		g.send(other, 4, 100)
		g.must(admin.MoveGroupTo(g.ctx, "slow", brief, 1))
		g.run(20 * time.Second)
		g.failOver()
		g.run(time.Until(began.Add(45 * time.Second)))
		g.send(brief, 3, 100)
		g.awaitKept(brief, 3)
		if took := time.Since(began); took < time.Minute {
			g.t.Fatalf("messages expired after %s", took)
		}

		g.checkMessages(brief, g.sent[brief][4:])
		g.checkMessages(other, g.sent[other])
		for i, m := range g.sent[brief] {
			found, err := admin.FindMessages(g.ctx, "brief", m.Keys[0], false)
			g.must(err)
			if _, err := admin.ViewMessage(g.ctx, m.OffsetID, g.leader().address()); (err == nil) != (i >= 4) || (len(found) == 1) != (i >= 4) {
				g.t.Errorf("message %d by key: %d found; by id: %v", i, len(found), err)
			}
		}
		stats, err := admin.TopicStats(g.ctx, "brief")
		g.must(err)
		if stats[1].Bounds != (offset.Range{Min: 4, Max: 7}) || stats[1].Retention != time.Minute {
			g.t.Errorf("statistics: %+v", stats)
		}
		if readers := g.leader().broker.Inspector().Topic("brief").Readers; !slices.ContainsFunc(readers,
			func(r broker.TopicReader) bool { return r.Group == "slow" && r.Lag == 3 }) {
			g.t.Errorf("lag: %+v", readers)
		}
		g.until(func() string {
			return unless(slices.ContainsFunc(g.state().Events(0), func(e *state.Event) bool {
				return e.Kind == "unread" && e.Fields["group"] == "slow" && e.Fields["messages"] == "3"
			}), "no event says that the consumer group lost three messages")
		})
		moved, err := admin.MoveGroup(g.ctx, "slow", "brief", began, true)
		g.must(err)
		if moved[brief] != 4 {
			g.t.Errorf("by time: %v", moved)
		}
		if popped := g.pop("popper", "brief", 32); len(popped) != 3 || popped[0].QueueOffset != 4 {
			g.t.Errorf("popped %+v", popped)
		}

		g.putTopic("brief", 2, "+reserve.time=1") // what has expired stays so, and the rest is safe
		g.follower().replace()
		g.crash()
		g.start()
		g.run(time.Minute)
		g.awaitKept(brief, 3)
		g.checkMessages(brief, g.sent[brief][4:])
	})
}

func TestRecreatedTopicExpiresByItsNewRetention(t *testing.T) {
	withAndWithoutTier(t, 1, func(g *group) {
		q := queue("brief", 0)
		g.putTopic("brief", 1, "+retention=1m")
		g.send(q, 3, 100)
		g.awaitKept(q, 0)
		g.must(g.client.Admin().DeleteTopic(g.ctx, "", "brief"))
		g.putTopic("brief", 1, "")
		g.send(q, 2, 100)
		g.run(90 * time.Second)
		g.checkMessages(q, g.sent[q][3:])
		g.putTopic("brief", 1, "+retention=1m")
		g.awaitKept(q, 0)
	})
}

func TestExpiryContinuesAfterARestore(t *testing.T) {
	withAndWithoutTier(t, 1, func(g *group) {
		q := queue("brief", 0)
		g.putTopic("brief", 1, "+retention=1m")
		g.send(q, 3, 100)
		g.run(50 * time.Second)
		g.send(q, 2, 100)
		g.awaitKept(q, 2)
		file := g.backup()
		g.members[0].wipe()
		g.run(time.Hour) // this time does not count
		g.restore(file)
		g.start()
		g.checkMessages(q, g.sent[q][3:])
		g.run(25 * time.Second)
		g.send(q, 1, 100)
		g.awaitKept(q, 1)
		g.checkMessages(q, g.sent[q][5:])
	})
}

func TestArchivedMessagesExpireByTheDefaultRetentionOnceTheStoreAnswers(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.configure = func(o *broker.Options) { o.Retention = 30 * time.Second }
		g.start()
		g.awaitTier()
		plain, kept := queue("plain", 0), queue("kept", 0)
		g.putTopic("plain", 1, "")
		g.putTopic("kept", 1, "+retention=30d")
		g.send(plain, 3, 100)
		g.send(kept, 3, 100)
		g.evictAll()
		g.outage()
		g.run(time.Minute)
		g.awaitKept(plain, 3)
		g.store.SetFaults(nil)
		g.awaitKept(plain, 0)
		g.checkMessages(kept, g.sent[kept])
	})
}

func TestRetentionBeyondTheLogNeedsATier(t *testing.T) {
	withAndWithoutTier(t, 1, func(g *group) {
		g.putTopic("audit", 1, "+reserve.time=72")
		for _, attribute := range []string{"+reserve.time=73", "+retention=30d"} {
			err := g.client.Admin().CreateTopicAt(g.ctx, g.leader().address(), client.TopicSpec{Name: "audit", ReadQueues: 1, Attributes: attribute})
			if g.configure == nil {
				g.must(err)
			} else {
				g.refused(err, "keeps its log for 3d")
			}
		}
	})
}

func TestUnacknowledgedMessageDelaysExpiryAndThenBecomesADeadLetter(t *testing.T) {
	race.SkipLong(t)
	withAndWithoutTier(t, 1, func(g *group) {
		q := queue("brief", 0)
		g.putTopic("brief", 1, "+retention=1m")
		g.send(q, 3, 100)
		if popped := g.pop("gone", "brief", 1); len(popped) != 1 {
			g.t.Fatalf("popped %+v", popped)
		}
		g.run(3 * time.Hour)
		g.checkMessages(q, g.sent[q])
		g.awaitKept(q, 0)
		g.checkMessages(queue(message.DLQTopic("gone"), 0), g.sent[q][:1])
	})
}

type outcomeChan chan raftlog.Outcome

func (c outcomeChan) Done(o raftlog.Outcome) { c <- o }

// proposeCommand applies one command without a request.
func (g *group) proposeCommand(command []byte) {
	g.t.Helper()
	done := make(outcomeChan, 1)
	g.must(g.leader().broker.Node().Propose(command, 1, done))
	g.must((<-done).Err)
}

func TestReserveTimeOfAnEarlierReleaseDeletesNothing(t *testing.T) {
	race.SkipLong(t)
	simulate(t, 1, func(g *group) {
		g.configure = withoutTier
		g.start()
		g.awaitLevel()
		q, old := queue("old", 0), state.Topic{Name: "old", ReadQueues: 1, WriteQueues: 1, Perm: 6, Attributes: map[string]string{"reserve.time": "1"}}
		g.proposeCommand(state.AppendPutTopic(nil, old, false))
		g.putTopic("old", 1, "+message.type=NORMAL,+reserve.time=1")
		g.send(q, 3, 100)
		g.run(70 * time.Minute)
		g.checkAll()
		g.putTopic("old", 1, "+retention=1h")
		g.awaitKept(q, 0)
	})
}
