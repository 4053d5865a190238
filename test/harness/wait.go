package harness

import (
	"context"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
)

// Patience is the deadline for anything that must happen. It only ends a test that would hang: a busy machine must not
// reach it.
const Patience = 2 * time.Minute

// Eventually waits until done holds, for at most Patience.
func Eventually(t testing.TB, what string, done func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Patience)
	defer cancel()
	if wait.Until(ctx, done) != nil {
		t.Fatalf("never: %s", what)
	}
}

// Retry repeats an attempt, with growing pauses, until it succeeds. After the time limit it returns the last error.
func Retry(limit time.Duration, attempt func() error) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	for pause := 50 * time.Millisecond; ; pause = min(pause*5/4, time.Second) {
		if err := attempt(); err == nil || !wait.Sleep(ctx, pause) {
			return err
		}
	}
}

// MustRetry is Retry for an attempt that has to succeed within Patience.
func MustRetry(t testing.TB, attempt func() error) {
	t.Helper()
	Must(t, Retry(Patience, attempt))
}
