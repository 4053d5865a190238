package tier

import (
	"bytes"
	"fmt"
	"maps"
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
	"github.com/raftmq/raftmq/remoting/protocol"
)

// stateQueue is the queue that most of these tests use.
var stateQueue = queue("state", 0)

// briefRetention makes messages leave the log after seconds, and the archive soon after.
func briefRetention(o *broker.Options) { o.Retention = 8 * time.Second }

// simulateCompaction runs a test on a started broker group that has the compacted topic of stateQueue.
func simulateCompaction(t *testing.T, members int, tiered bool, configure func(*broker.Options), test func(g *group)) {
	simulate(t, members, func(g *group) {
		g.configure = func(o *broker.Options) {
			configure(o)
			if !tiered {
				withoutTier(o)
			}
		}
		g.start()
		g.putCompactedTopic()
		test(g)
	})
}

// putCompactedTopic creates the topic of stateQueue.
func (g *group) putCompactedTopic() {
	g.t.Helper()
	g.until(func() string {
		return unless(g.state().FeatureLevel() >= state.LevelTopicKinds, "the feature level is too low")
	})
	g.putTopic(stateQueue.Topic, 2, "+cleanup.policy=COMPACTION")
}

// keyed returns a message with a key, which is also its message group.
func (g *group) keyed(q client.Queue, key string, size int) client.Message {
	m := g.newMessage(q, size)
	m.Keys, m.Properties = []string{key}, map[string]string{message.PropertyShardingKey: key}
	return m
}

func (g *group) put(q client.Queue, size int, keys ...string) {
	g.t.Helper()
	for _, key := range keys {
		g.must(g.trySend(q, g.keyed(q, key, size)))
	}
}

func numberedKeys(from, to int) (keys []string) {
	for n := from; n < to; n++ {
		keys = append(keys, fmt.Sprint("key-", n))
	}
	return keys
}

// lastValues returns the last message of each key that a queue has acknowledged, in the order of the queue.
func (g *group) lastValues(q client.Queue) []sentMessage {
	last := map[string]int{}
	for i, m := range g.sent[q] {
		last[m.Keys[0]] = i
	}
	var values []sentMessage
	for _, i := range slices.Sorted(maps.Values(last)) {
		values = append(values, g.sent[q][i])
	}
	return values
}

// awaitCompacted waits until retention has passed all messages of a queue on all running members.
func (g *group) awaitCompacted(q client.Queue) {
	g.t.Helper()
	end := g.state().Range(keyOf(g.state(), q)).Max
	g.until(func() string {
		return unless(!slices.ContainsFunc(g.members, func(m *member) bool {
			return m.broker != nil && (m.broker.State().Topic(q.Topic) == nil || m.broker.State().DenseFrom(keyOf(m.broker.State(), q)) < end)
		}), "retention has not passed %v", q)
	})
}

// awaitPass waits until the log that exists now is removed, so that every survivor has moved.
func (g *group) awaitPass() {
	g.t.Helper()
	applied := g.state().Applied()
	g.until(func() string {
		return unless(g.state().Retained() > applied, "the log before entry %d is not removed", applied)
	})
}

// readAt returns what a member has of a queue. The member must never say that an offset is invalid.
func (m *member) readAt(q client.Queue, tags string) (all []message.Message) {
	g := m.g
	g.t.Helper()
	bounds := m.broker.State().Range(keyOf(m.broker.State(), q))
	at := bounds.Min
	g.until(func() string {
		for at < bounds.Max {
			resp := m.ask(protocol.CodePullMessage, pullHeader(q, at, tags))
			if resp.Code != protocol.Success && resp.Code != protocol.PullRetryImmediately && resp.Code != protocol.PullNotFound {
				g.t.Fatalf("%s at %d: %d %s", m.name, at, resp.Code, resp.Remark)
			}
			if g.nextOffset(resp) == at {
				return fmt.Sprintf("%s stays at %d: %s", m.name, at, resp.Remark)
			}
			all, at = append(all, g.decodeAll(resp.Body)...), g.nextOffset(resp)
		}
		return ""
	})
	return all
}

func (g *group) wantValues(what string, got []message.Message, want []sentMessage) {
	g.t.Helper()
	if !slices.EqualFunc(got, want, func(m message.Message, w sentMessage) bool {
		return m.QueueOffset == w.QueueOffset && bytes.Equal(m.Body, w.Body)
	}) {
		var offsets, wanted []offset.Queue
		for _, m := range got {
			offsets = append(offsets, m.QueueOffset)
		}
		for _, m := range want {
			wanted = append(wanted, m.QueueOffset)
		}
		g.t.Fatalf("%s: got the offsets %v, want %v with their bodies", what, offsets, wanted)
	}
}

// checkLastValues fails the test unless each running member serves exactly the last value of each key.
func (g *group) checkLastValues(q client.Queue) {
	g.t.Helper()
	g.awaitCompacted(q)
	for _, m := range g.members {
		if m.broker != nil {
			g.wantValues(m.name, m.readAt(q, "*"), g.lastValues(q))
		}
	}
}

func withAndWithoutTierCompacting(t *testing.T, members int, test func(g *group)) {
	t.Run("tier=false", func(t *testing.T) { simulateCompaction(t, members, false, briefRetention, test) })
	t.Run("tier=true", func(t *testing.T) {
		race.SkipLong(t)
		simulateCompaction(t, members, true, briefRetention, test)
	})
}

// checkReplay fails the test unless a consumer that reads a queue from its beginning ends with the last value of each
// key.
func (g *group) checkReplay(q client.Queue) {
	g.t.Helper()
	got := map[string][]byte{}
	for _, m := range g.pullAll(q) {
		got[compacted.Key(m.Properties)] = m.Body
	}
	want := g.lastValues(q)
	for _, m := range want {
		if !bytes.Equal(got[m.Keys[0]], m.Body) {
			g.t.Fatalf("%v: key %s does not have the value of offset %d", q, m.Keys[0], m.QueueOffset)
		}
	}
	if len(got) != len(want) {
		g.t.Fatalf("%v has %d keys, want %d", q, len(got), len(want))
	}
}
