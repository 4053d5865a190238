package state

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"github.com/raftmq/raftmq/internal/offset"
)

// Pop leases. The consumer offset of a queue is the floor: every message below it is settled ("done"). Above it, blocks
// record for each message whether it is settled or leased ("taken"), and until when. A message that is in no block is
// fresh: it was never delivered. So the state grows with the number of leases and not with the backlog, and a consumer
// group keeps its position when it switches between pop and pull.

// GroupQueue is a queue of a topic as a consumer group reads it.
type GroupQueue struct {
	Group, Topic string
	Queue        int32
}

const tableLeases uint8 = 12

// leaseTable has the leases by group, then topic and queue.
type leaseTable struct {
	groups  map[string]map[topicQueue]*leases
	changed []*leases // since the last checkpoint was frozen
	rewinds uint64    // how often settled or leased messages became fresh again; differs between members
}

var leasesOf = registerTable(
	tableSpec{
		table: tableLeases,
		name:  "leases",
		key:   "string group, string topic, i32 queue id, i64 number of a block of 256 queue offsets",
		value: "32 bytes, a bit for each message that is done; then for each that is taken u8 place in the block, u16 count of deliveries, u32 lane, u32 attempt, i64 fence, i64 end of the lease in group time (ms), from level 13 on plus 2^62 once changeLeases has given it a new fence",
	},
	func() *leaseTable { return &leaseTable{groups: map[string]map[topicQueue]*leases{}} })

// leases are those of one queue.
type leases struct {
	key    string // the key of the consumer offset, with which that of each block begins
	blocks map[int64]*leaseBlock
	taken  int

	// What is only there to find messages, and differs between members.
	floor      offset.Queue // nothing is kept of messages below
	fresh      offset.Queue // no message from the floor up to here is fresh
	end        offset.Queue // no message from here on was taken or is done
	lowest     int64        // no block below is there
	expiries   expiryHeap
	pulled     bool   // an offset behind end was committed since
	lastRewind uint64 // the value of leaseTable.rewinds after the last rewind of this queue

	changed map[int64]bool // blocks, since the last checkpoint was frozen
}

type leaseBlock struct {
	settled  blockSet
	notFresh blockSet // settled or leased
	taken    []lease  // by place
}

// lease is a message that was taken and is not done, be its time over or not.
type lease struct {
	fence, until int64
	lane         uint32
	attempt      uint32
	deliveries   uint16
	place        uint8
	deferred     bool // its holder has changed the invisibility timeout
}

// deferredBit is where a record has lease.deferred, in the end of the lease.
const deferredBit = 1 << 62

// leaseSize is that of a lease in a record.
const leaseSize = 1 + 2 + 4 + 4 + 8 + 8

func (t *leaseTable) get(group, topic string, queue int32) *leases {
	return t.groups[group][topicQueue{topic, queue}]
}

func (t *leaseTable) make(group, topic string, queue int32) *leases {
	of := t.groups[group]
	if of == nil {
		of = map[topicQueue]*leases{}
		t.groups[group] = of
	}
	l := of[topicQueue{topic, queue}]
	if l == nil {
		l = &leases{
			key:        offsetKey(group, topic, queue),
			blocks:     map[int64]*leaseBlock{},
			changed:    map[int64]bool{},
			lastRewind: t.rewinds,
		}
		of[topicQueue{topic, queue}] = l
	}
	return l
}

func (t *leaseTable) restore(k, v reader) bool {
	l := t.make(string(k.name()), string(k.name()), k.int32())
	number := k.int64()
	b := &leaseBlock{settled: v.blockSet()}
	b.notFresh = b.settled
	for len(v.src) > 0 {
		one := lease{
			place:      v.uint8(),
			deliveries: v.uint16(),
			lane:       v.uint32(),
			attempt:    v.uint32(),
			fence:      v.int64(),
			until:      v.int64(),
		}
		if one.until >= deferredBit {
			one.until, one.deferred = one.until-deferredBit, true
		}
		b.taken = append(b.taken, one)
		b.notFresh.add(int(one.place))
		l.expiries.push(leaseExpiry{one.until, offset.Queue(number*blockSize + int64(one.place))})
	}
	l.blocks[number] = b
	l.taken += len(b.taken)
	l.end = max(l.end, offset.Queue((number+1)*blockSize))
	return k.ok() && v.ok() && number >= 0
}

func (t *leaseTable) records(add func(key string, value []byte)) {
	for _, of := range t.groups {
		for _, l := range of {
			for number, b := range l.blocks {
				add(l.blockKey(number), b.value())
			}
		}
	}
}

func (l *leases) blockKey(number int64) string {
	return string(binary.BigEndian.AppendUint64([]byte(l.key), uint64(number)))
}

func (b *leaseBlock) value() []byte {
	v := b.settled.append(make([]byte, 0, blockSize/8+len(b.taken)*leaseSize))
	for i := range b.taken {
		one := b.taken[i]
		v = append(v, one.place)
		v = binary.BigEndian.AppendUint16(v, one.deliveries)
		v = binary.BigEndian.AppendUint32(v, one.lane)
		v = binary.BigEndian.AppendUint32(v, one.attempt)
		v = binary.BigEndian.AppendUint64(v, uint64(one.fence))
		if one.deferred {
			one.until += deferredBit
		}
		v = binary.BigEndian.AppendUint64(v, uint64(one.until))
	}
	return v
}

// gather puts the blocks that changed. An acknowledgement changes a few bytes of one, so they are encoded only now.
func (t *leaseTable) gather(m *machine) {
	for _, l := range t.changed {
		for number := range l.changed {
			if b := l.blocks[number]; b != nil {
				m.putRecord(tableLeases, l.blockKey(number), b.value())
			} else {
				m.removeRecord(tableLeases, l.blockKey(number))
			}
		}
		clear(l.changed)
	}
	clear(t.changed)
	t.changed = t.changed[:0]
}

// touch notes that a block changed.
func (t *leaseTable) touch(l *leases, number int64) {
	if len(l.changed) == 0 {
		t.changed = append(t.changed, l)
	}
	l.changed[number] = true
}

// blockForUpdate returns a block, creating it if necessary, and marks it as changed.
func (t *leaseTable) blockForUpdate(l *leases, number int64) *leaseBlock {
	t.touch(l, number)
	b := l.blocks[number]
	if b == nil {
		b = &leaseBlock{}
		l.blocks[number] = b
	}
	return b
}

// find returns where the lease of a place is, or would be.
func (b *leaseBlock) find(place int) (at int, ok bool) {
	return slices.BinarySearchFunc(b.taken, place, func(l lease, place int) int { return cmp.Compare(int(l.place), place) })
}

// at returns the lease of a message; nil if it is done or fresh.
func (l *leases) at(message offset.Queue) *lease {
	number, place := blockOf(message)
	b := l.blocks[number]
	if b == nil {
		return nil
	}
	if i, ok := b.find(place); ok {
		return &b.taken[i]
	}
	return nil
}

// put stores the lease of a message that is fresh or taken.
func (t *leaseTable) put(l *leases, message offset.Queue, one lease) {
	number, place := blockOf(message)
	b := t.blockForUpdate(l, number)
	one.place = uint8(place)
	if i, ok := b.find(place); ok {
		if b.taken[i].until == one.until {
			b.taken[i] = one
			return
		}
		b.taken[i] = one
	} else {
		b.taken = slices.Insert(b.taken, i, one)
		b.notFresh.add(place)
		l.taken++
	}
	l.end = max(l.end, message+1)
	l.expiries.push(leaseExpiry{one.until, message})
}

// settle notes that a stretch of messages is done.
func (t *leaseTable) settle(l *leases, from, to offset.Queue) {
	l.end = max(l.end, to)
	for from < to {
		number, place := blockOf(from)
		b := t.blockForUpdate(l, number)
		end := min(blockSize, place+int(to-from))
		first, _ := b.find(place)
		behind, _ := b.find(end)
		b.taken = slices.Delete(b.taken, first, behind)
		l.taken -= behind - first
		from += offset.Queue(end - place)
		for ; place < end; place++ {
			b.settled.add(place)
			b.notFresh.add(place)
		}
	}
}

// everyLeaseIn reports whether do returns true for every lease in [from, to).
func (l *leases) everyLeaseIn(from, to offset.Queue, do func(one *lease) bool) bool {
	for from < to {
		number, place := blockOf(from)
		end := min(blockSize, place+int(to-from))
		if b := l.blocks[number]; b != nil {
			for i, _ := b.find(place); i < len(b.taken) && int(b.taken[i].place) < end; i++ {
				if !do(&b.taken[i]) {
					return false
				}
			}
		}
		from += offset.Queue(end - place)
	}
	return true
}

// firstUnsettled returns the first offset at or after from whose message is not settled.
func (l *leases) firstUnsettled(from offset.Queue) offset.Queue {
	for number, place := blockOf(from); ; number, place = number+1, 0 {
		if b := l.blocks[number]; b != nil {
			place = b.settled.next(place, false)
		}
		if place < blockSize {
			return offset.Queue(number*blockSize + int64(place))
		}
	}
}

// freshFrom returns the first message from one on that was never taken, and the end of a stretch of such.
func (l *leases) freshFrom(from offset.Queue) (first, end offset.Queue) {
	for number, place := blockOf(max(from, l.fresh)); ; number, place = number+1, 0 {
		first = offset.Queue(number*blockSize + int64(place))
		if first >= l.end {
			return first, math.MaxInt64
		}
		b := l.blocks[number]
		if b == nil {
			return first, offset.Queue((number + 1) * blockSize)
		}
		if place = b.notFresh.next(place, false); place < blockSize {
			return offset.Queue(number*blockSize + int64(place)), offset.Queue(number*blockSize + int64(b.notFresh.next(place, true)))
		}
	}
}

// setFloor forgets the messages below floor. It is called after each change of the leases and each offset commit.
func (t *leaseTable) setFloor(l *leases, floor offset.Queue) {
	if floor < l.floor {
		l.fresh = floor
		t.rewinds++
		l.lastRewind = t.rewinds
	}
	l.floor = floor
	number, place := blockOf(floor)
	t.dropBelow(l, number)
	if b := l.blocks[number]; b != nil && b.notFresh.next(0, true) < place {
		t.touch(l, number)
		l.taken -= b.forget(place)
	}
	l.fresh, _ = l.freshFrom(floor)
	l.pruneExpiries()
}

// forget removes what is known of messages below a place, and returns how many of them were taken.
func (b *leaseBlock) forget(place int) (taken int) {
	b.settled.clear(place)
	b.notFresh.clear(place)
	taken, _ = b.find(place)
	b.taken = slices.Delete(b.taken, 0, taken)
	return taken
}

// dropBelow removes the blocks below a number.
func (t *leaseTable) dropBelow(l *leases, number int64) {
	drop := func(n int64) {
		if b := l.blocks[n]; b != nil {
			l.taken -= len(b.taken)
			delete(l.blocks, n)
			t.touch(l, n)
		}
	}
	if number-l.lowest <= int64(len(l.blocks)) {
		for n := l.lowest; n < number; n++ {
			drop(n)
		}
	} else {
		for n := range l.blocks {
			if n < number {
				drop(n)
			}
		}
	}
	l.lowest = number
}

// removeLeasesLocked forgets what a group has taken of a queue. It needs m.mu.
func (m *machine) removeLeasesLocked(group, topic string, queue int32) {
	t := leasesOf(m)
	l := t.get(group, topic, queue)
	if l == nil {
		return
	}
	t.dropBelow(l, math.MaxInt64)
	t.rewinds++
	of := t.groups[group]
	delete(of, topicQueue{topic, queue})
	if len(of) == 0 {
		delete(t.groups, group)
	}
}
