package lease

import (
	"math"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// Mandate says which leases of its attempt a pop may free: those with a lower fence. A fence is at least the time at
// which its lease was granted.
type Mandate int64

// MandateOf returns the mandate of a pop; see protocol.FieldUnconfirmed.
func MandateOf(ext protocol.Fields) Mandate {
	text, isUnconfirmed := ext.Get(protocol.FieldUnconfirmed)
	if !isUnconfirmed {
		return math.MaxInt64
	}
	before, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0
	}
	return Mandate(before)
}

// Covers reports whether the pop may free a lease.
func (m Mandate) Covers(fence int64) bool { return fence < int64(m) }

// NeedsConfirmation returns the field of the response to a pop whose mandate does not cover the leases of its attempt.
// now is the clock from which fences are taken.
func NeedsConfirmation(now time.Time) protocol.Field {
	return protocol.Field{Key: protocol.FieldNeedsConfirmation, Value: strconv.FormatInt(now.UnixMilli(), 10)}
}
