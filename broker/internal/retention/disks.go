package retention

import (
	"time"

	"github.com/raftmq/raftmq/raftlog/diskspace"
)

// turnTime is how long a leader leaves a shortage to each larger log on the same disk. A log that has not ended the
// shortage by then evidently cannot.
const turnTime = 3 * CheckInterval

// disk is the disk of one voter. Sizes are in bytes.
type disk struct {
	needed    bool  // a commit needs this voter
	free      int64 // once all removed log is freed, and without what other broker groups have set aside
	reserve   int64
	promised  int64   // what the other broker groups have set aside
	longCopy  int64   // the largest claim of another broker group, see takeTurn
	otherLogs []int64 // the log sizes of the other broker groups on the disk, largest first

	othersMayDelete bool // a shortage may cost another broker group its unread messages
}

// disksOf returns the disks of all voters that report one. The first is the fullest that a commit needs.
//
// A voter that has been absent for less than voterSilence is expected back. Otherwise each restart would make a commit
// need a smaller disk, and unread messages would be removed for it.
func disksOf(g diskspace.Group) (all []disk) {
	g = g.Expecting(voterSilence)
	needed, others := g.Split(diskspace.Outlook)
	for i, v := range append(needed, others...) {
		all = append(all, disk{
			needed:          i < len(needed),
			free:            diskspace.Outlook(v.Report) + v.Reserve,
			reserve:         v.Reserve,
			promised:        v.Promised,
			longCopy:        v.LongCopy,
			otherLogs:       v.OtherLogs,
			othersMayDelete: v.OthersMayDelete,
		})
	}
	return all
}

// capacity returns the free space that the disk would have without the other logs and this one, which has logBytes.
func (d disk) capacity(logBytes int64) int64 {
	for _, size := range d.otherLogs {
		logBytes += size
	}
	return d.free + logBytes
}

// share returns the part of the disk above its reserve that each of its logs has.
func (d disk) share(logBytes int64) int64 {
	return max(d.capacity(logBytes)+d.promised-d.reserve, 0) / int64(1+len(d.otherLogs))
}

// freeMin returns the free space below which messages are removed. An unreachable minimum, such as one larger than the
// disk, would remove all messages and still not be met. In that case messages are removed only to keep sends from being
// refused, and not at all if other files have filled the disk so far that even this cannot succeed.
func (l Limits) freeMin(d disk, logBytes int64) int64 {
	switch capacity := d.capacity(logBytes); {
	case capacity >= l.free:
		return l.free
	case capacity < d.reserve:
		return 0
	}
	return min(l.free, 2*d.reserve)
}

// shortage says for which disks log should be removed.
type shortage int

const (
	noShortage       shortage = iota
	minorityShortage          // only for disks that a commit does not need
	majorityShortage
)

// shortage returns which disks lack space, and for which of them it is this broker group's turn after it has waited for
// the given time. On a shared disk, the log that is the largest at that moment gives up an interval, until enough is
// free.
func (l Limits) shortage(v *LogView, waited time.Duration) (all, ours shortage) {
	size, interval := int64(v.next-v.first), l.interval(v)
	for _, d := range v.disks {
		kind := minorityShortage
		if d.needed {
			kind = majorityShortage
		}
		missing := func() int64 {
			if wanted := l.freeMin(d, size); wanted > 0 {
				return wanted - (d.free - v.headroomBytes - v.leadBytes)
			}
			return 0
		}
		if missing() <= 0 {
			continue
		}
		all = max(all, kind)

		for skip := waited / turnTime; skip > 0 && len(d.otherLogs) > 0 && d.otherLogs[0] > size; skip-- {
			d.otherLogs = d.otherLogs[1:]
		}
		left := missing()
		for _, other := range d.otherLogs {
			left -= max(other-size+interval-1, 0) / interval * interval
		}
		if left > 0 {
			ours = max(ours, kind)
		}
	}
	return all, ours
}

// judgeDisks sets v.diskShort. Messages that everybody has read are removed for the disk of any voter, which keeps all
// replicas current. Unread ones are removed only for a disk that a commit needs, and only if the operator allows that.
func (t *Cleaner) judgeDisks(l Limits, v *LogView) {
	if t.shortSince.IsZero() {
		t.shortSince = time.Now()
	}
	all, ours := l.shortage(v, time.Since(t.shortSince))
	end, ok := v.OldestInterval()
	enough := minorityShortage
	switch {
	case all == noShortage || !ok || v.isUnarchived(end):
		all = noShortage
	case ours == majorityShortage && !l.keepUnread, !t.hasUnread(v, end.End):
	case l.keepUnread:
		all = noShortage
	default:
		enough = majorityShortage
	}
	if all < enough {
		t.shortSince = time.Time{}
	}
	v.diskShort = min(all, ours) >= enough
}
