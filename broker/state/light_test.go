package state

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/message"
)

// sendLight returns the command of a message whose tags code is its store time.
func sendLight(topic uint32, queue int32, storeTime int64, body string, d light.Dispatch) []byte {
	m := testMessage("T", queue, storeTime, body)
	names := strings.Join(d.Names, ",")
	m.Properties = message.EncodeProperties(message.KeyValue{Name: message.PropertyMultiDispatch, Value: names}, message.KeyValue{Name: "sent", Value: names})
	return AppendLightSend(nil, topic, storeTime, []uint32{7}, m, SendKey{}, &d)
}

func listIn(names ...string) light.Dispatch { return light.Dispatch{Names: names} }

// lightBodies checks that the messages decode and are stamped for the queue.
func lightBodies(t tester, queue string, all []LightMessage) (bodies []string) {
	t.Helper()
	for _, one := range all {
		m, size, err := message.DecodeStored(one.Stored)
		sent, _ := message.Property(m.Properties, "sent")
		var offsets []string
		for name := range strings.SplitSeq(sent, ",") {
			at := "-1"
			if name == queue {
				at = fmt.Sprint(int64(one.Offset))
			}
			offsets = append(offsets, at)
		}
		want := map[string]string{"sent": sent, "INNER_MULTI_DISPATCH": sent, "INNER_MULTI_QUEUE_OFFSET": strings.Join(offsets, ",")}
		if err != nil || size != len(one.Stored) || !maps.Equal(message.ParseProperties(m.Properties), want) {
			t.Fatalf("message %d of %s: properties %q, %v", one.Offset, queue, m.Properties, err)
		}
		bodies = append(bodies, string(m.Body))
	}
	return bodies
}

// readLight reads to the end of a queue, in small batches.
func (m *member) readLight(queue string, from offset.Queue) (bodies []string, next offset.Queue) {
	m.t.Helper()
	for {
		b, err := m.state.NonBlocking().ReadLight(LightRead{Queue: queue, Count: 40, BytesMax: 5000}, from)
		if err != nil {
			m.t.Fatal(err)
		}
		if bodies, from = append(bodies, lightBodies(m.t, queue, b.Messages)...), b.Next; from >= b.Queue.Next {
			return bodies, from
		}
	}
}

func (m *member) sweepLight(s light.Sweep) {
	for more := true; more; {
		var command []byte
		if command, more = m.state.SweepLight(&s); command != nil {
			m.must(command)
		}
	}
}

// popLight plans a pop of group g, applies it and returns the bodies with their delivery counts.
func (m *member) popLight(pop LightPop) (got string, deliveries []light.Delivery) {
	m.t.Helper()
	pop.Queue, pop.Group, pop.GroupTime, pop.BytesMax = "q", "g", m.groupTime, 1<<20
	take, b, err := m.state.NonBlocking().PlanLightPop(pop)
	if err != nil {
		m.t.Fatal(err)
	}
	if take.IsEmpty() {
		return "", nil
	}
	take.Lease = time.Second
	bodies := lightBodies(m.t, "q", b.Messages)
	for i, l := range m.must(light.AppendTake(nil, &take)).Detail.([]light.Lease) {
		got, deliveries = got+fmt.Sprint(bodies[i], l.Deliveries), append(deliveries, light.Delivery{Offset: l.Offset, Fence: l.Fence})
	}
	return got, deliveries
}

func TestLightPops(t *testing.T) {
	m := newMember(t)
	topic := m.createTopic("T", 2)
	for i, body := range "abcdefg" {
		m.must(sendLight(topic.ID, int32(i%2), int64(i), string(body), listIn("q")))
	}
	pop := func(want string, count int, ordered bool, attempt uint64) []light.Delivery {
		t.Helper()
		got, deliveries := m.popLight(LightPop{LightRead: LightRead{Count: count, WantsTag: func(tag int64) bool { return tag != 4 }},
			Ordered: ordered, Attempt: attempt})
		if got != want {
			t.Fatalf("popped %q, want %q", got, want)
		}
		return deliveries
	}
	first := pop("a1b1c1", 3, true, 1)
	pop("", 3, true, 2)
	m.restart()
	again := pop("a1b1c1", 5, true, 1)
	if r := m.append(light.AppendSettle(nil, "q", "g", first[:1], true), send(topic.ID, 0, 9, "dead letter")); r[0].Code != Stale || r[1].Code != SpanCancelled {
		t.Fatalf("an old fence: %+v", r)
	}
	m.must(light.AppendSettle(nil, "q", "g", again[:1], false))
	m.must(light.AppendRenewal(nil, &light.Renewal{Queue: "q", Group: "g", Lease: 2 * time.Second, Suspend: true, Messages: again[1:2]}))
	m.groupTime += 1000
	pop("", 3, true, 1)
	m.groupTime += 1000
	pop("b1", 1, true, 3)
	pop("c2d1f1", 3, false, 0)

	m.must(AppendExpireQueues(nil, m.state.TopicsVersion(), []Expiry{{consumequeue.Key{Topic: topic.ID}, 2}})) // a and c
	m.groupTime += 1000
	m.must(light.AppendSettle(nil, "q", "g", pop("b2d2f2g1", 9, true, 4), false))
	if q, c, _ := m.state.Light().Consumer("q", "g"); c.Lag(q) != 0 {
		t.Errorf("%+v", c)
	}
	m.append(AppendDeleteGroup(nil, "g", true))
	pop("b1", 1, true, 0)
}

func TestRefusedLightBatchStoresNothing(t *testing.T) {
	var changes []light.Change
	m := newMember(t, func(o *Options) { o.OnLight = func(c []light.Change) { changes = slices.Clone(c) } })
	topic := m.createTopic("T", 1)
	batch := func(queuesMax uint32) (codes []int32) {
		first := light.Dispatch{Names: []string{"a"}, QueuesMax: queuesMax, BatchNames: []string{"a", "b"}, BatchRest: 1}
		for _, r := range m.append(sendLight(topic.ID, 0, 1, "1", first), sendLight(topic.ID, 0, 1, "2", light.Dispatch{Names: []string{"b"}, Admitted: true})) {
			codes = append(codes, r.Code)
		}
		return codes
	}
	if codes := batch(1); !slices.Equal(codes, []int32{light.TooManyQueues, SpanCancelled}) ||
		m.state.Range(consumequeue.Key{Topic: topic.ID}).Max != 0 || changes != nil {
		t.Errorf("results %v, changes %v", codes, changes)
	}
	if codes := batch(2); !slices.Equal(codes, []int32{OK, OK}) ||
		!slices.Equal(changes, []light.Change{{Queue: "a", Parent: topic.ID}, {Queue: "b", Parent: topic.ID}}) {
		t.Errorf("results %v, changes %v", codes, changes)
	}
	r := m.append(light.AppendCommits(nil, light.Commit{Queue: "c", Group: "g", Parent: 9}), light.AppendCommits(nil, light.Commit{}))
	if r[0].Code != NoSuchTopic || r[1].Code != Invalid {
		t.Errorf("package light has other result codes: %+v", r)
	}
}

func TestLightSendKeepsItsSendKey(t *testing.T) {
	key, m := SendKey{Topic: 1, Fingerprint: 2, Window: time.Second}, testMessage("T", 0, 1, "body")
	payload := AppendLightSend(nil, 1, 0, nil, m, key, &light.Dispatch{Names: []string{"q"}})[commitlog.SubRecordHeaderSize:]
	p, ok := decodeMessage(payload)
	if !ok || decodeSendKey(p.sendKey) != key || len(p.stored) != message.StoredSize(m) {
		t.Fatalf("%+v, %v", p, ok)
	}
	if got := fmt.Sprintf("%x %x", payload[messageAtFlags:messagePrefix],
		payload[messagePrefix+SendKeySize:len(payload)-len(p.stored)]); got != "0003 00000006000001017100" {
		t.Errorf("flags and dispatch are %s", got)
	}
	for size := range len(payload) - len(p.stored) {
		if _, ok := decodeMessage(payload[:size]); ok {
			t.Errorf("the first %d bytes decode", size)
		}
	}
}

func TestStoppedMemberDoesNotPassOverLightMessages(t *testing.T) {
	m := newMember(t)
	m.must(sendLight(m.createTopic("T", 1).ID, 0, 1, "a", listIn("q")))
	s := m.state
	m.kill()
	if take, _, err := s.NonBlocking().PlanLightPop(LightPop{LightRead: LightRead{Queue: "q", Count: 1}, Group: "g"}); err == nil || !take.IsEmpty() {
		t.Errorf("%+v, %v", take, err)
	}
	if command, _ := s.SweepLight(&light.Sweep{}); command != nil {
		t.Error("the sweep removes a reference")
	}
}

func TestLightOffsetByTime(t *testing.T) {
	m := newMember(t)
	topic := m.createTopic("T", 2)
	for i := range int32(5) {
		m.must(sendLight(topic.ID, i%2, 10*int64(i), "a", listIn("q")))
	}
	m.must(AppendExpireQueues(nil, m.state.TopicsVersion(), []Expiry{{consumequeue.Key{Topic: topic.ID}, 1}}))
	rd := m.state.NonBlocking()
	for timestamp, want := range map[int64]offset.Queue{0: 1, 20: 2, 21: 3, 41: 5} {
		if got, err := rd.LightOffsetByTime("q", timestamp); got != want || err != nil {
			t.Errorf("time %d is at offset %d, want %d; %v", timestamp, got, want, err)
		}
	}
	for at, want := range []int64{-1, 10, 20, 30, 40, -1} {
		if got, err := rd.LightStoreTime("q", offset.Queue(at)); errors.Is(err, commitlog.ErrNotFound) != (want < 0) || (want >= 0 && got != want) {
			t.Errorf("offset %d has the time %d, want %d; %v", at, got, want, err)
		}
	}
}

// A reader holds offsets from the part of the log that a restore has lost: of a queue that was shorter in the backup,
// and of one that did not exist.
func TestLightReadersSkipNothingAfterARestore(t *testing.T) {
	for name, now := range map[string]time.Time{"right clock": time.UnixMilli(1_800_000_000_000), "clock behind the offsets": time.UnixMicro(1)} {
		t.Run(name, func(t *testing.T) {
			m := newMember(t)
			topic := m.createTopic("T", 1)
			m.must(sendLight(topic.ID, 0, 1, "a", listIn("old")))
			m.must(sendLight(topic.ID, 0, 1, "b", listIn("old")))
			m.must(light.AppendCommits(nil, light.Commit{Queue: "old", Group: "g", Offset: 1}))
			recovery, count := AppendRecovery(nil, now)
			m.appendData(append(commitlog.AppendBatchHeader(nil, uint32(count), 0, 0), recovery...))
			m.checkpoint()
			m.restart()
			m.must(sendLight(topic.ID, 0, 2, "c", listIn("old", "new")))
			_, c, _ := m.state.Light().Consumer("old", "g")
			old, _ := m.readLight("old", 1000)
			fresh, _ := m.readLight("new", 1000)
			committed, _ := m.readLight("old", c.Offset())
			if got := fmt.Sprint(old, fresh, committed); got != "[a b c] [c] [b c]" {
				t.Error(got)
			}
		})
	}
}

// TestLightQueuesAgainstModel compares what readers get with what was sent and is retained. Package light tests offsets
// and leases against a model.
func TestLightQueuesAgainstModel(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { lightHistory(t, rand.New(rand.NewPCG(seed, 0)), seed%2 == 0) })
	}
}

// lightHistory ends with VerifyDir if it keeps the whole log. Otherwise that would need snapshots on the disk.
func lightHistory(t *testing.T, random *rand.Rand, keepLog bool) {
	type sent struct {
		body    string
		key     consumequeue.Key
		ordinal offset.Queue
	}
	m := newMember(t)
	topic := m.createTopic("T", 3)
	unread := map[string][]sent{} // by a reader that keeps only its offset
	position := map[string]offset.Queue{}
	for step := range 250 {
		name := fmt.Sprint("q", random.IntN(4))
		switch choice := random.IntN(40); {
		case choice < 20:
			for i := range 1 + random.IntN(12) {
				names, k, body := []string{name, fmt.Sprint("q", 4+random.IntN(2))}, consumequeue.Key{Topic: topic.ID, Queue: random.Int32N(3)}, strconv.Itoa(100*step+i)
				r := m.must(sendLight(k.Topic, k.Queue, int64(step), body, listIn(names...)))
				unread[name] = append(unread[name], sent{body, k, r.Queue - m.state.Origin(k)})
			}
		case choice < 24:
			var want, got []string
			for _, one := range unread[name] {
				if one.key.Topic == topic.ID && one.ordinal+m.state.Origin(one.key) >= m.state.Range(one.key).Min {
					want = append(want, one.body)
				}
			}
			renumbered := position[name] < m.state.live.Load().numbering().base()
			got, position[name] = m.readLight(name, position[name])
			if renumbered && len(got) > len(want) { // an offset from before a restore reads the queue again
				got = got[len(got)-len(want):]
			}
			unread[name] = nil
			if !slices.Equal(got, want) {
				t.Fatalf("step %d: %s gave %v, want %v", step, name, got, want)
			}
			m.must(light.AppendCommits(nil, light.Commit{Queue: name, Group: "g", Offset: position[name]}))
		case choice < 27:
			before := m.state.LightRange(name)
			m.sweepLight(light.Sweep{Expired: func(q light.Queue) bool { return q.Name != name && len(unread[q.Name]) == 0 && random.IntN(2) == 0 }})
			if q, ok := m.state.Light().Queue(name); ok && q.First != before.Min {
				t.Fatalf("step %d: %+v after a sweep, readable %v", step, q, before)
			}
		case choice < 29:
			k := consumequeue.Key{Topic: topic.ID, Queue: random.Int32N(3)}
			m.must(AppendExpireQueues(nil, m.state.TopicsVersion(), []Expiry{{k, max(0, m.state.store.Next(k)-20)}}))
		case choice < 32:
			m.must(AppendBoundary(nil))
			m.checkpoint()
		case choice < 33:
			if all := m.state.Boundaries(); len(all) > 2 && !keepLog {
				m.must(AppendRetain(nil, all[1].Index))
				m.checkpoint()
				m.host.retain(t)
			}
		case choice < 34 && step%2 == 0:
			m.must(AppendDeleteTopic(nil, "T"))
			topic = m.createTopic("T", 3)
		case choice < 34:
			recovery, count := AppendRecovery(nil, time.UnixMilli(m.wallTime))
			m.appendData(append(commitlog.AppendBatchHeader(nil, uint32(count), 0, 0), recovery...))
		case choice < 36:
			m.checkpoint()
		default:
			want := m.digest()
			m.kill()
			if choice == 39 {
				if err := os.Remove(m.realDir + "/" + databaseName); err != nil {
					t.Fatal(err)
				}
			}
			m.start()
			m.catchUp()
			if m.digest() != want {
				t.Fatalf("step %d: another digest after a restart", step)
			}
		}
	}
	checkSnapshotAndLog(t, m, keepLog)
}

// checkSnapshotAndLog checks that a snapshot of m gives the same digest, stops m, and verifies its log if it is whole.
func checkSnapshotAndLog(t *testing.T, m *member, keepLog bool) {
	t.Helper()
	m.must(AppendBoundary(nil))
	m.checkpoint()
	index, want := m.state.Digest()
	other := newMember(t)
	if err := other.state.Install(index, newReader(m.host.images[index])); err != nil || other.digest() != want {
		t.Fatalf("another digest after a snapshot: %v", err)
	}
	m.kill()
	if !keepLog {
		return
	}
	if _, err := m.verify(); err != nil {
		t.Fatal(err)
	}
}
