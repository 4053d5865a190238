package migrate

import (
	"context"

	"github.com/raftmq/raftmq/broker/state/compacted"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
)

// directValues are the values that producers have sent to the new queue of a compacted topic. A copy behind one of them
// would replace it, so an older value of its key is not copied (invariant 9).
type directValues struct {
	seen   offset.Queue     // the new queue was read up to here
	stored map[string]int64 // by key: when its last value was stored
}

func (l *copier) isCompacted() bool { return l.kind.Is(topicattr.Compacted) }

// update reads what the new queue has gained. It does nothing unless the topic is compacted.
func (v *directValues) update(ctx context.Context, l *copier) error {
	if !l.isCompacted() {
		return nil
	}
	end, err := l.m.to.MaxOffset(ctx, l.to)
	if err != nil {
		return err
	}
	if v.stored == nil || end < v.seen { // or the new topic was deleted
		*v = directValues{stored: map[string]int64{}}
	}

	err = scan(ctx, l.m.copies, l.to, v.seen, end, func(m *message.Message) bool {
		if key := compacted.Key(m.Properties); key != "" && origin(m, originOf(l.from)) == none {
			v.stored[key] = m.StoreTimestamp
		}
		return true
	})
	if err == nil {
		v.seen = end
	}
	return err
}

// passOwn saves update from reading copies that were just stored at an offset.
func (v *directValues) passOwn(at offset.Queue, count int) {
	if at == v.seen {
		v.seen += offset.Queue(count)
	}
}

// supersede takes a direct value of the same millisecond for the newer one, because producers move to the new cluster.
func (v *directValues) supersede(original *message.Message) bool {
	return len(v.stored) > 0 && v.stored[compacted.Key(original.Properties)] >= original.StoreTimestamp
}

// passSuperseded moves p over the messages before noted that an earlier run did not copy because they are superseded.
func (l *copier) passSuperseded(ctx context.Context, p *place, noted offset.Queue) error {
	if !l.isCompacted() || p.next >= min(noted, p.end) {
		return nil
	}
	var direct directValues
	if err := direct.update(ctx, l); err != nil {
		return err
	}

	for p.next < min(noted, p.end) {
		got, err := l.pullOne(ctx, p.next)
		if err != nil || len(got.Messages) == 0 || !direct.supersede(got.Messages[0]) {
			return err
		}
		p.next = max(p.next, got.Messages[0].QueueOffset) + 1
	}
	return nil
}
