package state

import (
	"encoding/binary"
	"time"

	"github.com/raftmq/raftmq/broker/state/subscription"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/historylimit"
	"github.com/raftmq/raftmq/internal/offset"
)

// floor is the record of a deleted topic. If a topic of that name is created again, its queues begin at next, so that a
// queue offset never refers to a second message: clients and absent consumer groups may still hold the old offsets.
type floor struct {
	next    offset.Queue // above every ordinal (numbering.go) that a queue of the name ever had
	deleted int64        // ms, wall time of the last deletion
}

const tableFloors uint8 = 10

// levelFloors is the feature level from which on a topic that is made again goes on behind its old queue offsets,
// groups stay subscribed to a topic that is deleted, and no offset lies behind the end of its queue.
const levelFloors = 2

// floorTable has the floors by the name of the topic.
type floorTable map[string]floor

var floorsOf = registerTable(
	tableSpec{
		table: tableFloors,
		name:  "floors",
		key:   "the name of a topic that was deleted",
		value: "i64 next offset, i64 wall time of the deletion (ms)",
	},
	func() floorTable { return floorTable{} })

func (t floorTable) restore(k, v reader) bool {
	t[string(k.bytes(len(k.src)))] = floor{next: offset.Queue(v.int64()), deleted: v.int64()}
	return k.ok() && v.ok()
}

func (t floorTable) records(add func(key string, value []byte)) {
	for name, f := range t {
		add(name, f.value())
	}
}

// floorLife is how long a deleted topic is remembered, with the groups that subscribe to it.
const floorLife = 30 * 24 * time.Hour

func (f floor) value() []byte {
	return binary.BigEndian.AppendUint64(offsetBytes(f.next), uint64(f.deleted))
}

// beginAtFloor begins the queues that t has and that never had a message behind the old ones of its name. It needs
// m.mu.
func (m *machine) beginAtFloor(t *Topic) {
	f, ok := floorsOf(m)[t.Name]
	if !ok || f.next == 0 {
		return
	}
	for queue := range t.Queues() {
		if k := (consumequeue.Key{Topic: t.ID, Queue: queue}); m.queues.Next(k) == 0 {
			m.queues.Begin(k, f.next)
		}
	}
}

// leaveFloorLocked notes what stays of a topic that is being deleted and whose queues ended below next: its floor, and
// for each group that has offsets one, at the floor: the group stays subscribed, and gets all of a topic that is made
// again. It needs m.mu.
func (m *machine) leaveFloorLocked(name string, next offset.Queue, wallTime int64) {
	f := floor{next: max(next, floorsOf(m)[name].next), deleted: wallTime}
	floorsOf(m)[name] = f
	m.putRecord(tableFloors, name, f.value())
	for group := range subscriptionsOf(m) {
		m.removeSubscriptionLocked(group, name)
	}
	for group, of := range offsetsOf(m) {
		subscribed := false
		for q, c := range of {
			if q.topic == name {
				subscribed = true
				delete(of, q)
				m.removeRecord(tableOffsets, c.key)
				m.removeLeasesLocked(group, name, q.queue)
			}
		}
		if subscribed {
			m.putSubscriptionLocked(group, name, subscription.Record{Status: subscription.Deleted})
			for queue, at := range map[int32]offset.Queue{WholeTopic: Undecided, 0: f.next + m.numbering().base()} {
				c := offsetsOf(m).set(group, name, queue, at, 0)
				m.putRecord(tableOffsets, c.key, offsetValue(at, 0))
			}
		}
	}
}

// removeOldFloorsLocked forgets topics that were deleted long ago and not made again, with their subscriptions. It
// needs m.mu.
func (m *machine) removeOldFloorsLocked(wallTime int64) {
	old := map[string]bool{}
	for name, f := range floorsOf(m) {
		if m.topics.get(name) == nil && f.deleted+historylimit.Age(floorLife).Milliseconds() < wallTime {
			old[name] = true
			delete(floorsOf(m), name)
			m.removeRecord(tableFloors, name)
		}
	}
	if len(old) > 0 {
		m.removeOffsetsLocked(func(_ string, q topicQueue) bool { return old[q.topic] })
	}
}
