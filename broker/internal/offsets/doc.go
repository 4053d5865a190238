// Package offsets manages consumer offsets: commits, resets, the initial offsets of new consumer groups, and consumer
// lag.
//
// # What it is not
//
// It does not store offsets (broker/state does), compute lag (package backlog),
// track the acknowledgements of pop consumers (package pop), or redirect a pull after a reset (package pull).
//
// # Flow
//
//   - Commits and queries arrive in handle_offset.go, and copies between consumer groups in handle_clone.go.
//     [Committer] (offsets.go) proposes a two-way commit at once, and buffers one-way commits to propose them together.
//   - handle_reset.go proposes resets, and handle_light.go those of lite topics and light queues. A reset binds the
//     connected instances (bindings.go), and [ResetGuard] (guard.go) applies each client's [ResetStatus]
//     (reset_status.go).
//     Lite pull consumers have to confirm their first commits (replay.go).
//   - handle_query_offset.go serves the min and max offsets of a queue and the search by timestamp.
//   - [Initial] (initial.go) records where a consumer group starts when its first heartbeat with a topic arrives.
//     starting_point.go chooses the offsets, and subscriptions.go keeps the subscription records up to date.
//     late_start.go serves the pull consumers whose beginning this broker group has missed, and first_pull.go stores
//     the offsets that pull consumers choose.
//   - [LagMonitor] (lag_monitor.go) measures all consumer groups for the metrics, and [LagHistory]
//     (lag_history.go) keeps up to a week of samples.
//
// # Invariants
//
//  1. A two-way commit is answered only after it is applied (invariant 1 of package broker), unless invariant 3 voids
//     it. One that repeats the stored offset is answered after a quorum has confirmed the leader.
//  2. A one-way commit that may be older than the consumer's latest commit never lowers an offset.
//  3. A commit has no effect while its consumer group has yet to learn of a reset, or is being deleted with its
//     offsets. Nor has one from before a reset that an instance sends later (reset_status.go).
//  4. A consumer group that leaves its initial offset to the broker gets every message of a topic that is acknowledged
//     after its first heartbeat with that topic was answered, by any broker group. One that chooses for itself gets
//     every message from the offset of its first pull on.
//
// # Concurrency
//
// Committer.mu is held while proposing, so that commits reach the log in order of arrival. Committer, LagMonitor and
// LagHistory each have one goroutine, their Run, and their other exported methods may be called from any goroutine.
// Requests that may read from disk run on rpc.Workers.
//
// # Tests
//
// Besides its own tests, see broker/offset*_test.go, broker/reset*_test.go and broker/commit_late_test.go.
package offsets
