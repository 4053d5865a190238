// Package history keeps the time series behind the console's charts: rates, lag, send latency and disk usage of one
// broker group.
//
// # What it is not
//
// It is not replicated and writes nothing to the Raft log. It checks no permissions and makes no requests: package
// console hands it the measurements.
//
// # Flow
//
// Every member has a [Recorder] (recorder.go). Rates and lag come from the replicated state, so each member has the
// same series whoever leads. Latency and disk usage belong to one node, so each member also records the reports of the
// others (nodes.go). The recorder compares each sample with the previous one (baseline.go), and writes rows to a store
// (store.go), which keeps the points of each [Range] as runs of equal values (runs.go). file.go saves the store for the
// next start.
//
// # Invariants
//
//  1. At most [TrackedMax] topics and consumer groups have a series. One that has had no traffic and no lag needs none.
//  2. When that limit is reached, a newcomer replaces a series that has been idle for an hour, or else is not tracked.
//     Totals include it either way.
//  3. A value that was not measured is NaN, never 0.
//  4. The file is a cache. If it is missing or corrupt, the history starts empty.
//
// # Concurrency
//
// One goroutine records, loads and saves. Any goroutine may read.
package history
