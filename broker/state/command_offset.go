package state

import (
	"encoding/binary"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

const (
	KindCommitOffsets Kind = 7
	KindStartOffsets  Kind = 17
	KindResetOffset   Kind = 8
	KindResetTold     Kind = 15
)

// LevelStarts is the feature level from which on startOffsets may be proposed.
const LevelStarts = 2

func init() {
	registerCommands(
		commandSpec{kind: KindCommitOffsets, name: "commitOffsets", apply: (*machine).applyCommitOffsets,
			priority: diskspace.Consuming, serves: inOffsets,
			payload: "u32 count, consumer offsets", onlyIf: "each: the topic exists and the generation is the present one, and even", otherwise: "0, that offset skipped"},
		commandSpec{kind: KindStartOffsets, name: "startOffsets", level: LevelStarts, apply: (*machine).applyStartOffsets,
			priority: diskspace.Consuming, serves: inOffsets,
			payload: "u32 count, consumer offsets, their generations ignored", onlyIf: "each: the group has no offset for the queue", otherwise: "0, that offset skipped"},
		commandSpec{kind: KindResetOffset, name: "resetOffset", apply: (*machine).applyResetOffset,
			priority: diskspace.Administrative,
			payload:  "consumer offset, its generation ignored", onlyIf: "there is such a topic", otherwise: "1"},
		commandSpec{kind: KindResetTold, name: "resetTold", apply: (*machine).applyResetTold,
			priority: diskspace.Consuming, serves: inGroupAndTopic,
			payload: "consumer offset, its offset ignored", onlyIf: "the present generation is this one, and odd", otherwise: "3"},
	)
}

// OffsetCommit is one consumer offset. Generation is what ConsumerOffset returned when the commit arrived; a reset raises it
// and voids older commits (design D20). While it is odd the group has not heard of the reset, and every commit is void.
type OffsetCommit struct {
	Group, Topic string
	Queue        int32
	Offset       offset.Queue
	Generation   uint32
}

// One consumer offset:
//
//	string  group
//	string  topic
//	i32     queue id
//	i64     offset
//	u32     generation
func appendOffsetCommit(dst []byte, c *OffsetCommit) []byte {
	dst = appendString(dst, c.Group)
	dst = appendString(dst, c.Topic)
	dst = binary.BigEndian.AppendUint32(dst, uint32(c.Queue))
	dst = binary.BigEndian.AppendUint64(dst, uint64(c.Offset))
	return binary.BigEndian.AppendUint32(dst, c.Generation)
}

// offsetCommitMin is the size of a consumer offset with names of one byte.
const offsetCommitMin = 2 + 1 + 2 + 1 + 4 + 8 + 4

// offsetPayload is an OffsetCommit whose names alias the payload.
type offsetPayload struct {
	group, topic []byte
	queue        int32
	offset       offset.Queue
	generation   uint32
}

func (r *reader) offset() offsetPayload {
	return offsetPayload{group: r.name(), topic: r.name(), queue: r.int32(), offset: offset.Queue(r.int64()), generation: r.uint32()}
}

// AppendCommitOffsets stores consumer offsets; entries with a stale generation or of an unknown topic are skipped, as are those with a
// negative queue id or offset. The last of several for one queue stands.
func AppendCommitOffsets(dst []byte, commits []OffsetCommit) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(KindCommitOffsets), kindVersion, 0)
	dst = appendOffsetCommits(dst, commits)
	commitlog.FinishSubRecord(dst, start)
	return dst
}

func appendOffsetCommits(dst []byte, commits []OffsetCommit) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(commits)))
	for i := range commits {
		dst = appendOffsetCommit(dst, &commits[i])
	}
	return dst
}

// decodeOffsets returns a reader that stands before the first of count consumer offsets, all of which it has checked.
func decodeOffsets(b []byte) (r reader, count int, ok bool) {
	r = reader{src: b}
	n := r.uint32()
	if r.bad || uint64(n)*offsetCommitMin > uint64(len(r.src)) {
		return r, 0, false
	}
	check := r
	for range n {
		check.offset()
	}
	return r, int(n), check.ok()
}

// Undecided is a placeholder for a consumer offset. It means that the clients choose where the consumer group starts in the queue, for example at a
// timestamp.
const Undecided offset.Queue = -1

// WholeTopic is the queue id of the record which says that a consumer group subscribes to a topic. Its offset is Undecided. Ordinary offsets do not prove a
// subscription, because consumers that assign queues to themselves commit offsets too.
const WholeTopic int32 = -1

// AppendStartOffsets notes where a group begins in queues for which it has no offset; the others are skipped. An offset behind the end of its
// queue becomes that end. The topic need not exist: a group that subscribes before its topic is made gets all of it. A note for WholeTopic makes the
// group subscribed, and comes last. From feature level 2.
func AppendStartOffsets(dst []byte, starts []OffsetCommit) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(KindStartOffsets), kindVersion, 0)
	dst = appendOffsetCommits(dst, starts)
	commitlog.FinishSubRecord(dst, start)
	return dst
}

// ResetUntold reports whether an offset reset has not reached the consumer group's clients yet. A reset makes the generation of a consumer offset odd, and
// AppendResetTold makes it even again. Commits are ignored in between.
func ResetUntold(generation uint32) bool { return generation%2 == 1 }

// AppendResetOffset sets one consumer offset by an administrator and raises its generation to the next odd number. NoSuchTopic if there is no such topic, Invalid
// for a negative queue id or offset. The group need not exist.
func AppendResetOffset(dst []byte, c OffsetCommit) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(KindResetOffset), kindVersion, 0)
	dst = appendOffsetCommit(dst, &c)
	commitlog.FinishSubRecord(dst, start)
	return dst
}

func decodeResetOffset(b []byte) (c offsetPayload, ok bool) {
	r := reader{src: b}
	c = r.offset()
	return c, r.ok() && c.queue >= 0 && c.offset >= 0
}

// AppendResetTold notes that the group has heard of the reset that made c.Generation: commits count again. Stale if the generation is another one
// or was told already.
func AppendResetTold(dst []byte, c OffsetCommit) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(KindResetTold), kindVersion, 0)
	dst = appendOffsetCommit(dst, &c)
	commitlog.FinishSubRecord(dst, start)
	return dst
}

func decodeResetTold(b []byte) (c offsetPayload, ok bool) {
	r := reader{src: b}
	c = r.offset()
	return c, r.ok()
}
