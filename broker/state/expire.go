package state

import (
	"cmp"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/broker/state/undo"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
	"github.com/raftmq/raftmq/remoting/message"
)

// Retention per topic. Each queue has a first ordinal (numbering.go), which only rises. Messages below it have expired:
// no query returns them, even if the log or the archive still has their bytes. Apply itself keeps a first ordinal from
// passing a leased or pending message, and refuses new leases below it, so the leader needs no coordination with pops
// or timers.

// KindExpireQueues raises the first ordinals of queues.
const KindExpireQueues Kind = 30

// LevelExpire is the feature level that brings KindExpireQueues.
const LevelExpire = 11

func init() {
	registerCommands(commandSpec{
		kind:      KindExpireQueues,
		name:      "expireQueues",
		level:     LevelExpire,
		apply:     (*machine).applyExpireQueues,
		priority:  diskspace.Essential,
		payload:   "i64 counter of the topics' version; for each queue u32 topic id, i32 queue id, i64 first ordinal",
		onlyIf:    "the counter is the present one; each: the ordinal is above the present first ordinal and not beyond the queue's end. It stops at a leased or pending message, in a compacted queue at the horizon",
		otherwise: "3; 0, that queue skipped",
	})
}

const tableFirstOrdinals uint8 = 20

// firstOrdinalTable has its own lock, a leaf, so that pulls do not wait for machine.mu. Readers skip it while no
// message has ever expired.
type firstOrdinalTable struct {
	used   atomic.Bool
	mu     sync.RWMutex
	queues map[consumequeue.Key]offset.Queue
}

var firstOrdinalsOf = registerTable(
	tableSpec{
		table: tableFirstOrdinals,
		name:  "firstOrdinals",
		key:   "u32 topic id, i32 queue id",
		value: "i64 ordinal of the first message that has not expired",
	},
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

// firstOrdinal returns the ordinal below which the messages of queue k have expired, or 0 if none has. It does not need
// m.mu.
func (m *machine) firstOrdinal(k consumequeue.Key) offset.Queue { return firstOrdinalsOf(m).get(k) }

func (t *firstOrdinalTable) get(k consumequeue.Key) offset.Queue {
	if !t.used.Load() {
		return 0
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.queues[k]
}

func (t *firstOrdinalTable) remove(k consumequeue.Key) (found bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, found = t.queues[k]
	delete(t.queues, k)
	return found
}

// removeFirstOrdinal forgets a queue of a topic that is deleted.
func (m *machine) removeFirstOrdinal(k consumequeue.Key) {
	m.hideBelow(k, 0)
	if firstOrdinalsOf(m).remove(k) {
		m.removeRecord(tableFirstOrdinals, queueKey(k))
	}
}

// FirstOrdinal returns the ordinal below which the messages of queue k have expired, or 0 if none has. The queue may
// begin later, because old log was removed; [State.Range] accounts for both.
func (s *State) FirstOrdinal(k consumequeue.Key) offset.Queue { return s.live.Load().firstOrdinal(k) }

// Expiry asks to expire the messages of a queue below an ordinal, which is a queue offset minus [State.Origin].
type Expiry struct {
	Queue consumequeue.Key
	First offset.Queue
}

// AppendExpireQueues appends the command that expires messages. decidedAt is [State.TopicsVersion] from before the
// caller read the retentions. The result is Stale if a topic or a setting has changed since, so no message expires by a
// retention that has been raised meanwhile.
func AppendExpireQueues(dst []byte, decidedAt DataVersion, all []Expiry) []byte {
	return appendExpiries(dst, KindExpireQueues, decidedAt, all)
}

func appendExpiries(dst []byte, kind Kind, decidedAt DataVersion, all []Expiry) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(kind), kindVersion, 0)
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
		all = append(all, Expiry{
			Queue: consumequeue.Key{Topic: r.uint32(), Queue: r.int32()},
			First: offset.Queue(r.int64()),
		})
	}
	return topicCounter, all, r.ok()
}

// admitExpiries sets the result of a command that expires or hides messages, and returns what is to be applied.
func (m *machine) admitExpiries(payload []byte, r *raftlog.Result) []Expiry {
	switch topicCounter, all, ok := decodeExpireQueues(payload); {
	case !ok:
		r.Code = Invalid
	case topicCounter != m.meta.topicVersion.Counter:
		r.Code = Stale
	default:
		r.Code = OK
		return all
	}
	return nil
}

func (m *machine) applyExpireQueues(_ entry, payload []byte, r *raftlog.Result) {
	leased := m.firstLeasedOrdinals()
	for _, e := range m.admitExpiries(payload, r) {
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
			m.hideBelow(e.Queue, hiddenOf(m).get(e.Queue))
		}
	}
}

// firstLeasedOrdinals returns, for each queue with leases, the lowest ordinal that any consumer group has leased. Only
// the Apply goroutine may call it.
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

// stopAtPending returns the ordinal of the first delayed, scheduled or half message in [from, to) that is still
// pending, or to if there is none. The result may be below from. Only the Apply goroutine may call it.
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
	first := m.firstVisible(k)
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

// FirstYoung finds how far queue k can expire, judged by the messages in this member's log. isOld must be true for all
// positions up to some point in the log and false after it. first is the ordinal after the last old message. found is
// false if the log has no old message of the queue that has not expired yet; that takes at most one read of a unit.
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

// FirstAfterInterval returns the ordinal with which queue k continues after an archived interval, from the interval's
// index.
func (rd MessageReader) FirstAfterInterval(k consumequeue.Key, iv *ArchivedInterval) (offset.Queue, error) {
	c := rd.state.cold()
	if c == nil {
		return 0, nil
	}
	q, err := rd.view(c).Queue(&iv.Interval, k)
	return q.Next, err
}

// PendingGroupTime is [State.GroupTimeAt] for a delayed, scheduled or half message, which may be only in the archive.
// p is the position in its unit. For a copy that was carried forward, the result is that of the original.
func (rd MessageReader) PendingGroupTime(p offset.Physical) (int64, error) {
	if rd.state.ready.Load() && rd.state.Carried().InUse() {
		if sub, err := rd.state.host.Log().ReadSubRecord(p, 0); err == nil && Kind(sub.Kind) == kindCarryMessage {
			c, _, _ := decodeCopySurvivor(sub.Payload) // Apply has decoded it
			return c.AgesSince, nil
		}
	}
	local, err := rd.state.GroupTimeAt(p)
	if err == nil {
		return local, nil
	}
	m, err := rd.archivedAt(p, false, err)
	return m.GroupTime, err
}

// While a change of retention can be undone (design D46), messages are hidden instead. Queries and pops treat them as
// expired, but they are archived and kept, and the ordinal below which they are hidden can fall again.

const (
	KindHideQueues    Kind = 58 // sets the ordinals below which queues are hidden
	KindNoteRetention Kind = 59 // records the retention of the broker group

	tableHidden     uint8 = 35
	tableRetentions uint8 = 36
)

func init() {
	registerCommands(
		commandSpec{
			kind:      KindHideQueues,
			name:      "hideQueues",
			level:     LevelSafeguards,
			apply:     (*machine).applyHideQueues,
			priority:  diskspace.Essential,
			payload:   "as expireQueues; an ordinal that is not above the first ordinal reveals the queue",
			onlyIf:    "the counter is the present one; each: the ordinal is not beyond the queue's end. It stops at a leased or pending message",
			otherwise: "3; 0, that queue skipped",
		},
		commandSpec{
			kind:      KindNoteRetention,
			name:      "noteRetention",
			level:     LevelSafeguards,
			apply:     (*machine).applyNoteRetention,
			priority:  diskspace.Essential,
			payload:   "i64 retention of the broker group, the largest value for unlimited; i64 undo period; both in ns",
			onlyIf:    "the retention is positive and the period is not negative",
			otherwise: "4",
		})
}

var hiddenOf = registerTable(
	tableSpec{
		table: tableHidden,
		name:  "hidden",
		key:   "u32 topic id, i32 queue id",
		value: "i64 ordinal of the first message that is not hidden",
	},
	func() *firstOrdinalTable { return &firstOrdinalTable{queues: map[consumequeue.Key]offset.Queue{}} })

type retentionTable struct{ undo.Table }

var retentionsOf = registerTable(
	tableSpec{
		table: tableRetentions,
		name:  "retentions",
		key:   "u32 topic id, all ones for the broker group",
		value: "i64 noted retention and i64 undo period of the broker group, in ns; i64 group time at which a topic was created with a retention, " +
			"or 0; up to 8 times i64 former retention in ns and i64 group time of its replacement",
	},
	func() *retentionTable { return &retentionTable{} })

func (t *retentionTable) restore(k, v reader) bool {
	h, ok := undo.Decode(v.src)
	t.Put(k.uint32(), h)
	return ok && k.ok()
}

func (t *retentionTable) records(add func(key string, value []byte)) {
	for id, h := range t.All() {
		add(topicKey(id), h.Encode())
	}
}

// RetentionHistory returns the former retentions of a topic, or of the broker group for undo.BrokerGroup.
func (s *State) RetentionHistory(topic uint32) undo.History {
	return retentionsOf(s.live.Load()).Of(topic)
}

func (m *machine) putRetentionHistory(id uint32, h undo.History) {
	retentionsOf(m).Put(id, h)
	m.putRecord(tableRetentions, topicKey(id), h.Encode())
}

// noteTopicRetention records the retention that t replaces. old is nil for a new topic.
func (m *machine) noteTopicRetention(old, t *Topic) {
	own, now := topicattr.RetentionOf(t.Attributes), m.meta.groupTime
	switch {
	case m.meta.featureLevel < LevelSafeguards:
	case old == nil && own > 0:
		m.putRetentionHistory(t.ID, undo.History{Created: max(now, 1)})
	case old != nil && topicattr.RetentionOf(old.Attributes) != own:
		group := retentionsOf(m).Of(undo.BrokerGroup)
		former := cmp.Or(topicattr.RetentionOf(old.Attributes), group.Longest(now, group.Period), undo.Unlimited)
		m.putRetentionHistory(t.ID, retentionsOf(m).Of(t.ID).Replaced(former, now, group.Period))
	}
}

// AppendNoteRetention appends the command that records the retention of the broker group, and the undo period.
func AppendNoteRetention(dst []byte, retention, period time.Duration) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(KindNoteRetention), kindVersion, 0)
	dst = binary.BigEndian.AppendUint64(dst, uint64(retention))
	dst = binary.BigEndian.AppendUint64(dst, uint64(period))
	commitlog.FinishSubRecord(dst, start)
	return dst
}

func (m *machine) applyNoteRetention(_ entry, payload []byte, r *raftlog.Result) {
	from := reader{src: payload}
	retention, period := time.Duration(from.int64()), time.Duration(from.int64())
	if !from.ok() || retention <= 0 || period < 0 {
		r.Code = Invalid
		return
	}
	h := retentionsOf(m).Of(undo.BrokerGroup)
	if retention < h.Present {
		h = h.Replaced(h.Present, m.meta.groupTime, period)
	}
	h.Present = retention
	h.Period = period
	r.Code = OK
	m.putRetentionHistory(undo.BrokerGroup, h)
}

// AppendHideQueues appends the command that hides the messages below the given ordinals, and reveals those from there
// on. decidedAt is as for [AppendExpireQueues].
func AppendHideQueues(dst []byte, decidedAt DataVersion, all []Expiry) []byte {
	return appendExpiries(dst, KindHideQueues, decidedAt, all)
}

func (m *machine) applyHideQueues(_ entry, payload []byte, r *raftlog.Result) {
	leased := m.firstLeasedOrdinals()
	for _, e := range m.admitExpiries(payload, r) {
		if t := m.ids.get(e.Queue.Topic); t != nil && e.First <= m.queues.Next(e.Queue) {
			if at, ok := leased[e.Queue]; ok {
				e.First = min(e.First, at)
			}
			m.hideBelow(e.Queue, m.stopAtPending(t, e.Queue.Queue, m.firstOrdinal(e.Queue), e.First))
		}
	}
}

// hideBelow keeps a record only while it hides something that has not expired.
func (m *machine) hideBelow(k consumequeue.Key, first offset.Queue) {
	if first > m.firstOrdinal(k) {
		hiddenOf(m).set(k, first)
		m.putRecord(tableHidden, queueKey(k), offsetBytes(first))
	} else if hiddenOf(m).remove(k) {
		m.removeRecord(tableHidden, queueKey(k))
	}
}

// firstVisible reads the hidden ordinal first, because Apply removes that after it has raised the first ordinal.
func (m *machine) firstVisible(k consumequeue.Key) offset.Queue {
	return max(hiddenOf(m).get(k), m.firstOrdinal(k))
}

// FirstVisible returns the ordinal below which the messages of queue k have expired or are hidden.
func (s *State) FirstVisible(k consumequeue.Key) offset.Queue { return s.live.Load().firstVisible(k) }

// KeptFrom is [State.DenseFrom] with the hidden messages.
func (s *State) KeptFrom(k consumequeue.Key) offset.Queue {
	if !s.ready.Load() {
		return 0
	}
	return s.firstKept(k, s.store.Range(k)) + s.Origin(k)
}

// HiddenQueues returns the queues that have hidden messages, in no order.
func (s *State) HiddenQueues() []consumequeue.Key {
	t := hiddenOf(s.live.Load())
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.Collect(maps.Keys(t.queues))
}
