// Package broadcast lets each gRPC consumer of a consumer group get every message.
//
// # What it is not
//
// It delivers nothing. An instance pops like a consumer group of its own (state.InstanceName), with the settings,
// rights, quotas and dead-letter queue of the real one, but without its retry topic.
// Broadcasting 4.x consumers pull, and keep their own offsets.
//
// # Flow
//
//	request.go  which instance a request is from, and where it starts
//	roster.go   which instances are still there
//	sweep.go    the leader task that removes the others, and moves the consumer group's own offsets
//	place.go    what remains of an absent instance
//	lag.go      the lag of each instance
//
// # Invariants
//
//  1. An instance starts no later than the first message that was stored after it joined, unless the consumer group
//     had consumed that before it began to broadcast. Until it has reached any broker group, only its proxy knows when
//     it joined.
//  2. The consumer group's own offsets follow its slowest instance, or the end of the queue if there is none. So
//     retention, lag, alerts and resizes need to know nothing of instances.
//  3. A backlog from before the broadcasting stays until an instance has taken it over.
//  4. An instance is removed only if it has shut down, or one leader has missed it for AbsenceMax. After an
//     absence it resumes where it was.
//
// # Concurrency
//
// A Roster is safe for concurrent use. Its mutex is a leaf.
//
// # Tests
//
// Its tests are in proxy/broadcast_test.go.
package broadcast
