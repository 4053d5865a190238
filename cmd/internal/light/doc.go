// Package light implements raftmq light, which lists, describes and deletes light queues and lite topics.
//
// # What it is not
//
// Package lightadmin asks the broker groups and merges their answers. Package topic sends and prints messages, also
// those of light queues.
//
// # Invariants
//
//  1. An answer that lacks a broker group names it, and ends with exit code 3.
package light
