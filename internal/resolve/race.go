package resolve

import (
	"context"
	"net"
	"sync"
	"time"
)

// attemptDelay is the head start of an attempt over the next one. RFC 8305 recommends at least this.
const attemptDelay = 100 * time.Millisecond

// Race dials the targets in order, and returns the first connection. It starts the next attempt when the one before it
// has failed or has had its head start, and returns when all have ended. If none succeeds, the connection is nil and
// there is an error for each target.
func Race[T any](ctx context.Context, targets []T, dial func(context.Context, T) (net.Conn, error)) (net.Conn, []error) {
	ctx, won := context.WithCancel(ctx)
	defer won()

	winner, failures := make(chan net.Conn, 1), make([]error, len(targets))
	var attempts sync.WaitGroup
	for i := 0; i < len(targets) && len(winner) == 0; i++ {
		ended := make(chan struct{})
		attempts.Go(func() {
			defer close(ended)
			conn, err := dial(ctx, targets[i])
			failures[i] = err
			if err != nil {
				return
			}
			select {
			case winner <- conn:
				won()
			default:
				conn.Close()
			}
		})
		select {
		case <-ended:
		case <-time.After(attemptDelay):
		}
	}

	attempts.Wait()
	if len(winner) == 0 {
		return nil, failures
	}
	return <-winner, nil
}
