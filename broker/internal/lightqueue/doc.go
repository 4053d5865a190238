// Package lightqueue serves the readers and administrators of light queues, RocketMQ's LMQ, and removes idle light
// queues and lite topics.
//
// It stores nothing: queues, consumer offsets and leases are replicated in broker/state/light. Package produce lists
// messages, package pull serves pulls with the help of [Queues], and package lite serves the consumers of lite topics.
//
// # Flow
//
// The rules of this package claim the requests whose topic is a light queue. queues.go finds the queue and its parent
// topic, and checks permissions. handle_offset.go serves queue offsets and consumer offsets. A pop (handle_pop.go) runs
// on a goroutine of its own, which waits for a change of its queue (watches.go) or for the end of a lease, and first
// moves messages without retries to the dead-letter queue. Package lease ends and changes leases (handle_ack.go).
// expiry.go is the leader's sweep, and handle_admin.go lists, describes and deletes, with the queries of inspect.go.
//
// # Invariants
//
//  1. A client gets a message, or learns or changes an offset, only if it has the permission for both the light queue
//     and its parent topic.
//  2. A consumer group without an offset begins at the first message, so losing an offset by expiry skips nothing.
//  3. A queue does not expire while a consumer group that has an offset in it, or is bound to its parent, has a message
//     to read, unless the parent says so. Nor does a light queue with messages that nobody has begun to read.
//  4. A popped message is sent only after its lease has been applied.
//  5. Reading creates no queue. An offset in a queue that does not exist could only mean its first message.
//
// # Concurrency
//
// Queues is safe for concurrent use. The pops of one consumer group in one queue take turns, so that they do not
// propose the same messages. A turn is held over reads and proposals. watches.mu is a leaf, which the Apply goroutine
// takes.
//
// # Tests
//
// Its tests are in test/light/queue_*_test.go.
package lightqueue
