// Package msgtrace reconstructs the life of a message, and redelivers it to one consumer group.
//
// # What it is not
//
// Nothing is recorded for a trace. Every stage of a message (half, scheduled, stored, retry, dead letter) is a copy
// with the same id, which the key index finds. A pop stores no copy, so its attempts have a count but no times.
//
// # Flow
//
// copies.go has the query that one broker group answers. find.go asks all broker groups for the messages that match,
// and then for the copies of each. timeline.go turns these into steps, and redeliver.go sends one of them again.
//
// # Invariants
//
//  1. A broker group that did not answer, or did not finish its search, is named in Result.Incomplete.
//  2. Producers choose ids, so a message is identified by its id together with its topic.
//
// # Concurrency
//
// The broker groups are asked in parallel. The functions return when all have answered.
package msgtrace
