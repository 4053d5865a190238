package memory

// Shares are the parts of a process's memory, each for all its members together. They add up to eleven sixteenths. The
// rest is for the state, for replication and for the garbage collector. The zero value limits nothing.
type Shares struct {
	Requests  *Budget // the requests of remoting clients, until they are answered
	Forwarded *Budget // the same, from other members
	Sends     *Budget // the sends of gRPC clients, until they are answered
	Replies   *Budget // until clients have read them

	// The sizes of queues and caches in bytes, which the members divide.
	RaftQueues, TailCaches, TierCaches int64
}

// Divide returns the shares of a process that may use limit bytes.
func Divide(limit int64) Shares {
	sixteenth := limit / 16
	return Shares{
		Requests:   NewBudget(2*sixteenth, nil),
		Forwarded:  NewBudget(sixteenth, nil),
		Sends:      NewBudget(2*sixteenth, nil),
		Replies:    NewBudget(2*sixteenth, nil),
		RaftQueues: 2 * sixteenth,
		TailCaches: sixteenth,
		TierCaches: sixteenth,
	}
}
