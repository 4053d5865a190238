package produce

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
)

// The entry of the first attempt is applied before, between or after the lookups of the retry.
func TestARetryFindsAnAbandonedAttemptWheneverItIsApplied(t *testing.T) {
	key := state.SendKey{Topic: 1, Fingerprint: 2, Window: time.Minute}
	for appliedAfter, want := range []attemptKind{laterAttempt, stalledAttempt, stalledAttempt} {
		lookups := 0
		isApplied := func() bool {
			lookups++
			return lookups > appliedAfter
		}
		p := proposedSends{
			hasAbandoned: func() bool { return !isApplied() },
			findStored:   func(state.SendKey) (offset.Physical, bool) { return 100, isApplied() },
		}
		if kind, _ := p.begin(nil, key, 0); kind != want {
			t.Errorf("applied after %d lookups: attempt of kind %d, want %d", appliedAfter, kind, want)
		}
	}
}
