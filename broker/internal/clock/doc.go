// Package clock has the clocks of a broker. It only tells the time: packages schedule, txn and pop decide what is due.
//
// # Clocks
//
// [Wall] is the system clock without its short-lived jumps. [Store] derives the store timestamps of messages from it.
// [Group] is group time, which is replicated with the log and advances only while the broker group has a leader. These
// three are in clock.go.
//
// [Timeline] tells how much real time has passed since a message was stored, even if a leader's clock was wrong
// (timeline.go). A member that has just started gets the timeline of the past from its peers (timeline_sync.go).
//
// # Invariants
//
//  1. Store timestamps never decrease in the order of proposals (invariant 7 of package broker).
//  2. Group time never runs faster than real time, and no wall clock affects it.
//  3. Only group time and store timestamps are replicated. Values of [Timeline.Now] mean nothing to another process.
//
// # Concurrency
//
// All types are safe for concurrent use. [Store.Propose] holds Store.mu while its callback runs, so the callback must
// not call Propose or Raise. [Timeline.Run] is the only background loop.
//
// # Tests
//
// Besides its own tests, see broker/clocks_test.go.
package clock
