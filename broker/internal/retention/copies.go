package retention

import (
	"math"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
)

// Pending, compacted and unread messages are copied to the end of the log before their interval is removed. This file
// counts those copies and decides whether to make them, in the same way for all kinds.

// copyFactor is the least ratio of the log that is freed to the copies that free it, so that copying at most doubles
// what is written. See copyingPays for the exceptions.
const copyFactor = 2

// bytesToCopy returns the disk space that copies take before the log up to end can be removed. Pending messages count
// with a tier too, because the operator may have to turn that off on a full disk. If there are too many unread messages
// to carry, ok is false and all of that log counts.
func (t *Cleaner) bytesToCopy(l Limits, v *LogView, end offset.Physical) (total int64, ok bool, err error) {
	if total, ok, err = t.unreadBytes(l, end); !ok {
		return int64(end - v.first), false, err
	}
	var pending, compacted int64
	if isHeld := v.waiting > 0 && v.waiting < end; isHeld || v.archive != nil {
		pending, err = t.pending.bytesBefore(end, false)
	}
	if err == nil && t.state.Survivors().Needs(end) {
		compacted, err = t.compactor.BytesBefore(end)
	}
	return total + pending + compacted, err == nil, err
}

// keptBytes returns the size of the messages that a pass over the whole log would keep. Messages that have yet to be
// compacted count as superseded, because only the pass can tell. Unread ones count once they are in the oldest
// interval, up to end.
func (t *Cleaner) keptBytes(l Limits, v *LogView, end offset.Physical) (total int64, ok bool, err error) {
	if total, ok, err = t.unreadBytes(l, end); total > 0 {
		total, ok, err = t.unreadBytes(l, math.MaxInt64)
	}
	var pending int64
	if ok && v.archive == nil {
		pending, err = t.pending.bytesBefore(math.MaxInt64, !t.carriesPending(l))
	}
	return total + pending + t.state.Survivors().Bytes(), ok && err == nil, err
}

// worthCopying is copyingPays for an interval that is due already. If it has unread messages, the size limit gives
// them up, so they do not count.
func (t *Cleaner) worthCopying(l Limits, v *LogView) bool {
	if !v.diskShort {
		l.keepUnread = false
	}
	return t.copyingPays(l, v, &t.nextJudgement)
}

// copyingPays reports whether the oldest interval, which is to be removed for the size of the log or for disk space,
// should be emptied. That must free half of the interval, or a pass must free half of the log. A quarter of the log
// is enough if scheduled messages keep it above its size limit, and an eighth if sends or unread messages are at stake.
// A pass frees all of that, so without new messages the copying ends. A negative answer stands until next, which limits
// the cost of counting.
func (t *Cleaner) copyingPays(l Limits, v *LogView, next *time.Time) bool {
	began := time.Now()
	end, _ := v.OldestInterval()
	if began.Before(*next) {
		return false
	}
	size, ok, err := t.bytesToCopy(l, v, end.End)
	if ok && size*copyFactor <= int64(end.End-v.first) {
		return true
	}
	most := int64(v.next-v.first) / copyFactor
	if deletesUnread := v.diskShort && !l.keepUnread; deletesUnread || v.isNearlyFull(v.leadBytes) {
		most = int64(v.next-v.first) / 8 * 7
	} else if isHeld := v.waiting > 0 && v.waiting < end.End; isHeld && !l.keepUnread {
		most = int64(v.next-v.first) / 4 * 3
	}
	if ok {
		size, ok, err = t.keptBytes(l, v, end.End)
	}
	if ok && size <= most {
		return true
	}
	if err != nil {
		t.logger.Warn("old log not removed: cannot count the messages that must be kept", "error", err)
	}
	*next = time.Now().Add(recountPauseFactor * time.Since(began))
	return false
}
