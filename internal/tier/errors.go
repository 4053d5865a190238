package tier

import (
	"errors"
	"fmt"

	"github.com/raftmq/raftmq/internal/offset"
)

var (
	// ErrUnavailable means that the store failed or did not answer in time. The same read may succeed later.
	ErrUnavailable = errors.New("the object store is unavailable")
	// ErrNotArchived means that a View does not have the message: it is outside the intervals, or in a dropped class or a
	// skipped object.
	ErrNotArchived = errors.New("not in the archive")
)

// GapError is the ErrNotArchived of a read by ordinal.
type GapError struct {
	Next offset.Queue // the View has no message from the failed ordinal up to this one; math.MaxInt64 if it has no later one
}

func (e *GapError) Error() string { return ErrNotArchived.Error() }

func (e *GapError) Unwrap() error { return ErrNotArchived }

// DamagedError reports an object that is missing or unreadable, or whose bytes are not those that were written. Reading
// again does not help until it is repaired.
type DamagedError struct {
	Object string
	Err    error // wraps objectstore.ErrNotFound if the object is missing
}

func (e *DamagedError) Error() string {
	return fmt.Sprintf("archived object %s is damaged or missing: %v", e.Object, e.Err)
}

func (e *DamagedError) Unwrap() error { return e.Err }

// MissError reports that a read which does not wait needs pages that are not in the cache. [Reader.Await] fetches them.
type MissError struct{ pages []address }

func (e *MissError) Error() string {
	return fmt.Sprintf("a part of archived object %s is not fetched yet", e.pages[0].objectName())
}

// IsMiss reports whether err wraps a [MissError].
func IsMiss(err error) bool {
	_, ok := errors.AsType[*MissError](err)
	return ok
}

// IsDamage reports whether err wraps a [DamagedError].
func IsDamage(err error) bool {
	_, ok := errors.AsType[*DamagedError](err)
	return ok
}

// IsReadFailure reports whether err is a miss, an outage or damage. Such an error says nothing about whether a message
// exists.
func IsReadFailure(err error) bool {
	return err != nil && (IsMiss(err) || errors.Is(err, ErrUnavailable) || IsDamage(err))
}

// appendMissing appends the pages that all the misses in err's tree name.
func appendMissing(dst []address, err error) []address {
	switch err := err.(type) {
	case *MissError:
		return append(dst, err.pages...)
	case interface{ Unwrap() error }:
		return appendMissing(dst, err.Unwrap())
	case interface{ Unwrap() []error }:
		for _, e := range err.Unwrap() {
			dst = appendMissing(dst, e)
		}
	}
	return dst
}
