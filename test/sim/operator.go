package sim

import (
	"context"
	"time"
)

// operator does what an administrator does to a broker group: leadership transfers, membership changes (replace.go,
// succession.go), and backups, restores and recoveries (rollback.go).
type operator struct{ c *Cluster }

// Transfer asks the leader to hand over.
func (op *operator) Transfer() {
	c := op.c
	m := c.member(c.Leader())
	if m == nil {
		return
	}
	c.History.Event("transfer from %s", m.name)
	node := m.node()
	c.aside.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		node.TransferLeadership(ctx, "") // may fail while other faults go on
	})
}
