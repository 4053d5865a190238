package state

import (
	"os"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/message"
)

// recoverAfter applies the entry with which a recovered group continues, so long after the last one.
func (m *member) recoverAfter(d time.Duration) {
	m.wallTime += d.Milliseconds()
	subs, count := AppendRecovery(nil, time.UnixMilli(m.wallTime))
	m.appendData(append(commitlog.AppendBatchHeader(nil, uint32(count), 0, 0), subs...))
}

func (m *member) fill(k consumequeue.Key, count int) {
	m.append(slices.Repeat([][]byte{send(k.Topic, k.Queue, 1, "body")}, count)...)
}

func TestRenumberingMovesQueuesWithTheirConsumers(t *testing.T) {
	m := newMember(t)
	m.must(AppendFeatureLevel(nil, 8))
	k := consumequeue.Key{Topic: m.createTopic("T", 2).ID}
	half := consumequeue.Key{Topic: m.createTopic(message.HalfTopic, 1).ID}
	gone := consumequeue.Key{Topic: m.createTopic("gone", 1).ID}
	for _, k := range []consumequeue.Key{k, half, gone} {
		m.fill(k, 300)
	}
	m.must(AppendCommitOffsets(nil, []OffsetCommit{{"pull", "T", 0, 70, 0}, {"pop", "T", 0, 250, 0}, {"pull", "gone", 0, 3, 0}}))
	m.must(AppendDeleteTopic(nil, "gone"))
	pop := GroupQueue{"pop", "T", 0}
	m.must(AppendTakeMessages(nil, &Take{GroupQueue: pop, Fence: 5, Lease: time.Hour, Messages: []TakenMessage{{250, 0}, {260, 0}}}))
	m.must(AppendSettleMessages(nil, pop, []Delivery{{260, 5}}, false))
	m.checkpoint()

	m.recoverAfter(time.Hour)
	clock, origin := offset.Queue(m.wallTime*1000), m.state.Origin(k)
	if got := m.state.Range(k); got.Min != origin || got.Max != origin+300 || got.Max < clock {
		t.Fatalf("the queue is %v with origin %d at clock %d", got, origin, clock)
	}
	if got := m.state.Range(half); got != (offset.Range{Max: 300}) {
		t.Errorf("half messages are %v", got)
	}
	for group, want := range map[string]offset.Queue{"pull": 70, "pop": 250} {
		if got, _, _ := m.state.ConsumerOffset(group, "T", 0); got != origin+want {
			t.Errorf("%s stands at origin+%d", group, got-origin)
		}
	}
	for at, want := range map[offset.Queue]Standing{250: Taken, 251: Fresh, 260: Done} {
		if got, _ := m.state.Standing(pop, origin+at); got != want {
			t.Errorf("message %d is %v, want %v", at, got, want)
		}
	}
	if r := m.append(AppendSettleMessages(nil, pop, []Delivery{{250, 5}}, false)); r[0].Code != Stale {
		t.Errorf("an old receipt gives result %d", r[0].Code)
	}
	if r := m.must(send(k.Topic, 0, 1, "new")); r.Queue != origin+300 {
		t.Errorf("the first new message is at origin+%d", r.Queue-origin)
	}
	m.must(AppendCommitOffsets(nil, []OffsetCommit{{"pull", "T", 0, 301, 0}}))
	if got, _, _ := m.state.ConsumerOffset("pull", "T", 0); got != origin+300 {
		t.Errorf("a commit from the lost part of the log moves the group to origin+%d", got-origin)
	}
	for name, queue := range map[string]int32{"T": 1, "gone": 0, "later": 0} {
		r := m.must(send(m.createTopic(name, 2).ID, queue, 1, "new"))
		if at, _, ok := m.state.ConsumerOffset("pull", name, queue); r.Queue < clock || (ok && at != r.Queue) {
			t.Errorf("queue %d of %s begins at %d, its group at %d", queue, name, r.Queue, at)
		}
	}

	m.recoverAfter(time.Hour)
	m.must(AppendDeleteTopic(nil, "gone"))
	m.must(AppendBoundary(nil))
	m.checkpoint()
	want, ranges := m.digest(), m.ranges(k.Topic, 2)
	same := func(how string) {
		t.Helper()
		m.catchUp()
		if m.digest() != want || !slices.Equal(m.ranges(k.Topic, 2), ranges) {
			t.Errorf("%s: another state, or ranges %v instead of %v", how, m.ranges(k.Topic, 2), ranges)
		}
	}
	m.restart()
	same("restarted")
	m.kill()
	if r, err := m.verify(); err != nil {
		t.Errorf("verified: %+v, %v", r, err)
	}
	if err := os.Remove(m.realDir + "/" + databaseName); err != nil {
		t.Fatal(err)
	}
	m.start()
	same("rebuilt")
	index, image, _, _ := m.host.NewestImage()
	n := m.installed(t, index)
	if err := n.state.Install(index, image); err != nil || n.digest() != want {
		t.Errorf("installed: another state, or %v", err)
	}
}

func TestRecoveryPointEndsWithRetention(t *testing.T) {
	m := newMember(t)
	k := consumequeue.Key{Topic: m.createTopic("T", 1).ID}
	m.fill(k, 10)
	if _, ok := m.state.RecoveryPoint(k); ok {
		t.Error("there is one before any recovery")
	}
	m.recoverAfter(time.Minute)
	m.fill(k, 5)
	m.recoverAfter(time.Minute)
	if o, ok := m.state.RecoveryPoint(k); !ok || o != m.state.Origin(k)+10 {
		t.Errorf("after two recoveries it is origin+%d, %v", o-m.state.Origin(k), ok)
	}
	m.must(AppendBoundary(nil))
	m.must(AppendRetain(nil, m.state.Applied()))
	if _, ok := m.state.RecoveryPoint(k); ok {
		t.Error("there is one after retention has removed both entries")
	}
}

func TestRenumberingWithAClockThatIsBehind(t *testing.T) {
	m := newMember(t)
	k := consumequeue.Key{Topic: m.createTopic("T", 1).ID}
	m.fill(k, 10)
	m.recoverAfter(time.Minute)
	before := m.state.Range(k).Max
	m.recoverAfter(-24 * time.Hour)
	if after := m.state.Range(k).Max; after < before+wrongClockMargin {
		t.Errorf("the queue's end went from %d to %d", before, after)
	}
}

// TestNoOldOffsetSkipsAMessage restores backups of any age in any order, also one backup several times. A consumer that
// stopped reading at any moment then continues at or before the first message that it has not read.
func TestNoOldOffsetSkipsAMessage(t *testing.T) {
	type log struct {
		entries  [][]byte
		messages []int // the number of each, unique over all restores
	}
	type consumer struct {
		offset offset.Queue
		read   []int
	}
	k := consumequeue.Key{Topic: 1}
	rapid.Check(t, func(t *rapid.T) {
		now, sent := int64(1_700_000_000_000), 0
		live := log{entries: [][]byte{batch(0, now, AppendPutTopic(nil, Topic{Name: "T", ReadQueues: 1, WriteQueues: 1}, true))}}
		backups := []log{live}
		var consumers []consumer
		for range rapid.IntRange(1, 12).Draw(t, "steps") {
			now += int64(rapid.IntRange(1000, 100_000).Draw(t, "ms"))
			if rapid.Bool().Draw(t, "restores") {
				live = rapid.SampledFrom(backups).Draw(t, "backup")
				subs, count := AppendRecovery(nil, time.UnixMilli(now))
				live.entries = append(slices.Clone(live.entries), append(commitlog.AppendBatchHeader(nil, uint32(count), 0, 0), subs...))
			}
			count := rapid.IntRange(0, 300).Draw(t, "messages")
			live.entries = append(slices.Clone(live.entries), batch(0, now, slices.Repeat([][]byte{send(1, 0, now, "body")}, count)...))
			live.messages = slices.Clone(live.messages)
			for range count {
				sent++
				live.messages = append(live.messages, sent)
			}
			backups = append(backups, live)

			r := NewReplay()
			for i, data := range live.entries {
				if err := r.Entry(offset.Physical(i<<20), commitlog.Entry{Index: offset.Index(i + 1), Data: data}); err != nil {
					t.Fatal(err)
				}
			}
			shift := r.machine.offsetShift(k)
			for _, c := range consumers {
				skipped := int(r.machine.numberingFor(k).translate(k, c.offset) - shift)
				if skipped > len(c.read) || skipped > len(live.messages) || !slices.Equal(live.messages[:skipped], c.read[:skipped]) {
					t.Fatalf("a consumer at %d has read %d messages and passes over %d that are not all among them", c.offset, len(c.read), skipped)
				}
			}
			read := rapid.IntRange(0, len(live.messages)).Draw(t, "read")
			consumers = append(consumers, consumer{shift + offset.Queue(read), live.messages[:read]})
		}
	})
}

func TestOutdatedOffsetsAreReported(t *testing.T) {
	var reported []uint32
	m := newMember(t, func(o *Options) {
		o.OnOffsetsOutdated = func(topics []uint32) { reported = append(reported, topics...) }
	})
	want := func(after string, topics ...uint32) {
		t.Helper()
		slices.Sort(reported)
		if !slices.Equal(reported, topics) {
			t.Errorf("after %s: topics %v, want %v", after, reported, topics)
		}
		reported = nil
	}
	m.must(AppendFeatureLevel(nil, 8))
	used, empty := m.createTopic("used", 1).ID, m.createTopic("empty", 1).ID
	m.fill(consumequeue.Key{Topic: used}, 3)
	m.must(AppendCommitOffsets(nil, []OffsetCommit{{"g", "used", 0, 2, 0}}))
	want("sends and a commit")
	m.must(AppendResetOffset(nil, OffsetCommit{Group: "g", Topic: "used"}))
	want("a reset", used)
	m.recoverAfter(time.Hour)
	want("a recovery", 0, used, empty)
	m.must(AppendDeleteTopic(nil, "empty"))
	want("a deletion", empty)
}
