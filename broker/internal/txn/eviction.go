package txn

import (
	"context"

	"github.com/raftmq/raftmq/broker/internal/retention"
	"github.com/raftmq/raftmq/internal/offset"
)

// With store.when_full = "delete", an open transaction holds all later log. If nobody answered its checks, a full disk
// would refuse sends for ingest.TransactionTimeout. So a transaction in the log that such a disk gives up is discarded
// as soon as every producer has had its turn and stayed silent.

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
