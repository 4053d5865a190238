// Package tier writes and reads the objects of an archive: the messages of one broker group in an object store.
//
// # What it is not
//
// It does not decide what is archived or deleted. The broker group's log does, and broker/state keeps one [Interval]
// for each archived part of the log. It knows ordinals, not queue offsets, and never looks into a stored message.
//
// # Flow
//
//	writer.go     a Writer turns the messages of an interval into data objects and an index
//	table.go      the four kinds of table, each a B-tree of pages; page.go: the bytes of a page
//	view.go       a View finds messages by ordinal, time, position and key hash
//	reader.go     a Reader fetches and verifies pages; Await repeats a read until it no longer misses
//	cache.go      the pages in memory; readahead.go: those that a consumer needs next
//	verify.go     Verify reads a whole interval
//
// docs/format/tier.md specifies the objects.
//
// # Invariants
//
//  1. No byte is interpreted before it has matched a SHA-256 that chains up to Interval.IndexRoot.
//  2. A miss, an outage and damage are never reported as ErrNotArchived, or as an empty result.
//  3. All that grows with the messages of a class is in the data objects of that class, so dropping the class frees it.
//  4. The cache exceeds its capacity only by the pages that running reads have pinned, and a pinned page is not
//     evicted. So every read that waits ends.
//
// # Concurrency
//
// A Writer belongs to one goroutine. A Reader and its Views may be used by any number. Each fetch has a goroutine, and
// is shared by all reads that need the page. The cache's mutex is a leaf lock, and is not held during I/O or callbacks.
package tier
