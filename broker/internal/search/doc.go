// Package search reads a topic backwards, in the log and in the archive, and returns the messages that match a query.
//
// # What it is not
//
// It checks no rights, and finds no message by its key; the key index does that.
//
// # Flow
//
// The first step turns the time range into a range of offsets for each queue (cursor.go). Each step then takes chunks
// from the end of the queue with the newest message, until it has enough matches or its time is up (search.go). Chunks
// grow while they have no match, so rare matches come quickly. A match waits while another queue has a newer message.
//
// # Invariants
//
//  1. The pages of a search have each matching message exactly once that was stored when it began and is not removed
//     meanwhile. A message that cannot be read is an error, and is never passed over.
//  2. Every step that succeeds makes progress.
//  3. A step pauses for about as long as it works, and a member runs only a few at once.
//
// # Concurrency
//
// A Searcher is safe for concurrent use.
//
// # Tests
//
// Its tests are in cmd/internal/contract/search_test.go and test/console/search_test.go.
package search
