package rpc

import (
	"context"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/tier"
)

const (
	// ArchiveWaitMax is how long a request waits for the object store. Tools give a query by key 9 s or more.
	ArchiveWaitMax = 8 * time.Second
	// relayTime is left for the response to reach a member that has forwarded the request and gives up at its deadline.
	relayTime = 200 * time.Millisecond
	// archiveHandlersMax bounds the handlers that run while they wait for the object store. Further requests wait for a
	// turn.
	archiveHandlersMax = 64
)

// WaitUntil returns the end of a wait for the object store: wait after r arrived, or earlier if a forwarding member
// would give up before.
func (r *Request) WaitUntil(wait time.Duration) time.Time {
	until := r.Received.Add(wait)
	if last := r.Deadline.Add(-relayTime); r.Forwarded && last.Before(until) {
		return last
	}
	return until
}

// Messages returns the reader for a handler of r. It waits for the object store only within [Workers.ServeFromArchive].
func (r *Request) Messages(s *state.State) state.MessageReader {
	if r.ArchiveWait == nil {
		return s.NonBlocking()
	}
	return s.Blocking(r.ArchiveWait)
}

// Go parks r and runs do, which may wait for the object store, on a goroutine of its own. do's context ends at until,
// or when the member stops. The limits of the connections on unanswered requests bound these goroutines.
func (w *Workers) Go(r *Request, until time.Time, do func(ctx context.Context)) {
	r.Park() // if too many are parked, r goes on counting against its connection's other limit
	w.start(r, func() {
		ctx, cancel := context.WithDeadline(w.stopped, until)
		defer cancel()
		do(ctx)
	})
}

// Serve calls serve for r, and handles its error as the dispatcher handles that of a handler. It is for work that a
// handler has put off.
func (w *Workers) Serve(s *state.State, gate *Gate, r *Request, serve func() error) {
	if err := serve(); tier.IsMiss(err) {
		w.ServeFromArchive(s, gate, r, serve)
	} else if err != nil {
		gate.RetryOrFail(r, err)
	}
}

// ServeFromArchive serves r again after serve has returned a miss (tier.IsMiss), and then as often as it does so. serve
// must have no effect before it returns a miss. It saves these repetitions if it reads through [Request.Messages].
func (w *Workers) ServeFromArchive(s *state.State, gate *Gate, r *Request, serve func() error) {
	w.Go(r, r.WaitUntil(ArchiveWaitMax), func(ctx context.Context) {
		select {
		case w.turns <- struct{}{}:
			defer func() { <-w.turns }()
		case <-ctx.Done(): // serve no longer waits, and may manage with the cache
		}
		r.ArchiveWait = ctx
		if err := s.Await(ctx, serve); err != nil {
			gate.RetryOrFail(r, err)
		}
	})
}
