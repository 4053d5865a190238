package ingest

import (
	"sync/atomic"

	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/raftlog"
)

// intervalLimiter proposes a snapshot point as soon as a message that retention may have to copy fills the newest
// interval of the log. Retention proposes snapshot points too, but only once a second, and [Headroom] leaves no room to
// empty an interval with a whole burst of such messages.
//
// So these messages lie within the first store.boundary_size bytes of their interval, except for those in flight when
// the snapshot point is proposed. raftlog.Options.QueueBytesMax limits those, and the disk reserve has room for their
// copies.
type intervalLimiter struct {
	proposer  rpc.Proposer
	room      func() int64 // how many bytes may follow the applied log until a snapshot point is due
	proposing atomic.Bool  // a snapshot point is in flight
}

// afterProposal proposes a snapshot point if such messages of size bytes, which were just proposed, fill the interval.
// Calls must not overlap.
func (l *intervalLimiter) afterProposal(size int) {
	if l.proposing.Load() || l.room() > int64(size) {
		return
	}
	l.proposing.Store(true)
	if l.proposer.ProposeReserved(state.AppendBoundary(nil), 1, l) != nil {
		l.proposing.Store(false) // the queue of proposals is full or the term is over; the next message tries again
	}
}

// Done implements raftlog.Completion for the snapshot point.
func (l *intervalLimiter) Done(raftlog.Outcome) { l.proposing.Store(false) }

// mayNeedCopy reports whether r stores a message that may have to be copied before its part of the log can be removed.
func (r *Record) mayNeedCopy() bool {
	if r.Topic == nil {
		return r.Msg.PhysicalOffset > 0 // the command holds the copy of a survivor
	}
	return r.Topic.Compacted() || msginfo.IsStagingTopic(r.Topic.Name)
}
