// Package priority holds the rules of priority topics, which brokers, the gRPC proxy and the tools share. docs/priorities.md describes them for users.
//
// There is no sorted structure. As in RocketMQ, a priority is a queue number, and a pop reads the queues from the highest to the lowest. Priorities
// therefore need no replicated state of their own, and retention, the second tier and restores treat a priority topic like any other.
//
// # What it is not
//
// It serves no request. Package broker/internal/produce applies the rules to sends, package broker/internal/pop to pops, and package proxy compares
// broker groups for simple consumers.
//
// # Invariants
//
//  1. The queue of a message in a priority topic depends only on its priority and the number of queues, never on the queue that its producer chose.
//     The exception is a copy by raftmq migrate, which keeps the queue of its original.
//  2. A message stays in its queue until it is settled, so a redelivery has the priority of the first delivery.
//  3. A pop in priority order takes a message only if no higher queue has one that it could take. A message that has to be fetched from the second
//     tier counts once it has arrived.
//
// # Concurrency
//
// Everything here may be used from any goroutine.
package priority
