package migrate

import (
	"context"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
)

// reset is what has to be done so that a group gets every message from its offset in the old queue on.
type reset struct {
	to        offset.Queue // the group's offset in the new queue may be no higher
	copyAgain offset.Queue // from where the old queue has to be copied again, or none
}

// findReset compares read, a group's offset in the old queue, with at, the offset that was last carried over. It
// changes nothing.
func (l *copier) findReset(ctx context.Context, p place, group string, at, read offset.Queue) (reset, error) {
	read = max(read, p.first)
	// Compaction has removed only copies that have a newer value, behind which they must not be put again.
	if read < p.floor && !l.isCompacted() {
		if l.hasConsumedExpired(p, group, read) {
			return reset{to: at, copyAgain: none}, nil
		}
		return reset{to: at, copyAgain: read}, nil
	}
	oldest, err := l.m.to.MinOffset(ctx, l.to)
	if err != nil {
		return reset{}, err
	}

	to := at
	found := false
	sawLatest := false
	err = scanBack(ctx, l.m.copies, l.to, max(oldest, p.anewAt), at, func(m *message.Message) bool {
		o := origin(m, originOf(l.from))
		if o == none {
			return true
		}
		if o >= read {
			to = m.QueueOffset
		}
		found, sawLatest = o <= read, sawLatest || rewoundTo(m) == p.rewound
		return !found
	})

	switch {
	case found || to == at || l.isCompacted():
		return reset{to: to, copyAgain: none}, err
	case sawLatest: // the new cluster's retention has removed the copy of read
		return reset{to: at, copyAgain: read}, err
	}
	return reset{to: at, copyAgain: none}, err // the copier was rewound to read or further, and those copies lie ahead of the group
}

// followReset makes sure that a group gets every message from read on, and returns the carried offset, which is at
// unless the group was moved back.
func (l *copier) followReset(ctx context.Context, group string, at, read offset.Queue) (offset.Queue, error) {
	r, err := l.findReset(ctx, l.state().place, group, at, read)
	if err != nil {
		return at, err
	}
	if r.copyAgain != none {
		l.rewind(r.copyAgain)
	}
	if r.to == at {
		return at, nil
	}
	if err := l.moveBack(ctx, group, r.to); err != nil {
		return at, err
	}
	return r.to, l.m.to.CommitOffset(ctx, progressGroup(group), l.to, r.to) // last: until then, a mirror that starts again finds the same reset
}

// moveBack lowers a group's offset in the new queue. A commit is preferred to a reset, which makes the broker ignore
// commits until a consumer pulls. But running consumers would overwrite a commit, and so would one that starts
// meanwhile, which is why they are counted afterwards.
func (l *copier) moveBack(ctx context.Context, group string, to offset.Queue) error {
	at, _, err := l.m.to.CommittedOffset(ctx, group, l.to)
	if err != nil {
		return err
	}
	if to = min(to, at); to < at {
		if err := l.m.to.CommitOffset(ctx, group, l.to, to); err != nil {
			return err
		}
	}
	running, err := consumers(ctx, l.m.to, group, l.to)
	if err != nil {
		return err
	}
	if at, _, err = l.m.to.CommittedOffset(ctx, group, l.to); err != nil || (running == 0 && at <= to) {
		return err
	}
	return l.m.to.Admin().MoveGroupTo(ctx, group, l.to, to)
}
