package diskspace

// Needs says how many bytes a group must write before it can remove old log.
type Needs struct {
	// Copies are essential entries. Consumers and the other groups on the members' disks leave that much room.
	Copies int64
	// Compaction and Consumers are worst cases. Sends leave room for both, and Consuming for the latter.
	Compaction, Consumers int64
	// Successor is what a follower would need in addition as the leader. It is not set aside.
	Successor int64
	// Redundancy asks for room on more than a majority, see Group.WithSimilarDisks.
	Redundancy bool
	// LongCopy is the size of a copy that needs more than this group sets aside. The leaders of the other groups on the
	// members' disks learn it through Report.LongCopy.
	LongCopy int64
	// KeepsUnread says that this group gives up no unread data for disk space, see Report.OthersMayDelete.
	KeepsUnread bool
}

// Total returns the sum of the needs.
func (n Needs) Total() int64 { return n.Copies + n.Compaction + n.Consumers }

// Left returns the free space of a disk above its reserve that no group needs.
func (n Needs) Left(r Report) int64 {
	return r.Free - r.Promised - r.Reserve - n.Total()
}

// Room returns how many bytes entries of priority p may take on the disk of r, once n is set aside. Copies alone set no
// limit for sends, because a disk without room for them reports that it is full.
func (n Needs) Room(r Report, p Priority) int64 {
	if p != Ordinary || n.Total() == n.Copies {
		return r.Room(p, 0)
	}
	return min(r.Room(p, 0), r.Preallocated+min(n.Left(r), n.Left(r)/r.Logs()))
}

// KeptFrom returns the space on a disk that consumers of priority p must leave, besides a part of the reserve.
func (n Needs) KeptFrom(r Report, p Priority) int64 {
	kept := n.Copies + r.Promised
	switch {
	case p == Consuming:
		return kept + n.Consumers
	case kept > 0:
		return kept + r.Reserve/8 // copies stop at the same part of the reserve as Unblocking, and need a margin
	}
	return 0
}

// Claim returns what the other groups on a disk are asked to leave. The worst cases claim only space that exists, so
// that groups cannot keep each other's consumers from the reserve.
func (n Needs) Claim(r Report) int64 {
	wanted := n.Compaction + min(n.Consumers, (r.Free-r.Reserve)/r.Logs())
	return n.Copies + max(min(wanted, r.Free-r.Promised-r.Reserve-n.Copies), 0)
}

// IsShort reports whether a leader with that disk refuses sends, or is about to.
func (n Needs) IsShort(r Report) bool {
	return r.Full || (n.Total() > 0 && n.Left(r) < r.Reserve/4)
}
