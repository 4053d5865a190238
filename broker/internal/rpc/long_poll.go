package rpc

import "time"

const (
	// pollGrain is the time between the moments at which long polls end. It is short, so that few end at each moment and
	// a client with a tight timeout is answered in time.
	pollGrain = 80 * time.Millisecond
	// coarsePollMin is the shortest long poll whose end is rounded.
	coarsePollMin = 5 * time.Second
)

// PollEnd returns when a long poll ends that asks to wait for d. The end is rounded up, so that polls which begin
// together end together, and their responses share a write.
func PollEnd(began time.Time, d time.Duration) time.Time {
	end := began.Add(d)
	if d < coarsePollMin {
		return end
	}
	return end.Add((pollGrain - time.Duration(end.UnixNano())%pollGrain) % pollGrain)
}
