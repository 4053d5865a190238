package state

import (
	"encoding/binary"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

const (
	KindLeaderStart  Kind = 2
	KindAdvanceDelay Kind = 9
	KindBoundary     Kind = 10
	KindRetain       Kind = 11
	KindFeatureLevel Kind = 12
)

func init() {
	registerCommands(
		commandSpec{kind: KindLeaderStart, name: "leaderStart", apply: (*machine).applyLeaderStart,
			priority: diskspace.Essential,
			payload:  "u64 term, string member", onlyIf: "the entry has this term", otherwise: "3"},
		commandSpec{kind: KindAdvanceDelay, name: "advanceDelay", apply: (*machine).applyAdvanceDelay,
			priority: diskspace.Essential,
			payload:  "i32 level, i64 from, i64 to", onlyIf: "the cursor of the level stands at from", otherwise: "3"},
		commandSpec{kind: KindBoundary, name: "boundary", apply: (*machine).applyBoundary,
			priority: diskspace.Essential,
			payload:  "nothing", onlyIf: "always"},
		commandSpec{kind: KindRetain, name: "retain", apply: (*machine).applyRetain,
			priority: diskspace.Essential,
			payload:  "u64 index", onlyIf: "index is a known boundary above the present start and below this entry, not beyond the end of an archive, and no compacted queue needs the log before it", otherwise: "3"},
		commandSpec{kind: KindFeatureLevel, name: "featureLevel", apply: (*machine).applyFeatureLevel,
			priority: diskspace.Essential,
			payload:  "u32 level", onlyIf: "level is above the present one", otherwise: "3"},
	)
}

// AppendLeaderStart: member (name@instance) begins to lead term. groupTime continues from the last entry. Stale if the entry has another
// term: then the member was no longer, or again, the leader when it was appended.
func AppendLeaderStart(dst []byte, member string, term offset.Term) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(KindLeaderStart), kindVersion, 0)
	dst = binary.BigEndian.AppendUint64(dst, uint64(term))
	dst = appendString(dst, member)
	commitlog.FinishSubRecord(dst, start)
	return dst
}

func decodeLeaderStart(b []byte) (member string, term offset.Term, ok bool) {
	r := reader{src: b}
	term = offset.Term(r.uint64())
	member = string(r.name())
	return member, term, r.ok()
}

// AppendAdvanceDelay moves the cursor of a delay level from a to b and makes the span message sub-records that follow take
// effect. Precondition: the cursor stands at from; otherwise Stale and the span is cancelled (design D15).
func AppendAdvanceDelay(dst []byte, level int32, from, to offset.Queue, span uint16) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(KindAdvanceDelay), kindVersion, span)
	dst = binary.BigEndian.AppendUint32(dst, uint32(level))
	dst = binary.BigEndian.AppendUint64(dst, uint64(from))
	dst = binary.BigEndian.AppendUint64(dst, uint64(to))
	commitlog.FinishSubRecord(dst, start)
	return dst
}

func decodeAdvanceDelay(b []byte) (level int32, from, to offset.Queue, ok bool) {
	r := reader{src: b}
	level, from, to = r.int32(), offset.Queue(r.int64()), offset.Queue(r.int64())
	return level, from, to, r.ok() && level >= 1 && level <= delayLevelMax && from >= 0 && to >= from
}

// AppendBoundary asks every member for an image of the state at this entry (design D13). The image is the state after the whole entry, whatever
// stands behind the boundary in its batch.
func AppendBoundary(dst []byte) []byte {
	return commitlog.AppendSubRecord(dst, uint8(KindBoundary), kindVersion, 0, nil)
}

// AppendRetain moves the start of the retained log to the boundary entry at index. Stale if it is no known boundary or not above the
// present one. The messages of the boundary's own entry become unreadable too: an image does not have them.
func AppendRetain(dst []byte, index offset.Index) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(KindRetain), kindVersion, 0)
	dst = binary.BigEndian.AppendUint64(dst, uint64(index))
	commitlog.FinishSubRecord(dst, start)
	return dst
}

func decodeRetain(b []byte) (index offset.Index, ok bool) {
	r := reader{src: b}
	index = offset.Index(r.uint64())
	return index, r.ok()
}

// AppendFeatureLevel raises the feature level (design D16). Stale if it is not above the present one. A group begins at level 1, the kinds
// of this file's package as they are.
func AppendFeatureLevel(dst []byte, level uint32) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(KindFeatureLevel), kindVersion, 0)
	dst = binary.BigEndian.AppendUint32(dst, level)
	commitlog.FinishSubRecord(dst, start)
	return dst
}

func decodeFeatureLevel(b []byte) (level uint32, ok bool) {
	r := reader{src: b}
	level = r.uint32()
	return level, r.ok()
}
