package schedule

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/wait"
)

// Timers.Lead never waits for the object store, so an outage delays only the messages that are not in the log. It
// leaves three jobs to other goroutines:
//
//	scan         reads the delivery times of archived messages, and passes them to Lead
//	prefetch     brings the messages that are due soon into the cache, from which Lead delivers them in order
//	deliverLate  delivers the due messages that Lead could not read

const (
	// scansPerRange is into how many parts a range of archived messages is divided, which are read at the same time.
	scansPerRange = 16
	// fetchesAtOnce is how many messages are fetched together.
	fetchesAtOnce = 32
	// damagePause is the time between two attempts to read from a damaged object.
	damagePause = time.Minute

	// Every prefetchInterval, the first prefetchesMax of the messages that are due within prefetchAhead are fetched.
	// Others are fetched when they are due.
	prefetchAhead    = time.Minute
	prefetchInterval = 5 * time.Second
	prefetchesMax    = 256
)

// archivedTimers is what Lead shares with those goroutines during one term.
type archivedTimers struct {
	*Timers // only its immutable fields may be used
	key     consumequeue.Key
	running sync.WaitGroup
	hasLate wait.Bell

	mu    sync.Mutex
	found timerLists // for Lead
	late  []timer    // for deliverLate
}

// timerLists are timers for the two heaps of Timers.
type timerLists struct{ byWall, byTimeline []timer }

func startArchivedTimers(ctx context.Context, t *Timers, k consumequeue.Key) *archivedTimers {
	a := &archivedTimers{Timers: t, key: k, hasLate: wait.NewBell()}
	a.running.Go(func() { a.prefetch(ctx) })
	a.running.Go(func() { a.deliverLate(ctx) })
	return a
}

// passToLead hands timers to Lead, which gets them from takeFound.
func (a *archivedTimers) passToLead(lists timerLists) {
	if len(lists.byWall)+len(lists.byTimeline) == 0 {
		return
	}
	a.mu.Lock()
	a.found.byWall, a.found.byTimeline = append(a.found.byWall, lists.byWall...), append(a.found.byTimeline, lists.byTimeline...)
	a.mu.Unlock()
	a.wake.Ring()
}

func (a *archivedTimers) takeFound() (found timerLists) {
	a.mu.Lock()
	defer a.mu.Unlock()
	found, a.found = a.found, timerLists{}
	return found
}

// addLate hands due timers to deliverLate.
func (a *archivedTimers) addLate(all []timer) {
	a.mu.Lock()
	a.late = append(a.late, all...)
	a.mu.Unlock()
	a.hasLate.Ring()
}

func (a *archivedTimers) takeLate() (some []timer) {
	a.mu.Lock()
	defer a.mu.Unlock()
	n := min(len(a.late), fetchesAtOnce)
	if some, a.late = a.late[:n:n], a.late[n:]; len(a.late) == 0 {
		a.late = nil
	}
	return some
}

// scanStep examines some of the pending messages in [from, end), and returns the offset at which to continue. With an
// error, that is the message that failed.
type scanStep func(p *ingest.Pending, from, end offset.Queue) (found timerLists, next offset.Queue, err error)

// load reads the delivery times of the pending messages in r in the background.
func (a *archivedTimers) load(ctx context.Context, r offset.Range) {
	a.scan(ctx, r, a.DueTimes.BeginLoad, func(p *ingest.Pending, from, end offset.Queue) (found timerLists, next offset.Queue, err error) {
		next, err = p.ForEach(a.key, from, end, func(at offset.Queue, u consumequeue.Unit) bool {
			if len(found.byWall) == releaseMessages {
				return false
			}
			a.DueTimes.Add(at, u)
			found.byWall = append(found.byWall, timer{u.TagsCode, at})
			return true
		})
		return found, next, err
	})
}

// correctSkew is Timers.correctSkew for the messages in r, in the background.
func (a *archivedTimers) correctSkew(ctx context.Context, r offset.Range) {
	a.scan(ctx, r, func() func() { return func() {} }, func(p *ingest.Pending, from, end offset.Queue) (found timerLists, next offset.Queue, err error) {
		found.byTimeline, next, err = a.findSkewed(p, a.key, from, end)
		return found, next, err
	})
}

// scan starts goroutines that run step over r until it has succeeded for every pending message. begin is called for
// each, and its result when it ends.
func (a *archivedTimers) scan(ctx context.Context, r offset.Range, begin func() (end func()), step scanStep) {
	size := max((r.Max-r.Min)/scansPerRange+1, releaseMessages)
	for from := r.Min; from < r.Max; from += size {
		todo, end := []offset.Range{{Min: from, Max: min(from+size, r.Max)}}, begin()
		a.running.Go(func() {
			defer end()
			for {
				var damaged []offset.Range
				for _, part := range todo {
					damaged = a.scanOnce(ctx, part, step, damaged)
				}
				if todo = damaged; len(todo) == 0 || !wait.Sleep(ctx, damagePause) {
					return
				}
			}
		})
	}
}

// scanOnce runs step over r, waiting out outages. It appends the ranges that it has passed over because of damage.
func (a *archivedTimers) scanOnce(ctx context.Context, r offset.Range, step scanStep, damaged []offset.Range) []offset.Range {
	p := a.Blocking(ctx)
	for from := r.Min; ctx.Err() == nil; {
		if from = max(from, a.State.Range(a.key).Min); from >= r.Max {
			break
		}
		found, next, err := step(&p, from, r.Max)
		a.passToLead(found)
		from = next
		if err == nil {
			continue
		}
		if last := len(damaged) - 1; tier.IsDamage(err) && last >= 0 && len(a.State.OpenWaits(nil, a.Kind, damaged[last].Max, next, 1)) == 0 {
			damaged[last].Max = next + 1
		} else if tier.IsDamage(err) {
			a.Logger.Error("scheduled messages stay pending: their delivery times cannot be read", "error", err)
			damaged = append(damaged, offset.Range{Min: next, Max: next + 1})
		}
		if from, err = p.SkipUnreadable(ctx, next, err); err != nil {
			a.pauseAfter(ctx, err)
		}
	}
	return damaged
}

// prefetch ends with ctx.
func (a *archivedTimers) prefetch(ctx context.Context) {
	for wait.Sleep(ctx, prefetchInterval) {
		now := a.wall()
		soon, _ := a.DueTimes.Between(now.Unix(), now.Add(prefetchAhead).Unix(), a.FirstInLog(a.key, a.State.Range(a.key)))
		var next []timer
		for _, m := range soon {
			if len(next) < prefetchesMax && a.isOpen(m.Offset) {
				next = append(next, timer{at: m.Offset})
			}
		}
		for some := range slices.Chunk(next, fetchesAtOnce) {
			if errors.Is(a.fetch(ctx, some), tier.ErrUnavailable) {
				break
			}
		}
	}
}

// fetch brings messages into the cache, all at the same time.
func (a *archivedTimers) fetch(ctx context.Context, all []timer) error {
	return a.State.Await(ctx, func() error {
		var misses []error
		for _, e := range all {
			if _, err := a.Read(a.key, e.at); tier.IsMiss(err) {
				misses = append(misses, err)
			}
		}
		return errors.Join(misses...)
	})
}

// deliverLate ends with ctx. Messages in damaged objects do not hold up the others.
func (a *archivedTimers) deliverLate(ctx context.Context) {
	p := a.Blocking(ctx)
	var batch, damaged []timer
	var retryDamaged time.Time

	wait.Repeat(ctx, a.hasLate, func(ctx context.Context) time.Duration {
		if len(damaged) > 0 && !time.Now().Before(retryDamaged) {
			a.addLate(damaged)
			damaged = nil
		}
		if len(batch) == 0 {
			if batch = a.takeLate(); len(batch) == 0 {
				return damagePause
			}
		}

		var r released
		err := a.fetch(ctx, batch)
		if err == nil || tier.IsDamage(err) {
			r, err = a.release(ctx, &p, a.key, batch)
		}
		if err != nil {
			a.pauseAfter(ctx, err)
			return 0
		}

		a.passToLead(timerLists{byTimeline: r.early})
		batch = slices.Concat(r.unread, batch[r.done:])
		if len(r.unread) > 0 {
			wait.Sleep(ctx, tier.RetryPause)
		}
		if len(damaged) == 0 && len(r.damaged) > 0 {
			a.Logger.Error("scheduled messages stay pending: their archived object is damaged or missing", "queueOffset", uint64(r.damaged[0].at))
			retryDamaged = time.Now().Add(damagePause)
		}
		damaged = append(damaged, r.damaged...)
		return 0
	})
}

func (a *archivedTimers) pauseAfter(ctx context.Context, err error) {
	if !rpc.IsTransient(err) {
		a.Logger.Error("archived scheduled messages not delivered", "error", err)
	}
	wait.Sleep(ctx, tier.RetryPause)
}
