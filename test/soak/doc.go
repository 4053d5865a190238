// Package soak takes a cluster from raftmq config init --secure through an upgrade and hours of real faults, while
// stock clients send and consume. scripts/soak.sh runs it; without flags, only the tests of its checkers run.
//
// # What it is not
//
// It is no benchmark: it reports waits, but fails only on one that exceeds -patience. It reads no stored message;
// package test/cluster does. A seed repeats the faults, but not their timing.
//
// # Flow
//
//	soak_test.go      the flags, the schedule and the verdict
//	site_test.go      the machines (test/cluster), their processes (test/harness) and the operator's commands
//	steps_test.go     the faults and operations
//	flip_test.go      the step that damages files
//	clients_test.go   the drivers of the stock clients (test/compat), and their load
//	gauges_test.go    reads the processes' metrics and the disks
//	streams.go        the kinds of messages
//	journal.go        what became of each message; the Ledger of test/grpcapp judges loss, order and transactions
//	growth.go         judges memory, goroutines and files
//	report.go         the table and the long waits
//	picture.go        the waits of each client, with the steps
//
// # Invariants
//
//  1. A producer repeats a message until it is acknowledged, and only then sends the next one of its lane. A wait runs
//     from the first attempt, plus the message's delay, until a listener succeeds.
//  2. A step begins only when the cluster has healed from the step before.
//  3. No process ends during the last third of a run, because a restart would hide a leak.
//
// # Concurrency
//
// The test's goroutine takes the steps and owns the site. Each lane of a producer is a goroutine, and so is the reader
// of the gauges, which runs only while the set of processes is constant. Any goroutine may use the journal.
package soak
