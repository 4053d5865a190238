// Package schedule releases delayed and scheduled messages to their real topics when they are due, and serves recalls.
//
// A delayed message has one of the fixed delay levels. A scheduled message has an arbitrary delay or delivery time.
// Package ingest puts both into their staging topics, with the due time as the tags code. Package state replicates
// which of them were released.
//
// # Flow
//
// [Delays] reads the queue of each delay level from its cursor on (delay.go), and restores the real topic and queue of
// the due messages (release.go).
//
// [Timers] keeps the delivery times of scheduled messages in a heap and delivers them in batches (timers.go).
// timers_skew.go corrects the times of those that were stored while a clock was ahead. handle_recall.go cancels a
// scheduled message.
//
// Both tell retention which part of the log they still need. Timers can also move its messages to the end of the log.
// With an archive neither is needed: timers_archive.go and delay_archive.go release the messages that the log no longer
// has.
//
// # Invariants
//
//  1. A message is released at most once: the entry that stores its copy also advances the cursor or ends the pending
//     message (design D15).
//  2. The messages of one delay level are released in the order in which they were stored.
//  3. Due times go by the wall clock. Where group time or clock.Timeline shows that a clock has jumped, a message waits
//     for its real delay instead.
//  4. A message that cannot be read is dropped only if the broker group has no other member, or if an operator has
//     given up its archived object.
//  5. An outage of the object store makes archived messages late. It delays no scheduled message in the log, and no
//     delay level whose next message is there.
//
// # Concurrency
//
// Delays.Lead and Timers.Lead each run on one goroutine while the member is leader, and own all mutable state. Appended
// only wakes them. Retention calls Oldest, BytesBefore and Move concurrently, and recalls run on workers: these use
// none of that state. Goroutines that wait for the object store end with Lead, and exchange timers with it under
// archivedTimers.mu, a leaf lock.
//
// # Tests
//
// Besides its own tests, see broker/delay_test.go and broker/timers*_test.go.
package schedule
