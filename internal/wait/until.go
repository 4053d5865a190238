package wait

import (
	"context"
	"time"
)

// interval is how often a condition is looked at.
const interval = 10 * time.Millisecond

// Until asks until done says so or ctx ends.
func Until(ctx context.Context, done func() bool) error {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for !done() {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
	return nil
}

// Expired reports whether ctx has ended or reached its deadline. A timer that was derived from the deadline can fire
// before ctx ends, so ctx.Err does not tell a retry loop whether its last attempt was cut short.
func Expired(ctx context.Context) bool {
	deadline, ok := ctx.Deadline()
	return ctx.Err() != nil || (ok && time.Until(deadline) < time.Millisecond)
}

// Retry is Until for an attempt that returns an error, and whether that is final. If ctx ends first, it returns the
// error of the last attempt that was not cut short.
func Retry(ctx context.Context, attempt func() (final bool, err error)) (last error) {
	_ = Until(ctx, func() bool {
		final, err := attempt()
		if err == nil || last == nil || !Expired(ctx) {
			last = err
		}
		return final || err == nil
	})
	return last
}
