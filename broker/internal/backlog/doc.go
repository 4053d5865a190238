// Package backlog is a broker group's one view of which stored messages are still wanted (design D46).
//
// # What it is not
//
// It removes nothing and refuses nothing. Package retention and the commands decide what to do with its answers. The
// lag in the metrics comes from package offsets, which shows no lag where this package is in doubt.
//
// # Flow
//
//	view.go     the subscribers of each topic, and the oldest unread message of the log
//	unread.go   who has not read a given part of a topic; light.go: the same for light queues and lite topics
//	check.go    which part of each topic a change removes, and the report on it
//	pending.go  the pending messages of the broker group, or of one topic
//	age.go      where the messages of a given age end in each queue
//
// # Invariants
//
//  1. When in doubt, a message is unread. A subscriber without an offset has read nothing, and neither has a connected
//     broadcasting consumer group. A message that a filter rejects is unread until the consumer offset has passed it,
//     because filters change and are unknown while the consumers are offline.
//  2. Only the functions that take a state.MessageReader wait for the object store.
//
// # Concurrency
//
// All methods may be called concurrently. They read the applied state queue by queue, not at one moment.
package backlog
