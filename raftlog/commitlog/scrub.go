package commitlog

import (
	"context"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
)

const (
	// scrubChunk is how much is read at once, and between two looks at the clock.
	scrubChunk = 256 << 10
	// scrubYield is how many times slower a scrub reads while others need the disk.
	scrubYield = 8
)

// Scrub reads and verifies every sealed segment, oldest first, at no more than rate bytes a second, and returns nil when it has reached
// the segment that is appended to, a *DamageError at the first record that is bad, or the error of ctx. OnDamage is called as for any
// other read. progress, if not nil, is told of every piece that was read. It may run beside everything else; what retention removes
// under it is left out. The page cache may answer for what was written lately: damage on the disk shows once it does not.
//
// It leaves the page cache as it found it. While consumers read from the disk or commits are slow, it keeps an eighth of
// its rate.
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
	r := onceReader{log: l}
	for index := first; ; {
		var isSealed bool
		if index, isSealed = l.firstSealed(index); !isSealed || index >= end {
			return nil
		}
		_, err := r.next(index, end-1, scrubChunk)
		if err == ErrNotFound { // retention has removed it
			index++
			continue
		}
		if err != nil {
			return err
		}

		weight := int64(1)
		if l.disk.IsNeeded() {
			weight = scrubYield
		}
		for _, size := range r.sizes {
			progress(index, size)
			index++
			if err := p.pace(ctx, weight*size); err != nil {
				return err
			}
		}
	}
}

// firstSealed returns index, or the first retained one behind it. ok is false if that is in no sealed segment.
func (l *Log) firstSealed(index offset.Index) (_ offset.Index, ok bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	index = max(index, l.first.index)
	return index, !l.closed && index < l.activeLocked().first.index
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
