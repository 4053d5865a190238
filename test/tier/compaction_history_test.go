package tier

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/compacted"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting/message"
)

var compactedKeys = flag.Int("compacted-keys", 0, "the number of keys with which TestManyCompactedKeys runs")

// Random sends, crashes, leadership transfers and replacements. A consumer that starts at any moment, on any member,
// ends with the last value of each key.
func TestCompactionHistories(t *testing.T) {
	race.SkipLong(t)
	for seed := *firstSeed; seed < *firstSeed+2*uint64(*histories); seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			configure := func(o *broker.Options) { o.Retention, o.BoundaryBytes = 6*time.Second, 128<<10 }
			simulateCompaction(t, 3, seed%2 == 0, configure, func(g *group) {
				g.rng = rand.New(rand.NewPCG(seed, 1))
				g.producer = g.client.NewProducer(client.ProducerOptions{RetryFor: time.Minute})
				queues := []client.Queue{stateQueue, queue(stateQueue.Topic, 1)}
				for range 40 {
					g.compactionStep(queues[g.rng.IntN(2)])
				}
				for _, q := range queues {
					g.put(q, 10, "last")
					g.checkLastValues(q)
				}
				g.crash()
				for _, m := range g.members {
					_, err := state.VerifyDir(m.disk, memberDir, m.raftOptions().RealDir)
					g.must(err)
				}
			})
		})
	}
}

func (g *group) compactionStep(q client.Queue) {
	for range g.rng.IntN(20) {
		g.put(q, 1+g.rng.IntN(20<<10), fmt.Sprint("key-", g.rng.IntN(1+g.rng.IntN(80))))
	}
	g.run(time.Duration(g.rng.IntN(1000)) * time.Millisecond)
	choice := g.rng.IntN(12)
	if leader := g.leader().broker.State(); choice < 3 { // strike while the leader copies, if it does within a second
		end := leader.LogEnd()
		for i := 0; i < 500 && leader.LogEnd() < end+100<<10; i++ {
			g.run(2 * time.Millisecond)
		}
	}
	switch choice {
	case 0:
		g.failOver()
	case 1:
		_ = g.leader().broker.Node().TransferLeadership(g.ctx, "") // it may fail, like any request
	case 2:
		g.crash()
		g.start()
	case 3:
		g.follower().replace()
	}
	g.leader()
	m := g.members[g.rng.IntN(len(g.members))]
	end := g.state().Range(keyOf(g.state(), q)).Max
	g.until(func() string {
		s := m.broker.State()
		return unless(s.Topic(q.Topic) != nil && s.Range(keyOf(s, q)).Max >= end, "%s is behind", m.name)
	})
	got := map[string]message.Message{}
	for _, one := range m.readAt(q, "*") {
		got[compacted.Key(one.Properties)] = one
	}
	g.wantValues(m.name, slices.SortedFunc(maps.Values(got), func(a, b message.Message) int { return cmp.Compare(a.QueueOffset, b.QueueOffset) }), g.lastValues(q))
}

// Each key is written twice, so more than one window is needed, and the hole at the beginning is longer than one pop
// can skip.
func TestManyCompactedKeys(t *testing.T) {
	if *compactedKeys == 0 {
		t.Skip("needs -compacted-keys")
	}
	configure := func(o *broker.Options) { o.Raft.SegmentBytes, o.Retention = 64<<20, time.Minute }
	simulateCompaction(t, 1, false, configure, func(g *group) {
		q, keys := queue("many", 0), *compactedKeys
		g.putTopic(q.Topic, 1, "+cleanup.policy=COMPACTION")
		node := g.leader().broker.Node()
		for _, value := range []string{"old", "new"} {
			for names := range slices.Chunk(numberedKeys(0, keys), 1000) {
				var batch []*client.Message
				for _, name := range names {
					batch = append(batch, &client.Message{Topic: q.Topic, Body: []byte(value), Keys: []string{name}})
				}
				_, err := g.producer.SendBatch(g.ctx, batch)
				g.must(err)
			}
			sent := node.Status().NextPosition
			g.awaitCompacted(q)
			t.Logf("%s values: the log ended at %d MiB, and compaction has added %d MiB", value, sent>>20, (node.Status().NextPosition-sent)>>20)
		}
		records := 0
		g.state().Survivors().Records(func(key string, value []byte) { records += len(key) + len(value) })
		t.Logf("%d keys take %d bytes each in a snapshot", keys, records/keys)
		if popped := g.pop("popper", q.Topic, 32); len(popped) != 32 || popped[0].QueueOffset != offset.Queue(keys) {
			t.Fatalf("popped %d messages", len(popped))
		}
		for at, read := offset.Queue(0), 0; read < keys; {
			r := client.NewPullRequest(q, at)
			r.Max = 1024
			result, err := g.client.NewPullConsumer("reader").Pull(g.ctx, r)
			g.must(err)
			if result.Next <= at {
				t.Fatalf("the queue ends after %d keys", read)
			}
			for _, m := range result.Messages {
				if string(m.Body) != "new" || compacted.Key(m.Properties) != fmt.Sprint("key-", read) {
					t.Fatalf("message %d is %+v", read, m)
				}
				read++
			}
			at = result.Next
		}
	})
}
