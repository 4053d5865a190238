package lease

import (
	"math"
	"strconv"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// FreeLimit says which leases of its attempt a pop may free: those with a fence up to the limit, or a whole
// number of fenceStep above it.
type FreeLimit int64

const (
	freesNone FreeLimit = 0
	freesAll  FreeLimit = math.MaxInt64
)

// fenceStep is a prime, so that no regular interval of a client makes other fences fall on the steps.
const fenceStep = 997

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
	if err != nil || millis <= 0 {
		return freesNone, rpc.Refuse(rpc.ErrBadParameter, "%s is %q, it has to be a time in Unix milliseconds",
			protocol.FieldFreeBefore, rpc.Truncate(text))
	}
	return FreeLimit(millis), nil
}

// Covers reports whether the pop may free a lease.
func (l FreeLimit) Covers(fence int64) bool { return l != freesNone && l.Fence(fence) == fence }

// Fence returns the fence for the pop's own leases: the first from lowest on that the limit covers, so that a copy of
// the pop can free them. lowest is past the limit if the pop is late, the proxy's clock is behind, or a lease of the
// message has often been changed.
func (l FreeLimit) Fence(lowest int64) int64 {
	if l == freesNone || lowest <= int64(l) {
		return lowest
	}
	steps := (lowest - int64(l) + fenceStep - 1) / fenceStep
	return int64(l) + steps*fenceStep
}

// NeedsConfirmation is the field of the response to a pop whose limit does not cover the leases of its attempt.
var NeedsConfirmation = protocol.Field{Key: protocol.FieldNeedsConfirmation, Value: "true"}
