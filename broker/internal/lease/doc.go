// Package lease has the rules for popped messages, whether they come from a topic, a lite topic or a light queue.
//
// A lease records that a message was delivered and until when it is invisible. Its token, which the state calls a fence
// and clients see as the popTime of a receipt, identifies the delivery.
//
// # What it is not
//
// It selects no messages and stores nothing. Packages pop, lite and lightqueue grant leases, and broker/state
// replicates them in two formats, which [Queue] hides.
//
// # Flow
//
//	lease.go         the limits of a pop, the retry limit, and the Manager
//	queue.go         the two formats
//	latest_pops.go   which pops their proxy has given up
//	free_limit.go    which leases a pop that repeats an attempt may free
//	ack.go           receipts, acknowledgements and changes of the invisibility timeout
//	dead_letters.go  what happens after the last retry
//	suspects.go      messages whose consumers keep dying
//	retention.go     how leases hold back retention
//
// # Invariants
//
//  1. A receipt is valid, even after its invisibility timeout, until the lease gets a higher token. Acknowledging a
//     message twice is no error.
//  2. A dead letter is stored in the log entry that ends its lease, and so at most once.
//  3. Retention decides to remove no leased message. If it cannot wait any longer, the message becomes a dead letter
//     first. A consumer group that was never created has no dead-letter queue; it loses the message, with an event.
//
// # Concurrency
//
// A Manager is safe for concurrent use once the member has started.
//
// # Tests
//
// Most of its tests are in broker/pop*_test.go and test/light/lease_rules_test.go.
package lease
