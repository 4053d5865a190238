package txn

import (
	"sync"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
)

// unansweredChecks tracks which checks of the latest scan have no answer yet. When all are answered, the next scan
// starts without waiting for its tick. The leader paces itself this way because a stock client drops the checks that it
// has no room for, and a dropped check is repeated only after a whole interval. If some checks are never answered, the
// next tick of transactions.Lead starts the scan.
type unansweredChecks struct {
	allAnswered wait.Bell

	mu      sync.Mutex
	offsets map[offset.Queue]bool
}

func newUnansweredChecks() *unansweredChecks { return &unansweredChecks{allAnswered: wait.NewBell()} }

// expect replaces the set of unanswered checks.
func (a *unansweredChecks) expect(checks []checkRequest) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.offsets = make(map[offset.Queue]bool, len(checks))
	for i := range checks {
		a.offsets[checks[i].at] = true
	}
	if len(a.offsets) == 0 {
		a.allAnswered.Ring()
	}
}

// answered records that a producer has reported on a half message, with any outcome.
func (a *unansweredChecks) answered(at offset.Queue) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.offsets[at] {
		return
	}
	delete(a.offsets, at)
	if len(a.offsets) == 0 {
		a.allAnswered.Ring()
	}
}
