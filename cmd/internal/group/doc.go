// Package group implements the commands that manage consumer groups and their offsets.
//
// # What it is
//
// The commands list, describe, lag, reset, create, delete, pause and resume. They work with any RocketMQ cluster. Queue
// ownership is reported by the consumers, and is missing for a consumer that does not answer.
//
// # What it is not
//
// It does not print the messages of consumer groups (package dlq, raftmq topic consume).
//
// # Flow
//
// Package admin computes lag and plans resets. lag.go adds the age of the oldest message, describe.go adds the clients,
// and reset.go executes a plan.
//
// # Invariants
//
//  1. Messages that retention has removed do not count as lag.
//  2. A reset prints the previous offsets, so that it can be undone.
//  3. Requests are retried during a fail-over, within --timeout.
//
// # Concurrency
//
// A command runs on one goroutine, and sends a limited number of queries in parallel.
package group
