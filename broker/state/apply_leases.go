package state

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

func (m *machine) applyTakeMessages(_ entry, payload []byte, r *raftlog.Result) {
	p, ok := decodeTakeMessages(payload)
	if !ok {
		r.Code = Invalid
		return
	}
	t := m.topics.get(string(p.topic))
	if t == nil {
		r.Code = NoSuchTopic
		return
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	consumer := offsetsOf(m).find(p.group, p.topic, p.queue)
	r.Code = Stale
	if consumer == nil || consumer.offset == Undecided || consumer.generation != p.generation || ResetUntold(consumer.generation) {
		return
	}
	table := leasesOf(m)
	l := table.get(string(p.group), string(p.topic), p.queue)
	k := consumequeue.Key{Topic: t.ID, Queue: p.queue}
	if !p.canLeaseAll(l, offset.Range{Min: consumer.offset, Max: m.nextOffset(k)}, m.meta.groupTime) || m.leasesExpired(k, &p) {
		return
	}

	r.Code = OK
	if l == nil {
		l = table.make(string(p.group), string(p.topic), p.queue)
	}
	l.pulled = false
	for passed := p.skipped; len(passed.src) > 0; {
		from := p.first + offset.Queue(passed.uint32())
		table.settle(l, from, from+offset.Queue(passed.uint32()))
	}
	for messages := p.messages; len(messages.src) > 0; {
		at, lane := p.first+offset.Queue(messages.uint32()), messages.uint32()
		one := lease{fence: p.fence, until: m.meta.groupTime + p.lease, lane: lane, attempt: p.attempt, deliveries: 1}
		if before := l.at(at); before != nil {
			one.deliveries = before.deliveries
			if before.until <= m.meta.groupTime {
				one.deliveries = min(before.deliveries, math.MaxUint16-1) + 1
			}
		}
		table.put(l, at, one)
	}
	m.raiseOffsetLocked(consumer, l)
}

// canLeaseAll reports whether every message that p leases or skips lies in the range in and is not leased to another
// pop. The messages to lease must not be settled either.
func (p *leasePayload) canLeaseAll(l *leases, in offset.Range, groupTime int64) bool {
	for messages := p.messages; len(messages.src) > 0; {
		at := p.first + offset.Queue(messages.uint32())
		messages.uint32()
		if at < in.Min || at >= in.Max {
			return false
		}
		if l != nil && (l.isSettled(at) || !p.mayReplace(l.at(at), groupTime)) {
			return false
		}
	}
	for passed := p.skipped; len(passed.src) > 0; {
		from := p.first + offset.Queue(passed.uint32())
		to := from + offset.Queue(passed.uint32())
		if from < in.Min || to > in.Max {
			return false
		}
		if l != nil && !l.everyLeaseIn(from, to, func(one *lease) bool { return p.mayReplace(one, groupTime) }) {
			return false
		}
	}
	return true
}

// mayReplace reports whether p may replace the lease one, which is nil if the message has none. p needs a higher fence,
// and the lease must have expired or belong to the same attempt.
func (p *leasePayload) mayReplace(one *lease, groupTime int64) bool {
	if one == nil {
		return true
	}
	isSameAttempt := p.attempt != 0 && one.attempt == p.attempt
	return one.fence < p.fence && (one.until <= groupTime || isSameAttempt)
}

func (l *leases) isSettled(message offset.Queue) bool {
	number, place := blockOf(message)
	b := l.blocks[number]
	return b != nil && b.settled.has(place)
}

func (m *machine) applySettleMessages(_ entry, payload []byte, r *raftlog.Result) {
	p, ok := decodeSettleMessages(payload)
	if !ok {
		r.Code = Invalid
		return
	}
	m.changeLeases(&p, r, func(t *leaseTable, l *leases, message offset.Queue, _ *lease) bool {
		t.settle(l, message, message+1)
		return true
	})
}

func (m *machine) applyChangeLeases(_ entry, payload []byte, r *raftlog.Result) {
	p, ok := decodeChangeLeases(payload)
	if !ok {
		r.Code = Invalid
		return
	}
	m.changeLeases(&p, r, func(t *leaseTable, l *leases, message offset.Queue, current *lease) bool {
		one := *current
		if p.fence > 0 {
			if p.fence <= one.fence {
				return false
			}
			one.fence, one.deferred = p.fence, m.meta.featureLevel >= LevelSafeguards
		}
		if p.uncounted {
			one.deliveries = max(one.deliveries, 1) - 1
		}
		one.until = m.meta.groupTime + p.lease
		t.put(l, message, one)
		return true
	})
}

// changeLeases calls change for each message of p that its holder still has.
func (m *machine) changeLeases(p *leasePayload, r *raftlog.Result, change func(t *leaseTable, l *leases, message offset.Queue, consumer *lease) bool) {
	if m.topics.get(string(p.topic)) == nil {
		r.Code = NoSuchTopic
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	t := leasesOf(m)
	l, consumer := t.get(string(p.group), string(p.topic), p.queue), offsetsOf(m).find(p.group, p.topic, p.queue)
	r.Code = Stale
	if l == nil || len(l.blocks) == 0 || consumer == nil {
		return
	}
	r.Code = OK
	m.subscriptionMovedLocked(p.group, p.topic, p.queue, max(consumer.offset, 0))
	for messages := p.messages; len(messages.src) > 0; {
		message, fence := offset.Queue(messages.int64()), messages.int64()
		if one := l.at(message); one == nil || one.fence != fence || !change(t, l, message, one) {
			r.Code = Stale
		}
	}
	m.raiseOffsetLocked(consumer, l)
}

// levelPopMarker is the feature level from which a queue keeps an empty block when all its leases are settled. After a
// restart, that block shows that the consumer group pops from the queue (State.TakesOneByOne).
const levelPopMarker = 7

// raiseOffsetLocked moves the offset of a group over the messages that are done. It needs m.mu.
func (m *machine) raiseOffsetLocked(consumer *consumerOffset, l *leases) {
	m.skipSettledLocked(consumer, l)
	t := leasesOf(m)
	t.setFloor(l, consumer.offset)
	if len(l.blocks) == 0 && m.meta.featureLevel >= levelPopMarker {
		number, _ := blockOf(consumer.offset)
		t.blockForUpdate(l, number) // an empty one
	}
}

func (m *machine) skipSettledLocked(consumer *consumerOffset, l *leases) {
	if floor := l.firstUnsettled(consumer.offset); floor != consumer.offset {
		consumer.offset = floor
		m.putRecord(tableOffsets, consumer.key, offsetValue(consumer.offset, consumer.generation))
	}
}

// offsetMovedLocked has the leases follow an offset that was committed. What was done behind it stays known: a consumer
// that pulls commits its way through it, and who commits a lower offset gets the messages from there on again. It needs
// m.mu.
func (m *machine) offsetMovedLocked(group, topic string, queue int32, consumer *consumerOffset) {
	if l := leasesOf(m).get(group, topic, queue); l != nil {
		committed := consumer.offset
		l.pulled = committed > l.end
		m.skipSettledLocked(consumer, l)
		leasesOf(m).setFloor(l, committed)
	}
}

const (
	KindTakeMessages   Kind = 20
	KindSettleMessages Kind = 21
	KindChangeLeases   Kind = 22
)

// LevelLeases is the feature level from which on a group has leases.
const LevelLeases = 4

// TakenMax bounds the messages that one command leases. PassedMax bounds those that it skips, settles or changes. Both
// are part of the format. A pop leases far fewer, and ends its command before it has skipped PassedMax; the next
// command continues from there.
const (
	TakenMax  = 1 << 12
	PassedMax = 1 << 16
)

func init() {
	registerCommands(
		commandSpec{
			kind:      KindTakeMessages,
			name:      "takeMessages",
			level:     LevelLeases,
			apply:     (*machine).applyTakeMessages,
			priority:  diskspace.Consuming,
			serves:    inGroupAndTopic,
			payload:   "queue of a group, u32 generation, i64 fence, i64 lease in ms, u32 attempt, i64 first message; u32 count, for each message u32 distance from the first, u32 lane; u32 count, for each stretch that is passed u32 distance from the first, u32 length",
			onlyIf:    "the group has an offset of this generation, and it is even; each message is in the queue, has not expired, is not done and not taken, or its lease is over, or that of this attempt; the fence is higher than its last one",
			otherwise: "3; 1",
		},
		commandSpec{
			kind:      KindSettleMessages,
			name:      "settleMessages",
			level:     LevelLeases,
			apply:     (*machine).applySettleMessages,
			priority:  diskspace.Consuming,
			serves:    inGroupAndTopic,
			payload:   "queue of a group; u32 count, for each message i64 queue offset, i64 fence",
			onlyIf:    "each: the message is taken, with this fence",
			otherwise: "3 if one is not, the others are done; 1",
		},
		commandSpec{
			kind:      KindChangeLeases,
			name:      "changeLeases",
			level:     LevelLeases,
			apply:     (*machine).applyChangeLeases,
			priority:  diskspace.Consuming,
			serves:    inGroupAndTopic,
			payload:   "queue of a group, i64 new fence or 0 to keep it, i64 lease in ms, u8 the last delivery does not count; u32 count, for each message i64 queue offset, i64 fence",
			onlyIf:    "each: the message is taken, with this fence, which is below the new one",
			otherwise: "3 if one is not, the others change; 1",
		},
	)
}

// Take describes the messages that one pop leases and skips in one queue.
type Take struct {
	GroupQueue
	Generation uint32 // the generation of the consumer offset, see OffsetCommit
	Fence      int64  // ms
	Lease      time.Duration
	Attempt    uint32 // hash of an ordered pop's attempt id, with which a repeated pop gets the same messages; 0 if there is none
	Messages   []TakenMessage
	Passed     []offset.Range // messages that are skipped: settled without delivery, for example because the filter rejects them
}

// TakenMessage is a message to lease. Message is its queue offset. Lane is the hash of its message group (in a retry
// topic, of its original topic), or 0.
type TakenMessage struct {
	Message offset.Queue
	Lane    uint32
}

// first is the lowest message of t.
func (t *Take) first() offset.Queue {
	first := offset.Queue(math.MaxInt64)
	if len(t.Messages) > 0 {
		first = t.Messages[0].Message
	}
	if len(t.Passed) > 0 {
		first = min(first, t.Passed[0].Min)
	}
	return first
}

func appendGroupQueue(dst []byte, q *GroupQueue) []byte {
	dst = appendString(dst, q.Group)
	dst = appendString(dst, q.Topic)
	return binary.BigEndian.AppendUint32(dst, uint32(q.Queue))
}

// AppendTakeMessages appends the command that leases t.Messages for t.Lease of group time and skips t.Passed. Offsets
// and ranges must be ascending and less than 2^32 apart. The command is atomic: the result is Stale if any message is
// unavailable, or if the consumer offset has another generation. It needs LevelLeases.
func AppendTakeMessages(dst []byte, t *Take) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(KindTakeMessages), kindVersion, 0)
	dst = appendGroupQueue(dst, &t.GroupQueue)
	dst = binary.BigEndian.AppendUint32(dst, t.Generation)
	dst = binary.BigEndian.AppendUint64(dst, uint64(t.Fence))
	dst = binary.BigEndian.AppendUint64(dst, uint64(t.Lease.Milliseconds()))
	dst = binary.BigEndian.AppendUint32(dst, t.Attempt)
	first := t.first()
	dst = binary.BigEndian.AppendUint64(dst, uint64(first))
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(t.Messages)))
	for _, one := range t.Messages {
		dst = binary.BigEndian.AppendUint32(dst, uint32(one.Message-first))
		dst = binary.BigEndian.AppendUint32(dst, one.Lane)
	}
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(t.Passed)))
	for _, stretch := range t.Passed {
		dst = binary.BigEndian.AppendUint32(dst, uint32(stretch.Min-first))
		dst = binary.BigEndian.AppendUint32(dst, uint32(stretch.Max-stretch.Min))
	}
	commitlog.FinishSubRecord(dst, start)
	return dst
}

// Delivery identifies one delivery of a message, by its queue offset and the fence of its lease.
type Delivery struct {
	Message offset.Queue
	Fence   int64
}

func appendDeliveries(dst []byte, all []Delivery) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(all)))
	for _, d := range all {
		dst = binary.BigEndian.AppendUint64(dst, uint64(d.Message))
		dst = binary.BigEndian.AppendUint64(dst, uint64(d.Fence))
	}
	return dst
}

// AppendSettleMessages appends the command that settles messages, unless they have been popped again. It does not
// matter whether their leases have expired. The result is Stale if any was not settled by this command; State.Standing
// tells whether it had been settled before. If followed is true, the next command, which stores the dead letter of a
// single message, takes effect only if this one does.
func AppendSettleMessages(dst []byte, q GroupQueue, all []Delivery, followed bool) []byte {
	span := uint16(0)
	if followed {
		span = 1
	}
	dst, start := commitlog.BeginSubRecord(dst, uint8(KindSettleMessages), kindVersion, span)
	dst = appendGroupQueue(dst, &q)
	dst = appendDeliveries(dst, all)
	commitlog.FinishSubRecord(dst, start)
	return dst
}

// LeaseChange says how the leases of some messages go on, from now in group time.
type LeaseChange struct {
	GroupQueue
	Fence     int64 // the new one; 0: holders keep theirs
	Lease     time.Duration
	Uncounted bool // their last delivery does not count
	Messages  []Delivery
}

// AppendChangeLeases encodes a change of leases. It skips messages that another pop has leased since. The result is
// Stale if a change had no effect.
func AppendChangeLeases(dst []byte, c *LeaseChange) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(KindChangeLeases), kindVersion, 0)
	dst = appendGroupQueue(dst, &c.GroupQueue)
	dst = binary.BigEndian.AppendUint64(dst, uint64(c.Fence))
	dst = binary.BigEndian.AppendUint64(dst, uint64(c.Lease.Milliseconds()))
	dst = appendBool(dst, c.Uncounted)
	dst = appendDeliveries(dst, c.Messages)
	commitlog.FinishSubRecord(dst, start)
	return dst
}

// leasePayload is what the three commands have in common. Its names alias the payload.
type leasePayload struct {
	group, topic []byte
	queue        int32
	generation   uint32
	fence, lease int64
	attempt      uint32
	uncounted    bool
	first        offset.Queue
	messages     reader // count entries of entrySize bytes
	skipped      reader
}

const (
	takenSize    = 4 + 4
	deliverySize = 8 + 8
	leaseTimeMax = 1 << 40 // ms
)

// entries cuts a list of entries of one size off.
func (r *reader) entries(size, most int) reader {
	count := r.uint32()
	if uint64(count) > uint64(most) {
		r.bad = true
		return reader{}
	}
	return reader{src: r.bytes(int(count) * size)}
}

func (r *reader) groupQueue() (p leasePayload) {
	p.group = r.name()
	p.topic = r.name()
	p.queue = r.int32()
	return p
}

func decodeTakeMessages(b []byte) (p leasePayload, ok bool) {
	r := reader{src: b}
	p = r.groupQueue()
	p.generation = r.uint32()
	p.fence = r.int64()
	p.lease = r.int64()
	p.attempt = r.uint32()
	p.first = offset.Queue(r.int64())
	p.messages, p.skipped = r.entries(takenSize, TakenMax), r.entries(takenSize, PassedMax)

	validLease := p.lease >= 0 && p.lease < leaseTimeMax
	validFirst := p.first >= 0 && p.first < math.MaxInt64>>1
	ok = r.ok() && p.fence > 0 && validLease && validFirst

	first, last := int64(math.MaxInt64), int64(-1)
	for messages := p.messages; ok && len(messages.src) > 0; {
		at := int64(messages.uint32())
		messages.uint32()
		ok = at > last
		last = at
		first = min(first, at)
	}
	passed, end := int64(0), int64(0)
	for stretches := p.skipped; ok && len(stretches.src) > 0; {
		at, length := int64(stretches.uint32()), int64(stretches.uint32())
		passed += length
		ok = at >= end && passed <= PassedMax
		end = at + length
		first = min(first, at)
	}
	return p, ok && first == 0
}

func decodeSettleMessages(b []byte) (p leasePayload, ok bool) {
	r := reader{src: b}
	p = r.groupQueue()
	p.messages = r.entries(deliverySize, PassedMax)
	return p, r.ok()
}

func decodeChangeLeases(b []byte) (p leasePayload, ok bool) {
	r := reader{src: b}
	p = r.groupQueue()
	p.fence = r.int64()
	p.lease = r.int64()
	p.uncounted = r.bool()
	p.messages = r.entries(deliverySize, PassedMax)
	return p, r.ok() && p.fence >= 0 && p.lease >= 0 && p.lease < leaseTimeMax
}
