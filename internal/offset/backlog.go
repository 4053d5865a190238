package offset

// Backlog divides the messages that a consumer group has yet to consume, its retries included. Every message is in
// exactly one part.
type Backlog struct {
	// Ready messages await their first delivery. A pulled message is ready until its offset is committed.
	Ready int64 `json:"ready"`
	// InFlight messages are popped, and their invisibility timeout has not ended.
	InFlight int64 `json:"in_flight"`
	// Retrying messages have failed or timed out, and await their next delivery, whether or not it is due.
	Retrying int64 `json:"retrying"`
}

// Plus returns the sum of two backlogs.
func (b Backlog) Plus(o Backlog) Backlog {
	return Backlog{Ready: b.Ready + o.Ready, InFlight: b.InFlight + o.InFlight, Retrying: b.Retrying + o.Retrying}
}

// Total returns the number of messages in all parts.
func (b Backlog) Total() int64 { return b.Ready + b.InFlight + b.Retrying }

// SplitLag returns the backlog of one queue. Of its Lag, popped messages are not acknowledged, and of those, failed
// ones await their next delivery. delayed retries are not in the queue yet.
func SplitLag(lag, popped, failed, delayed int64, isRetryTopic bool) Backlog {
	popped = min(popped, lag)
	failed = min(failed, popped)
	b := Backlog{Ready: lag - popped, InFlight: popped - failed, Retrying: failed + delayed}
	if isRetryTopic {
		b.Ready, b.Retrying = 0, b.Retrying+b.Ready
	}
	return b
}
