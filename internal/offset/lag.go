package offset

// Lag returns the number of messages in a queue that a consumer group has not consumed. It is the one definition of
// consumer lag.
//
// committed is the consumer group's offset, negative if it has none. acked is the number of messages above that offset
// that pop consumers have acknowledged out of order. Messages that retention has removed do not count; messages in
// flight do.
func Lag(retained Range, committed Queue, acked int64) int64 {
	return max(0, int64(retained.Max-max(committed, retained.Min))-acked)
}
