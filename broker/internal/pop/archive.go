package pop

import (
	"context"
	"errors"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/wait"
)

// A scan never waits for the object store. It passes over a queue whose next message is not in the cache, leases
// nothing in its place, and starts a fetch for the queue. The request is served from the other queues or parked as
// usual, and the fetch wakes it. In an unordered queue, new messages overtake a redelivery that has to be fetched.

const (
	// fetchesPerWaitQueueMax bounds the queues that are fetched at once for a consumer group and topic. Scans rotate over
	// the queues, so each gets its turn.
	fetchesPerWaitQueueMax = 4
	// fetchTimeMax ends a fetch. The next scan starts another.
	fetchTimeMax = 10 * time.Second
	// scanWaitMax is how long a fetch keeps its pages in the cache for the next scan of its queue.
	scanWaitMax = time.Second
)

// archiveFetch is the fetch for one queue.
type archiveFetch struct {
	scans chan error // the outcome of the next scan: nil if it got further, else its failure
}

// scanOrFetch is scanQueue, with a fetch in place of a miss or an outage.
func (h *handler) scanOrFetch(b *batch, q *queue) error {
	parts, lanesRead := len(b.parts), q.lanesRead.Load()
	b.redeliveryStalled = false
	err := h.scanner.scanQueue(b, q)
	waits := tier.IsMiss(err) || errors.Is(err, tier.ErrUnavailable)
	var outcome error
	madeNoProgress := len(b.parts) == parts && q.lanesRead.Load() == lanesRead
	if waits && (b.redeliveryStalled || madeNoProgress) {
		outcome = err
	}
	if f := q.fetch.Load(); f != nil {
		select {
		case f.scans <- outcome:
		default:
		}
	} else if waits {
		h.polls.startFetch(b.waitQueue, q, err)
	}
	if waits {
		b.released = false // waking the requests now would make them spin
		b.awaitsFetch = b.awaitsFetch || tier.IsMiss(err)
		return nil
	}
	return err
}

// startFetch fetches what failure names, unless wq has enough fetches. The end of any of those wakes wq.
func (lp *longPolls) startFetch(wq *waitQueue, q *queue, failure error) {
	f := &archiveFetch{scans: make(chan error, 1)}
	lp.mu.Lock()
	defer lp.mu.Unlock()
	term := lp.term
	if term == nil || term.Err() != nil || wq.fetches >= fetchesPerWaitQueueMax || !q.fetch.CompareAndSwap(nil, f) {
		return
	}
	wq.fetches++
	lp.fetching.Go(func() {
		f.run(term, lp.state, failure, func() { lp.wakeQueue(q.GroupQueue) })
		q.fetch.Store(nil)
		lp.mu.Lock()
		wq.fetches--
		lp.mu.Unlock()
		lp.wakeQueue(q.GroupQueue)
	})
}

// run fetches pages and keeps them in the cache until a scan has got further. After a failure of the store it pauses.
func (f *archiveFetch) run(term context.Context, s *state.State, failure error, wake func()) {
	ctx, cancel := context.WithTimeout(term, fetchTimeMax)
	defer cancel()
	first := true
	err := s.Await(ctx, func() error {
		if first {
			first = false
			return failure
		}
		select {
		case <-f.scans: // from before the pages arrived
		default:
		}
		wake()
		select {
		case outcome := <-f.scans:
			return outcome
		case <-time.After(scanWaitMax):
		case <-ctx.Done():
		}
		return nil
	})
	if err != nil && !tier.IsDamage(err) {
		wait.Sleep(term, tier.RetryPause)
	}
}
