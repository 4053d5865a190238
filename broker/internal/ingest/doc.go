// Package ingest turns messages into commands of the replicated log, and gives access to the messages that are stored
// but not yet visible to consumers.
//
// It registers no request handlers and runs no background tasks. Packages produce, schedule and txn decide what to
// store and when, and package state applies it.
//
// # Flow
//
// [ScanProperties] reads a message's properties once (properties.go). [Router] redirects a delayed, scheduled or half
// message to a staging topic, a system topic that consumers do not subscribe to (router.go). [Redeliver] prepares a
// message for a retry or dead-letter topic (redelivery.go). [Writer] gives each [Record] its store timestamp, encodes
// it and proposes it (writer.go).
//
// A scheduled or half message is pending until it is ended: delivered, cancelled, committed, rolled back or discarded.
// [Pending] finds and ends such messages (pending.go, scheduled.go). Delayed messages are released in order instead, by
// a cursor for each level (package schedule). Releasing a message appends a copy of it, and [Headroom] reserves the
// disk space for those copies (headroom.go). The Writer proposes snapshot points so that this space is enough
// (interval.go). pending_archive.go has what differs for messages that are only in the archive.
//
// # Invariants
//
//  1. Every message is proposed through the Writer, in the order of its store timestamp (invariant 7 of package
//     broker).
//  2. A pending message ends once. The entry that ends it also stores its replacement.
//  3. New messages are refused before they take the disk space that is needed to release the oldest pending messages.
//
// # Concurrency
//
// Writer, Router, Pending and Headroom are safe for concurrent use. A Record belongs to its caller. Writer holds the
// mutex of clock.Store while it encodes and proposes, and takes Headroom.mu and the state's read lock under it. Most
// methods of Pending read the disk or wait for a proposal, so they must not run on the reader goroutine of a
// connection.
//
// # Tests
//
// Besides its own tests, see broker/sends*_test.go, broker/delay_test.go and broker/transactions*_test.go.
package ingest
