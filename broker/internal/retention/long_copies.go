package retention

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
)

// An earlier release, or store.when_full = "delete", has left intervals and segments that are longer than the room
// which a log sets aside (see fixedFront). A copy that needs more than that room to free a segment is a long copy.
//
//  1. Long copies begin as soon as a disk is short of space, whether or not they free any. Their messages then lie in
//     short intervals before the room is gone. This waits until all logs of the disks keep their unread messages,
//     because a leader that still has "delete" would give up its own for the room that the copies take. Such early
//     copies are a precaution, so they do not begin if sends would be refused for them.
//  2. The logs of a disk make long copies in turn, unless it has room for all at once. Their leaders may be on
//     different nodes, so a leader first announces a claim (diskspace.Needs.LongCopy). If several do that together, all
//     but the largest claim are withdrawn.
//  3. Sends and the other logs' carrying leave the room that is claimed.

const (
	// claimTime is how long a claim may take to reach the leaders of the other logs.
	claimTime = CheckInterval * 9 / 10
	// claimJitter bounds the random number of bytes that makes claims differ.
	claimJitter = 1 << 10
)

// longCopies is what the Cleaner remembers about long copies during one term.
type longCopies struct {
	shortFrom offset.Physical // the log from here on was written with short intervals; 0 while it is not
	claim     int64           // bytes; 0 unless this log has the turn or has asked for it
	claimedAt time.Time
}

// longestInterval returns the size of the longest interval that the log has, or that it gets with these limits.
func (l Limits) longestInterval(v *LogView) offset.Physical {
	longest := offset.Physical(l.interval(v))
	begin := v.first
	for _, b := range v.Boundaries {
		longest = max(longest, b.End-begin)
		begin = b.Position
	}
	return max(longest, v.next-begin)
}

// ownRoom returns what this log sets aside for emptying its front.
func (t *Cleaner) ownRoom() int64 { return t.needs.Copies + t.needs.Consumers }

// mayCopyEarly reports whether rule 1 applies. It does for at most one pass over the log in a term.
func (t *Cleaner) mayCopyEarly(l Limits, v *LogView) bool {
	front := int64(v.segmentEnd - t.front.Begin + l.longestInterval(v))
	if v.first >= t.long.shortFrom || min(front, t.allowance.longFront) <= t.ownRoom() {
		return false
	}
	if slices.ContainsFunc(v.disks, func(d disk) bool { return d.othersMayDelete }) {
		return false
	}
	end, _ := v.OldestInterval()
	if _, ok, _ := t.unreadBytes(l, end.End); !ok {
		return false
	}

	// Copies that stopped halfway would keep the room of the smaller ones that suffice once a backlog has been read.
	size, err := t.bytesToFreeSegment(l, v)
	size = withSnapshots(size)
	isHarmless := t.long.claim > 0 || v.sendsRefused || v.hasRoomBesideSends(size)
	return err == nil && isHarmless && t.headroom.Allows(t.front.Begin, int(size))
}

// hasRoomBesideSends reports whether sends go on during a copy of size bytes. Other logs need that room twice, because
// they leave the whole claim free until the copy has ended.
func (v *LogView) hasRoomBesideSends(size int64) bool {
	if len(v.disks[0].otherLogs) > 0 {
		size *= 2
	}
	return v.roomForSends() >= size
}

// roomForSends returns the free space that is neither reserved nor set aside.
func (v *LogView) roomForSends() int64 {
	return v.disks[0].free - v.disks[0].reserve - v.headroomBytes
}

// withSnapshots returns the room for copies of size bytes and for the snapshots that are taken among them.
func withSnapshots(size int64) int64 { return size + size/snapshotsPerInterval }

// otherClaim returns the largest claim of another log on any voter's disk.
func (v *LogView) otherClaim() (bytes int64) {
	for _, d := range v.disks {
		bytes = max(bytes, d.longCopy)
	}
	return bytes
}

// hasRoomForAllLogs reports whether each log of a disk could copy size bytes without touching what is set aside.
func (v *LogView) hasRoomForAllLogs(size int64) bool {
	return v.roomForSends() >= size*int64(1+len(v.disks[0].otherLogs))
}

// takeTurn reports whether the copies that free the oldest segment may begin, which take size bytes. Otherwise it may
// announce a claim, so that they can in a later round.
func (t *Cleaner) takeTurn(l Limits, v *LogView, size int64) bool {
	c, other := &t.long, v.otherClaim()
	isShared := slices.ContainsFunc(v.disks, func(d disk) bool { return len(d.otherLogs) > 0 })
	needsNoTurn := size <= t.ownRoom() || (isShared && v.hasRoomForAllLogs(size))
	if !l.hasFixedRoom(v) || (c.claim == 0 && needsNoTurn) {
		return t.headroom.Allows(t.front.Begin, int(size+other))
	}
	if (other > 0 && other >= c.claim) || !t.headroom.Allows(t.front.Begin, int(size)) {
		t.endTurn()
		return false
	}

	if c.claim == 0 {
		c.claimedAt = time.Now()
	}
	if room := withSnapshots(size); c.claim < room {
		c.claim = room + rand.Int64N(claimJitter)
		_, _ = t.view() // announces the claim; the next round logs an error
	}
	return !isShared || (other == 0 && time.Since(c.claimedAt) >= claimTime)
}

// endTurn withdraws this log's claim, if it has one.
func (t *Cleaner) endTurn() {
	if t.long.claim > 0 {
		t.long.claim = 0
		_, _ = t.view() // as in takeTurn
	}
}
