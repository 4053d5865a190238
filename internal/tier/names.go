package tier

import (
	"fmt"

	"github.com/raftmq/raftmq/internal/offset"
)

// Archive is the directory of one broker group's objects, "BROKERGROUP/ID". The ID is random.
type Archive string

// Upload identifies the objects that one leader wrote for one interval. No two leaders share an Owner and a Term.
type Upload struct {
	Owner    uint32       // rises with every restore or recovery of the broker group
	Term     uint64       // the term of the leader, except in a [RepairUpload]
	Boundary offset.Index // the snapshot point with which the interval ends
}

// repairStride separates the number of a repair from the term in Upload.Term. No broker group has so many elections.
const repairStride = 1_000_000_000_000

// RepairUpload identifies a repeated upload of an interval. number counts the repairs of the term from 1.
func RepairUpload(owner uint32, term offset.Term, boundary offset.Index, number uint64) Upload {
	return Upload{Owner: owner, Term: number*repairStride + uint64(term), Boundary: boundary}
}

// IsRepair reports whether u is a [RepairUpload].
func (u Upload) IsRepair() bool { return u.Term >= repairStride }

// LeaderTerm returns the term of the leader that wrote the objects.
func (u Upload) LeaderTerm() offset.Term { return offset.Term(u.Term % repairStride) }

// String is the part of the object names that orders uploads by owner, term and log index.
func (u Upload) String() string { return fmt.Sprintf("%010d/%020d/%020d", u.Owner, u.Term, u.Boundary) }

// IntervalsPrefix begins the names of all data objects and indexes.
func (a Archive) IntervalsPrefix() string { return string(a) + "/intervals/" }

// DataName names a data object of a retention class.
func (a Archive) DataName(u Upload, class uint8, number uint32) string {
	return fmt.Sprintf("%s/intervals/%s/data-%d-%d", a, u, class, number)
}

// IndexName names the index of an interval.
func (a Archive) IndexName(u Upload) string { return fmt.Sprintf("%s/intervals/%s/index", a, u) }
