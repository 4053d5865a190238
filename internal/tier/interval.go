package tier

import (
	"crypto/sha256"

	"github.com/raftmq/raftmq/internal/offset"
)

// Interval describes the archived messages between two snapshot points of the log. It is all that a reader needs to
// find them.
type Interval struct {
	Upload                        Upload
	After                         offset.Index    // the snapshot point before it, or 0 at the start of the log; it ends with Upload.Boundary
	Start, End                    offset.Physical // its messages lie in [Start, End)
	FirstStoreTime, LastStoreTime int64           // ms since 1970; 0 if it has no messages
	IndexBytes                    int64
	IndexRoot                     [sha256.Size]byte // SHA-256 of the index's root page, which has the checksums of all other pages and blocks
	Classes                       []Class
	Skipped                       []DataObject // damaged or missing objects that an operator has given up; reads pass over what they had
}

// DataObject identifies a data object within its interval.
type DataObject struct {
	Class  uint8
	Number uint32
}

// Class is the part of an interval that is deleted together: the messages of topics with the same retention.
type Class struct {
	ID      uint8
	Objects uint32 // data objects, numbered from 0
	Bytes   int64
}
