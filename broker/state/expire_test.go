package state

import (
	"errors"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/message"
)

// newExpiryMember returns a member with five messages in queue 0 of a topic, stored at the times 1 to 5, and their
// positions.
func newExpiryMember(t *testing.T, topic string) (m *member, k consumequeue.Key, positions []offset.Physical) {
	m = newMember(t)
	m.must(AppendFeatureLevel(nil, LevelExpire))
	k.Topic = m.createTopic(topic, 2).ID
	for i := range int64(5) {
		positions = append(positions, m.must(send(k.Topic, 0, i+1, "a")).Position)
	}
	return m, k, positions
}

// expire asks to expire k up to an ordinal, and returns its first ordinal afterwards.
func (m *member) expire(k consumequeue.Key, first offset.Queue) offset.Queue {
	m.t.Helper()
	m.must(AppendExpireQueues(nil, m.state.TopicsVersion(), []Expiry{{k, first}}))
	return m.state.FirstOrdinal(k)
}

func TestQueriesDoNotReturnExpiredMessages(t *testing.T) {
	m, k, positions := newExpiryMember(t, "T")
	m.expire(k, 3)
	for _, renumber := range []bool{false, true} {
		if renumber {
			subs, count := AppendRecovery(nil, time.UnixMicro(1<<40))
			m.appendData(append(commitlog.AppendBatchHeader(nil, uint32(count), 0, 0), subs...))
		}
		s, origin := m.state, m.state.Origin(k)
		if got := s.Range(k); got != (offset.Range{Min: origin + 3, Max: origin + 5}) || renumber == (origin == 0) {
			t.Errorf("range %v, origin %d", got, origin)
		}
		for i, p := range positions {
			_, unitsErr := s.Units(nil, k, origin+offset.Queue(i), 1)
			_, err := s.MessageAt(p)
			isRemoved := errors.Is(unitsErr, consumequeue.ErrOutOfRange) && errors.Is(err, commitlog.ErrNotFound)
			isReadable := errors.Join(unitsErr, err) == nil
			if (i < 3 && !isRemoved) || (i >= 3 && !isReadable) {
				t.Errorf("message %d by offset: %v; by position: %v", i, unitsErr, err)
			}
		}
		for _, upper := range []bool{false, true} {
			if at, err := s.OffsetByTime(k, 1, upper); at != origin+3 || err != nil {
				t.Errorf("by time: %d, %v", at, err)
			}
		}
	}
}

func TestFirstOrdinalOnlyRisesWithinTheQueue(t *testing.T) {
	m, k, _ := newExpiryMember(t, "T")
	for _, step := range [][2]offset.Queue{{2, 2}, {1, 2}, {-1, 2}, {6, 2}, {5, 5}} {
		if got := m.expire(k, step[0]); got != step[1] {
			t.Errorf("expiring to %d gives %d, want %d", step[0], got, step[1])
		}
	}
	if got := m.expire(consumequeue.Key{Topic: 99}, 1); got != 0 {
		t.Errorf("a topic that does not exist begins at %d", got)
	}
	m.must(AppendDeleteTopic(nil, "T"))
	if got := m.state.FirstOrdinal(k); got != 0 {
		t.Errorf("a deleted topic keeps its first ordinal %d", got)
	}
}

func TestExpiryDecidedBeforeAChangeOfRetentionHasNoEffect(t *testing.T) {
	m, k, _ := newExpiryMember(t, "T")
	for _, change := range [][]byte{
		AppendPutTopic(nil, Topic{Name: "T", ReadQueues: 2, WriteQueues: 2, Attributes: map[string]string{"retention": "1d"}}, false),
		AppendPutSettings(nil, map[string]string{"fileReservedTime": "100"}),
	} {
		results := m.append(change, AppendExpireQueues(nil, m.state.TopicsVersion(), []Expiry{{k, 2}}))
		if results[1].Code != Stale || m.state.FirstOrdinal(k) != 0 {
			t.Errorf("result %d, first ordinal %d", results[1].Code, m.state.FirstOrdinal(k))
		}
	}
}

func TestLeasedMessagesDoNotExpireAndExpiredOnesAreNotLeased(t *testing.T) {
	m, k, _ := newExpiryMember(t, "T")
	m.must(AppendStartOffsets(nil, []OffsetCommit{{"g", "T", 0, 0, 0}, {"h", "T", 0, 0, 0}}))
	take := func(group string, at offset.Queue) []byte {
		return AppendTakeMessages(nil, &Take{GroupQueue: GroupQueue{group, "T", 0}, Fence: 1, Lease: time.Second, Messages: []TakenMessage{{Message: at}}})
	}
	m.must(take("g", 3))
	m.must(take("h", 2))
	if got := m.expire(k, 5); got != 2 {
		t.Errorf("with leases at 2 and 3, the queue begins at %d", got)
	}
	if r := m.append(take("g", 1)); r[0].Code != Stale {
		t.Errorf("leasing an expired message gives %d", r[0].Code)
	}
	m.must(AppendSettleMessages(nil, GroupQueue{"h", "T", 0}, []Delivery{{Message: 2, Fence: 1}}, false))
	if got := m.expire(k, 5); got != 3 {
		t.Errorf("with a lease at 3, the queue begins at %d", got)
	}
}

func TestPendingMessagesDoNotExpire(t *testing.T) {
	for topic, release := range map[string][]byte{
		message.ScheduleTopic: AppendAdvanceDelay(nil, 1, 0, 2, 0),
		message.TimerTopic:    AppendEndWaits(nil, TimedMessages, 0, 2, consumequeue.Key{}),
		message.HalfTopic:     AppendEndWaits(nil, HalfMessages, 0, 2, consumequeue.Key{}),
	} {
		m, k, _ := newExpiryMember(t, topic)
		before := m.expire(k, 5)
		m.must(release)
		if after := m.expire(k, 5); before != 0 || after != 2 {
			t.Errorf("%s begins at %d, and at %d after two messages were released", topic, before, after)
		}
	}
}

func TestFirstOrdinalsSurviveRestartSnapshotAndRebuild(t *testing.T) {
	m, k, _ := newExpiryMember(t, "T")
	gone := consumequeue.Key{Topic: m.createTopic("gone", 1).ID}
	m.must(send(gone.Topic, 0, 9, "a"))
	m.expire(gone, 1)
	m.expire(k, 2)
	m.checkpoint()
	m.must(AppendDeleteTopic(nil, "gone"))
	m.must(AppendBoundary(nil))
	m.checkpoint()
	m.must(send(k.Topic, 0, 9, "a"))
	m.must(send(k.Topic, 0, 9, "a"))
	m.expire(k, 6)
	want := m.digest()
	check := func(how string, n *member) {
		t.Helper()
		n.catchUp()
		if got := n.ranges(k.Topic, 1); n.digest() != want || !slices.Equal(got, []offset.Range{{Min: 6, Max: 7}}) {
			t.Errorf("%s: another state, or the range %v", how, got)
		}
	}
	boundary := m.state.Boundaries()[0].Index
	n := m.installed(t, boundary)
	_, image, _, _ := n.host.NewestImage()
	if err := n.state.Install(boundary, image); err != nil {
		t.Fatal(err)
	}
	check("installed", n)
	m.checkpoint()
	m.restart()
	check("restarted", m)
	m.kill()
	if r, err := m.verify(); err != nil {
		t.Errorf("verified: %+v, %v", r, err)
	}
	if err := os.Remove(m.realDir + "/" + databaseName); err != nil {
		t.Fatal(err)
	}
	m.start()
	check("rebuilt", m)
}

func TestTruncatedExpireQueuesIsInvalid(t *testing.T) {
	payload := AppendExpireQueues(nil, DataVersion{}, []Expiry{{consumequeue.Key{Topic: 1}, 1}})[commitlog.SubRecordHeaderSize:]
	for n := range len(payload) + 1 {
		if _, _, ok := decodeExpireQueues(payload[:n]); ok != (n == 8 || n == len(payload)) {
			t.Errorf("%d of %d bytes decode: %v", n, len(payload), ok)
		}
	}
}

// BenchmarkExpiry measures what one round of the leader's task costs with 100,000 queues of one message each: while no
// message is old enough, to expire all, and afterwards.
func BenchmarkExpiry(b *testing.B) {
	m := newMember(b)
	m.must(AppendFeatureLevel(nil, LevelExpire))
	var all []Expiry
	for topic := range 100 {
		id := m.createTopic(strconv.Itoa(topic), 1000).ID
		var sends [][]byte
		for queue := range int32(1000) {
			all, sends = append(all, Expiry{consumequeue.Key{Topic: id, Queue: queue}, 1}), append(sends, send(id, queue, 1, "a"))
		}
		m.append(sends...)
	}
	scan := func(b *testing.B) {
		for b.Loop() {
			for _, e := range all {
				if r := m.state.Range(e.Queue); r.Min < r.Max {
					m.state.FirstYoung(e.Queue, func(offset.Physical) (bool, error) { return false, nil })
				}
			}
		}
	}
	b.Run("young", scan)
	b.Run("apply", func(b *testing.B) {
		for b.Loop() {
			clear(firstOrdinalsOf(m.state.live.Load()).queues)
			for chunk := range slices.Chunk(all, 10_000) {
				m.must(AppendExpireQueues(nil, m.state.TopicsVersion(), chunk))
			}
		}
	})
	b.Run("empty", scan)
}
