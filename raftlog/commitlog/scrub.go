package commitlog

import (
	"context"
	"slices"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
)

// scrubChunk is how much is read between two looks at the clock.
const scrubChunk = 256 << 10

// Scrub reads and verifies every sealed segment, oldest first, at no more than rate bytes a second, and returns nil when it has reached
// the segment that is appended to, a *DamageError at the first record that is bad, or the error of ctx. OnDamage is called as for any
// other read. progress, if not nil, is told of every piece that was read. It may run beside everything else; what retention removes
// under it is left out. The page cache may answer for what was written lately: damage on the disk shows once it does not.
//
// It ends at the latest where the log ended at the call, so it also ends on a log that grows faster than rate.
func (l *Log) Scrub(ctx context.Context, rate int64, progress func(bytes int64)) error {
	return l.ScrubFrom(ctx, 0, rate, func(_ offset.Index, bytes int64) {
		if progress != nil {
			progress(bytes)
		}
	})
}

// ScrubFrom is Scrub from an index on. progress is told of every record that was verified.
func (l *Log) ScrubFrom(ctx context.Context, first offset.Index, rate int64, progress func(index offset.Index, bytes int64)) error {
	p := pacer{rate: rate, began: time.Now()}
	end := l.NextIndex()
	var record []byte
	for index := first; index < end; index++ {
		f, err := withPlaces(l, func() (found, error) { return l.findSealed(&index) })
		if err == ErrNotFound {
			return nil
		}
		if err != nil {
			l.suspect(err)
			return err
		}
		record = slices.Grow(record[:0], int(f.size))[:f.size]
		if _, err = l.readInto(f, record); err == nil {
			_, err = l.checkRecord(f, record)
		}
		f.seg.release()
		if err != nil && !l.removedSince(f.removals) {
			l.suspect(err)
			return err
		}
		progress(index, f.size)
		if err := p.pace(ctx, f.size); err != nil {
			return err
		}
	}
	return nil
}

// findSealed looks up the record of index, or the first retained one behind it. ErrNotFound: it is in the segment that is appended to.
func (l *Log) findSealed(index *offset.Index) (found, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	*index = max(*index, l.first.index)
	if l.closed || *index >= l.next.index {
		return found{}, ErrNotFound
	}
	seg := l.segmentOfIndexLocked(*index)
	if seg == l.activeLocked() {
		return found{}, ErrNotFound
	}
	if err := l.awakeLocked(seg); err != nil {
		return found{}, err
	}
	return l.takeLocked(seg, int(*index-seg.first.index)), nil
}

// pacer holds a rate.
type pacer struct {
	rate  int64 // bytes a second
	began time.Time
	done  int64
	last  int64 // done at the last look at the clock
}

// pace waits until n more bytes are due.
func (p *pacer) pace(ctx context.Context, n int64) error {
	p.done += n
	if p.done-p.last < scrubChunk {
		return nil
	}
	p.last = p.done
	due := p.began.Add(time.Duration(float64(p.done) / float64(p.rate) * float64(time.Second)))
	timer := time.NewTimer(time.Until(due))
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
