package commandtest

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
func Eventually(t *testing.T, what string, done func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Patience)
	defer cancel()
	if wait.Until(ctx, done) != nil {
		t.Fatalf("never: %s", what)
	}
}
