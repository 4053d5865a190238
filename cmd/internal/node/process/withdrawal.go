package process

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/raftmq/raftmq/internal/wait"
)

// withdrawal keeps a member away from clients for as long as anybody wants that: a drain of the node and a move of the
// member may overlap.
type withdrawal struct {
	mu      sync.Mutex // held while it begins or ends
	holders atomic.Int32
	end     func()
}

// hold withdraws m until ctx ends or m is removed.
func (w *withdrawal) hold(ctx context.Context, m *member) {
	w.mu.Lock()
	if w.holders.Add(1) == 1 {
		held, cancel := context.WithCancel(context.Background())
		var wg sync.WaitGroup
		wg.Go(func() { withdrawInstances(held, m) })
		w.end = func() {
			cancel()
			wg.Wait()
		}
	}
	w.mu.Unlock()
	select {
	case <-ctx.Done():
	case <-m.stopped:
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.holders.Add(-1) == 0 {
		w.end()
	}
}

// withdrawInstances keeps a member away from clients and from leadership until ctx ends, and does so again after each
// restart of the member.
func withdrawInstances(ctx context.Context, m *member) {
	for {
		var in *instance
		recovered := func() bool {
			in, _ = m.current()
			return in != nil && in.ended.Err() == nil && in.broker.State() != nil
		}
		if wait.Until(ctx, recovered) != nil || ctx.Err() != nil {
			return
		}
		running, cancel := context.WithCancel(ctx)
		stop := context.AfterFunc(in.ended, cancel)
		in.broker.Withdraw(running)
		stop()
		cancel()
	}
}
