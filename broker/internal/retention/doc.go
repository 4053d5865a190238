// Package retention decides on the leader when old parts of the log are removed, and when the messages of a topic
// expire.
//
// It deletes no files. It proposes boundary entries, which divide the log into intervals, and Retain entries, which
// every member applies in order to remove the log before a boundary (broker/state, raftlog).
//
// # Flow
//
// Every [CheckInterval], the [Cleaner] (cleaner.go) builds a [LogView] and compares it with the [Limits] on age, size
// and the free space of the voters (limits.go, disks.go). It proposes a boundary if one is due, and the removal of the
// oldest intervals if a limit requires it and no [Hold] objects (holds.go). It records an event when a consumer group
// loses messages that it has not consumed (loss_reporter.go).
//
// Messages that must outlive the oldest interval are first copied to the end of the log: scheduled ones (cleaner.go),
// those that compacted topics keep (compaction.go), and unread, delay-level and half messages (carry.go, pending.go).
// copies.go counts them all and decides whether copying pays. front.go sets the room for the copies aside, and
// allowance.go that for a whole pass over the log. long_copies.go lets the logs of a disk take turns if that room is
// too small. holder.go says what keeps the oldest log.
//
// The expirer (expirer.go) groups the topics by retention. For each group it runs rounds, in which it finds the first
// message of each queue that is young enough, and proposes that as the queue's first ordinal. An empty queue costs a
// look-up in memory, and one without old messages a read of one unit. While a shortened retention can be undone, it
// only hides messages (undo.go).
//
// # Invariants
//
//  1. The log is cut only at a boundary and only by a replicated entry, so all members retain the same messages.
//  2. An interval is not removed while a Hold or a healthy voter needs it. A voter is healthy unless it has been silent
//     or stuck for voterSilence, or its disk cannot take what it lacks. A disk that is short of space keeps no log for
//     an absent voter, and a nearly full one for none.
//  3. Age is measured in group time, so neither a wrong wall clock nor time without a leader makes messages expire
//     early.
//  4. No message expires before the retention of its topic has passed, nor while it is leased or pending. Apply
//     enforces the latter.
//  5. With store.when_full = "refuse", lack of disk space removes no unread message.
//  6. The room that sends must leave does not depend on what consumers have read.
//
// # Concurrency
//
// [Cleaner.Run] starts a second goroutine for the expirer, which may wait for the object store and calls only
// [LeaseEvicter] and [Compactor]. The package has no locks.
//
// # Tests
//
// Besides its own tests, see broker/retention_test.go, broker/full_disk_test.go, test/fulldisk and
// test/tier/expire_test.go.
package retention
