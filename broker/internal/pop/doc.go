// Package pop serves pop consumers, which lease messages for an invisibility timeout and acknowledge them individually.
//
// It stores nothing: leases and consumer offsets are replicated in broker/state. This package runs on the leader and
// decides which leases to propose.
//
// # Terms
//
// A lease records that a message was delivered and until when it is invisible. Its fence, which clients see as popTime,
// identifies the delivery. A message is fresh until its first delivery, and settled once it is acknowledged, skipped by
// a filter or moved to the dead-letter queue. A reservation is the leader's in-memory claim on a message whose lease is
// not applied yet. A lane is a message group in an ordered queue, or an original topic in a retry topic. Group time is
// the broker group's own clock (broker/internal/clock).
//
// The exported names of package state say Take and Taken for leasing, Done for settled, Passed for skipped, and Ended
// for an expired lease.
//
// # Flow
//
// A pop is validated (handle_pop.go), and its consumer group is given offsets if it has none (initial_offsets.go). A
// scan (scan.go) then reserves (queue.go) messages and reads them into a batch (batch.go); ordered queues and retry
// topics are scanned by lane (lanes.go, lanes_scan.go, retry_topic.go). The leases are proposed, and the response
// follows when they are applied (response.go).
// A pop that finds nothing is parked (long_polls.go) until a message is appended, settled or released,
// a lease expires, or an offset is reset. Package lease ends and changes leases, with the help of ack.go. Peeks and
// notifications scan without leasing (peek.go).
// A pop of old messages runs on the workers for backlogs (backlog.go).
// A pop that is over quota waits in package quota before it scans (quota.go). Archived messages are fetched in the
// background (archive.go). The queues of a priority topic are scanned from the highest to the lowest (priority.go).
// Where the instances of a consumer group have different filters (filters.go), a scan leaves the messages of the other
// filters (routes.go). Those that are skipped after their instance has left are counted (departed.go).
// The leases of an answer that a gRPC consumer has not got are ended when it repeats the attempt (lost_answers.go).
// A pop that its proxy has given up gets no message (lease.LatestPops, superseded.go).
//
// # Invariants
//
//  1. A popped message is sent only after its lease has been applied. It stays reserved until then, so two pops never
//     select the same message.
//  2. An ordered pop gets no message while an earlier message of the same message group is leased to another pop.
//  3. No message is popped while retention removes it.
//  4. Reservations, lane indexes and wait queues last for one term as leader. The next leader needs only the replicated
//     state.
//  5. A message that the object store fails to deliver is neither leased nor skipped, so it keeps its place and its
//     delivery attempts.
//  6. A message is skipped only if no filter matches it that was in force when the scan began. The filter of every
//     connected instance is in force by then, or else nothing is skipped.
//
// # Concurrency
//
// Scans run concurrently, on the workers and on one goroutine for each woken wait queue. Locks are acquired in the
// order longPolls.mu, waitQueue.mu, queueTable.mu, queue.mu, and queue.lookAheadLock before queue.mu. Only
// lookAheadLock may be held while messages are read from the log.
//
// # Tests
//
// Besides its own tests, see broker/pop*_test.go, proxy/receive*_test.go and test/priority.
package pop
