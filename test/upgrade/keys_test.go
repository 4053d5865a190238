//go:build linux

package upgrade

import (
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/harness"
)

// sendKeyed sends a message with a key to the topic of the features, and returns its recall handle if it is scheduled.
func (g *group) sendKeyed(b *broker, key string, properties ...message.KeyValue) (handle string) {
	g.t.Helper()
	text := message.SetProperties("", append(properties, message.KeyValue{Name: message.PropertyUniqueKey, Value: "id-" + key},
		message.KeyValue{Name: message.PropertyKeys, Value: key})...)
	g.insist("a message with a key is sent", func(ctx context.Context) error {
		h := &protocol.SendMessageHeader{ProducerGroup: featuresTopic, Topic: featuresTopic, Properties: text}
		answer, err := b.request(ctx, protocol.CodeSendMessageV2, h, []byte(key))
		if err == nil {
			handle, _ = answer.Ext.Get("recallHandle")
		}
		return err
	})
	return handle
}

// schedule sends a message that is due in a day, and returns a function that recalls it at the leader of that time.
func (g *group) schedule(b *broker, key string) (recall func()) {
	g.t.Helper()
	due := fmt.Sprint(time.Now().Add(24 * time.Hour).UnixMilli())
	handle := g.sendKeyed(b, key, message.KeyValue{Name: message.PropertyTimerDeliverMillis, Value: due})
	return func() {
		g.t.Helper()
		g.insist("the message "+key+" is recalled", func(ctx context.Context) error {
			_, err := b.request(ctx, protocol.CodeRecallMessage, &protocol.RecallMessageHeader{Topic: featuresTopic, Handle: handle}, nil)
			return err
		})
	}
}

// finds waits until the leader finds the messages of sendKeyed by their keys.
func (g *group) finds(b *broker, keys ...string) {
	g.t.Helper()
	for _, key := range keys {
		g.until("the key "+key+" is found", func() bool {
			h := &protocol.QueryMessageHeader{Topic: featuresTopic, Key: key, MaxNum: 1, EndTimestamp: math.MaxInt64}
			answer, err := b.request(g.t.Context(), protocol.CodeQueryMessage, h, nil)
			return err == nil && strings.Contains(string(answer.Body), "id-"+key)
		})
	}
}

// fromLast is from for the last release alone, also with -all-releases.
func fromLast(t *testing.T, test func(t *testing.T, old *release)) {
	from(t, []*release{last}, func(t *testing.T, old *release) {
		if old == last {
			test(t, old)
		}
	})
}

const rebuildsKeys = "key index is unusable"

// In a broker group of two releases, each leader finds the keys and honours the recall handles of the other.
func TestKeysAndRecallHandlesPassBetweenReleases(t *testing.T) {
	fromLast(t, func(t *testing.T, old *release) {
		g := start(t, old, "64MiB")
		b := g.openFeatures(0)
		g.sendKeyed(b, "before")
		recallBefore := g.schedule(b, "reminder-before")
		renewed := g.next(nil)
		g.replace(renewed, present)
		g.goesOn()
		g.lead(renewed)
		g.finds(b, "before")
		recallBefore()

		g.sendKeyed(b, "mixed")
		recallMixed := g.schedule(b, "reminder-mixed")
		g.lead(g.next(map[string]bool{renewed: true}))
		g.finds(b, "before", "mixed")
		recallMixed()
		if g.logged(rebuildsKeys) > 0 {
			t.Error("a key index was rebuilt")
		}
		g.finish()
	})
}

// awaitMerge waits until isMerged holds, for as long as the merged run in dir grows. A merge rests in proportion to the
// time that its steps take, so a busy machine stretches it beyond any fixed limit.
func (g *group) awaitMerge(dir string, isMerged func() bool) {
	g.t.Helper()
	size := func() int64 {
		names, _ := filepath.Glob(filepath.Join(dir, "merged*")) // the pattern is valid
		for _, name := range names {
			if info, err := os.Stat(name); err == nil {
				return info.Size()
			}
		}
		return 0
	}
	for !isMerged() {
		written := size()
		g.until("the merge goes on", func() bool { return size() > written || isMerged() })
	}
}

// The last release writes a large key index, the present one merges it, and the last one uses the merged files. It
// also finishes a merge that a crash has interrupted.
func TestAMergedKeyIndexSurvivesTheWayBack(t *testing.T) {
	if *lastRelease {
		t.Skip("-last-release: writes a key index of 700 MB")
	}
	fromLast(t, func(t *testing.T, old *release) {
		const entriesToMerge, keysOfMessage, batch = 130 << 18, 64, 500
		base, s := harness.FreeBase(t), &site{group: newGroup(t, old, harness.DataDir(t))}
		s.dev(old.program, "up", "--nodes", "1", "--port-base", fmt.Sprint(base))
		s.T, s.NameServers, s.Members = t, []string{fmt.Sprint("127.0.0.1:", base)}, map[string]string{"n0": ""}
		file, err := os.ReadFile(filepath.Join(s.Dir, "cluster.hcl"))
		harness.Must(s.t, err)
		dir := filepath.Join(s.Nodes()[0].Dir, "keyindex")
		runs := func() []string {
			names, err := filepath.Glob(filepath.Join(dir, "*[0-9]"))
			harness.Must(s.t, err)
			return names
		}
		restart := func(program string, whileStopped func()) {
			s.Dev("down")
			whileStopped()
			s.dev(program, "up")
		}

		b := s.openFeatures(0)
		s.sendKeyed(b, "oldest")
		recallOld, recallOldLater := s.schedule(b, "reminder-1"), s.schedule(b, "reminder-2")
		filler, producer := &client.Message{Topic: featuresTopic, Body: []byte("x")}, b.NewProducer(client.ProducerOptions{})
		for i := range keysOfMessage {
			filler.Keys = append(filler.Keys, fmt.Sprint(i))
		}
		for range entriesToMerge / keysOfMessage / batch {
			s.insist("the key index grows", func(ctx context.Context) error {
				_, err := producer.SendBatch(ctx, slices.Repeat([]*client.Message{filler}, batch))
				return err
			})
		}
		s.sendKeyed(b, "newest")
		s.finds(b, "newest")

		var before []string
		source := filepath.Join(s.Dir, "source-of-the-merge")
		restart(present, func() {
			s.writeFile(fmt.Sprintf("feature_level_max = %d\n%s", old.level, file))
			before = runs()
			harness.Must(s.t, os.Link(before[0], source))
		})
		s.awaitMerge(dir, func() bool { return !slices.Contains(runs(), before[0]) })
		s.finds(b, "oldest", "newest")
		recallOld()
		recallNew := s.schedule(b, "reminder-3")

		restart(old.program, func() {})
		s.finds(b, "oldest", "newest")
		recallOldLater()
		recallNew()
		if s.logged(rebuildsKeys) > 0 || slices.Contains(runs(), before[0]) {
			t.Error("the key index was rebuilt")
		}

		restart(old.program, func() { harness.Must(s.t, os.Rename(source, before[0])) }) // as after a crash before the sources were removed
		s.finds(b, "oldest", "newest")
		if slices.Contains(runs(), before[0]) {
			t.Error("overlapping runs were used")
		}
	})
}
