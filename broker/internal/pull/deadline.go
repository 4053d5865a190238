package pull

import "time"

// A consumer has a long poll on each of its queues, and most of them time out. Their deadlines are rounded up, so that
// those of one connection coincide and the responses share a write. RocketMQ responds up to 5 s late.
const (
	// deadlineGrain is the time between the moments at which the long polls of one connection end.
	deadlineGrain = 500 * time.Millisecond
	// deadlinePhases is over how many such series of moments the connections are spread, to keep each burst short.
	deadlinePhases = 16
	// coarseWaitMin is the shortest long poll whose deadline is rounded.
	coarseWaitMin = 10 * deadlineGrain
)

// deadline returns when a long poll on a connection ends that begins now and asks to wait for d.
func (h *LongPolls) deadline(conn uint64, now time.Time, d time.Duration) time.Time {
	exact := now.Add(d)
	if d < coarseWaitMin {
		return exact
	}
	first := h.created.Add(time.Duration(conn%deadlinePhases) * deadlineGrain / deadlinePhases)
	return first.Add((exact.Sub(first) + deadlineGrain - 1).Truncate(deadlineGrain))
}
