// Command performance measures raftmq beside RocketMQ, and writes the tables of docs/performance.md and of the READMEs.
// scripts/measure/performance.sh prepares its tools and runs it. Measuring needs Linux.
//
// # Flow
//
// The command starts itself again in user, network, mount and process namespaces (sandbox_linux.go). That process
// follows the plan (plan_linux.go): in each round, the systems take turns (systems_linux.go) under their loads
// (loads_linux.go, mixed_linux.go), and each sample, with its cost (usage_linux.go), is appended to the results file
// (results.go). When the plan ends or the time is up, the first process renders the file (page.go, readme.go).
// Package bench decides when a system is warm, and the order of turns.
//
// # Invariants
//
//  1. One system runs at a time. raftmq starts empty for each turn. All JVMs are warmed up once (warmup_linux.go),
//     and those of servers are suspended between their turns. Dirty pages are written out between turns.
//  2. Each broker process and each client has a session of its own, because Linux schedules a session as one group.
//  3. Ratios compare samples of the same round.
//  4. A system that fails loses only its own samples, and makes the exit code 1.
//  5. No process outlives the run, and neither traffic nor the network delay (delay_linux.go) leaves its namespace.
//  6. A turn's samples count only if the machine is idle before and after it (idle_linux.go). Load that begins and ends
//     within one turn is not noticed. With -allow-busy, load is only logged, and nothing is written to the docs.
package main
