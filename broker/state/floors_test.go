package state

import (
	"os"
	"slices"
	"testing"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
)

// TestAnOffsetNamesOneMessageForEver deletes a topic and makes it again, also over restarts and from an image.
func TestAnOffsetNamesOneMessageForEver(t *testing.T) {
	m := newMember(t)
	m.append(AppendFeatureLevel(nil, 2), AppendPutTopic(nil, Topic{Name: "T", ReadQueues: 3, WriteQueues: 3, Perm: 6}, true))
	m.append(send(1, 0, 1, "a"), send(1, 2, 2, "b"), send(1, 2, 3, "c"))
	m.append(AppendCommitOffsets(nil, []OffsetCommit{{"g", "T", 2, 1, 0}}))
	m.append(AppendDeleteTopic(nil, "T"))
	if !m.state.Subscribed("g", "T") || m.state.Subscribed("h", "T") {
		t.Error("the subscription did not outlive the topic")
	}
	m.restart()
	m.append(AppendPutTopic(nil, Topic{Name: "T", ReadQueues: 1, WriteQueues: 1, Perm: 6}, true))
	m.append(AppendPutTopic(nil, Topic{Name: "T", ReadQueues: 4, WriteQueues: 4, Perm: 6}, false))
	for queue := range int32(4) {
		k := consumequeue.Key{Topic: 2, Queue: queue}
		if got := m.state.Range(k); got != (offset.Range{Min: 2, Max: 2}) {
			t.Errorf("queue %d of the new topic is %v", queue, got)
		}
		if r := m.append(send(2, queue, 9, "d")); r[0].Queue != 2 {
			t.Errorf("the first message of queue %d got %d", queue, r[0].Queue)
		}
	}
	if o, _, ok := m.state.ConsumerOffset("g", "T", 0); !ok || o != 2 {
		t.Errorf("g goes on at %d, %v", o, ok)
	}
}

// TestDeletedTopicsAreForgotten after a month, unless they were made again.
func TestDeletedTopicsAreForgotten(t *testing.T) {
	mem := newMachine(noQueues{})
	mem.meta.featureLevel = 2
	mem.setTopic(&Topic{ID: 1, Name: "again"})
	for _, name := range []string{"gone", "young", "again"} {
		at := int64(1000)
		if name == "young" {
			at += 5
		}
		mem.leaveFloorLocked(name, 7, at)
		offsetsOf(mem).set("g", name, 0, 7, 0)
	}
	mem.removeOldFloorsLocked(1001 + floorLife.Milliseconds())
	if len(floorsOf(mem)) != 2 || floorsOf(mem)["gone"].next != 0 || offsetsOf(mem).get("g", "gone", 0) != nil || offsetsOf(mem).get("g", "young", 0) == nil {
		t.Errorf("left: %v, %v", floorsOf(mem), offsetsOf(mem))
	}
}

// TestQueuesThatBeginAboveZero: what is derived from a log in which topics are made again is the same however it comes
// about: by Apply, an installed image, a restart, a rebuild, and the offline proof, also when retention has removed all
// that some queues had.
func TestQueuesThatBeginAboveZero(t *testing.T) {
	m := newMember(t)
	topic := func(queues int32) []byte {
		return AppendPutTopic(nil, Topic{Name: "T", ReadQueues: queues, WriteQueues: queues, Perm: 6}, false)
	}
	fill := func(id uint32, queue int32) {
		for i := range int64(70) { // more than a block
			m.append(send(id, queue, i, "a"))
		}
	}
	m.append(AppendFeatureLevel(nil, 2), topic(2))
	m.append(AppendStartOffsets(nil, []OffsetCommit{{"g", "T", 1, 0, 0}, {"g", "T", WholeTopic, Undecided, 0}, {"h", "U", WholeTopic, Undecided, 0}}))
	fill(1, 0)
	m.append(AppendDeleteTopic(nil, "T"), topic(3))
	fill(2, 1)
	m.append(AppendBoundary(nil))
	fill(2, 0)
	m.append(AppendBoundary(nil))
	m.append(topic(4))
	fill(2, 0)
	for _, b := range m.state.Boundaries() {
		m.checkpoint()
		m.must(AppendRetain(nil, b.Index))
		m.checkpoint()
		want, ranges := m.digest(), m.ranges(2, 4)
		same := func(how string, n *member) {
			t.Helper()
			n.catchUp()
			if n.digest() != want || !slices.Equal(n.ranges(2, 4), ranges) || !n.state.Subscribed("g", "T") || !n.state.Subscribed("h", "U") {
				t.Errorf("%s from %d: another state, or ranges %v instead of %v", how, b.Index, n.ranges(2, 4), ranges)
			}
		}
		n := m.installed(t, b.Index)
		_, image, _, _ := n.host.NewestImage()
		if err := n.state.Install(b.Index, image); err != nil {
			t.Fatal(err)
		}
		same("installed", n)
		m.restart()
		same("restarted", m)
		m.kill()
		if r, err := m.verify(); err != nil {
			t.Errorf("verified: %+v, %v", r, err)
		}
		if err := os.Remove(m.realDir + "/" + databaseName); err != nil {
			t.Fatal(err)
		}
		m.start()
		same("made again", m)
		if b.Index == m.state.Boundaries()[len(m.state.Boundaries())-1].Index {
			m.checkpoint()
			m.host.retain(t)
			m.kill()
			if err := os.Remove(m.realDir + "/" + databaseName); err != nil {
				t.Fatal(err)
			}
			m.start()
			same("made again from an image", m)
		}
	}
}

func (m *member) ranges(topic uint32, queues int32) (all []offset.Range) {
	for queue := range queues {
		all = append(all, m.state.Range(consumequeue.Key{Topic: topic, Queue: queue}))
	}
	return all
}
