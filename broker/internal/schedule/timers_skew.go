package schedule

import (
	"context"
	"errors"

	"github.com/raftmq/raftmq/broker/internal/clock"
	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// correctSkew finds messages with a relative delay that would be delivered late because they were stored while a clock
// was ahead, and adds them to byTimeline. It measures how long they have waited in group time, which never runs faster
// than real time. Messages with an absolute delivery time go by the wall clock alone.
//
// One call reads at most releaseMessages messages, and deliver calls it again at once until it has examined all.
func (t *Timers) correctSkew(ctx context.Context, k consumequeue.Key) error {
	if !t.ClockWasAhead(t.wall().UnixMilli()) {
		t.skewChecked = 0
		return nil
	}
	bounds := t.State.Range(k)
	from := max(t.skewChecked, bounds.Min)
	if inLog := t.FirstInLog(k, bounds); from < inLog && t.archived != nil {
		t.archived.correctSkew(ctx, offset.Range{Min: from, Max: inLog})
		from = inLog
	}
	skewed, next, err := t.findSkewed(&t.Pending, k, from, max(from, t.loaded))
	t.byTimeline.pushAll(skewed)
	t.skewChecked = next
	return err
}

// findSkewed returns the timers for byTimeline among the first messages in [from, end), and the offset at which to
// continue. With an error, that is the message that failed. It reads through p, and uses no mutable state of t.
func (t *Timers) findSkewed(p *ingest.Pending, k consumequeue.Key, from, end offset.Queue) (skewed []timer, next offset.Queue, err error) {
	now := t.wall().UnixMilli()
	var late []timer
	next, scanErr := p.ForEach(k, from, end, func(at offset.Queue, u consumequeue.Unit) bool {
		if len(late) == releaseMessages {
			return false
		}
		if u.TagsCode > now+clock.TimelineSlack.Milliseconds() {
			late = append(late, timer{u.TagsCode, at})
		}
		return true
	})

	for _, l := range late {
		m, err := p.Read(k, l.at)
		if errors.Is(err, commitlog.ErrCorrupt) {
			continue
		}
		if err != nil {
			return skewed, l.at, err
		}
		delay, ok := ingest.RelativeDelay(m.Properties)
		if !ok {
			continue
		}
		storedAt, err := p.Messages.PendingGroupTime(m.PhysicalOffset)
		if err != nil {
			return skewed, l.at, err
		}
		// Two clocks are truncated to whole ms, so each may be ahead by almost 1 ms.
		if left := max(storedAt+delay-t.groupTime(), 0) + 2; t.wall().UnixMilli()+left < l.due {
			skewed = append(skewed, timer{t.timeline.Now() + left, l.at})
		}
	}
	return skewed, next, scanErr
}
