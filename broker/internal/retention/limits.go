package retention

import (
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/raftlog"
)

// The log is cut only at boundary entries, and only through a replicated Retain entry (design D13), so all members keep
// the same messages. The leader decides when. The age of a boundary is measured in group time, which a wrong wall clock
// cannot advance. Time during which the broker group had no leader does not count, so consumers have the full retention
// time to read a message.

const (
	// BoundariesPerRetention is how many boundaries a slowly growing log gets within the retention time. Without them its
	// age could not be limited.
	BoundariesPerRetention = 8
	// voterSilence is how long a voter may be out of reach, or take none of the entries that it lacks, before the log is
	// no longer kept for it.
	voterSilence = 10 * time.Minute
	// On a small disk, intervals are shortened so that intervalsPerDisk of them fit, but not below intervalBytesMin.
	intervalsPerDisk = 8
	intervalBytesMin = 4 << 20
	// Where the room for copies is fixed, keptIntervalsPerDisk fit, so that the room is a small part of the disk. Such
	// an interval has at least keptIntervalBytesMin, and snapshotsPerInterval times the size of a snapshot.
	keptIntervalsPerDisk = 64
	keptIntervalBytesMin = 1 << 20
	snapshotsPerInterval = 8
)

// Limits say how much of the log is kept. Zero fields do not limit.
type Limits struct {
	age     time.Duration
	bytes   int64           // this many bytes of the newest messages are kept, and less than an interval more
	free    int64           // the disk space to keep free, in bytes
	between int64           // bytes from one boundary to the next
	at      []time.Duration // times of day when what is too old goes, each for an hour; none: at once

	keepUnread bool // lack of disk space removes no unread message
}

// limitsOf returns the limits that apply now.
func limitsOf(s *settings.Settings) Limits {
	c := s.Config()
	l := Limits{bytes: c.RetentionBytes, between: c.BoundaryBytes, free: c.DiskFreeMin, keepUnread: c.KeepUnread}
	l.age, l.at = s.RetentionTime()
	return l
}

// logLimits returns a function, for one goroutine, that returns the limits of the log. With an archive, the log need
// not keep messages for their whole retention. While a tier is configured but not on, the log stands in for it, because
// topics are already granted any retention.
func logLimits(s *settings.Settings, st *state.State) func() Limits {
	var longest time.Duration // the longest of the topics' own retentions
	var version state.DataVersion
	return func() Limits {
		l, c := limitsOf(s), s.Config()
		switch archive := st.Archive(); {
		case archive != nil && (l.age <= 0 || c.LocalRetention < l.age):
			l.age = c.LocalRetention
		case archive == nil && c.HasTier && l.age > 0:
			if version != st.TopicsVersion() {
				var topics []*state.Topic
				topics, version = st.Topics()
				longest = 0
				for _, t := range topics {
					longest = max(longest, topicattr.RetentionOf(t.Attributes))
				}
			}
			l.age = max(l.age, longest)
		}
		return l
	}
}

// unknownTime stands for the time of a boundary whose entry could not be read.
const unknownTime = -1

// LogView is the state of the log and the disk on which one round of retention decisions is based.
type LogView struct {
	now           time.Time        // the time of day
	Boundaries    []state.Boundary // retained, oldest first; the first may be the start of the log already
	oldest        time.Duration    // age of the boundary that ends the oldest interval
	newest        time.Duration    // age of the newest boundary
	first, next   offset.Physical  // bounds of the log that the broker group retains
	segmentEnd    offset.Physical  // the oldest segment on the fullest disk that a commit needs ends here or earlier
	since         int64            // bytes after the newest boundary
	needed        offset.Index     // the lowest index that a healthy voter still needs
	waiting       offset.Physical  // the position of the oldest message that a Hold needs; 0 if there is none
	snapshotBytes int64            // the size of the largest retained snapshot; 0 where it cannot lengthen an interval
	disks         []disk           // none if the free space is unknown
	diskShort     bool             // the oldest interval is to be removed for lack of disk space, see Cleaner.judgeDisks
	sendsRefused  bool             // for lack of disk space
	headroomBytes int64            // bytes of the free space set aside for copies of pending messages, see ingest.Headroom
	leadBytes     int64            // by how much earlier the removal of consumed log begins
	copyRefused   bool             // such a copy was refused since the previous round
	pendingStays  bool             // delay-level and half messages cannot be carried out of the oldest interval
	archive       *state.Archive   // nil without a tier
}

// isUnarchived reports whether there is an archive that has not reached a boundary.
func (v *LogView) isUnarchived(b state.Boundary) bool {
	return v.archive != nil && b.Index > v.archive.Boundary
}

// hasFixedRoom reports whether a disk that runs short removes log but keeps its unread messages. See fixedFront.
func (l Limits) hasFixedRoom(v *LogView) bool {
	return l.keepUnread && l.free > 0 && v.archive == nil && len(v.disks) > 0
}

// smallestShare returns the least share of a disk among the voters. It leaves out a disk that no commit needs and that
// other files have filled.
func (l Limits) smallestShare(v *LogView) int64 {
	size := int64(v.next - v.first)
	least := v.disks[0].share(size)
	for _, d := range v.disks {
		if d.needed || d.capacity(size)+d.promised >= l.free {
			least = min(least, d.share(size))
		}
	}
	return least
}

// interval returns the size at which an interval ends.
func (l Limits) interval(v *LogView) int64 {
	switch {
	case len(v.disks) == 0:
		return l.between
	case l.hasFixedRoom(v):
		share := l.smallestShare(v)
		forSnapshots := min(snapshotsPerInterval*v.snapshotBytes, share/intervalsPerDisk/2)
		return min(l.between, max(share/keptIntervalsPerDisk, forSnapshots, keptIntervalBytesMin))
	}
	return min(l.between, max(v.disks[0].share(int64(v.next-v.first))/intervalsPerDisk, intervalBytesMin))
}

// boundaryDue reports whether a boundary is to be proposed.
func (l Limits) boundaryDue(v LogView) bool {
	if v.since >= l.interval(&v) {
		return true
	}
	if l.age <= 0 || v.since == 0 {
		return false
	}
	if len(v.Boundaries) == 0 {
		return true // there is nothing yet to measure the age by
	}
	if v.isUnarchived(v.Boundaries[len(v.Boundaries)-1]) {
		return false // nothing can be removed, and during an outage of the store the snapshots would use up the disk reserve
	}
	return v.newest >= l.age/BoundariesPerRetention
}

// OldestInterval returns the boundary that ends the oldest retained interval of the log. ok is false if there is no
// such boundary.
func (v *LogView) OldestInterval() (end state.Boundary, ok bool) {
	at := slices.IndexFunc(v.Boundaries, func(b state.Boundary) bool { return b.Position > v.first })
	if at < 0 {
		return state.Boundary{}, false // the log begins at the last one already
	}
	return v.Boundaries[at], true
}

// retainFrom returns the boundary from which the log is to be kept; ok is false if nothing is to be removed. The oldest
// interval is removed if it is too old, the log after it reaches the size limit, or the disk is too full. The messages
// in the entry of the boundary that ends the interval are removed with it (state.AppendRetain).
//
// An interval is never removed before it is archived, if there is a tier, or while a healthy voter or a Hold still
// needs it. A pending delayed or half message thus lets the log grow beyond its limits: for two hours, the longest
// delay, or until the last check of a transaction that was first checked after two hours.
func (l Limits) retainFrom(v LogView) (from offset.Index, ok bool) {
	end, ok := v.OldestInterval()
	hasPending := v.waiting > 0 && end.End > v.waiting
	if !ok || v.isUnarchived(end) || end.Index > v.needed || hasPending {
		return 0, false
	}
	tooLarge := l.bytes > 0 && int64(v.next-end.End) >= l.bytes // the limit is reached even without this interval
	tooFull := l.free > 0 && v.diskShort
	if !l.isTooOld(v) && !tooLarge && !tooFull {
		return 0, false
	}
	return end.Index, true
}

// isTooOld reports whether the oldest interval is due because of its age.
func (l Limits) isTooOld(v LogView) bool { return l.age > 0 && l.open(v.now) && v.oldest > l.age }

// isNearlyFull reports whether sends are refused, or have less room left than the reserve plus marginBytes.
func (v *LogView) isNearlyFull(marginBytes int64) bool {
	return v.sendsRefused || (len(v.disks) > 0 && v.disks[0].free-v.headroomBytes < 2*v.disks[0].reserve+marginBytes)
}

// open reports whether what is too old may go now: within the hour after one of the times of day, or always if there
// are none.
func (l Limits) open(now time.Time) bool {
	if len(l.at) == 0 {
		return true
	}
	hour, minute, second := now.Clock()
	of := time.Duration(hour)*time.Hour + time.Duration(minute)*time.Minute + time.Duration(second)*time.Second
	for _, at := range l.at {
		since := of - at
		openedToday, openedYesterday := since >= 0 && since < time.Hour, since+24*time.Hour < time.Hour
		if openedToday || openedYesterday {
			return true
		}
	}
	return false
}

// neededIndex is the lowest index that some voter heard from lately has not got yet.
func neededIndex(s raftlog.Status, now time.Time) offset.Index {
	needed := s.AppliedIndex
	for _, m := range s.Members {
		if m.ID == s.Self || now.Sub(m.LastContact) > voterSilence {
			continue
		}
		needed = min(needed, m.MatchIndex)
	}
	return needed
}
