package tier

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/compacted"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin/deadletter"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/internal/restore"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestCompactionKeepsTheLastValuesAcrossFailOverAndReplacement(t *testing.T) {
	withAndWithoutTierCompacting(t, 3, func(g *group) {
		if compacted.Hash("costarring") != compacted.Hash("liquid") {
			g.t.Fatal("the keys do not collide")
		}
		g.put(stateQueue, 100, "a", "costarring", "b", "a", "k0", "k0 z", "b", "b")
		g.checkMessages(stateQueue, g.sent[stateQueue]) // within retention, nothing is missing
		g.checkLastValues(stateQueue)
		g.put(stateQueue, 100, "liquid", "a", "c", "c")
		g.failOver()
		g.checkLastValues(stateQueue)
		g.awaitPass()
		replaced := g.follower()
		replaced.replace()
		g.checkLastValues(stateQueue)
		g.must(g.leader().broker.Node().TransferLeadership(g.ctx, replaced.name))
		g.put(stateQueue, 100, "costarring")
		g.checkLastValues(stateQueue)
		g.crash()
		for _, m := range g.members {
			_, err := state.VerifyDir(m.disk, memberDir, m.raftOptions().RealDir)
			g.must(err)
		}
	})
}

func TestCompactedQueueServesEveryKindOfRead(t *testing.T) {
	withAndWithoutTierCompacting(t, 1, func(g *group) {
		q, admin := stateQueue, g.client.Admin()
		g.must(admin.CreateGroup(g.ctx, "", protocol.DefaultSubscriptionGroupConfig("slow")))
		var before []time.Time
		for _, key := range strings.Fields("a a b c c c d a e e") { // the offsets 2, 5, 6, 7 and 9 survive
			g.run(10 * time.Millisecond)
			before = append(before, time.Now())
			g.put(q, 100, key)
		}
		g.must(admin.MoveGroupTo(g.ctx, "slow", q, 3))
		g.checkLastValues(q)
		want := g.lastValues(q)

		if result, err := g.pull(q, 0); err != nil || len(result.Messages) != 5 || result.Next != 10 || result.Bounds != (offset.Range{Max: 10}) {
			g.t.Errorf("one pull from 0: %+v, %v", result, err)
		}
		g.wantValues("by tag", g.leader().readAt(q, "even"), []sentMessage{want[0], want[2]})
		for i, next := range []offset.Queue{2, 2, 2, 5, 5, 5, 6, 7, 9, 9} {
			if at, err := g.client.OffsetAt(g.ctx, q, before[i]); err != nil || at != next {
				g.t.Errorf("by the time of message %d: %d, %v", i, at, err)
			}
		}
		if at, err := g.state().OffsetByTime(keyOf(g.state(), q), before[4].UnixMilli(), true); err != nil || at != 2 {
			g.t.Errorf("the last before message 4: %d, %v", at, err)
		}
		if stats, err := admin.TopicStats(g.ctx, q.Topic); err != nil || !stats[0].Compacted || stats[0].Holes != 5 ||
			stats[0].LastUpdate.IsZero() || stats[1].Holes != 0 {
			g.t.Errorf("statistics: %+v, %v", stats, err)
		}
		inspector := g.leader().broker.Inspector()
		if slow := inspector.Consumer("slow").Queues[0]; slow.Lag != 4 || slow.Removed != 0 || slow.Oldest.IsZero() {
			g.t.Errorf("a consumer group inside a hole: %+v", slow)
		}
		if progress, err := admin.GroupProgress(g.ctx, "slow", q.Topic); err != nil || progress[0].Lag() != 4 {
			g.t.Errorf("its lag in the tools: %+v, %v", progress, err)
		}
		if slices.ContainsFunc(g.state().Events(0), func(e *state.Event) bool { return e.Kind == "unread" }) {
			g.t.Error("a hole was reported as a loss")
		}
		var newest []message.Message
		g.must(inspector.Before(q.Topic, q.ID, time.Time{}, 4, func(m *message.Message) { newest = append(newest, *m) }))
		slices.SortFunc(newest, func(a, b message.Message) int { return cmp.Compare(a.QueueOffset, b.QueueOffset) })
		g.wantValues("the newest four", newest, want[1:])
		for key, unique := range map[string]bool{"c": false, want[1].SendResult.UniqueID: true} {
			found, err := admin.FindMessages(g.ctx, q.Topic, key, unique)
			g.must(err)
			if len(found) != 1 || found[0].QueueOffset != 5 {
				g.t.Fatalf("by the key %s: %+v", key, found)
			}
			if unique { // as a consumer got it before it moved
				_, found[0].PhysicalOffset, _ = message.ParseOffsetID(want[1].SendResult.OffsetID)
			}
			g.must(g.client.SendBack(g.ctx, "slow", q, found[0], -1, 16))
		}
		if letters := g.pullAll(queue("%DLQ%slow", 0)); len(letters) != 2 || !bytes.Equal(letters[0].Body, want[1].Body) {
			g.t.Errorf("dead letters: %+v", letters)
		}

		for count := range 4 { // the offsets 3 and 4 do not count
			peek := &protocol.PeekMessageHeader{ConsumerGroup: "slow", Topic: q.Topic, MaxMsgNums: int32(1 + count)}
			g.wantValues("a peek from inside a hole", g.decodeAll(g.leader().ask(protocol.CodePeekMessage, peek).Body), want[1:2+count])
		}
		g.wantValues("one pop", g.pop("popper", q.Topic, 32), want)
		g.popAll(protocol.PopMessageHeader{ConsumerGroup: "ordered", Topic: q.Topic, Order: true, InvisibleTime: 60_000, PollTime: 1000}, want, 0)
		g.awaitPass() // leases neither hold the log nor become dead letters
		g.popAll(protocol.PopMessageHeader{ConsumerGroup: "popper", Topic: q.Topic, InvisibleTime: 60_000, PollTime: 3000}, want, 1)
	})
}

func TestSurvivorThatMovesAfterItsUnitWasReadIsStillFound(t *testing.T) {
	simulateCompaction(t, 1, false, briefRetention, func(g *group) {
		g.put(stateQueue, 100, "a", "b")
		s, k := g.state(), keyOf(g.state(), stateQueue)
		for _, what := range []string{"the originals", "the first copies"} {
			units, err := s.Units(nil, k, 0, 2)
			g.must(err)
			g.awaitPass()
			g.awaitPass()
			g.until(func() string {
				return unless(g.leader().broker.Node().Status().FirstPosition > units[1].Position, "the log still has %s", what)
			})
			stored, _, err := s.AppendMessages(nil, k, 0, units, 1<<20)
			g.must(err)
			g.wantValues(what, g.decodeAll(stored), g.sent[stateQueue])
		}
	})
}

// resultOf applies commands and returns the result of the first.
func (g *group) resultOf(commands []byte, count int) int32 {
	g.t.Helper()
	done := make(outcomeChan, 1)
	g.must(g.leader().broker.Node().Propose(commands, count, done))
	outcome := <-done
	g.must(outcome.Err)
	return outcome.Results[0].Code
}

// proposeCopy proposes a copy, followed by the command that its span covers.
func (g *group) proposeCopy(c *state.SurvivorCopy) int32 {
	g.t.Helper()
	return g.resultOf(state.AppendFeatureLevel(state.AppendCopySurvivor(nil, c), 1), 2)
}

func TestApplyRefusesToRemoveWhatCompactionNeeds(t *testing.T) {
	simulateCompaction(t, 1, false, func(*broker.Options) {}, func(g *group) {
		g.put(stateQueue, 100, "a")
		s, k := g.state(), keyOf(g.state(), stateQueue)
		retain := func(want int32) {
			t.Helper()
			boundary, err := g.leader().broker.Boundary(g.ctx)
			g.must(err)
			if g.resultOf(state.AppendRetain(nil, boundary), 1) != want {
				t.Fatalf("the result of retain is not %d", want)
			}
		}
		retain(state.Stale)
		g.proposeCommand(state.AppendExpireQueues(nil, s.TopicsVersion(), []state.Expiry{{Queue: k, First: 1}}))
		original := g.leader().readAt(stateQueue, "*")
		g.wantValues("after an expiry beyond the horizon", original, g.sent[stateQueue])
		if s.DenseFrom(k) != 0 {
			t.Fatal("the message has expired")
		}

		c := state.SurvivorCopy{Queue: k, Ordinal: 1, Replaces: -1, KeyHash: compacted.Hash("a"), Stored: message.AppendStored(nil, &original[0])}
		if g.proposeCopy(&c) != state.Stale {
			t.Fatal("a message beyond the end of the queue has survived")
		}
		c.Ordinal = 0
		if g.proposeCopy(&c) != state.OK || g.proposeCopy(&c) != state.Stale {
			t.Fatal("the copy must have an effect once")
		}
		retain(state.Stale) // now because of the copy
		g.must(g.client.Admin().DeleteTopic(g.ctx, "", stateQueue.Topic))
		retain(state.OK)
	})
}

func TestTombstoneDeletesItsKeyAndGoesADayAfterRetention(t *testing.T) {
	simulateCompaction(t, 1, false, briefRetention, func(g *group) {
		g.put(stateQueue, 100, "kept", "deleted")
		g.awaitCompacted(stateQueue)
		tombstone := g.keyed(stateQueue, "deleted", 1)
		tombstone.Properties[compacted.PropertyTombstone] = "true"
		g.must(g.trySend(stateQueue, tombstone))
		g.awaitCompacted(stateQueue)
		for range 3 {
			g.awaitPass()
		}
		g.checkLastValues(stateQueue)

		s, k := g.state(), keyOf(g.state(), stateQueue)
		for survivor := range s.Survivors().All(k) { // let a day pass for both
			c, err := s.ReadSurvivor(k, survivor)
			g.must(err)
			if (c.AgesSince != 0) != (survivor.Ordinal == 2) {
				t.Fatalf("message %d ages since %d", survivor.Ordinal, c.AgesSince)
			}
			c.Horizon, c.AgesSince = -1, c.AgesSince-(24*time.Hour).Milliseconds()
			g.proposeCopy(&c)
		}
		g.awaitPass()
		g.wantValues("a day later", g.leader().readAt(stateQueue, "*"), g.sent[stateQueue][:1])
	})
}

func TestSurvivorsBeyondTheSizeLimitAreNotCopiedForEver(t *testing.T) {
	const limit = 128 << 10
	simulateCompaction(t, 1, false, func(o *broker.Options) { o.RetentionBytes, o.BoundaryBytes = limit, 64<<10 }, func(g *group) {
		node := g.leader().broker.Node()
		for range 4 {
			for keys := range slices.Chunk(numberedKeys(0, 60), 6) {
				g.put(stateQueue, 10<<10, keys...)
				g.run(time.Second)
			}
		}
		g.run(time.Minute)
		end := node.Status().NextPosition
		g.run(20 * time.Second)
		status, kept := node.Status(), g.state().Survivors().Bytes()
		if status.NextPosition-end > 10<<10 {
			t.Errorf("%d bytes were written without a send", status.NextPosition-end)
		}
		if size := int64(status.NextPosition - g.state().Boundaries()[0].Position); kept < 4*limit || size > 2*kept {
			t.Errorf("the log has %d bytes for survivors of %d", size, kept)
		}
		g.checkReplay(stateQueue)
	})
}

// The disk is checked once a second, and a burst fills it sooner. It must leave room for the copies, or no log could
// ever be removed. The larger disk is so empty before the burst that the room for a pass of compaction is not counted.
func TestBurstLeavesRoomForTheCopiesOfSurvivors(t *testing.T) {
	race.SkipLong(t)
	configure := func(o *broker.Options) { o.Retention, o.BoundaryBytes = time.Minute, 2<<20 }
	for _, mib := range []int64{20, 32} {
		t.Run(fmt.Sprint(mib, " MiB"), func(t *testing.T) {
			simulateCompaction(t, 1, false, configure, func(g *group) {
				g.members[0].disk.SetCapacity(mib << 20)
				g.putTopic("plain", 1, "")
				g.put(stateQueue, 100<<10, numberedKeys(0, 40)...)
				g.run(3 * time.Second)
				plain := queue("plain", 0)
				m := g.newMessage(plain, 100<<10)
				for g.trySend(plain, m) == nil {
				}
				g.checkLastValues(stateQueue)
			})
		})
	}
}

// A member that has installed a snapshot lacks the survivors before it until it has caught up. If the broker group is
// recovered from that member, they are lost, which must stop neither readers nor retention.
func TestRecoveryFromAMemberThatLacksSurvivors(t *testing.T) {
	simulateCompaction(t, 1, false, briefRetention, func(g *group) {
		g.put(stateQueue, 100, "copied")
		g.awaitCompacted(stateQueue)
		g.put(stateQueue, 100, "not copied yet")
		leader := g.leader().broker
		boundary, err := leader.Boundary(g.ctx)
		g.must(err)
		var snapshot bytes.Buffer
		g.until(func() string {
			snapshot.Reset()
			err := leader.Node().CopySnapshot(&snapshot, boundary)
			return unless(err == nil, "%v", err)
		})
		g.crash()

		next, stop := newGroup(g.t, 1, g.store)
		defer stop()
		next.configure = withoutTier
		o := next.members[0].raftOptions()
		o.Level = state.Level()
		r, err := raftlog.NewRestorer(o, state.NewReplay())
		g.must(err)
		g.must(r.Snapshot(&snapshot))
		g.must(errors.Join(r.Finish(true, func() (string, error) { return "", nil }), r.Close()))
		next.start()
		s := next.state()
		next.until(func() string {
			return unless(s.SkipHole(keyOf(s, stateQueue), 0) == 2, "readers wait for lost messages")
		})

		next.addMember()
		next.members[1].replace() // its log begins at the same snapshot
		next.putTopic(stateQueue.Topic, 2, "+retention=1m")
		next.put(stateQueue, 100, "new", "new")
		next.checkLastValues(stateQueue)
	})
}

func TestDamagedMessagesOfASingleMemberDoNotStopCompaction(t *testing.T) {
	simulateCompaction(t, 1, false, func(o *broker.Options) { o.Retention, o.Raft.TailCacheBytes = 8*time.Second, 1 }, func(g *group) {
		g.put(stateQueue, 1000, "damaged copy", "damaged original", "intact")
		g.corrupt(stateQueue, 1)
		g.awaitCompacted(stateQueue)
		g.corrupt(stateQueue, 0)
		g.awaitPass()
		g.wantValues("after the damage", g.leader().readAt(stateQueue, "*"), g.sent[stateQueue][2:])
	})
}

// Neither the console nor a resend knows the queue of a key, and a resent dead letter would replace newer values.
func TestSendsThatCouldBringAnOldValueBackAreRefused(t *testing.T) {
	simulateCompaction(t, 1, false, func(*broker.Options) {}, func(g *group) {
		send := func(producer, topic string, queue int32, properties string) error {
			h := &protocol.SendMessageHeader{ProducerGroup: producer, Topic: topic, QueueID: queue, Properties: properties}
			_, err := g.client.Invoke(g.ctx, g.leader().address(), protocol.CodeSendMessageV2, h, []byte("x"))
			return err
		}
		g.putTopic("single", 1, "+cleanup.policy=COMPACTION")
		g.must(send("p", "single", -1, "KEYS\x01k\x02"))
		g.refused(send("p", stateQueue.Topic, -1, "KEYS\x01k\x02"), "must name the queue")

		const migrated = message.PropertyMirroredFrom + "\x01t@b@0@0\x02" // consumers that forward a message keep this
		g.must(send(topicattr.MigrationProducer, "single", 0, migrated))
		g.refused(send("p", "single", 0, migrated), "key is missing")

		g.must(g.client.Admin().CreateGroup(g.ctx, "", protocol.DefaultSubscriptionGroupConfig("failing")))
		g.put(stateQueue, 100, "k", "k")
		g.must(g.client.SendBack(g.ctx, "failing", stateQueue, g.pullAll(stateQueue)[0], -1, 16))
		g.until(func() string {
			_, err := g.client.Route(g.ctx, "%DLQ%failing")
			return unless(err == nil, "%v", err)
		})
		resender := deadletter.Resender{Reader: deadletter.Reader{Client: g.client, Group: "failing", Timeout: 5 * time.Second}, ToTopic: true}
		g.refused(resender.Run(g.ctx, func(*deadletter.Letter) error { return nil }), "could replace a newer value")
	})
}

func TestRetentionOfACompactedTopicLeavesTheLastValues(t *testing.T) {
	simulateCompaction(t, 1, false, func(*broker.Options) {}, func(g *group) {
		g.putTopic(stateQueue.Topic, 2, "+retention=1m")
		g.put(stateQueue, 100, "a", "b", "a")
		g.checkLastValues(stateQueue)
		g.wantValues("popped", g.pop("popper", stateQueue.Topic, 32), g.lastValues(stateQueue))

		file := g.backup()
		g.members[0].wipe()
		g.restore(file)
		g.start()
		g.leader()
		for i := range g.sent[stateQueue] {
			g.sent[stateQueue][i].QueueOffset += g.state().Origin(keyOf(g.state(), stateQueue))
		}
		g.checkLastValues(stateQueue)

		g.must(g.client.Admin().DeleteTopic(g.ctx, "", stateQueue.Topic))
		g.putTopic(stateQueue.Topic, 2, "+cleanup.policy=COMPACTION,+retention=1m")
		clear(g.sent)
		g.put(stateQueue, 100, "c", "c")
		g.checkLastValues(stateQueue)
	})
}

func TestSurvivorsAreRestoredFromTheBucket(t *testing.T) {
	for _, logBackup := range []bool{false, true} {
		t.Run(fmt.Sprint("backup=", logBackup), func(t *testing.T) {
			if logBackup {
				race.SkipLong(t)
			}
			configure := func(o *broker.Options) {
				o.Retention, o.Tier.LocalRetention, o.Tier.Backup = 20*time.Second, 15*time.Second, logBackup
			}
			simulateCompaction(t, 1, true, configure, func(g *group) {
				g.put(stateQueue, 100, "a", "b", "a", "c")
				g.awaitCompacted(stateQueue)
				g.put(stateQueue, 100, "c", "d")
				g.archiveAll()
				g.awaitBackup()
				g.crash()
				next, stop := g.successor(1)
				defer stop()
				_, err := next.restoreFromBucket(restore.Options{})
				next.must(err)
				next.start()
				next.checkReplay(stateQueue)
				next.awaitCompacted(stateQueue)
				next.checkMessages(stateQueue, next.lastValues(stateQueue))
			})
		})
	}
}

func TestCompactedTopicRefusals(t *testing.T) {
	simulateCompaction(t, 1, false, briefRetention, func(g *group) {
		create := func(name string, queues int32, attributes string) error {
			return g.client.Admin().CreateTopicAt(g.ctx, g.leader().address(), client.TopicSpec{Name: name, ReadQueues: queues, Attributes: attributes})
		}
		keyless := client.Message{Topic: stateQueue.Topic, Body: []byte("x")}
		withKey := client.Message{Topic: stateQueue.Topic, Body: []byte("x"), Keys: []string{"k"}}
		_, batchErr := g.producer.SendBatch(g.ctx, []*client.Message{&withKey, &keyless})
		for _, err := range []error{g.trySend(stateQueue, keyless), batchErr} {
			g.refused(err, "key is missing")
			if !client.IsCode(err, protocol.MessageIllegal) {
				t.Errorf("not code 13: %v", err)
			}
		}
		withKey.Properties = map[string]string{message.PropertyPriority: "1"}
		g.refused(g.trySend(stateQueue, withKey), "is refused")

		g.must(create(stateQueue.Topic, 3, "+cleanup.policy=COMPACTION")) // it is still empty
		g.put(stateQueue, 10, "k")
		g.must(create(stateQueue.Topic, 3, "+cleanup.policy=COMPACTION"))
		g.refused(create(stateQueue.Topic, 4, ""), "its keys would move")
		g.refused(create(stateQueue.Topic, 3, "-cleanup.policy"), "cannot be changed")
		g.refused(create(stateQueue.Topic, 3, "+cleanup.policy=DELETE"), "cannot be changed")
		g.must(create("plain", 1, ""))
		g.refused(create("plain", 1, "+cleanup.policy=COMPACTION"), "cannot be changed")
		g.refused(create("%DLQ%g", 1, "+cleanup.policy=COMPACTION"), "cannot be compacted")
		g.refused(create("urgent", 2, "+cleanup.policy=COMPACTION,+message.type=PRIORITY"), "cannot be compacted")
	})
}

// A broker group of release 0.6 refuses the attribute, but can get it from the catalog.
func TestTopicThatHadTheAttributeBeforeTheUpgradeIsCompacted(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.configure = func(o *broker.Options) {
			o.Raft.Level, o.Retention, o.Tier.Store = state.LevelTopicKinds-1, 8*time.Second, nil
		}
		g.start()
		g.awaitLevel()
		g.refused(g.client.Admin().CreateTopicAt(g.ctx, g.leader().address(),
			client.TopicSpec{Name: "new", ReadQueues: 1, Attributes: "+cleanup.policy=COMPACTION"}), "release 0.7")
		g.putTopic(stateQueue.Topic, 1, "")
		topic := *g.state().Topic(stateQueue.Topic)
		topic.Attributes = map[string]string{"cleanup.policy": "COMPACTION"}
		g.proposeCommand(state.AppendPutTopic(nil, topic, false))
		g.put(stateQueue, 100, "gone")
		g.awaitCompacted(stateQueue)
		clear(g.sent)
		g.put(stateQueue, 100, "a", "b", "a")
		g.crash()
		g.configure = func(o *broker.Options) { o.Retention, o.Tier.Store = 8*time.Second, nil }
		g.start()
		g.checkLastValues(stateQueue)
	})
}
