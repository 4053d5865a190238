// Command performance measures raftmq beside its peers, and writes the tables and the chart of docs/performance.md.
// scripts/measure/performance.sh prepares its tools and runs it. Measuring needs Linux.
//
// # Flow
//
// The command starts itself again in user, network, mount and process namespaces (sandbox_linux.go). That process
// follows the plan (plan_linux.go): in each round, the systems take turns (systems_linux.go) under their loads
// (loads_linux.go, mixed_linux.go), and each sample, with its cost (usage_linux.go), is appended to the results file
// (results.go). When the plan ends, the time is up or the user interrupts, the first process renders the file (page.go,
// chart.go).
// When a system is warm, the order of turns, and the latency curves with their chart come from package bench.
//
// # Invariants
//
//  1. One system runs at a time. raftmq and JetStream start empty for each turn. JVMs are warmed up once
//     (warmup_linux.go), and are suspended between their turns. Dirty pages are written out between turns.
//  2. Each broker process and each client has a session of its own, because Linux schedules a session as one group.
//  3. Ratios compare samples of the same round.
//  4. A system that fails loses only its own samples, and makes the exit code 1.
//  5. No process outlives the run, and neither traffic nor the network delay (delay_linux.go) leaves its namespace.
package main
