package commandtest

import (
	"context"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
)

// Eventually waits until done holds. The deadline only ends a test that would hang: a busy machine must not reach it.
func Eventually(t *testing.T, what string, done func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	if wait.Until(ctx, done) != nil {
		t.Fatalf("never: %s", what)
	}
}
