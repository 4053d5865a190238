package state

import (
	"encoding/binary"
	"math"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

// Pending messages, which the exported names call waiting messages or waits. They are stored in a staging topic, and
// each is pending ("open") until it is ended, once, with or without a replacement. The state has a bit and a count for
// each, in blocks of consecutive queue offsets, so a million pending messages take little more than a megabyte.

// Waiting is a kind of pending message. The numbers are part of the format.
type Waiting uint8

const (
	DelayedMessages Waiting = 0 // those of a delay level, which has a cursor instead of open waits
	HalfMessages    Waiting = 1 // pending until their transaction ends
	TimedMessages   Waiting = 2 // scheduled messages, pending until their delivery time

	// DiscardedMessages are those of message.CheckMaxTimeTopic, by ordinal. They are open until they are resumed, but
	// expire like any message. It needs LevelProgress.
	DiscardedMessages Waiting = 3

	waitingLast = DiscardedMessages
)

// waitingBlock says of each message whether its wait has ended, and how often the producers of a half message were
// asked.
type waitingBlock struct {
	ended  blockSet
	checks [blockSize]uint8
}

// waitingList has the blocks of one kind by number. Those below floor have ended as a whole; one that is not there has
// only open messages, which were never checked.
type waitingList struct {
	kind   Waiting
	floor  int64
	blocks map[int64]*waitingBlock
}

const tableWaiting uint8 = 11

// waitingTable has the lists by what they wait for.
type waitingTable [waitingLast + 1]*waitingList

var waitingOf = registerTable(
	tableSpec{
		table: tableWaiting,
		name:  "waiting",
		key:   "u8 what they wait for: 1 half messages, 2 timed ones, 3 discarded ones; i64 number of a block of 256 queue offsets",
		value: "32 bytes, a bit for each that has ended; 256 bytes, how often each was checked, left out if none was. Nothing: this block and all before it have ended",
	},
	func() *waitingTable {
		t := &waitingTable{}
		for of := range t {
			t[of] = &waitingList{kind: Waiting(of), blocks: map[int64]*waitingBlock{}}
		}
		return t
	})

func (l *waitingList) key(number int64) string {
	return string(binary.BigEndian.AppendUint64([]byte{uint8(l.kind)}, uint64(number)))
}

func (b *waitingBlock) value() []byte {
	v := b.ended.append(make([]byte, 0, len(b.ended)*8+len(b.checks)))
	if b.checks != [blockSize]uint8{} {
		v = append(v, b.checks[:]...)
	}
	return v
}

func (t *waitingTable) restore(k, v reader) bool {
	of, number := k.uint8(), k.int64()
	if !k.ok() || of == 0 || of > uint8(waitingLast) || number < 0 {
		return false
	}
	l := t[of]
	if len(v.src) == 0 {
		l.floor = number + 1
		return true
	}
	b := &waitingBlock{ended: v.blockSet()}
	if len(v.src) > 0 {
		copy(b.checks[:], v.bytes(len(b.checks)))
	}
	l.blocks[number] = b
	return v.ok()
}

func (t *waitingTable) records(add func(key string, value []byte)) {
	for _, l := range t {
		if l.floor > 0 {
			add(l.key(l.floor-1), nil)
		}
		for number, b := range l.blocks {
			add(l.key(number), b.value())
		}
	}
}

// status returns how often an open message was checked; open is false if its wait has ended.
func (l *waitingList) status(at offset.Queue) (checks int, open bool) {
	number, place := blockOf(at)
	if number < l.floor {
		return 0, false
	}
	b := l.blocks[number]
	if b == nil {
		return 0, true
	}
	return int(b.checks[place]), !b.ended.has(place)
}

// block returns a block at or above floor to change it.
func (l *waitingList) block(number int64) *waitingBlock {
	b := l.blocks[number]
	if b == nil {
		b = &waitingBlock{}
		l.blocks[number] = b
	}
	return b
}

// raiseFloor moves floor above the blocks that have ended as a whole.
func (l *waitingList) raiseFloor(m *machine) {
	before := l.floor
	for b := l.blocks[l.floor]; b != nil && b.ended.full(); b = l.blocks[l.floor] {
		delete(l.blocks, l.floor)
		m.removeRecord(tableWaiting, l.key(l.floor))
		l.floor++
	}
	if l.floor == before {
		return
	}
	if before > 0 {
		m.removeRecord(tableWaiting, l.key(before-1))
	}
	m.putRecord(tableWaiting, l.key(l.floor-1), nil)
}

// withWaitingList calls do with the pending messages of one kind, under the read lock.
func (s *State) withWaitingList(of Waiting, do func(l *waitingList)) {
	m := s.live.Load()
	m.mu.RLock()
	defer m.mu.RUnlock()
	do(waitingOf(m)[of])
}

// OpenWaits appends to dst the queue offsets of the pending messages in [from, end), until dst has most elements.
func (s *State) OpenWaits(dst []offset.Queue, of Waiting, from, end offset.Queue, most int) []offset.Queue {
	s.withWaitingList(of, func(l *waitingList) { dst = l.open(dst, from, end, most) })
	return dst
}

func (l *waitingList) open(dst []offset.Queue, from, end offset.Queue, most int) []offset.Queue {
	for at := max(from, offset.Queue(l.floor*blockSize)); at < end && len(dst) < most; {
		number, place := blockOf(at)
		next := offset.Queue((number + 1) * blockSize)
		b := l.blocks[number]
		if b != nil && b.ended.full() {
			at = next
			continue
		}
		for ; at < min(next, end) && len(dst) < most; at, place = at+1, place+1 {
			if b == nil || !b.ended.has(place) {
				dst = append(dst, at)
			}
		}
	}
	return dst
}

// Waits reports whether a message is still pending. For a half message it also returns the number of transaction
// checks.
func (s *State) Waits(of Waiting, at offset.Queue) (checks int, open bool) {
	s.withWaitingList(of, func(l *waitingList) { checks, open = l.status(at) })
	return checks, open
}

// WaitCount returns the number of pending messages of one kind below the queue offset end.
func (s *State) WaitCount(of Waiting, end offset.Queue) (open int64) {
	s.withWaitingList(of, func(l *waitingList) {
		open = int64(end) - l.floor*blockSize
		last, place := blockOf(end)
		for number, b := range l.blocks {
			if number <= last {
				open -= int64(b.ended.count())
			}
			if number == last {
				beyond := b.ended
				beyond.clear(place)
				open += int64(beyond.count())
			}
		}
	})
	return max(open, 0)
}

const (
	KindEndWaits         Kind = 18
	KindCheckTransaction Kind = 19
)

// LevelWaiting is the feature level from which on a group has transactions and timed messages.
const LevelWaiting = 3

// WaitsEndedMax bounds the messages whose wait one command ends. It is part of the format.
const WaitsEndedMax = 1 << 16

func init() {
	registerCommands(
		commandSpec{
			kind:      KindEndWaits,
			name:      "endWaits",
			level:     LevelWaiting,
			apply:     (*machine).applyEndWaits,
			priority:  diskspace.Essential,
			payload:   "u8 what they wait for, i64 from, i64 to, u32 topic id, i32 queue id",
			onlyIf:    "the message at from waits; the topic id is 0, or exists and has the queue",
			otherwise: "3; 1 or 4",
		},
		commandSpec{
			kind:      KindCheckTransaction,
			name:      "checkTransaction",
			level:     LevelWaiting,
			apply:     (*machine).applyCheckTransaction,
			priority:  diskspace.Essential,
			payload:   "i64 half message, u8 count of checks",
			onlyIf:    "the half message is open and was checked once less",
			otherwise: "3",
		},
	)
}

// AppendEndWaits appends the command that ends the pending messages in [from, to), at most WaitsEndedMax. Unless target
// is the zero Key, the next command must store the replacement in that queue. If the first message is no longer pending
// or the target does not exist, neither command has an effect. So a message ends only once, and stays pending while its
// replacement cannot be stored.
func AppendEndWaits(dst []byte, of Waiting, from, to offset.Queue, target consumequeue.Key) []byte {
	span := uint16(0)
	if target.Topic != 0 {
		span = 1
	}
	dst, start := commitlog.BeginSubRecord(dst, uint8(KindEndWaits), kindVersion, span)
	dst = append(dst, uint8(of))
	dst = binary.BigEndian.AppendUint64(dst, uint64(from))
	dst = binary.BigEndian.AppendUint64(dst, uint64(to))
	dst = binary.BigEndian.AppendUint32(dst, target.Topic)
	dst = binary.BigEndian.AppendUint32(dst, uint32(target.Queue))
	commitlog.FinishSubRecord(dst, start)
	return dst
}

type endedWaits struct {
	kind     Waiting
	from, to offset.Queue
	target   consumequeue.Key
}

func decodeEndWaits(b []byte) (p endedWaits, ok bool) {
	r := reader{src: b}
	p.kind = Waiting(r.uint8())
	p.from, p.to = offset.Queue(r.int64()), offset.Queue(r.int64())
	p.target = consumequeue.Key{Topic: r.uint32(), Queue: r.int32()}
	validKind := p.kind > 0 && p.kind <= waitingLast
	validRange := p.from >= 0 && p.from < p.to && p.to-p.from <= WaitsEndedMax
	return p, r.ok() && validKind && validRange
}

func (m *machine) applyEndWaits(_ entry, payload []byte, r *raftlog.Result) {
	p, ok := decodeEndWaits(payload)
	if !ok {
		r.Code = Invalid
		return
	}
	if p.target.Topic != 0 {
		s := m.topicCache(p.target.Topic)
		switch {
		case s == nil:
			r.Code = NoSuchTopic
			return
		case p.target.Queue < 0 || p.target.Queue >= s.queues:
			r.Code = Invalid
			return
		}
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	l := waitingOf(m)[p.kind]
	if _, open := l.status(p.from); !open {
		r.Code = Stale
		return
	}

	r.Code = OK
	for at := p.from; at < p.to; {
		number, place := blockOf(at)
		b := l.block(number)
		for ; place < blockSize && at < p.to; at, place = at+1, place+1 {
			b.ended.add(place)
			b.checks[place] = 0
		}
		m.putRecord(tableWaiting, l.key(number), b.value())
	}
	l.raiseFloor(m)
}

// AppendCheckTransaction notes that the producers of a half message are asked for the count-th time, at most 255. Stale
// if it has ended, or was asked for another time.
func AppendCheckTransaction(dst []byte, at offset.Queue, count int) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(KindCheckTransaction), kindVersion, 0)
	dst = binary.BigEndian.AppendUint64(dst, uint64(at))
	dst = append(dst, uint8(min(count, math.MaxUint8)))
	commitlog.FinishSubRecord(dst, start)
	return dst
}

func decodeCheckTransaction(b []byte) (at offset.Queue, count int, ok bool) {
	r := reader{src: b}
	at, count = offset.Queue(r.int64()), int(r.uint8())
	return at, count, r.ok() && at >= 0 && count > 0
}

func (m *machine) applyCheckTransaction(_ entry, payload []byte, r *raftlog.Result) {
	at, count, ok := decodeCheckTransaction(payload)
	if !ok {
		r.Code = Invalid
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	l := waitingOf(m)[HalfMessages]
	if checks, open := l.status(at); !open || checks != count-1 {
		r.Code = Stale
		return
	}
	r.Code = OK
	number, place := blockOf(at)
	b := l.block(number)
	b.checks[place] = uint8(count)
	m.putRecord(tableWaiting, l.key(number), b.value())
}
