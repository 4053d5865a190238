package catalog

import (
	"cmp"
	"context"
	"fmt"

	"github.com/raftmq/raftmq/broker/internal/rpc"
)

// SubmitDeletions is like Submit for a list of deletions, which it makes one at a time. Each has as much time as a
// whole request, so a long list is completed even if its client has stopped waiting. If one fails, those before it stay
// in effect, the audit log says so, and the client can send the list again.
func (c *Catalog) SubmitDeletions(r *rpc.Request, deletions []Change) error {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if err := payerOf(&c.deps.Replicated, r).Charge(costOf(r)); err != nil {
		return err
	}
	c.goLocked(r, func(_ context.Context, s *session) {
		for i := range deletions {
			ctx, cancel := context.WithTimeout(s.ctx, r.Deadline.Sub(r.Received))
			_, err := s.write(ctx, &deletions[i])
			cancel()
			if err != nil {
				name := cmp.Or(deletions[i].DeleteTopic, deletions[i].DeleteGroup)
				r.FailInPart(fmt.Sprintf("%d of %d are deleted, those before %s, whose deletion is not confirmed", i, len(deletions), name), err)
				return
			}
			if succeeded := deletions[i].Succeeded; succeeded != nil {
				succeeded()
			}
		}
		s.deps.AfterRegistered(func() {
			defer r.Recover()
			r.Succeed(nil, nil)
		})
	})
	return nil
}
