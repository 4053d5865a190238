package offsets

// ResetStatus is where a client stands towards the latest reset of a queue. Clients do not say whether they know of a
// reset, so a reset binds the instances that were connected when it was made: only they can have an offset from before
// it. docs/internals/design.md has the table of statuses.
type ResetStatus int

const (
	// Free clients pull and commit any offset.
	Free ResetStatus = iota
	// Unannounced is everybody's status until one client has pulled from the new offset. Pulls from other offsets are
	// redirected, and all commits are void. That covers an instance which was running without a connection.
	Unannounced
	// Behind is a bound instance that has yet to pull from an offset that consumers have read since the reset. Its
	// other pulls are redirected, and its other commits are void.
	Behind
	// Following is a bound instance that is no longer behind, while the reset is fresh. It pulls any offset, but a
	// one-way commit of an offset that nobody has read since the reset is an old one, and is void.
	Following
	// Unidentified is a connection without a heartbeat from the host of an instance that is behind or following. It is
	// treated like Following, except that its pulls do not make an offset count as read unless they continue from one.
	Unidentified
)

// resetFacts is what decides a ResetStatus.
type resetFacts struct {
	told       bool // a client has pulled from the new offset
	identified bool // the connection has sent a heartbeat for the consumer group
	bound      bool // the reset binds that instance or, without a heartbeat, an instance on that host
	followed   bool // such an instance has pulled from the new offset, or from one that was read since
	fresh      bool // the consumer offset has not moved since the reset, or instances.GuardTime has not passed
}

func (f resetFacts) status() ResetStatus {
	switch {
	case !f.told:
		return Unannounced
	case !f.bound:
		return Free
	case f.identified && !f.followed:
		return Behind
	case f.followed && !f.fresh:
		return Free
	case f.identified:
		return Following
	}
	return Unidentified
}
