package state

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/internal/vfs"
)

// leasesModel is one queue of a group beside a plain table of what became of each message.
type leasesModel struct {
	m          *member
	queue      GroupQueue
	end        offset.Queue
	floor      offset.Queue
	generation uint32
	fence      int64
	is         map[offset.Queue]Lease // taken and not done
	done       map[offset.Queue]bool
}

func newLeasesModel(t tester, m *member) *leasesModel {
	l := &leasesModel{m: m, queue: GroupQueue{"g", "T", 1}, is: map[offset.Queue]Lease{}, done: map[offset.Queue]bool{}}
	id := m.createTopic("T", 2).ID
	l.send(id, 3*blockSize)
	m.must(AppendCommitOffsets(nil, []OffsetCommit{{Group: "g", Topic: "T", Queue: 1}}))
	return l
}

func (l *leasesModel) send(topic uint32, count int) {
	var subs [][]byte
	for range count {
		subs = append(subs, send(topic, 1, int64(l.end), "body"))
		l.end++
	}
	l.m.append(subs...)
}

// takeable reports whether an attempt may have a message at a time.
func (l *leasesModel) takeable(at offset.Queue, attempt uint32, now int64) bool {
	one, taken := l.is[at]
	isPending := at >= l.floor && at < l.end && !l.done[at]
	isSameAttempt := attempt != 0 && one.Attempt == attempt
	return isPending && (!taken || one.Until <= now || isSameAttempt)
}

func (l *leasesModel) take(t *rapid.T) {
	l.fence++
	take := &Take{GroupQueue: l.queue, Generation: l.generation, Fence: l.fence,
		Lease: time.Duration(rapid.IntRange(0, 60).Draw(t, "lease")) * time.Millisecond, Attempt: uint32(rapid.IntRange(0, 2).Draw(t, "attempt"))}
	at := l.floor + offset.Queue(rapid.IntRange(-1, 400).Draw(t, "from"))
	for range rapid.IntRange(1, 20).Draw(t, "count") {
		if at >= 0 {
			take.Messages = append(take.Messages, TakenMessage{at, uint32(at) % 3})
		}
		at += offset.Queue(rapid.IntRange(1, 3).Draw(t, "step"))
	}
	if rapid.Bool().Draw(t, "passes") && at >= 0 {
		take.Passed = append(take.Passed, offset.Range{Min: at, Max: at + offset.Queue(rapid.IntRange(0, 300).Draw(t, "passed"))})
	}
	if take.first() == math.MaxInt64 {
		return
	}
	result := l.m.append(AppendTakeMessages(nil, take))[0]
	now, want := l.m.groupTime, OK
	for _, one := range take.Messages {
		if !l.takeable(one.Message, take.Attempt, now) {
			want = Stale
		}
	}
	for _, p := range take.Passed {
		if p.Max > l.end {
			want = Stale
		}
		for at := p.Min; at < p.Max; at++ {
			if !l.done[at] && !l.takeable(at, take.Attempt, now) {
				want = Stale
			}
		}
	}
	if result.Code != want {
		t.Fatalf("take %+v at %d: %d, want %d; floor %d, taken %v", take, now, result.Code, want, l.floor, l.is)
	}
	if want != OK {
		return
	}
	for _, p := range take.Passed {
		for at := p.Min; at < p.Max; at++ {
			l.settled(at)
		}
	}
	for _, one := range take.Messages {
		before, again := l.is[one.Message]
		if !again || before.Until <= now {
			before.Deliveries++
		}
		l.is[one.Message] = Lease{one.Message, take.Fence, now + take.Lease.Milliseconds(), before.Deliveries, one.Lane, take.Attempt}
	}
	l.raise()
}

func (l *leasesModel) settled(at offset.Queue) {
	delete(l.is, at)
	l.done[at] = true
}

func (l *leasesModel) raise() {
	l.pass()
	l.forget(l.floor)
}

func (l *leasesModel) pass() {
	for l.done[l.floor] {
		l.floor++
	}
}

func (l *leasesModel) forget(below offset.Queue) {
	maps.DeleteFunc(l.is, func(at offset.Queue, _ Lease) bool { return at < below })
	maps.DeleteFunc(l.done, func(at offset.Queue, _ bool) bool { return at < below })
}

// deliveries picks some that are held, or were.
func (l *leasesModel) deliveries(t *rapid.T) (some []Delivery) {
	held := slices.Sorted(maps.Keys(l.is))
	for range rapid.IntRange(1, 8).Draw(t, "deliveries") {
		if len(held) == 0 || rapid.IntRange(0, 9).Draw(t, "unknown") == 0 {
			some = append(some, Delivery{offset.Queue(rapid.IntRange(0, 800).Draw(t, "at")), 1})
			continue
		}
		at := rapid.SampledFrom(held).Draw(t, "held")
		some = append(some, Delivery{at, l.is[at].Fence - int64(rapid.IntRange(0, 9).Draw(t, "old")/9)})
	}
	return some
}

func (l *leasesModel) settle(t *rapid.T) {
	some, want := l.deliveries(t), OK
	result := l.m.append(AppendSettleMessages(nil, l.queue, some, false))[0]
	for _, d := range some {
		if one, ok := l.is[d.Message]; ok && one.Fence == d.Fence {
			l.settled(d.Message)
		} else {
			want = Stale
		}
	}
	l.raise()
	l.wantCode(t, result.Code, want)
}

// wantCode leaves open what a group has that never took anything.
func (l *leasesModel) wantCode(t *rapid.T, got, want int32) {
	if got != want {
		t.Fatalf("code %d, want %d", got, want)
	}
}

func (l *leasesModel) change(t *rapid.T) {
	c := &LeaseChange{GroupQueue: l.queue, Lease: time.Duration(rapid.IntRange(0, 60).Draw(t, "lease")) * time.Millisecond,
		Uncounted: rapid.Bool().Draw(t, "uncounted"), Messages: l.deliveries(t)}
	if rapid.Bool().Draw(t, "new fence") {
		l.fence++
		c.Fence = l.fence
	}
	result, want := l.m.append(AppendChangeLeases(nil, c))[0], OK
	for _, d := range c.Messages {
		one, ok := l.is[d.Message]
		if !ok || one.Fence != d.Fence || (c.Fence > 0 && c.Fence <= one.Fence) {
			want = Stale
			continue
		}
		one.Until = l.m.groupTime + c.Lease.Milliseconds()
		if c.Fence > 0 {
			one.Fence = c.Fence
		}
		if c.Uncounted {
			one.Deliveries = max(one.Deliveries, 1) - 1
		}
		l.is[d.Message] = one
	}
	l.raise()
	l.wantCode(t, result.Code, want)
}

// commit is what a consumer that pulls does, and somebody who wants messages again.
func (l *leasesModel) commit(t *rapid.T) {
	to := max(0, min(l.end, l.floor+offset.Queue(rapid.IntRange(-300, 40).Draw(t, "by"))))
	if to == l.floor {
		return
	}
	l.m.append(AppendCommitOffsets(nil, []OffsetCommit{{Group: "g", Topic: "T", Queue: 1, Offset: to, Generation: l.generation}}))
	l.floor = to
	l.pass()
	l.forget(to)
}

func (l *leasesModel) reset(t *rapid.T) {
	to := offset.Queue(rapid.IntRange(0, int(l.end)).Draw(t, "to"))
	c := OffsetCommit{Group: "g", Topic: "T", Queue: 1, Offset: to, Generation: l.generation + 1}
	l.m.append(AppendResetOffset(nil, c))
	l.m.append(AppendResetTold(nil, c))
	l.generation += 2
	l.floor = to
	clear(l.is)
	clear(l.done)
}

func (l *leasesModel) restart(*rapid.T) {
	l.m.checkpoint()
	l.m.kill()
	l.m.start()
}

func (l *leasesModel) check(t *rapid.T) {
	s, now := l.m.state, l.m.groupTime
	if floor, _, _ := s.ConsumerOffset("g", "T", 1); floor != l.floor {
		t.Fatalf("offset %d, want %d", floor, l.floor)
	}
	var ended []Lease
	fresh := offset.Queue(-1)
	for at := l.floor; at < l.end; at++ {
		want := Fresh
		one, taken := l.is[at]
		switch {
		case l.done[at]:
			want = Done
		case taken:
			want = Taken
		case fresh < 0:
			fresh = at
		}
		if is, got := s.Standing(l.queue, at); is != want || got != one {
			t.Fatalf("message %d: %d %+v, want %d %+v", at, is, got, want, one)
		}
		if taken && one.Until <= now {
			ended = append(ended, one)
		}
	}
	if got := s.EndedLeases(nil, l.queue, now, math.MaxInt, nil); !slices.Equal(got, ended) {
		t.Fatalf("over are %+v, want %+v", got, ended)
	}
	worn := slices.DeleteFunc(slices.Clone(ended), func(one Lease) bool { return one.Deliveries <= 2 })
	if got, next := s.WornLeases(l.queue, now, 2, l.floor); !slices.Equal(got, worn) || next != -1 {
		t.Fatalf("worn are %+v, want %+v; next %d", got, worn, next)
	}
	if queues := s.QueuesWithEndedLeases(now); len(queues) != min(len(ended), 1) {
		t.Fatalf("leases are over in %v, want %d", queues, len(ended))
	}
	taken, done := s.LeaseCount(l.queue)
	above := 0
	for at := range l.done {
		if at >= l.floor {
			above++
		}
	}
	if taken != len(l.is) || done != above {
		t.Fatalf("%d taken, %d done above the offset, want %d and %d", taken, done, len(l.is), above)
	}
	found := s.FreshMessages(l.queue, l.floor)
	startsAtFresh := found.Min == fresh && found.Max > fresh
	if (fresh >= 0 && !startsAtFresh) || (fresh < 0 && found.Min < l.end) {
		t.Fatalf("fresh from %d are %v, want from %d; end %d", l.floor, found, fresh, l.end)
	}
	first := int64(math.MaxInt64)
	for _, one := range l.is {
		first = min(first, one.Until)
	}
	if until, ok := s.NextLeaseEnd(l.queue); ok != (len(l.is) > 0) || (ok && until != first) {
		t.Fatalf("next to end %d, %v, want %d", until, ok, first)
	}
}

func TestLeasesAgainstModel(t *testing.T) {
	race.SkipSlow(t)
	base := vfs.MemDir(t)
	runs := 0
	rapid.Check(t, func(t *rapid.T) {
		runs++
		m := emptyMember(t, fmt.Sprintf("%s/leases-%d", base, runs))
		m.start()
		defer m.kill()
		l := newLeasesModel(t, m)
		if rapid.Bool().Draw(t, "the newest level") {
			m.append(AppendFeatureLevel(nil, Level()))
		}
		t.Repeat(map[string]func(*rapid.T){
			"take": l.take, "take more": l.take, "settle": l.settle, "settle more": l.settle, "change": l.change, "commit": l.commit,
			"reset": l.reset, "restart": l.restart, "": l.check,
		})
		r := &run{m: m}
		r.sameElsewhere(t)
	})
}

// A dead letter is stored once, by whoever ends the lease.
func TestWhatFollowsASettledMessage(t *testing.T) {
	m := newMember(t)
	id := m.createTopic("T", 1).ID
	q := GroupQueue{"g", "T", 0}
	m.must(send(id, 0, 1, "body"))
	m.must(AppendCommitOffsets(nil, []OffsetCommit{{Group: "g", Topic: "T"}}))
	m.must(AppendTakeMessages(nil, &Take{GroupQueue: q, Fence: 5, Messages: []TakenMessage{{}}}))
	for _, want := range [][]int32{{OK, OK}, {Stale, SpanCancelled}} {
		got := m.append(AppendSettleMessages(nil, q, []Delivery{{0, 5}}, true), send(id, 0, 2, "dead"))
		if !slices.Equal(codes(got), want) {
			t.Errorf("codes %v, want %v", codes(got), want)
		}
	}
	if r := m.state.Range(consumequeue.Key{Topic: id}); r.Max != 2 {
		t.Errorf("%d messages, want 2", r.Max)
	}
}

// What is kept follows what is taken: messages that are done leave no trace but the offset, also out of order.
func TestLeasesTakeNoRoomWhenDone(t *testing.T) {
	m := newMember(t)
	id := m.createTopic("T", 1).ID
	m.append(AppendFeatureLevel(nil, levelPopMarker))
	q := GroupQueue{"g", "T", 0}
	const count = 20 * blockSize
	for range count / blockSize {
		var subs [][]byte
		for range blockSize {
			subs = append(subs, send(id, 0, 1, "body"))
		}
		m.append(subs...)
	}
	m.must(AppendCommitOffsets(nil, []OffsetCommit{{Group: "g", Topic: "T"}}))
	for at := offset.Queue(0); at < count; at += 32 {
		take := &Take{GroupQueue: q, Fence: 5}
		for i := range offset.Queue(32) {
			take.Messages = append(take.Messages, TakenMessage{Message: at + i})
		}
		m.must(AppendTakeMessages(nil, take))
	}
	for at := offset.Queue(count - 1); at >= 0; at-- {
		m.must(AppendSettleMessages(nil, q, []Delivery{{at, 5}}, false))
	}
	l := leasesOf(m.state.live.Load()).get("g", "T", 0)
	if len(l.blocks) != 1 || l.taken != 0 || len(l.expiries) > staleExpiriesMax {
		t.Errorf("%d blocks, %d taken, %d ends of leases", len(l.blocks), l.taken, len(l.expiries))
	}
	if floor, _, _ := m.state.ConsumerOffset("g", "T", 0); floor != count {
		t.Errorf("offset %d", floor)
	}
	m.checkpoint()
	m.kill()
	m.start()
	if !m.state.TakesOneByOne(q) {
		t.Error("after a start nobody knows that the group takes messages one by one")
	}
	m.append(send(id, 0, 1, "body"))
	m.must(AppendCommitOffsets(nil, []OffsetCommit{{Group: "g", Topic: "T", Offset: count + 1}}))
	if l := leasesOf(m.state.live.Load()).get("g", "T", 0); len(l.blocks) != 1 {
		t.Errorf("%d blocks after a pull", len(l.blocks))
	}
}
