package rebalance

import "sync/atomic"

// CountLeaseChecks counts from now on how often the leases of disconnected clients are checked. Only a test of package
// broker uses it.
func (h *Locks) CountLeaseChecks() *atomic.Int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	var count atomic.Int64
	now := h.groupTime
	h.groupTime = func() int64 {
		count.Add(1)
		return now()
	}
	return &count
}
