package state

import (
	"encoding/binary"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/message"
)

// Retention per topic. Each queue has a first ordinal (numbering.go), which only rises. Messages below it have expired: no query returns them, even if the
// log or the archive still has their bytes. Apply itself keeps a first ordinal from passing a leased or pending message, and refuses new leases below it, so
// the leader needs no coordination with pops or timers.

// KindExpireQueues raises the first ordinals of queues.
const KindExpireQueues Kind = 30

// LevelExpire is the feature level that brings KindExpireQueues.
const LevelExpire = 11

func init() {
	registerCommands(commandSpec{kind: KindExpireQueues, name: "expireQueues", level: LevelExpire, apply: (*machine).applyExpireQueues,
		payload:   "i64 counter of the topics' version; for each queue u32 topic id, i32 queue id, i64 first ordinal",
		onlyIf:    "the counter is the present one; each: the ordinal is above the present first ordinal and not beyond the queue's end. It stops at a leased or pending message, in a compacted queue at the horizon",
		otherwise: "3; 0, that queue skipped"})
}

const tableFirstOrdinals uint8 = 20

// firstOrdinalTable has its own lock, a leaf, so that pulls do not wait for machine.mu. Readers skip it while no message has ever expired.
type firstOrdinalTable struct {
	used   atomic.Bool
	mu     sync.RWMutex
	queues map[consumequeue.Key]offset.Queue
}

var firstOrdinalsOf = registerTable(
	tableSpec{table: tableFirstOrdinals, name: "firstOrdinals", key: "u32 topic id, i32 queue id", value: "i64 ordinal of the first message that has not expired"},
	func() *firstOrdinalTable { return &firstOrdinalTable{queues: map[consumequeue.Key]offset.Queue{}} })

func (t *firstOrdinalTable) restore(k, v reader) bool {
	t.set(consumequeue.Key{Topic: k.uint32(), Queue: k.int32()}, offset.Queue(v.int64()))
	return k.ok() && v.ok()
}

func (t *firstOrdinalTable) records(add func(key string, value []byte)) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for k, first := range t.queues {
		add(queueKey(k), offsetBytes(first))
	}
}

func (t *firstOrdinalTable) set(k consumequeue.Key, first offset.Queue) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.queues[k] = first
	t.used.Store(true)
}

// firstOrdinal returns the ordinal below which the messages of queue k have expired, or 0 if none has. It does not need m.mu.
func (m *machine) firstOrdinal(k consumequeue.Key) offset.Queue {
	t := firstOrdinalsOf(m)
	if !t.used.Load() {
		return 0
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.queues[k]
}

// removeFirstOrdinal forgets a queue of a topic that is deleted.
func (m *machine) removeFirstOrdinal(k consumequeue.Key) {
	if m.firstOrdinal(k) == 0 {
		return
	}
	t := firstOrdinalsOf(m)
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.queues, k)
	m.removeRecord(tableFirstOrdinals, queueKey(k))
}

// FirstOrdinal returns the ordinal below which the messages of queue k have expired, or 0 if none has. The queue may begin later, because old log was
// removed; [State.Range] accounts for both.
func (s *State) FirstOrdinal(k consumequeue.Key) offset.Queue { return s.live.Load().firstOrdinal(k) }

// Expiry asks to expire the messages of a queue below an ordinal, which is a queue offset minus [State.Origin].
type Expiry struct {
	Queue consumequeue.Key
	First offset.Queue
}

// AppendExpireQueues appends the command that expires messages. decidedAt is [State.TopicsVersion] from before the caller read the retentions. The result is
// Stale if a topic or a setting has changed since, so no message expires by a retention that has been raised meanwhile.
func AppendExpireQueues(dst []byte, decidedAt DataVersion, all []Expiry) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(KindExpireQueues), kindVersion, 0)
	dst = binary.BigEndian.AppendUint64(dst, uint64(decidedAt.Counter))
	for _, e := range all {
		dst = binary.BigEndian.AppendUint32(dst, e.Queue.Topic)
		dst = binary.BigEndian.AppendUint32(dst, uint32(e.Queue.Queue))
		dst = binary.BigEndian.AppendUint64(dst, uint64(e.First))
	}
	commitlog.FinishSubRecord(dst, start)
	return dst
}

func decodeExpireQueues(b []byte) (topicCounter int64, all []Expiry, ok bool) {
	r := reader{src: b}
	topicCounter = r.int64()
	for len(r.src) > 0 {
		all = append(all, Expiry{Queue: consumequeue.Key{Topic: r.uint32(), Queue: r.int32()}, First: offset.Queue(r.int64())})
	}
	return topicCounter, all, r.ok()
}

func (m *machine) applyExpireQueues(_ entry, payload []byte, r *raftlog.Result) {
	topicCounter, all, ok := decodeExpireQueues(payload)
	switch {
	case !ok:
		r.Code = Invalid
		return
	case topicCounter != m.meta.topicVersion.Counter:
		r.Code = Stale
		return
	}
	r.Code = OK
	leased := m.firstLeasedOrdinals()
	for _, e := range all {
		t, present := m.ids.get(e.Queue.Topic), m.firstOrdinal(e.Queue)
		if t == nil || e.First > m.queues.Next(e.Queue) {
			continue
		}
		first := m.stopAtPending(t, e.Queue.Queue, present, e.First)
		if _, horizon, isCompacted := survivorsOf(m).Bounds(e.Queue); isCompacted { // a leased message either survives or has been superseded
			first = min(first, horizon)
		} else if at, ok := leased[e.Queue]; ok {
			first = min(first, at)
		}
		if first > present {
			firstOrdinalsOf(m).set(e.Queue, first)
			m.putRecord(tableFirstOrdinals, queueKey(e.Queue), offsetBytes(first))
		}
	}
}

// firstLeasedOrdinals returns, for each queue with leases, the lowest ordinal that any consumer group has leased. Only the Apply goroutine may call it.
func (m *machine) firstLeasedOrdinals() map[consumequeue.Key]offset.Queue {
	lowest := map[consumequeue.Key]offset.Queue{}
	for _, of := range leasesOf(m).groups {
		for q, l := range of {
			t := m.topics.get(q.topic)
			if t == nil || l.taken == 0 {
				continue
			}
			k := consumequeue.Key{Topic: t.ID, Queue: q.queue}
			at, _ := l.firstTaken(0)
			at -= m.offsetShift(k)
			if other, ok := lowest[k]; !ok || at < other {
				lowest[k] = at
			}
		}
	}
	return lowest
}

// stopAtPending returns the ordinal of the first delayed, scheduled or half message in [from, to) that is still pending, or to if there is none. The result
// may be below from. Only the Apply goroutine may call it.
func (m *machine) stopAtPending(t *Topic, queue int32, from, to offset.Queue) offset.Queue {
	var open []offset.Queue
	switch t.Name {
	case message.ScheduleTopic:
		return min(to, delayOf(m)[queue+1])
	case message.TimerTopic:
		open = waitingOf(m)[TimedMessages].open(nil, from, to, 1)
	case message.HalfTopic:
		open = waitingOf(m)[HalfMessages].open(nil, from, to, 1)
	}
	if len(open) > 0 {
		return open[0]
	}
	return to
}

// leasesExpired reports whether p asks to lease a message of queue k that has expired since the pop read it.
func (m *machine) leasesExpired(k consumequeue.Key, p *leasePayload) bool {
	first := m.firstOrdinal(k)
	if first == 0 {
		return false
	}
	if _, _, isCompacted := survivorsOf(m).Bounds(k); isCompacted { // its survivors lie below the first ordinal
		return false
	}
	first += m.offsetShift(k)
	for messages := p.messages; len(messages.src) > 0; messages.uint32() {
		if p.first+offset.Queue(messages.uint32()) < first {
			return true
		}
	}
	return false
}

// FirstYoung finds how far queue k can expire, judged by the messages in this member's log. isOld must be true for all positions up to some point in the log
// and false after it. first is the ordinal after the last old message. found is false if the log has no old message of the queue that has not expired yet;
// that takes at most one read of a unit.
func (s *State) FirstYoung(k consumequeue.Key, isOld func(offset.Physical) (bool, error)) (first offset.Queue, found bool, err error) {
	if !s.ready.Load() {
		return 0, false, nil
	}
	var one [1]consumequeue.Unit
	units, err := s.store.Read(one[:0], k, max(s.store.Range(k).Min, s.FirstOrdinal(k)), 1)
	if len(units) == 1 {
		found, err = isOld(units[0].Position)
	}
	if found && err == nil {
		first, err = s.store.Search(k, func(u consumequeue.Unit) (bool, error) {
			old, err := isOld(u.Position)
			return !old, err
		})
	}
	if errors.Is(err, consumequeue.ErrOutOfRange) || errors.Is(err, commitlog.ErrNotFound) { // the topic was deleted or old log was removed meanwhile
		return 0, false, nil
	}
	return first, found && err == nil, s.markDamage(err)
}

// FirstAfterInterval returns the ordinal with which queue k continues after an archived interval, from the interval's index.
func (rd MessageReader) FirstAfterInterval(k consumequeue.Key, iv *ArchivedInterval) (offset.Queue, error) {
	c := rd.state.cold()
	if c == nil {
		return 0, nil
	}
	q, err := rd.view(c).Queue(&iv.Interval, k)
	return q.Next, err
}

// PendingGroupTime is [State.GroupTimeAt] for a delayed, scheduled or half message, which may be only in the archive.
func (rd MessageReader) PendingGroupTime(p offset.Physical) (int64, error) {
	local, err := rd.state.GroupTimeAt(p)
	if err == nil {
		return local, nil
	}
	m, err := rd.archivedAt(p, false, err)
	return m.GroupTime, err
}
