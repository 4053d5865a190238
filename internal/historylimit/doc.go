// Package historylimit lets a test lower the limits on what a cluster remembers of its past: its events, its
// records of deleted topics, consumer groups and subscriptions, and the consume queue entries that wait for a file. The
// real limits take months to reach, and until then that history looks like a leak.
//
// # Invariants
//
//  1. Outside tests, Count and Age return their argument. Some of the limits are part of the stored format.
//
// # Concurrency
//
// Lower is called before any member starts, in a test that does not run in parallel with others.
package historylimit
