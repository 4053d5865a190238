package pull

import "time"

// A consumer has a long poll on each of its queues, and most of them time out. Their deadlines are rounded up, so that
// those that begin together end together, and the responses share a write. RocketMQ responds up to 5 s late.
const (
	// deadlineGrain is the time between the moments at which long polls end. It is short, so that few end at each moment
	// and a client with a tight timeout is answered in time.
	deadlineGrain = 80 * time.Millisecond
	// coarseWaitMin is the shortest long poll whose deadline is rounded.
	coarseWaitMin = 5 * time.Second
)

// deadline returns when a long poll ends that begins now and asks to wait for d.
func (h *LongPolls) deadline(now time.Time, d time.Duration) time.Time {
	if d < coarseWaitMin {
		return now.Add(d)
	}
	return h.created.Add((now.Sub(h.created) + d + deadlineGrain - 1).Truncate(deadlineGrain))
}
