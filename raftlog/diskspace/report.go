package diskspace

import (
	"math"

	"github.com/raftmq/raftmq/internal/offset"
)

// Priority says how much of the disk reserve a proposal may use.
type Priority int

const (
	// Ordinary proposals, such as sends, leave the whole reserve.
	Ordinary Priority = iota
	// Consuming is for what keeps consumers working, such as offsets, leases and locks.
	Consuming
	// Unblocking is for the progress of the consumers that the removal of old log waits for.
	Unblocking
	// Administrative is for the changes with which an operator lets old log go.
	Administrative
	// Essential is for entries that start a leader's term or free space. They may use the last byte.
	Essential
)

// eighthsLeft is the part of the reserve that each priority leaves to the higher ones.
var eighthsLeft = [Essential]int64{Ordinary: 8, Consuming: 5, Unblocking: 3, Administrative: 1}

// reserveMin is the smallest reserve that is divided among the priorities, however little room a disk has.
const reserveMin = 32 << 10

// Unlimited is the room of a proposal that no known disk limits. Byte counts can be added to it without overflow.
const Unlimited = math.MaxInt64 / 2

// Report describes a member's log and its disk at one moment. Sizes are in bytes.
type Report struct {
	Oldest offset.Physical // where the oldest segment file begins
	First  offset.Physical // where the group's log begins as far as the member knows, and at most End
	End    offset.Physical

	Preallocated int64 // can be appended without taking free space
	Free         int64 // the free space of the disk; negative in a projection that does not fit
	Freeing      int64 // log of any group on the disk that has been removed, but does not show in Free yet
	Promised     int64 // the part of Free that the other groups on the disk have set aside
	Reserve      int64

	Full      bool  // the free space has fallen to the reserve
	SinceFull int64 // log appended since then

	OtherLogs []int64 // the sizes of the other logs on the disk, largest first

	LargestSegment  int64 // 0 if the member does not report it
	LongCopy        int64 // the largest Needs.LongCopy of the other groups on the disk
	OthersMayDelete bool  // another group on the disk has not announced Needs.KeepsUnread
}

// Logs returns the number of logs on the disk.
func (r Report) Logs() int64 { return int64(1 + len(r.OtherLogs)) }

// Project returns what the member will report once it has the log from first to end.
func (r Report) Project(first, end offset.Physical) Report {
	backlog := max(int64(end-r.End), 0)
	preallocated := min(backlog, r.Preallocated)
	r.Preallocated -= preallocated
	r.Free -= backlog - preallocated
	r.Freeing += max(int64(first-r.First), 0)
	if r.Full {
		r.SinceFull += backlog
	} else {
		r.SinceFull = min(max(r.Reserve+r.Promised-r.Free, 0), backlog)
	}
	r.First, r.End = max(first, r.First), max(end, r.End)
	return r
}

// Room returns how many bytes proposals of priority p may append after End. The result is not positive if there is no
// room. setAside is the space that the priorities above Ordinary leave for Essential entries, beyond the reserve.
//
// If other files have taken a part of the reserve, the priorities divide what was left when the disk became full. Space
// that was set aside but no longer exists holds nothing back.
func (r Report) Room(p Priority, setAside int64) int64 {
	switch {
	case p == Essential:
		return Unlimited
	case p == Ordinary && r.Full:
		return 0
	case p == Ordinary:
		return r.Preallocated + (r.Free-r.Promised-r.Reserve)/r.Logs()
	}
	room := r.Preallocated + r.Free/r.Logs()
	if kept := setAside / r.Logs(); kept < room {
		room -= kept
	}
	reserve := r.Reserve / r.Logs()
	if r.Full || r.Free-r.Promised < r.Reserve { // else SinceFull does not count, and the limit would recede with each entry
		reserve = min(reserve, max(room+r.SinceFull, reserveMin))
	}
	return room - reserve*eighthsLeft[p]/8
}
