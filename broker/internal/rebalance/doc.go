// Package rebalance serves what consumers need to share queues: heartbeats, the list of a consumer group, queue locks
// and queue assignments.
//
// It does not start a rebalance or remember its result: clients divide the queues themselves, or ask for an assignment
// that is computed on demand. Package clients tracks who is connected, and broker/state stores the locks.
//
// # Flow
//
// Any member records a heartbeat (handle_heartbeat.go). The leader then creates missing consumer groups, retry topics
// and initial offsets before it answers. A follower first reports a heartbeat with new information to the leader, which
// does the same for it (handle_report.go).
//
// The leader serves the consumer list of a group (handle_heartbeat.go), the queue locks of orderly consumers
// (handle_lock.go), and assignments and request modes (handle_assignment.go). deps.go lists the handlers and their
// dependencies.
//
// # Invariants
//
//  1. A heartbeat or report is recorded once, however often its request is served again.
//  2. Queue locks are replicated and survive a fail-over.
//  3. The locks of a client that disconnected without unregistering are not released until [LockGrace] after their last
//     renewal.
//
// # Concurrency
//
// Handlers do not block: they reply at once or from a callback. Only [Locks] has mutable state. Locks.mu is held while
// a release is proposed, so that a later lock request is proposed after it.
//
// # Tests
//
// Besides its own tests, see broker/heartbeat_test.go, broker/lock_test.go and broker/assignment_test.go.
package rebalance
