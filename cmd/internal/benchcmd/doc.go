// Package benchcmd implements raftmq bench.
//
// # What it is not
//
// It generates no load and computes no results; package bench does.
//
// # Flow
//
// The flags (bench.go) become a list of runs (kinds.go, suite.go), which run.go executes and reports while progress.go
// prints progress lines. For a fail-over run, failover.go schedules faults, and faults.go injects them into a dev
// cluster or runs the user's commands. compare.go compares two reports. RocketMQOptions translates the options of
// RocketMQ's benchmark scripts before the command line is parsed.
//
// versus.go compares two running clusters, merge.go adds up the reports of several generators, and clean.go deletes
// what benchmarks have created, unless applications use it (clean_keep.go).
//
// # Concurrency
//
// Runs execute one after the other. One goroutine injects all faults of a run.
package benchcmd
