// Package backlog is a broker group's one view of its consumers' progress, and so of which stored messages are still
// wanted (design D46). It covers pull and pop consumers, lite topics and light queues.
//
// # What it is not
//
// It removes nothing and refuses nothing. Package retention and the commands decide what to do with its answers.
//
// # Flow
//
//	subscription.go  what a subscription record means to its readers
//	back_off.go      the retries that wait among the delayed messages
//
//	view.go     the subscribers of each topic, and the oldest unread message of the log
//	survey.go   the pass over what has changed, which the periodic measurements share
//	holders.go  how many unread messages each consumer group has in the log, and their size
//	unread.go   who has not read a given part of a topic; light.go: the same for light queues and lite topics
//	lag.go      the lag that tools and metrics show, and what consumer groups have lost
//	            light_progress.go: the same, and the leases, for light queues; measured.go paces those scans
//	check.go    which part of each topic a change removes, and the report on it
//	pending.go  the pending messages of the broker group, or of one topic
//	since.go    whether a topic has got messages since a time
//	messages.go the messages of a part of a queue, for searches and for counting those that a consumer skips
//	age.go      where the messages of a given age end in each queue
//
// # Invariants
//
//  1. When in doubt, a message is unread. A subscriber without an offset has read nothing, and neither has a connected
//     broadcasting consumer group. A message that a filter rejects is unread until the consumer offset has passed it,
//     because the filter may change before then. Only QueueLag shows no lag when in doubt.
//  2. Only the functions that take a state.MessageReader wait for the object store.
//  3. Whether a message may be removed is decided from the state itself, never from a Survey.
//  4. No message in a topic of raftmq bench is unread, and its consumer groups neither keep nor release the messages of
//     other topics. Their lag is still shown.
//
// # Concurrency
//
// All methods may be called concurrently. They read the applied state queue by queue, not at one moment.
//
// # Tests
//
// Besides its own tests, see broker/backlog*_test.go, broker/lag_history_test.go and test/unread.
package backlog
