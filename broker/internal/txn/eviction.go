package txn

import (
	"context"

	"github.com/raftmq/raftmq/broker/internal/retention"
	"github.com/raftmq/raftmq/internal/offset"
)

// An open transaction holds all later log if it cannot be carried forward: below feature level 15, or if pending
// messages fill the disk. If nobody answered its checks, sends would be refused for ingest.TransactionTimeout. So with
// store.when_full = "delete", it is then discarded as soon as every producer has had its turn and stayed silent.

var _ retention.Evicter = (*transactions)(nil)

// Oldest implements retention.Hold. Retention finds the half messages itself, with the other pending messages.
func (t *transactions) Oldest() (offset.Physical, error) { return 0, nil }

// PermitRemoval implements retention.Evicter. It leaves the eviction to the next checks.
func (t *transactions) PermitRemoval(_ context.Context, limits retention.Limits, v retention.LogView, due bool) bool {
	t.givenUpBefore.Store(int64(limits.GivenUpBefore(v)))
	return due
}

// holdsFullDisk reports whether the half message at a position keeps a disk from freeing space.
func (t *transactions) holdsFullDisk(position offset.Physical) bool {
	return int64(position) < t.givenUpBefore.Load()
}
