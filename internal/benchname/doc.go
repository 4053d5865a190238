// Package benchname recognizes the topics and consumer groups of raftmq bench by their names.
//
// Brokers keep no log for them, health rules ignore them, and raftmq bench clean deletes them. Unlike an attribute, a
// name also works with Apache RocketMQ, and for what earlier releases have left behind.
//
// # Invariants
//
//  1. Only names that the tool can generate match. A common prefix is not enough.
package benchname
