package ingest

import (
	"context"
	"errors"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
)

// With a tier, pending messages do not hold the log. They stay in the archive instead, where they cannot expire
// (broker/state). A read of one may fail with a miss, an outage or damage (tier.IsReadFailure), none of which ends the
// message: only an operator gives it up (state.GivenUpError).

// Blocking returns a copy of p whose reads wait for the object store until ctx ends.
func (p *Pending) Blocking(ctx context.Context) Pending {
	blocking := *p
	blocking.Messages = p.State.Blocking(ctx)
	return blocking
}

// FirstInLog returns the queue offset from which the messages of k, whose range is bounds, are in the log. Those before
// it are only in the archive, or were carried forward before it began.
func (p *Pending) FirstInLog(k consumequeue.Key, bounds offset.Range) offset.Queue {
	from := min(max(bounds.Min, p.State.DenseFrom(k)), bounds.Max)
	if !p.State.IsOnlyArchived(k, from) {
		return bounds.Min
	}
	return from + offset.Queue(sort.Search(int(bounds.Max-from), func(i int) bool { return !p.State.IsOnlyArchived(k, from+offset.Queue(i)) }))
}

// SkipUnreadable decides how a scan of the archive continues after reading the message at a queue offset has failed
// with err. It ends the messages that an operator has given up, and passes over a damaged one, which stays pending. For
// any other error it returns at and that error.
func (p *Pending) SkipUnreadable(ctx context.Context, at offset.Queue, err error) (next offset.Queue, _ error) {
	if givenUp, ok := errors.AsType[*state.GivenUpError](err); ok {
		if err = p.endLost(ctx, at, givenUp.Next, "pending messages lost: their archived object was given up"); err == nil {
			return givenUp.Next, nil
		}
	}
	if tier.IsDamage(err) {
		return at + 1, nil
	}
	return at, err
}

// DueTimes finds scheduled messages by their delivery time, so that a recall or a prefetch need not search the whole
// archive. The leader's timer task fills it while the broker group has an archive. It is safe for concurrent use, and
// its zero value is empty.
type DueTimes struct {
	mu       sync.Mutex
	bySecond map[int64][]DueMessage // may have ended messages, and duplicates
	count    int
	pruneAt  int          // the count above which ended messages are removed
	covered  offset.Queue // all messages before it were added, or are in a load that has not ended
	loads    int
}

// DueMessage locates a scheduled message.
type DueMessage struct {
	Offset   offset.Queue
	Position offset.Physical
}

// Reset forgets everything. No load may be running.
func (d *DueTimes) Reset() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.bySecond, d.count, d.pruneAt, d.covered = nil, 0, 0, 0
}

// Add records the message with unit u at a queue offset.
func (d *DueTimes) Add(at offset.Queue, u consumequeue.Unit) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.bySecond == nil {
		d.bySecond = map[int64][]DueMessage{}
	}
	second := u.TagsCode / 1000
	d.bySecond[second] = append(d.bySecond[second], DueMessage{at, u.Position})
	d.count++
}

// BeginLoad notes that messages are being added in the background, until end is called.
func (d *DueTimes) BeginLoad() (end func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.loads++
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.loads--
	}
}

// Cover notes that all pending messages before a queue offset were added or are being loaded. It also removes ended
// messages whenever the count has doubled. isOpen is called with the lock held.
func (d *DueTimes) Cover(end offset.Queue, isOpen func(offset.Queue) bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.covered = end
	if d.count <= d.pruneAt {
		return
	}
	kept := map[int64][]DueMessage{}
	d.count = 0
	for second, all := range d.bySecond {
		if all = slices.DeleteFunc(all, func(m DueMessage) bool { return !isOpen(m.Offset) }); len(all) > 0 {
			kept[second], d.count = all, d.count+len(all)
		}
	}
	d.bySecond, d.pruneAt = kept, 2*d.count+UnitsPerRead
}

// Between returns the messages before the queue offset end that are due in the seconds [first, last] since 1970.
// complete is false if some may be missing.
func (d *DueTimes) Between(first, last int64, end offset.Queue) (all []DueMessage, complete bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for second := first; second <= last; second++ {
		for _, m := range d.bySecond[second] {
			if m.Offset < end {
				all = append(all, m)
			}
		}
	}
	return all, d.loads == 0 && d.covered >= end
}

// dueTolerance is how far the time in a scheduled message's unit may be from the one that a client names. The two come
// from successive readings of the clock.
const dueTolerance = 10 * time.Second

var errDueTimesIncomplete = rpc.Refuse(rpc.ErrUnavailable, "the leader has not yet read the delivery times of all archived messages, try again later")

// findArchivedDue returns the positions of the pending scheduled messages with a key hash that are only in the archive
// and are due at about the given time (ms). It searches only the intervals that have a message with that time, and does
// not wait for the object store. With an error it returns what it has found.
func (p *Pending) findArchivedDue(hash uint32, due int64) (found []offset.Physical, err error) {
	k, ok := p.Queue()
	archive := p.State.Archive()
	if !ok || archive == nil {
		return nil, nil
	}
	bounds := p.State.Range(k)
	end := p.FirstInLog(k, bounds)
	if len(p.State.OpenWaits(nil, p.Kind, bounds.Min, end, 1)) == 0 {
		return nil, nil
	}

	tolerance := int64(dueTolerance / time.Second)
	candidates, complete := p.DueTimes.Between(due/1000-tolerance, due/1000+tolerance, end)
	wanted, intervals := map[offset.Physical]bool{}, map[int]bool{}
	for _, c := range candidates {
		i := sort.Search(len(archive.Intervals), func(i int) bool { return archive.Intervals[i].End > c.Position })
		if _, open := p.State.Waits(p.Kind, c.Offset); open && i < len(archive.Intervals) {
			wanted[c.Position], intervals[i] = true, true
		}
	}

	var failures []error // all misses are fetched together
	for i := range intervals {
		in := archive.Intervals[i]
		positions, err := p.State.FindByKey(hash, in.FirstStoreTime, in.LastStoreTime, keyMatchesMax+1)
		if len(positions) > keyMatchesMax {
			err = errTooManyKeyMatches
		}
		found, failures = append(found, slices.DeleteFunc(positions, func(p offset.Physical) bool { return !wanted[p] })...), append(failures, err)
	}
	if !complete {
		failures = append(failures, errDueTimesIncomplete)
	}
	return found, errors.Join(failures...)
}
