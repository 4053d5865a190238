package schedule

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
)

// Messages that are due together may be scattered over days of log, and a cloud's disk reads only a few thousand of
// them in a second. They are therefore brought into the page cache shortly before their time.
const (
	// Every prefetchStep, the messages that are due within prefetchLead are prefetched.
	prefetchLead = 15 * time.Second
	prefetchStep = 5 * time.Second
	// prefetchMessagesMax bounds the messages of one step, and with that the page cache that they take. The others are
	// read when they are due.
	prefetchMessagesMax = 1 << 15
	// prefetchChunk is how many messages are asked for in one call.
	prefetchChunk = 64
)

// prefetcher reads scheduled messages before they are due. It belongs to the goroutine that runs Timers.Lead.
type prefetcher struct {
	state   *state.State
	horizon int64         // the delivery time (ms) up to which timers have been looked at
	done    chan struct{} // closed when the last step has ended; nil before the first
	running sync.WaitGroup
}

// advance starts a step if it is time for one, and returns how long it is until it should be called again. A message
// that is stored with a delivery time before the horizon is not prefetched, since it is still in memory then.
func (p *prefetcher) advance(ctx context.Context, k consumequeue.Key, timers timerHeap, now int64) time.Duration {
	horizon := now + prefetchLead.Milliseconds()
	if len(timers) == 0 {
		return time.Minute
	}
	if early := timers[0].due - horizon; early > 0 {
		return time.Duration(min(early, time.Minute.Milliseconds())) * time.Millisecond
	}
	if p.isBusy() {
		return time.Second
	}
	if moved := (time.Duration(horizon-p.horizon) * time.Millisecond).Abs(); moved < prefetchStep {
		return prefetchStep - moved
	}

	soon := timers.appendDue(nil, 0, max(p.horizon, now), horizon)
	p.horizon = horizon
	if len(soon) > 0 {
		done := make(chan struct{})
		p.done = done
		p.running.Go(func() {
			defer close(done)
			p.read(ctx, k, soon)
		})
	}
	return prefetchStep
}

func (p *prefetcher) isBusy() bool {
	select {
	case <-p.done:
		return false
	default:
		return p.done != nil
	}
}

// read prefetches the earliest of all in the order of the log. Like a replay, it lets commits come first.
func (p *prefetcher) read(ctx context.Context, k consumequeue.Key, all []timer) {
	if len(all) > prefetchMessagesMax {
		slices.SortFunc(all, func(a, b timer) int { return cmp.Or(cmp.Compare(a.due, b.due), cmp.Compare(a.at, b.at)) })
		all = all[:prefetchMessagesMax]
	}
	offsets := offsetsOf(all)
	slices.Sort(offsets)

	var pace wait.Pacer
	for chunk := range slices.Chunk(offsets, prefetchChunk) {
		wait.Sleep(ctx, p.state.BacklogDelay())
		if ctx.Err() != nil {
			return
		}
		p.state.Prefetch(k, chunk)
		pace.Pause()
	}
}

// appendDue appends the timers at and below node i of the heap whose delivery time is in (after, until].
func (h timerHeap) appendDue(all []timer, i int, after, until int64) []timer {
	if i >= len(h) || h[i].due > until {
		return all
	}
	if h[i].due > after {
		all = append(all, h[i])
	}
	return h.appendDue(h.appendDue(all, 2*i+1, after, until), 2*i+2, after, until)
}

func offsetsOf(timers []timer) []offset.Queue {
	all := make([]offset.Queue, len(timers))
	for i, e := range timers {
		all[i] = e.at
	}
	return all
}
