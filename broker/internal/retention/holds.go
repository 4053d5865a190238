package retention

import (
	"context"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
)

// Hold keeps retention from removing messages that are still needed, such as pending or popped messages. It is not
// asked while the broker group has an archive, where messages stay readable.
type Hold interface {
	// Oldest returns the physical offset of the oldest such message, or 0 if there is none. No message is stored at offset
	// 0.
	Oldest() (offset.Physical, error)
}

// holds combines all holds of a member.
type holds []Hold

// oldestHeld returns the physical offset of the oldest message that any of all holds, or 0 if there is none.
func oldestHeld[H Hold](all []H) (oldest offset.Physical, err error) {
	for _, hold := range all {
		first, err := hold.Oldest()
		if err != nil {
			return 0, err
		}
		if first > 0 && (oldest == 0 || first < oldest) {
			oldest = first
		}
	}
	return oldest, nil
}

// Evicter is a Hold that can give up its messages so that retention can proceed.
type Evicter interface {
	// PermitRemoval is called at least once in every round of the Cleaner, on its goroutine, and may block. due says
	// whether the oldest interval of v is about to be removed. The result says whether it may be, and must be false if due
	// is false.
	PermitRemoval(ctx context.Context, limits Limits, v LogView, due bool) bool
}

// PermitRemoval reports whether the removal of the oldest interval of v is due and every Evicter permits it.
func (hs holds) PermitRemoval(ctx context.Context, limits Limits, v LogView, due bool) bool {
	for _, hold := range hs {
		if e, ok := hold.(Evicter); ok {
			due = e.PermitRemoval(ctx, limits, v, due)
		}
	}
	return due
}

// IgnoringHolds reports whether the oldest interval would be removed if there were no holds, and whether lack of disk
// space alone would cause that.
func (l Limits) IgnoringHolds(v LogView) (due, diskShort bool) {
	v.waiting = 0
	_, due = l.retainFrom(v)
	_, diskShort = Limits{free: l.free}.retainFrom(v)
	return due, diskShort
}

// GivenUpBefore returns the end of the oldest interval if even unread messages are deleted for a disk that is short of
// space, and the pending messages in that interval cannot be carried forward. Otherwise it returns 0.
func (l Limits) GivenUpBefore(v LogView) offset.Physical {
	end, _ := v.OldestInterval()
	if _, diskShort := l.IgnoringHolds(v); !diskShort || l.keepUnread || v.archive != nil || !v.pendingStays {
		return 0
	}
	return end.End
}

// LeaseEvicter is a Hold that can give up the leased messages of single queues, so that they can expire.
type LeaseEvicter interface {
	// EvictLeases moves the leased messages below the given queue offsets to their dead-letter queues. It blocks, and may
	// run beside PermitRemoval.
	EvictLeases(ctx context.Context, below map[consumequeue.Key]offset.Queue)
}

func (hs holds) evictLeases(ctx context.Context, below map[consumequeue.Key]offset.Queue) {
	for _, hold := range hs {
		if e, ok := hold.(LeaseEvicter); ok {
			e.EvictLeases(ctx, below)
		}
	}
}
