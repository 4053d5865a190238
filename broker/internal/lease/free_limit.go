package lease

import (
	"math"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// FreeLimit says which leases of its attempt a pop may free: those with a lower fence.
type FreeLimit int64

const (
	freesNone FreeLimit = 0
	freesAll  FreeLimit = math.MaxInt64
)

// fenceHeadroom is how far the fence of a pop stays below its limit. Freeing a lease and granting it again each add 1.
const fenceHeadroom = 100

// DecodeFreeLimit reads protocol.FieldUnconfirmed and protocol.FieldFreeBefore.
func DecodeFreeLimit(ext protocol.Fields) (FreeLimit, error) {
	if _, isUnconfirmed := ext.Get(protocol.FieldUnconfirmed); isUnconfirmed {
		return freesNone, nil
	}
	text, isLimited := ext.Get(protocol.FieldFreeBefore)
	if !isLimited {
		return freesAll, nil
	}
	millis, err := strconv.ParseInt(text, 10, 64)
	if err != nil || millis <= fenceHeadroom {
		return freesNone, rpc.Refuse(rpc.ErrBadParameter, "%s is %q, it has to be a time in Unix milliseconds",
			protocol.FieldFreeBefore, rpc.Truncate(text))
	}
	return FreeLimit(millis), nil
}

// Covers reports whether the pop may free a lease.
func (l FreeLimit) Covers(fence int64) bool { return fence < int64(l) }

// Fence returns the fence of the pop's own leases, unless an earlier delivery needs a higher one. It is the time, but
// below the limit, so that a copy of the pop can free them however late it is and whatever the sender's clock shows.
func (l FreeLimit) Fence(now time.Time) int64 {
	if l == freesNone {
		return now.UnixMilli()
	}
	return min(now.UnixMilli(), int64(l)-fenceHeadroom)
}

// NeedsConfirmation is the field of the response to a pop whose limit does not cover the leases of its attempt.
var NeedsConfirmation = protocol.Field{Key: protocol.FieldNeedsConfirmation, Value: "true"}
