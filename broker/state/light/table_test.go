package light

import (
	"bytes"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// fixture is a Table with the topics, clock and checkpoint that broker/state gives it.
type fixture struct {
	*Table
	View
	t       testing.TB
	deleted map[uint32]bool
	now     int64
	ordinal offset.Queue
	changes []Change
	stored  map[string][]byte
}

func newFixture(t testing.TB) *fixture {
	f := &fixture{t: t, deleted: map[uint32]bool{}, stored: map[string][]byte{}, now: 1}
	f.Table = NewTable(func(id uint32) bool { return !f.deleted[id] })
	f.View = f.Table.View()
	return f
}

func (f *fixture) entry() Entry { return Entry{f.now, &f.changes} }

func (f *fixture) apply(command []byte) (code int32, detail any) {
	return f.Apply(f.entry(), command[8], command[commitlog.SubRecordHeaderSize:])
}

func (f *fixture) expect(want int32, command []byte) {
	f.t.Helper()
	if code, _ := f.apply(command); code != want {
		f.t.Fatalf("result %d, want %d", code, want)
	}
}

func (f *fixture) dispatch(parent uint32, d Dispatch, ref Reference) (code int32, skipped []string) {
	encoded := d.Append(nil)
	if len(encoded)+4 > d.Size() {
		f.t.Fatalf("%d bytes and their length exceed Size %d", len(encoded), d.Size())
	}
	if code, skipped = f.Admit(parent, encoded); code == codeOK {
		f.List(f.entry(), parent, ref)
	}
	return code, skipped
}

// send lists count messages of topic 1 in a queue.
func (f *fixture) send(name string, count int) {
	f.t.Helper()
	for range count {
		if code, _ := f.dispatch(1, Dispatch{Names: []string{name}}, Reference{Ordinal: f.ordinal}); code != codeOK {
			f.t.Fatalf("send to %s: result %d", name, code)
		}
		f.ordinal++
	}
}

func (f *fixture) records() map[string][]byte {
	all := map[string][]byte{}
	f.Records(func(key string, value []byte) { all[key] = value })
	return all
}

func (f *fixture) checkpoint() {
	f.t.Helper()
	reserved := f.UnsavedBytes()
	f.Flush(func(key string, value []byte) {
		if reserved -= int64(len(value)); reserved < -1024 {
			f.t.Fatal("the records take more than UnsavedBytes")
		}
		f.stored[key] = value
		if value == nil {
			delete(f.stored, key)
		}
	})
	if !maps.EqualFunc(f.stored, f.records(), bytes.Equal) {
		f.t.Fatal("the flushed records differ from the table")
	}
}

func (f *fixture) restart() {
	f.t.Helper()
	f.checkpoint()
	old := f.Table
	f.Table = NewTable(old.topicExists)
	f.View, f.limits = f.Table.View(), old.limits
	for _, key := range slices.Sorted(maps.Keys(f.stored)) {
		if !f.Restore([]byte(key), f.stored[key]) {
			f.t.Fatalf("record %x does not decode", key)
		}
	}
	f.Restored(old.base)
	if now, before := f.UsageByParent(), old.View().UsageByParent(); !maps.Equal(now, before) || f.charged != f.Usage() || old.charged != old.usage() {
		f.t.Fatalf("usage %+v of %+v after a restart, %+v before", now, f.Usage(), before)
	}
}

// sweep runs a whole pass. Messages below the ordinal first are gone.
func (f *fixture) sweep(s Sweep, first offset.Queue) {
	for more := true; more; {
		var command []byte
		if command, more = s.Step(f.View, func(uint32, int32) offset.Queue { return first }); command != nil {
			f.expect(codeOK, command)
		}
	}
}

func (f *fixture) offsets(name string) offset.Range {
	q, _ := f.Queue(name)
	return offset.Range{Min: q.First, Max: q.Next}
}

func (f *fixture) names() (all []string) {
	for q := range f.Queues(Filter{}) {
		all = append(all, q.Name)
	}
	return all
}

func commit(queue, group string, at offset.Queue) []byte {
	return AppendCommits(nil, Commit{Queue: queue, Group: group, Offset: at})
}

func TestUnusedTableHasNoRecords(t *testing.T) {
	f := newFixture(t)
	f.RemoveGroup("g")
	f.Renumber(1 << 50)
	f.Flush(func(key string, _ []byte) { t.Errorf("record %x changed", key) })
	f.restart()
	if len(f.stored) > 0 || f.offsets("q").Min != 1<<50 {
		t.Errorf("records %v, a new queue at %v", f.stored, f.offsets("q"))
	}
}

func TestLimitsRefuseWholeMessagesButNotAdmittedOnes(t *testing.T) {
	f := newFixture(t)
	f.limits.queues = 4
	f.send("a", 1)
	f.dispatch(2, Dispatch{Names: []string{"foreign"}}, Reference{})
	for _, c := range []struct {
		d       Dispatch
		code    int32
		skipped []string
		queues  []string
	}{
		{d: Dispatch{Names: []string{"a", "b", "c", "d"}}, code: TooManyQueues},
		{d: Dispatch{Names: []string{"b"}, QueuesMax: 2}, code: TooManyQueues},
		{d: Dispatch{Names: []string{"b"}, BatchNames: []string{"b", "c", "d"}}, code: TooManyQueues},
		{d: Dispatch{Names: []string{"b", "foreign"}}, code: OtherParent, skipped: []string{"foreign"}},
		{d: Dispatch{BatchNames: []string{"foreign"}}, code: OtherParent, skipped: []string{"foreign"}},
		{d: Dispatch{Names: []string{"b", ""}, Admitted: true}, code: codeInvalid},
		{d: Dispatch{Names: []string{string(make([]byte, NameBytesMax+1))}}, code: codeInvalid},
		{d: Dispatch{Names: []string{"a"}, QueuesMax: 1}},
		{d: Dispatch{Names: []string{"b", "b"}, BatchNames: []string{"c", "b", "c"}}, queues: []string{"a", "b", "foreign"}},
		{d: Dispatch{Names: []string{"foreign", "d", "c"}, Admitted: true}, skipped: []string{"foreign"}, queues: []string{"a", "b", "c", "d", "foreign"}},
	} {
		if c.queues == nil {
			c.queues = f.names()
		}
		if code, skipped := f.dispatch(1, c.d, Reference{}); code != c.code || !slices.Equal(skipped, c.skipped) || !slices.Equal(f.names(), c.queues) {
			t.Errorf("%+v: result %d, skipped %v, queues %v", c.d, code, skipped, f.names())
		}
	}
	if a, b, foreign := f.offsets("a").Max, f.offsets("b").Max, f.offsets("foreign").Max; a != 2 || b != 1 || foreign != 1 {
		t.Errorf("the queues have %d, %d and %d messages", a, b, foreign)
	}
}

func TestConsumersAreBounded(t *testing.T) {
	f := newFixture(t)
	f.limits.queues = 4
	f.send("a", LeasesMax+1)
	f.deleted[9] = true
	f.expect(codeNoSuchTopic, AppendCommits(nil, Commit{Queue: "b", Group: "g", Parent: 9}))
	f.expect(codeOK, commit("b", "g", 0))
	f.expect(TooManyQueues, AppendCommits(nil, Commit{Queue: "c", Group: "g"}, Commit{Queue: "a", Group: "g"}))
	f.send("c", 1) // consumers leave half of the room to messages

	f.limits.consumerBytes = f.Usage().ConsumerBytes
	f.expect(Full, commit("a", "h", 0))
	take := Take{Queue: "a", Group: "h", Fence: 1, Lease: time.Second, To: 1, Messages: []offset.Queue{0}}
	f.expect(Full, AppendTake(nil, &take))
	for take.Group = "g"; take.To <= LeasesMax; take.To++ {
		take.Messages = append(take.Messages, take.To)
	}
	f.expect(TooManyLeases, AppendTake(nil, &take))
	take.To, take.Messages = LeasesMax, take.Messages[:LeasesMax]
	f.expect(codeOK, AppendTake(nil, &take))
	f.restart()
	q, c, _ := f.Consumer("a", "g")
	_, room := c.Deliverable(f.now, false, 0)
	if at, ok := c.ReadyAt(q, false); room != 0 || !ok || at != f.now+1000 {
		t.Errorf("room for %d, ready at %d, %v", room, at, ok)
	}
}

func TestFullTableMakesRoomWithoutLosingUnreadMessages(t *testing.T) {
	f := newFixture(t)
	for _, name := range []string{"awaited", "read", "reset", "unread"} {
		f.send(name, 4*runLength)
		if name != "unread" {
			f.expect(codeOK, commit(name, "fast", End))
			f.expect(codeOK, commit(name, "slow", 3*runLength+1))
		}
	}
	s := Sweep{Awaited: func(q Queue) bool { return q.Name == "awaited" }}
	nothingGone := func(uint32, int32) offset.Queue { return 0 }
	if command, _ := s.Step(f.View, nothingGone); command != nil {
		t.Fatal("references are removed although there is room")
	}
	f.limits.queueBytes = f.Usage().QueueBytes
	if code, _ := f.dispatch(1, Dispatch{Names: []string{"read"}}, Reference{}); code != Full {
		t.Fatalf("result %d", code)
	}
	command, _ := s.Step(f.View, nothingGone)
	f.expect(codeOK, commit("reset", "slow", 5))
	f.expect(codeOK, command)
	for name, first := range map[string]offset.Queue{"awaited": 0, "read": 3 * runLength, "reset": 5, "unread": 0} {
		if got := f.offsets(name).Min; got != first {
			t.Errorf("%s begins at %d, want %d", name, got, first)
		}
	}
	f.send("read", 1)
}

func TestUseAfterTheDecisionPreventsExpiry(t *testing.T) {
	f := newFixture(t)
	for _, name := range []string{"idle", "read", "written"} {
		f.send(name, 2)
	}
	s := Sweep{Expired: func(Queue) bool { return true }}
	command, _ := s.Step(f.View, func(uint32, int32) offset.Queue { return 0 })
	f.send("written", 1) // within the same millisecond
	f.now++
	f.expect(codeOK, commit("read", "g", 1))
	f.changes = nil
	f.expect(codeOK, command)
	if !slices.Equal(f.names(), []string{"read", "written"}) || !slices.Equal(f.changes, []Change{{Kind: Removed, Queue: "idle", Parent: 1}}) {
		t.Errorf("queues %v, changes %v", f.names(), f.changes)
	}
}

func TestIDsDoNotDependOnRestarts(t *testing.T) {
	steady, restarted := newFixture(t), newFixture(t)
	for _, f := range []*fixture{steady, restarted} {
		for i := range 200 {
			f.send(strconv.Itoa(i), 1)
		}
		f.expect(codeOK, AppendDelete(nil, "150", "3", "70"))
		if f == restarted {
			f.restart()
		}
		for _, name := range []string{"a", "b", "c", "d"} {
			f.send(name, 1)
		}
	}
	if !maps.EqualFunc(steady.records(), restarted.records(), bytes.Equal) {
		t.Error("a restart has changed the records")
	}
}

func TestScansCoverManyQueues(t *testing.T) {
	f := newFixture(t)
	var want []string
	const count = 2*sweepStep + 100
	for i := range count {
		name := "ab"[i%2:i%2+1] + strings.Repeat("\x00", i/2%20) + strings.Repeat(string([]byte{byte(i / 40 * 37)}), min(i/40, 1))
		f.send(name, 1)
		want = append(want, name)
	}
	slices.Sort(want)
	for range 2 {
		var got []string
		for q := range f.Queues(Filter{Parent: 1, Prefix: "b", After: want[count/2+9]}) {
			got = append(got, q.Name)
		}
		if !slices.Equal(f.names(), want) || !slices.Equal(got, want[count/2+10:]) {
			t.Fatalf("%d names, %d with the prefix", len(f.names()), len(got))
		}
		f.restart()
	}
	f.deleted[1] = true
	if f.Count(1) != 0 || len(f.names()) != 0 {
		t.Error("a deleted topic has queues")
	}
	f.sweep(Sweep{}, 0)
	f.checkpoint()
	if f.Usage() != (Usage{}) || len(f.stored) != 1 {
		t.Errorf("after the sweep: %+v, %d records", f.Usage(), len(f.stored))
	}
}

func TestAReservationEndsWithItsLastReleaseItsDeadlineOrItsTopic(t *testing.T) {
	release := func(f *fixture) { f.dispatch(1, Dispatch{Names: []string{"q"}, Reserved: true}, Reference{}) }
	for name, end := range map[string]func(*fixture){
		"release": release, "deadline": func(f *fixture) { f.now += time.Hour.Milliseconds() }, "topic": func(f *fixture) { f.deleted[1] = true },
	} {
		f := newFixture(t)
		expire := func() []string {
			f.restart()
			f.sweep(Sweep{GroupTime: f.now, Expired: func(Queue) bool { return true }}, 0)
			return f.names()
		}
		for _, limit := range []time.Duration{time.Hour, time.Second} {
			f.dispatch(9, Dispatch{Names: []string{"q"}, ReserveFor: 1, ReserveTime: limit}, Reference{})
		}
		release(f)
		f.now += time.Minute.Milliseconds()
		if len(expire()) != 1 || f.Count(1) != 1 || f.offsets("q") != (offset.Range{Min: 1, Max: 1}) {
			t.Fatalf("the reserved queue has the offsets %v after its expiry", f.offsets("q"))
		}
		end(f)
		if len(expire()) != 0 || f.reservations.bytes != 0 || len(f.UsageByParent()) != 0 {
			t.Errorf("%s: %v is left", name, f.records())
		}
	}
}
