package loss

import (
	"context"
	"fmt"
	"time"

	"github.com/raftmq/raftmq/internal/topicattr"
)

// WithWarningTimeout bounds a check that only warns, so that the change keeps most of its time while the object store
// is down.
func WithWarningTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	timeout := 3 * time.Second
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/3)
	}
	return context.WithTimeout(ctx, timeout)
}

// ExpiryWarning describes the outcome of a query with the scope Age. It returns "" if nothing expires.
func ExpiryWarning(r Report, err error) string {
	switch {
	case err != nil:
		return fmt.Sprintf("could not count the messages that the new retention expires: %v", err)
	case r.Messages() == 0:
		return ""
	case r.Undo == 0:
		return fmt.Sprintf("the new retention expires %s\nthis cannot be undone", r)
	}
	return fmt.Sprintf("the new retention expires %s\nto undo that, raise the retention within %s, unless the disk is short of space; "+
		"until then, consumer groups still get what they have not read", r, topicattr.FormatRetention(r.Undo))
}
