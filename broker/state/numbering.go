package state

import (
	"encoding/binary"
	"slices"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
	"github.com/raftmq/raftmq/remoting/message"
)

// A restore or a recovery loses the end of the log, while clients still hold queue offsets from that part. Each of them
// therefore renumbers the queues:
//
//	before   0 ... end ....... lost
//	after                               base-end ... base ... new messages
//
// The base is the wall clock in microseconds since 1970. A queue gets fewer than one message per microsecond on
// average, so every offset that the group ever issued is below the base, also the offsets of an earlier restore of the
// same backup. A whole queue moves by one shift and has no gap.
//
// Consume queues know nothing of this: they count messages from 0. Such a count is called an ordinal here, and a queue
// offset is an ordinal plus the shift of its queue. machine.queues and the floors of deleted topics hold ordinals;
// everything else, and all that State exports, is in queue offsets.

// numbering says how queue offsets follow from ordinals. A renumbering replaces it whole, so readers take no lock.
type numbering struct {
	steps []renumbering             // oldest first; none in a group that was never restored or recovered
	ends  *table[uint32, queueEnds] // by topic id
}

// renumbering is one applied renumberQueues command.
type renumbering struct {
	base      offset.Queue    // a multiple of blockSize; the next message of each queue gets an offset in [base, base+blockSize)
	position  offset.Physical // the position of its entry. The lost part of the log had used the positions from about here on
	lastWrite offset.Queue    // wall time (µs) of the last entry before it
}

// queueEnds has, by queue id, the next ordinal at each of the latest renumberings, oldest first. At the earlier ones
// the queue had no messages.
type queueEnds map[int32][]offset.Queue

const tableRenumberings uint8 = 17

type numberingTable struct{ atomic.Pointer[numbering] }

var numberingOf = registerTable(
	tableSpec{
		table: tableRenumberings,
		name:  "renumberings",
		key:   "nothing; or u32 topic id, i32 queue id",
		value: "for each renumbering i64 base, i64 position of its entry, i64 wall time of the entry before (µs); of a queue, for each of the latest renumberings i64 next ordinal",
	},
	func() *numberingTable {
		t := &numberingTable{}
		t.Store(&numbering{ends: newTable[uint32, queueEnds]()})
		return t
	})

func (t *numberingTable) restore(k, v reader) bool {
	n := t.Load()
	if len(k.src) == 0 {
		for len(v.src) > 0 && !v.bad {
			n.steps = append(n.steps, renumbering{
				base:      offset.Queue(v.int64()),
				position:  offset.Physical(v.int64()),
				lastWrite: offset.Queue(v.int64()),
			})
		}
		return v.ok()
	}
	topic, queue := k.uint32(), k.int32()
	if n.ends.get(topic) == nil {
		n.ends.set(topic, queueEnds{})
	}
	ends := n.ends.get(topic)
	for len(v.src) > 0 && !v.bad {
		ends[queue] = append(ends[queue], offset.Queue(v.int64()))
	}
	return k.ok() && v.ok()
}

func (t *numberingTable) records(add func(key string, value []byte)) {
	n := t.Load()
	if len(n.steps) > 0 {
		add("", stepsValue(n.steps))
	}
	n.ends.each(func(topic uint32, of queueEnds) {
		for queue, ends := range of {
			add(queueKey(consumequeue.Key{Topic: topic, Queue: queue}), endsValue(ends))
		}
	})
}

func stepsValue(steps []renumbering) (v []byte) {
	for _, s := range steps {
		v = append(v, endsValue([]offset.Queue{s.base, offset.Queue(s.position), s.lastWrite})...)
	}
	return v
}

func endsValue(ends []offset.Queue) (v []byte) {
	for _, end := range ends {
		v = binary.BigEndian.AppendUint64(v, uint64(end))
	}
	return v
}

// roundUpToBlock makes shifts whole blocks, so that the blocks of leases move unchanged.
func roundUpToBlock(o offset.Queue) offset.Queue { return (o + blockSize - 1) / blockSize * blockSize }

func (n *numbering) base() offset.Queue {
	if len(n.steps) == 0 {
		return 0
	}
	return n.steps[len(n.steps)-1].base
}

func (n *numbering) endsOf(k consumequeue.Key) []offset.Queue { return n.ends.get(k.Topic)[k.Queue] }

// endAt is the next ordinal that queue k had at a step.
func (n *numbering) endAt(k consumequeue.Key, step int) offset.Queue {
	ends := n.endsOf(k)
	if i := step - (len(n.steps) - len(ends)); i >= 0 {
		return ends[i]
	}
	return 0
}

// shiftAfter is the shift that a step gave to queue k. Step -1 stands for the time before the first one.
func (n *numbering) shiftAfter(k consumequeue.Key, step int) offset.Queue {
	if step < 0 {
		return 0
	}
	return roundUpToBlock(n.steps[step].base - n.endAt(k, step))
}

func (n *numbering) shift(k consumequeue.Key) offset.Queue { return n.shiftAfter(k, len(n.steps)-1) }

// translate returns the present offset for an offset o of queue k that a client may have got before a renumbering. The
// result is never beyond the first message that was stored after the client got o.
func (n *numbering) translate(k consumequeue.Key, o offset.Queue) offset.Queue {
	shift := n.shift(k)
	if o < 0 || o >= shift {
		return o
	}
	for step := len(n.steps) - 1; step >= 0; step-- {
		before, end := n.shiftAfter(k, step-1), n.endAt(k, step)
		if o < before {
			continue
		}
		// Another restore that took this log's place did so after lastWrite, and gave the messages that this log has offsets
		// from lastWrite-end up. Which of them its clients have read is not known here.
		if o >= n.steps[step].lastWrite-end {
			break
		}
		return shift + min(o-before, end)
	}
	return shift
}

// keepsOffsets reports whether a topic is exempt from renumbering. These topics hold messages that wait, and the state
// refers to those by ordinal.
func keepsOffsets(topic string) bool {
	return topic == message.ScheduleTopic || topic == message.HalfTopic || topic == message.TimerTopic
}

func (m *machine) numbering() *numbering { return numberingOf(m).Load() }

// renumbered reports whether the topic of an id exists and takes part in renumberings.
func (m *machine) renumbered(topic uint32) bool {
	t := m.ids.get(topic)
	return t != nil && !keepsOffsets(t.Name)
}

// unnumbered is the numbering of queues whose offsets are their ordinals.
var unnumbered = &numbering{}

// numberingFor is the numbering that holds for queue k.
func (m *machine) numberingFor(k consumequeue.Key) *numbering {
	if n := m.numbering(); len(n.steps) > 0 && m.renumbered(k.Topic) {
		return n
	}
	return unnumbered
}

// offsetShift returns what is added to a message's ordinal in consume queue k to get its queue offset. It is 0 unless a
// restore or a recovery has renumbered the queue.
func (m *machine) offsetShift(k consumequeue.Key) offset.Queue { return m.numberingFor(k).shift(k) }

// nextOffset is the queue offset that the next message of queue k gets.
func (m *machine) nextOffset(k consumequeue.Key) offset.Queue {
	return m.queues.Next(k) + m.offsetShift(k)
}

// removeEnds forgets the queues of a topic that is deleted.
func (m *machine) removeEnds(topic uint32) {
	n := m.numbering()
	ends := n.ends.get(topic)
	for queue := range ends {
		m.removeRecord(tableRenumberings, queueKey(consumequeue.Key{Topic: topic, Queue: queue}))
	}
	if ends != nil {
		n.ends.delete(topic)
	}
}

// KindRenumberQueues moves all queue offsets above those that clients may hold from a part of the log that was lost.
// numbering.go has the rule.
const KindRenumberQueues Kind = 27

// LevelRenumber is the feature level that brings KindRenumberQueues.
const LevelRenumber = 9

func init() {
	registerCommands(commandSpec{
		kind:     KindRenumberQueues,
		name:     "renumberQueues",
		level:    LevelRenumber,
		apply:    (*machine).applyRenumberQueues,
		priority: diskspace.Consuming,
		payload:  "i64 wall time (µs)",
		onlyIf:   "always",
	})
}

// wrongClockMargin is added to the highest offset when the clock is behind that offset and so cannot be the base.
const wrongClockMargin = 1 << 40

// AppendRecovery appends the commands with which a restored or recovered group continues its log at the time now, and
// returns their number. They raise the feature level to LevelRenumber, so all members of the new group must know that
// level.
func AppendRecovery(dst []byte, now time.Time) (subs []byte, count int) {
	dst = AppendFeatureLevel(dst, LevelRenumber)
	payload := binary.BigEndian.AppendUint64(nil, uint64(max(now.UnixMicro(), 0)))
	return commitlog.AppendSubRecord(dst, uint8(KindRenumberQueues), kindVersion, 0, payload), 2
}

func (m *machine) applyRenumberQueues(e entry, payload []byte, r *raftlog.Result) {
	p := reader{src: payload}
	clock := offset.Queue(p.int64())
	if !p.ok() || clock < 0 || clock >= 1<<62 {
		r.Code = Invalid
		return
	}

	r.Code = OK
	m.mu.Lock()
	defer m.mu.Unlock()

	old := m.numbering()
	next := &numbering{ends: newTable[uint32, queueEnds]()}
	highest := max(old.base(), lightOf(m).Highest())
	ends := map[uint32]queueEnds{}
	for _, k := range m.queues.Keys() {
		if !m.renumbered(k.Topic) {
			continue
		}
		highest = max(highest, m.nextOffset(k))
		if ends[k.Topic] == nil {
			ends[k.Topic] = queueEnds{}
		}
		ends[k.Topic][k.Queue] = append(slices.Clone(old.endsOf(k)), m.queues.Next(k))
		m.putRecord(tableRenumberings, queueKey(k), endsValue(ends[k.Topic][k.Queue]))
	}
	for topic, of := range ends {
		next.ends.set(topic, of)
	}

	if clock < highest {
		clock = highest + wrongClockMargin
	}
	step := renumbering{
		base:      roundUpToBlock(clock),
		position:  e.Position,
		lastWrite: min(offset.Queue(m.meta.wallTime)*1000, clock),
	}
	next.steps = append(slices.Clone(old.steps), step)
	m.putRecord(tableRenumberings, "", stepsValue(next.steps))

	m.shiftConsumersLocked(old, next)
	lightOf(m).Renumber(step.base)
	numberingOf(m).Store(next)
	m.topics.each(func(_ string, t *Topic) { e.out.outdated = append(e.out.outdated, t.ID) })
	e.out.outdated = append(e.out.outdated, 0) // the light queues
	e.out.applyCall++                          // no Advance may span two numberings
}

// shiftConsumersLocked moves consumer offsets and leases along with their queues. It needs m.mu.
func (m *machine) shiftConsumersLocked(old, next *numbering) {
	for group, of := range offsetsOf(m) {
		for q, c := range of {
			if c.offset == Undecided || keepsOffsets(q.topic) {
				continue
			}
			k := consumequeue.Key{Queue: q.queue} // topic id 0: a topic that does not exist has no messages
			if t := m.topics.get(q.topic); t != nil {
				k.Topic = t.ID
				c.offset = min(c.offset, m.nextOffset(k)) // feature level 1 allowed offsets beyond the end
			}
			by := next.shift(k) - old.shift(k)
			c.offset = max(c.offset, old.shift(k)) + by
			m.putRecord(tableOffsets, c.key, offsetValue(c.offset, c.generation))
			m.shiftLeasesLocked(group, q, by, c.offset)
		}
	}
}

// shiftLeasesLocked moves the leases of a queue by a whole number of blocks. floor is the consumer offset afterwards.
// It needs m.mu.
func (m *machine) shiftLeasesLocked(group string, q topicQueue, by, floor offset.Queue) {
	t := leasesOf(m)
	l := t.get(group, q.topic, q.queue)
	if l == nil {
		return
	}
	moved := map[int64][]byte{}
	for number, b := range l.blocks {
		moved[number+int64(by)/blockSize] = b.value()
	}
	m.removeLeasesLocked(group, q.topic, q.queue)
	for number, value := range moved {
		t.restore(reader{src: []byte(l.blockKey(number))}, reader{src: value})
		t.touch(t.get(group, q.topic, q.queue), number)
	}
	if l = t.get(group, q.topic, q.queue); l != nil {
		l.floor, l.fresh = floor, floor
	}
}
